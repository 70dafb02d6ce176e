// What the demos share: cleaning up, and the nodes between which workloads move.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { unlessAborted, writeAddress } from '@dwcp/base'
import type { ControlCaller } from '../connection/call.js'
import { ownCommand, startNodeProcess } from '../connection/child.js'
import { statusOf } from '../connection/running-node.js'
import { type DemoNetwork, openDemoNetwork } from './demo-network.js'
import type { DemoLink, DemoNode } from './demo-options.js'

/** Collects what is to be undone, which happens in reverse order. */
export interface CleanUp {
  defer(step: () => PromiseLike<unknown>): void
  use<Part extends AsyncDisposable>(part: Part): Part
}

export interface StagedNode extends DemoNode {
  readonly caller: ControlCaller
}

export interface Stage {
  readonly network: DemoNetwork
  readonly a: StagedNode
  readonly b: StagedNode
  /** The third member of a group. */
  readonly c?: StagedNode
  /** All nodes, as a report names them. */
  readonly nodes: readonly DemoNode[]
}

interface StageOptions {
  readonly link?: DemoLink
  readonly keep?: boolean
  readonly signal: AbortSignal
  /** Further flags of `dwcp node`. */
  readonly flags?: readonly string[]
  /** Whether a third node runs beside the first, and the three form a group. */
  readonly isGroup?: boolean
}

/** Runs a demo and then cleans up, unless it has succeeded and is to be kept. An abort cleans up at once, which makes the demo fail. */
export async function withCleanUp<Report>({ keep, signal }: StageOptions, run: (cleanUp: CleanUp) => Promise<Report>): Promise<Report> {
  const undo: (() => PromiseLike<unknown>)[] = []
  const undoAll = async (): Promise<void> => {
    for (let step = undo.pop(); step !== undefined; step = undo.pop()) await step()
  }
  const show = run({
    defer: (step) => undo.push(step),
    use(part) {
      undo.push(() => part[Symbol.asyncDispose]())
      return part
    },
  })
  try {
    const report = await unlessAborted(signal, show)
    if (!keep) await undoAll()
    return report
  } catch (error) {
    await undoAll()
    // `show` fails soon, because its processes are gone. Whatever it has started in the meantime is undone too.
    await show.catch(() => undefined)
    await undoAll()
    throw error
  }
}

/** Opens the network, and starts a node on each side of it, with its folder in `directory`. */
export async function openStage(directory: string, options: StageOptions, cleanUp: CleanUp): Promise<Stage> {
  const { link = { kind: 'loopback' }, keep = false, signal, flags = [], isGroup = false } = options
  const network = cleanUp.use(await openDemoNetwork(link, keep))
  const security = network.plaintext ? ['--plaintext', network.plaintext] : []
  const start = async (name: 'a' | 'b' | 'c', first?: StagedNode): Promise<StagedNode> => {
    const id = `demo-${name}`
    const home = join(directory, name)
    const side = name === 'b' ? 'b' : 'a'
    await mkdir(home)
    const words = ['--node-id', id, '--dir', home, '--listen', `${network.address(side)}:0`, ...security, '--json']
    if (isGroup) words.push('--group', 'demo-a,demo-b,demo-c', ...(first ? ['--join', first.address] : []))
    const command = network.command(side, ownCommand('node', ...words, ...(keep ? [] : ['--attached']), ...flags))
    const { caller } = cleanUp.use(await startNodeProcess(command, { directory: home, signal, stay: keep }))
    const { address, pid } = await statusOf({ caller })
    return { id, address: writeAddress(address), pid, directory: home, caller }
  }
  const a = await start('a')
  const b = await start('b', a)
  const c = isGroup ? await start('c', a) : undefined
  return { network, a, b, ...(c && { c }), nodes: [a, b, ...(c ? [c] : [])].map(({ caller: _caller, ...node }) => node) }
}
