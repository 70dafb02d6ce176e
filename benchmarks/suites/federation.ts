import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Peer, startPeer } from '../harness/process.js'
import type { Case, Contender, OpenCase, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { openWanLab, type WanLab } from '../wanlab/lab.js'

const PEERS = ['oslo', 'paris', 'prague', 'rome', 'vienna']
/** A list of so many workloads has just over 100 KB. */
const COUNT = 630
const BYTES = 100_000
/** The clusters have written the last change to their stores after this pause. */
const IDLE_MS = 500
/** How long the partitions last, in seconds. TCP's attempts come ever more rarely, so the length matters. */
const PARTITIONS = [1, 2, 3.5, 5, 7, 9, 12]

interface Sides {
  readonly lab: WanLab
  /** The process of the cluster lab, and that of its five peers. */
  readonly one: Peer
  readonly five: Peer
}

const ask = <Answer>(peer: Peer, method: string, argument: unknown): Promise<Answer> => peer.ask<Answer>({ method, argument })

async function heard(peer: Peer, count: number): Promise<number> {
  const { atMs, bytes } = await ask<{ atMs: number; bytes: number }>(peer, 'heard', count)
  if (bytes < BYTES) throw new Error(`the list has only ${bytes} bytes`)
  return atMs
}

async function open(contendersOf: (sides: Sides) => readonly Contender[]): Promise<OpenCase> {
  const lab = await openWanLab({ rttMs: 20, rateBitsPerSecond: 1e9, queueMs: 50 })
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-federation-'))
  const start = (side: 'a' | 'b'): Peer =>
    startPeer(new URL('./federation/clusters-process.js', import.meta.url), (command) => lab.command(side, command))
  const one = start('a')
  const five = start('b')
  const cards = await Promise.all([
    ask(one, 'start', { directory, host: lab.address('a'), names: ['lab'] }),
    ask(five, 'start', { directory, host: lab.address('b'), names: PEERS }),
  ])
  await Promise.all([ask(one, 'link', cards[1]), ask(five, 'link', cards[0])])
  await ask(one, 'dial', { host: lab.address('b'), count: PEERS.length })
  return {
    data: { kind: 'a list of exported workloads, which is sent whole and is not compressed', bytes: BYTES },
    contenders: contendersOf({ lab, one, five }),
    async [Symbol.asyncDispose]() {
      for (const each of [one, five, lab]) await each[Symbol.asyncDispose]()
      await rm(directory, { recursive: true, force: true })
    },
  }
}

const spread: Case = {
  name: '100 KB to five clusters',
  metrics: [
    { name: 'time', unit: 'ms', better: 'lower', exact: false },
    { name: 'slow runs', unit: 'ms', better: 'lower', exact: false, quantile: 0.95 },
  ],
  runs: 50,
  warmups: 5,
  open(context) {
    context.note(
      'The time runs from before the spec is applied until the last peer has checked the entry. The five peers share one process.',
    )
    let turn = 0
    const timed = (name: string, ours: boolean, times: () => Promise<readonly [number, number]>): Contender => ({
      name,
      ours,
      async run() {
        await sleep(IDLE_MS)
        const [endMs, startMs] = await times()
        return { time: endMs - startMs, 'slow runs': endMs - startMs }
      },
    })
    return open(({ five, one }) => [
      timed('dwcp', true, () => {
        const count = COUNT + (turn++ % 2)
        return Promise.all([heard(five, count), ask<number>(one, 'export', count)])
      }),
      timed('tcp', false, () => Promise.all([ask<number>(five, 'read', BYTES * PEERS.length), ask<number>(one, 'write', BYTES)])),
    ])
  },
}

const partition: Case = {
  name: 'after a partition',
  metrics: [{ name: 'agreement', unit: 'ms', better: 'lower', exact: false }],
  runs: PARTITIONS.length,
  warmups: 0,
  open(context) {
    context.note(`All packets are dropped for ${PARTITIONS.join(', ')} s, while each of the six clusters changes its entry of 100 KB.`)
    let turn = 0
    return open(({ five, lab, one }) => [
      {
        name: 'dwcp',
        ours: true,
        async run() {
          const count = COUNT + turn
          const seconds = PARTITIONS[turn++ % PARTITIONS.length] ?? 1
          await lab.set({ lossRatio: 0.999999 })
          await Promise.all([sleep(1000 * seconds), ask(one, 'export', count), ask(five, 'export', count)])
          const healedMs = Number(process.hrtime.bigint()) / 1e6
          await lab.set({ lossRatio: 0 })
          return { agreement: Math.max(...(await Promise.all([heard(one, count), heard(five, count)]))) - healedMs }
        },
      },
    ])
  },
}

export const suite: Suite = {
  name: 'federation',
  purpose: 'How soon the catalogue of a cluster reaches five peers at a round trip of 20 ms, beside plain sockets, and after a partition.',
  tools: [],
  async cases(context) {
    const obstacle = await labObstacle()
    if (obstacle === undefined || process.env['CI'] === 'true') return [spread, partition]
    context.note(`The cases need the WAN lab: ${obstacle.message}`)
    return []
  },
}
