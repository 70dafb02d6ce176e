import type { FaultIntensity } from './fault-schedule.js'
import { SeededRandom } from './seeded-random.js'
import { exponential } from './spread.js'
import type { WorldOptions } from './world.js'

/** The typical faults. In ten simulated seconds each kind occurs a few times, and most last longer than an election. */
const TYPICAL_FAULTS = {
  crash: { everyMs: 1_500, lastsMs: 400 },
  blackout: { everyMs: 4_000, lastsMs: 200 },
  pause: { everyMs: 2_500, lastsMs: 400 },
  partition: { everyMs: 2_000, lastsMs: 800 },
  deafness: { everyMs: 2_000, lastsMs: 800 },
  slowness: { everyMs: 2_000, lastsMs: 1_000 },
  clockJump: { everyMs: 3_000, lastsMs: 1_500 },
} as const

/**
 * Gives random faults that every protocol must tolerate: those of the network, the clocks and the power, and disks with torn writes and
 * failed syncs that keep all synced data. Half of the kinds are left out at random, and the others are up to three times as frequent or as
 * rare. This finds more bugs than all kinds at once (Groce and others, "Swarm testing", 2012).
 *
 * @example
 * ```ts
 * const world = createWorld({ seed, ...weather(seed) })
 * ```
 */
export function weather(seed: number): Required<Pick<WorldOptions, 'network' | 'clocks' | 'disk' | 'faults'>> {
  const random = new SeededRandom(seed).stream('weather')
  const ratio = (most: number): number => (random.chance(0.5) ? random.unit() * most : 0)
  const intensity = ({ everyMs, lastsMs }: FaultIntensity): FaultIntensity | undefined => {
    const factor = 3 ** (2 * random.unit() - 1)
    return random.chance(0.5) ? { everyMs: everyMs * factor, lastsMs: lastsMs * factor } : undefined
  }
  return {
    network: {
      delayMs: exponential(0.5 + random.unit() * 20, 0.2),
      lossRatio: ratio(0.1),
      duplicateRatio: ratio(0.1),
      lateRatio: ratio(0.1),
    },
    clocks: { skewMsMax: ratio(10_000), driftRatioMax: ratio(0.01) },
    disk: { syncMs: exponential(0.2 + random.unit() * 10, 0.1), tornRatio: ratio(1), syncFailureRatio: ratio(0.002) },
    faults: Object.fromEntries(Object.entries(TYPICAL_FAULTS).map(([kind, typical]) => [kind, intensity(typical)])),
  }
}
