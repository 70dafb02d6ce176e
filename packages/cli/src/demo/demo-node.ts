import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { writeAddress } from '@dwcp/base'
import { statusOf } from '../node/running-node.js'
import { type Child, ownCommand, startNodeProcess } from './child.js'
import type { Later } from './clean-up.js'
import type { DemoNetwork } from './demo-network.js'
import type { DemoNode } from './demo-options.js'

export interface DemoNodeProcess extends DemoNode {
  readonly child: Child
}

export interface NodeSetup {
  readonly keep: boolean
  readonly signal: AbortSignal
  readonly later: Later
  /** Further flags of `dwcp node`. */
  readonly flags?: readonly string[]
}

export async function startDemoNode(
  side: 'a' | 'b',
  network: DemoNetwork,
  directory: string,
  { keep, signal, later, flags = [] }: NodeSetup,
): Promise<DemoNodeProcess> {
  const id = `demo-${side}`
  const home = join(directory, side)
  await mkdir(home)
  const listen = `${network.address(side)}:0`
  const plaintext = network.plaintext === true ? 'loopback' : network.plaintext
  const words = ['--node-id', id, '--dir', home, '--listen', listen, '--plaintext', plaintext, '--json', ...(keep ? [] : ['--attached'])]
  const command = ownCommand('node', ...words, ...flags)
  const child = await startNodeProcess({ command: network.command(side, command), directory: home, signal, stay: keep })
  later(() => child[Symbol.asyncDispose]())
  const { address, pid } = await statusOf(child)
  return { id, address: writeAddress(address), pid, directory: home, child }
}

export function nodeOf({ id, address, pid, directory }: DemoNodeProcess): DemoNode {
  return { id, address, pid, directory }
}
