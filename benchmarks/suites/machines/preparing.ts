import { setTimeout as delay } from 'node:timers/promises'
import type { Measurement, Metric } from '../../harness/suite.js'
import type { WanLab } from '../../wanlab/lab.js'
import { anonymousMiB } from '../migration/peak-memory.js'
import { linkMiB } from './moves-case.js'
import { processTrees } from './processor-time.js'

interface Watched {
  readonly nodePids: readonly number[]
  readonly wan: WanLab
  readonly short: boolean
  readonly takeLongestWaitMs: () => Promise<number> | number
}

/** A standby rests for up to a second between its rounds, and the order must find it at any point of that. */
const STANDBY_MS = { least: 2_000, further: 1_000 } as const

export const PREPARING_METRICS: readonly Metric[] = Object.entries({ time: 'ms', memory: 'MiB', bytes: 'MiB', 'longest wait': 'ms' }).map(
  ([name, unit]) => ({ name: `preparing: ${name}`, unit, better: 'lower', exact: false }),
)

/** Prepares a move, and lets its standby run for a while. The time ends when that is warm, and the other figures count until the end. */
export async function measurePreparing(prepare: () => Promise<unknown>, watched: Watched): Promise<Measurement> {
  const { nodePids, short, takeLongestWaitMs, wan } = watched
  const memoryMiB = (): number => processTrees(nodePids).reduce((sum, { pid }) => sum + anonymousMiB(pid), 0)
  const before = { memoryMiB: memoryMiB(), linkMiB: await linkMiB(wan) }
  await takeLongestWaitMs()
  const beganMs = performance.now()
  await prepare()
  const timeMs = performance.now() - beganMs
  await delay((short ? 0 : STANDBY_MS.least) + Math.random() * STANDBY_MS.further)
  return {
    'preparing: time': timeMs,
    'preparing: memory': memoryMiB() - before.memoryMiB,
    'preparing: bytes': (await linkMiB(wan)) - before.linkMiB,
    'preparing: longest wait': await takeLongestWaitMs(),
  }
}
