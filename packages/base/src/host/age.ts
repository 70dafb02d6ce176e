/** The clocks of two hosts may differ by this much. Beyond that, one of them is wrong. */
export const CLOCK_TOLERANCE_MS = 10_000

/** How long ago a stored time of day was. One in the future comes from a wrong clock, so it counts as long ago, and nothing waits for it. */
export const ageMsOf = (thenMs: number, nowMs: number): number =>
  thenMs - nowMs > CLOCK_TOLERANCE_MS ? Number.POSITIVE_INFINITY : nowMs - thenMs
