import { randomIntegers } from '../harness/data.js'
import type { WanSettings } from '../wanlab/settings.js'

/** The other traffic on the link. */
export type CrossTraffic =
  | { readonly kind: 'none' }
  /** Short flows that start at random. Most are small, and a few carry most of the bytes. */
  | { readonly kind: 'requests'; readonly bytesPerSecond: number }
  /** Long flows: on average `flows` of them at a time, each for `seconds`. */
  | { readonly kind: 'elephants'; readonly flows: number; readonly seconds: number }
  /** Several flows at once, then a pause, like workers that train a model together. */
  | { readonly kind: 'rounds'; readonly flows: number; readonly bytes: number; readonly pauseMs: number }

/** A path, the changes and other traffic on it, and the settings of the TCP connection that is measured. */
export interface Scenario {
  readonly name: string
  readonly seed: number
  readonly link: WanSettings & { readonly rateBitsPerSecond: number }
  /** A factor for the link's rate in each second. */
  readonly rates: readonly number[]
  readonly crossTraffic: CrossTraffic
  readonly streams: number
  readonly congestionControl: 'bbr' | 'cubic'
  /** The size of each stream's socket buffer. If it is undefined, the kernel chooses. */
  readonly windowBytes: number | undefined
}

export type PathKind = 'wan' | 'datacenter'

/** Returns the same scenario for the same seed. */
export function scenarioOf(kind: PathKind, seed: number, seconds: number): Scenario {
  const draw = randomIntegers(seed)
  const unit = (): number => draw(2 ** 32) / 2 ** 32
  const between = (least: number, most: number): number => least * (most / least) ** unit()
  const pick = <Item>(first: Item, ...others: readonly Item[]): Item => [first, ...others][draw(others.length + 1)] ?? first
  const congestionControl = unit() < 0.65 ? 'cubic' : 'bbr'
  if (kind === 'datacenter') {
    const rateBitsPerSecond = between(300e6, 600e6)
    const crossTraffic = pick<CrossTraffic>(
      { kind: 'requests', bytesPerSecond: (rateBitsPerSecond / 8) * (0.3 + 0.5 * unit()) },
      { kind: 'elephants', flows: 1 + draw(6), seconds: between(1, 15) },
      { kind: 'rounds', flows: 2 + draw(6), bytes: between(1e6, 20e6), pauseMs: between(50, 1500) },
      { kind: 'none' },
    )
    const rates = crossTraffic.kind === 'none' ? buckets(unit, seconds) : Array.from({ length: seconds }, () => 1)
    return {
      name: `${crossTraffic.kind}_${congestionControl}_${seed}`,
      seed,
      link: { rttMs: between(0.1, 0.6), rateBitsPerSecond, queueMs: between(1, 8) },
      rates,
      crossTraffic,
      streams: 1,
      congestionControl,
      windowBytes: undefined,
    }
  }
  const rateBitsPerSecond = between(20e6, 200e6)
  const rttMs = between(5, 250)
  const change = pick('steady', 'steady', 'steps', 'walk')
  const crossTraffic = pick<CrossTraffic>(
    { kind: 'none' },
    { kind: 'none' },
    { kind: 'requests', bytesPerSecond: (rateBitsPerSecond / 8) * 0.6 * unit() },
    { kind: 'elephants', flows: 1 + draw(4), seconds: between(5, 60) },
  )
  const loss = pick('none', 'none', 'rare', 'bursts')
  const isWindowed = unit() < 0.2
  const isCapped = unit() < 0.15
  return {
    name: `${change}_${crossTraffic.kind}_${loss}_${congestionControl}_${seed}`,
    seed,
    link: {
      rttMs,
      rateBitsPerSecond,
      queueMs: between(10, 200),
      jitterMs: unit() < 0.5 ? 0 : 0.03 * rttMs,
      ...(loss === 'rare' ? { lossRatio: between(1e-6, 1e-3) } : {}),
      ...(loss === 'bursts' ? { burstLoss: { lossRatio: between(1e-5, 1e-3), meanPackets: 2 + draw(20) } } : {}),
      ...(isCapped ? { flowRateBitsPerSecond: rateBitsPerSecond * (0.2 + 0.5 * unit()) } : {}),
    },
    rates: change === 'steady' ? Array.from({ length: seconds }, () => 1) : change === 'steps' ? steps(unit, seconds) : walk(unit, seconds),
    crossTraffic,
    streams: pick(1, 1, 1, 4),
    congestionControl,
    windowBytes: isWindowed ? Math.round(((0.3 + unit()) * ((rateBitsPerSecond / 8) * rttMs)) / 1000) : undefined,
  }
}

function steps(unit: () => number, seconds: number): readonly number[] {
  let rate = 1
  let left = 0
  return Array.from({ length: seconds }, () => {
    if (left === 0) [rate, left] = [0.2 + 0.8 * unit(), 10 + Math.floor(50 * unit())]
    left -= 1
    return rate
  })
}

function walk(unit: () => number, seconds: number): readonly number[] {
  const noise = 0.05 + 0.25 * unit()
  let level = 0
  return Array.from({ length: seconds }, () => {
    level = 0.9 * level + noise * (unit() + unit() + unit() - 1.5) * 2
    return Math.min(1.5, Math.max(0.05, 0.6 * Math.exp(level)))
  })
}

/** Imitates a token bucket: full speed while tokens last, then the rate at which they refill. */
function buckets(unit: () => number, seconds: number): readonly number[] {
  const slow = 0.2 + 0.5 * unit()
  const burst = 2 + Math.floor(8 * unit())
  const quiet = 3 + Math.floor(12 * unit())
  return Array.from({ length: seconds }, (_, second) => (second % (burst + quiet) < burst ? 1 : slow))
}
