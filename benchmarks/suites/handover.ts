import { setTimeout as sleep } from 'node:timers/promises'
import type { FleetMigrationReport } from '@dwcp/core'
import type { Case, Measurement, Metric, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { openWanLab } from '../wanlab/lab.js'
import { Clusters, Counter, NAME, otherSide, SIDES, type Side, until } from './handover/clusters.js'
import type { Trap } from './handover/member-process.js'

const MIB = 2 ** 20
const lower = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })

const handOver = (clusters: Clusters, from: Side, by = clusters.members(from)[0]): Promise<FleetMigrationReport> =>
  clusters.ask(by, 'migrate', { name: NAME, to: `cluster:${otherSide(from)}` })

/** Waits until one cluster runs the workload with its copies, and the other has nothing of it left. */
function settled(clusters: Clusters, counter: Counter): Promise<Side> {
  return until('one cluster has the workload', async () => {
    const { side } = counter
    const stateIn = (one: Side): Promise<string> => clusters.ask<string>(clusters.members(one)[0], 'explain', NAME).catch(String)
    const isGone =
      (await clusters.grant(otherSide(side))) === undefined && /handed over|not declared|no spec/.test(await stateIn(otherSide(side)))
    return isGone && (await stateIn(side)) === 'running' && side
  })
}

const pauseCase: Case = {
  name: '64 MiB, 20 ms apart',
  metrics: [lower('pause', 'ms'), lower('longest wait of a caller', 'ms'), lower('whole time', 'ms')],
  runs: 5,
  async open(context: SuiteContext) {
    const { short } = context
    context.note('The pause lasts until the source knows that the target runs the workload. The caller asks there once it is sent on.')
    const [bytes, size] = short ? [MIB, 1] : [64 * MIB, 3]
    const clusters = await Clusters.open({ bytes, size, lab: await openWanLab({ rttMs: 20, rateBitsPerSecond: 1e9, queueMs: 50 }) })
    const counter = new Counter(clusters, 5, false)
    const run = async (): Promise<Measurement> => {
      const from = await settled(clusters, counter)
      await counter.next()
      counter.longestWaitMs = 0
      const { pausedMs, rawBytes, totalMs } = await handOver(clusters, from)
      await counter.next()
      if (counter.side === from || rawBytes < bytes) throw new Error(`${rawBytes} bytes have moved, and ${counter.side} answers`)
      return { pause: pausedMs, 'longest wait of a caller': counter.longestWaitMs, 'whole time': totalMs }
    }
    return {
      data: { kind: `a kv with random values under a caller's writes, between two clusters of ${size} with TLS, at 1 Gbit/s`, bytes },
      contenders: [{ name: 'hand-over', ours: true, run }],
      [Symbol.asyncDispose]: () => counter.stop().then(() => clusters[Symbol.asyncDispose]()),
    }
  },
}

/** The target's steps are reached on whichever of its members gets the workload. Without a step, the moment is drawn. */
const MOMENTS: readonly (Trap | undefined)[] = [
  undefined,
  { step: 'offer', when: 'after' },
  { step: 'decide', when: 'before' },
  { step: 'decide', when: 'after' },
  { step: 'offer', when: 'before' },
  { step: 'conclude', when: 'before' },
  undefined,
  { step: 'conclude', when: 'after' },
  { step: 'admit', when: 'after' },
]
/** Their number has no factor in common with that of the moments, so each comes at each moment. */
const FAULTS: readonly (readonly ('source' | 'target' | 'keeper' | 'cut')[])[] = [
  ['source'],
  ['cut'],
  ['target'],
  ['cut'],
  ['source', 'target', 'cut'],
  ['cut'],
  ['keeper'],
  ['source', 'cut'],
  ['cut'],
  ['target'],
]

/** Spoils one hand-over. The killed nodes stay down until it has ended by itself. @returns whether the fault came during it. */
async function spoil(clusters: Clusters, counter: Counter, round: number, usualMs: number): Promise<boolean> {
  const from = counter.side
  const moment = MOMENTS[round % MOMENTS.length]
  const fault = FAULTS[round % FAULTS.length] ?? []
  const { owner = '', keepers = [] } = (await clusters.grant(from)) ?? {}
  const all = SIDES.flatMap((side) => clusters.members(side))
  const traps = moment ? all.map((id) => clusters.ask(id, 'trap', moment).catch(() => undefined)) : [sleep(Math.random() * usualMs)]
  const over = handOver(clusters, from, owner).catch(() => undefined)
  const isDuring = await Promise.race([Promise.race(traps).then(() => true), over.then(() => false)])
  const target = (await clusters.grant(otherSide(from)))?.owner ?? `${otherSide(from)}1`
  const victims = { source: owner, target, keeper: keepers.find((id) => id !== owner) ?? '' }
  await Promise.all(fault.map(async (what) => (what === 'cut' ? clusters.cut() : clusters.kill(victims[what]))))
  await Promise.allSettled(all.map((id) => clusters.ask(id, 'release')))
  if (clusters.isCut) await sleep(Math.random() * 2000)
  clusters.isCut = false
  await over
  await counter.next()
  await clusters.startAll()
  await clusters.whole()
  return isDuring
}

const faultsCase: Case = {
  name: 'kills and cuts',
  metrics: [lower('second owners and lost answers', 'times'), ...['faults', 'handed over', 'answers'].map((name) => lower(name, 'times'))],
  async open({ short }) {
    const wanted = Number(process.env['DWCP_HANDOVER_FAULTS'] ?? (short ? 2 : 200))
    const clusters = await Clusters.open({ bytes: MIB, size: 3 })
    const counter = new Counter(clusters, 25, true)
    const run = async (): Promise<Measurement> => {
      const { totalMs } = await handOver(clusters, await settled(clusters, counter))
      await counter.next()
      await settled(clusters, counter)
      let faults = 0
      let moves = 0
      for (let round = 0; faults < wanted; round++) {
        const from = counter.side
        if (await spoil(clusters, counter, round, totalMs)) faults++
        if ((await settled(clusters, counter)) !== from) moves++
        await counter.next()
        if (round % 10 === 9) console.error(`${faults} of ${wanted} faults`)
      }
      // The counter throws at the first fault.
      return { 'second owners and lost answers': 0, faults, 'handed over': moves, answers: counter.count }
    }
    return {
      data: { kind: 'a kv between two clusters of three processes', bytes: MIB },
      contenders: [{ name: 'hand-over', ours: true, slow: true, timeoutMs: 60_000 * (wanted + 2), run }],
      [Symbol.asyncDispose]: () => counter.stop().then(() => clusters[Symbol.asyncDispose]()),
    }
  },
}

export const suite: Suite = {
  name: 'handover',
  purpose: 'Hand-overs of a durable workload between two clusters: their pause, and what kills and cuts do to them.',
  tools: [],
  async cases(context) {
    const obstacle = await labObstacle()
    if (obstacle !== undefined) context.note(`There is no WAN lab, so the pause is not measured: ${obstacle.message}`)
    return obstacle === undefined ? [pauseCase, faultsCase] : [faultsCase]
  },
}
