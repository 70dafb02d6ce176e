import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as Core from '@dwcp/core'
import type * as Builder from '@dwcp/program'
import { type Peer, startPeer } from '../harness/process.js'
import { quantileOf } from '../harness/statistics.js'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { lower, opened } from './durable/cases.js'
import { GROUP, LONE, until } from './durable/nodes.js'
import { quietPort } from './durable/wires.js'
import { entryIn, sixthRelease } from './fleet/builds.js'
import { THIS_BUILD } from './fleet/whole-fleet.js'
import type Counter from './idle/counter.js'
import type { Usage } from './idle/node-process.js'
import { Stage } from './programs/stage.js'

const MEMORY = 'memory for each'
const CPU = 'processor time of their node'
const WAKE = 'a call that wakes one'
const RESTART = 'first answer after a restart'
const KEPT = 'memory kept after their end'
/** A node returns memory 25 s after its last workload has fallen asleep. */
const SETTLING_MS = 30_000
/** The processor time is counted in the last half of that time. */
const HALF = 0.5
const WAKES = 9

/** Nodes whose first one has the workloads. */
class Sleepers {
  readonly #stage: Stage
  readonly #root: string
  /** The URL of the build's core. */
  readonly #core: string
  readonly #addresses: Readonly<Record<string, string>>
  readonly #nodes = new Map<string, Peer>()

  constructor(stage: Stage, addresses: Readonly<Record<string, string>>, build: string) {
    this.#core = entryIn(build, 'dwcp')
    this.#stage = stage
    this.#root = stage.folder
    this.#addresses = addresses
  }

  async start(id: string, sleepAfterMs: number): Promise<void> {
    await this.#nodes.get(id)?.[Symbol.asyncDispose]()
    const file = new URL('./idle/node-process.js', import.meta.url)
    this.#nodes.set(id, this.#stage.hold(startPeer(file, (command) => [...command, this.#core])))
    const { [id]: own = '', ...peers } = this.#addresses
    const members = Object.keys(this.#addresses)
    const place = { id, dataDirectory: join(this.#root, id), listen: { host: '127.0.0.1', port: Number(own.split(':')[1]) }, peers }
    await this.ask('start', { ...place, plaintext: true, wasm: { sleepAfterMs }, ...(members.length > 1 && { group: { members } }) }, id)
  }

  async ask<Answer>(method: string, argument?: unknown, id = 'a'): Promise<Answer> {
    const node = this.#nodes.get(id)
    if (node === undefined) throw new RangeError(`node ${id} does not run`)
    return node.ask({ method, argument })
  }

  async connect(): Promise<Core.DwcpClient> {
    const { connectClient }: typeof Core = await import(this.#core)
    return this.#stage.hold(await connectClient({ nodes: [this.#addresses['a'] ?? ''], plaintext: true }))
  }

  async asleep(count: number): Promise<void> {
    await until(`${count} workloads sleep`, async () => (await this.ask('sleepers')) === count || undefined)
  }

  async settled(forMs: number): Promise<Usage> {
    await sleep(forMs)
    return this.ask('usage')
  }
}

/** Raises the counter of a workload by its number, and checks how often that has happened. @returns how long the call took. */
async function raise(client: Core.DwcpClient, number: number, times: number): Promise<number> {
  const beganMs = performance.now()
  const count = await client.program<Counter>(`w${number}`).raise(number + 1)
  if (count !== times * (number + 1)) throw new Error(`w${number} has counted to ${count}`)
  return performance.now() - beganMs
}

async function open(stage: Stage, names: readonly string[], sleepAfterMs: number, build = THIS_BUILD): Promise<Sleepers> {
  const addresses = await Promise.all(names.map(async (name) => [name, `127.0.0.1:${await quietPort()}`] as const))
  const nodes = new Sleepers(stage, Object.fromEntries(addresses), build)
  await Promise.all(names.map((name) => nodes.start(name, sleepAfterMs)))
  return nodes
}

async function fill(nodes: Sleepers, module: Uint8Array, from: number, to: number): Promise<void> {
  const client = await nodes.connect()
  for (let number = from; number < to; number++) {
    await nodes.ask('run', { id: `w${number}`, module })
    await raise(client, number, 1)
  }
}

async function buildCounter(build = THIS_BUILD): Promise<Uint8Array> {
  const { buildProgram }: typeof Builder = await import(entryIn(build, 'program'))
  return buildProgram(new URL('./idle/counter.js', import.meta.url))
}

const idle = (name: string, names: readonly string[]): Case => ({
  name,
  metrics: [lower(MEMORY, 'KB'), lower(CPU, '% of a core'), lower(WAKE, 'ms'), ...(names === LONE ? [lower(RESTART, 'ms')] : [])],
  async open(context) {
    context.note(`${name}: they sleep after 0.2 s, not a minute. Their memory is what the node has more than with one of them`)
    const [count, settlingMs] = context.short ? [2, 100] : [Number(process.env['DWCP_IDLE_WORKLOADS'] ?? 1000), SETTLING_MS]
    const run = async (build: string): Promise<Measurement> => {
      const module = await buildCounter(build)
      await using stage = new Stage()
      const nodes = await open(stage, names, 200, build)
      await fill(nodes, module, 0, 1)
      await nodes.asleep(1)
      const before = await nodes.settled(settlingMs)
      await fill(nodes, module, 1, count + 1)
      await nodes.asleep(count + 1)
      const after = await nodes.settled(HALF * settlingMs)
      const later = await nodes.settled(HALF * settlingMs)
      const client = await nodes.connect()
      const wakes = Array<number>()
      for (let number = 0; number < Math.min(WAKES, count); number++) wakes.push(await raise(client, number, 2))
      const figures = {
        [MEMORY]: (later.residentBytes - before.residentBytes) / count / 1000,
        [CPU]: (100 * (later.cpuMs - after.cpuMs)) / (HALF * settlingMs),
        [WAKE]: quantileOf(wakes, 0.5),
      }
      if (names !== LONE) return figures
      await nodes.asleep(count + 1)
      const beganMs = performance.now()
      await Promise.all([nodes.start('a', 200), raise(client, count, 2)])
      return { ...figures, [RESTART]: performance.now() - beganMs }
    }
    const release = names === LONE && !context.short ? await sixthRelease() : undefined
    return opened({ kind: `${count} workloads of a class with a counter`, bytes: count * (await buildCounter()).length }, [
      { name: 'dwcp', ours: true, slow: true, run: () => run(THIS_BUILD) },
      ...(release === undefined ? [] : [{ name: '3.3.0', ours: false, slow: true, run: () => run(release) } as const]),
    ])
  },
})

const awake: Case = {
  name: '100 workloads that never sleep',
  metrics: [lower(RESTART, 'ms'), lower(KEPT, 'MiB')],
  async open({ short }) {
    const [count, settlingMs] = short ? [2, 100] : [100, SETTLING_MS]
    const module = await buildCounter()
    const run = async (): Promise<Measurement> => {
      await using stage = new Stage()
      const nodes = await open(stage, LONE, 0)
      await fill(nodes, module, 0, 1)
      const before = await nodes.settled(settlingMs)
      await fill(nodes, module, 1, count + 1)
      const client = await nodes.connect()
      const beganMs = performance.now()
      await Promise.all([nodes.start('a', 0), raise(client, count, 2)])
      const restartMs = performance.now() - beganMs
      for (let number = 1; number < count; number++) await raise(client, number, 2)
      for (let number = 1; number <= count; number++) await nodes.ask('end', `w${number}`)
      return { [RESTART]: restartMs, [KEPT]: ((await nodes.settled(settlingMs)).residentBytes - before.residentBytes) / 2 ** 20 }
    }
    return opened({ kind: `${count} workloads of a class with a counter`, bytes: count * module.length }, [
      { name: 'dwcp', ours: true, slow: true, run },
    ])
  },
}

export const suite: Suite = {
  name: 'idle',
  purpose: 'What durable workloads cost while they sleep, how soon a restarted node answers, and what it keeps of ended ones.',
  tools: [],
  cases: async () => [idle('1,000 idle workloads', LONE), idle('1,000 idle workloads with a keeper', GROUP), awake],
}
