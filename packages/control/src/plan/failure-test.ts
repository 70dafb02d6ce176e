// A sequential test of whether calls fail more often than before. Its statistic is a mixture of likelihood ratios, which is a
// supermartingale while the share of failures is tolerable. By Ville's inequality it then passes 1 / RISK with a chance of at most RISK,
// however often one looks (Ramdas et al., "Game-theoretic statistics and safe anytime-valid inference", 2023).
import type { CallCounts } from '@dwcp/core'

/** The calls of one workload before and after a change. */
export interface Comparison {
  readonly before: CallCounts
  readonly after: CallCounts
}

/** The chance of a false alarm. The estimate of each former share is too low with the same chance. */
const RISK = 0.001
/** A release may fail this many times as often as the former one, and one percentage point more, since failures come in bursts. */
const TOLERATED_RATIO = 1.5
const TOLERATED_SHARE = 0.01
/** The shares that the test looks for, as parts of the way from the tolerated share to 1. */
const ALTERNATIVES = [0.01, 0.05, 0.2, 0.6, 0.99]
const BISECTIONS = 20

/**
 * The greatest share of failures that is no worse than these calls. Few calls say little, so it is at most halfway from their share to 1.
 * Without any calls, a release is thus worse if most of its calls fail.
 */
export function toleratedShare({ calls, failures }: CallCounts): number {
  const share = calls === 0 ? 0 : failures / calls
  let low = share
  let high = 1
  // The upper confidence limit by the Chernoff bound.
  for (let step = 0; step < BISECTIONS; step++) {
    const middle = (low + high) / 2
    if (logRatio({ calls, failures }, share, middle) > -Math.log(RISK)) high = middle
    else low = middle
  }
  return Math.min(Math.max(high, TOLERATED_RATIO * share) + TOLERATED_SHARE, (1 + share) / 2)
}

/**
 * Tests each workload against its own past, and all of them together.
 * @param count - How many workloads may be tested in the end. They share the risk.
 * @returns the workload that does worse, or all if only their sum shows it, or none.
 */
export function findWorse<One extends Comparison>(all: readonly One[], count: number = all.length): readonly One[] {
  if (all.every(({ after }) => after.failures === 0)) return []
  const ratios = all.map(({ after, before }) => {
    const tolerated = toleratedShare(before)
    return ALTERNATIVES.map((part) => (tolerated >= 1 ? 0 : logRatio(after, tolerated + part * (1 - tolerated), tolerated)))
  })
  const alone = all.find((_, index) => meanOfExps(ratios[index] ?? []) >= (2 * count) / RISK)
  const sums = ALTERNATIVES.map((_, index) => ratios.reduce((sum, one) => sum + (one[index] ?? 0), 0))
  return alone !== undefined ? [alone] : meanOfExps(sums) >= 2 / RISK ? all : []
}

export const addCounts = (one: CallCounts, other: CallCounts, sign = 1): CallCounts => ({
  calls: one.calls + sign * other.calls,
  failures: one.failures + sign * other.failures,
})

export const NO_CALLS: CallCounts = { calls: 0, failures: 0 }

/** The logarithm of how much likelier these counts are with one share of failures than with another. */
function logRatio({ calls, failures }: CallCounts, share: number, other: number): number {
  const term = (count: number, ratio: number): number => (count === 0 ? 0 : count * Math.log(ratio))
  return term(failures, share / other) + term(calls - failures, (1 - share) / (1 - other))
}

const meanOfExps = (logs: readonly number[]): number => logs.reduce((sum, log) => sum + Math.exp(log), 0) / logs.length
