import { checkNumber, checkObject } from '@dwcp/base'

/** The measurements of a round, from which the policy decides. */
export interface RoundMeasurements {
  /** State that changed since it was sent, before it is encoded. */
  readonly remainingBytes: number
  readonly dirtyBytesPerSecond: number
  /** State that this round sent, without pages of zeros, and the time until the target had all of it. */
  readonly roundBytes: number
  readonly roundMs: number
  /** What those bytes were encoded to. @defaultValue `roundBytes` */
  readonly roundWireBytes?: number
  readonly rttMs: number
  /** By which factor the path is slower than expected in one case of ten. 1 if there is no forecast. */
  readonly slowerRatio: number
}

/** What to do next, and the downtime to expect if the workload were stopped now. */
export type PrecopyDecision =
  | { readonly action: 'stop'; readonly downtimeMsPredicted: number }
  | { readonly action: 'continue'; readonly downtimeMsPredicted: number; readonly throttleRatio: number }
  | { readonly action: 'give-up'; readonly downtimeMsPredicted: number; readonly reason: string }

/** The options of the same names in `MigrateOptions`. */
export interface PrecopyPolicyOptions {
  readonly downtimeMs: number
  readonly maxRounds: number
  readonly exceedDowntime: boolean
  /** How long a pause takes if nothing is left to send. @defaultValue 3 */
  readonly fixedPauseMs?: number
  /**
   * Whether the rounds carry a log instead of pages. What is left of a log can grow without bound, so each round that does not converge
   * slows the workload down further. @defaultValue false
   */
  readonly isLog?: boolean
  /**
   * Whether a page that changes is sent whole again. A round then costs as much for each byte as the first, so one that leaves about as
   * much as it carried shows at once that the workload is too fast. @defaultValue false
   */
  readonly sendsWholePages?: boolean
  /**
   * Whether earlier rounds have kept the target current. What is left is then the working set, which no further round shrinks, so one
   * follows only if the downtime does not fit. @defaultValue false
   */
  readonly isWarm?: boolean
}

/** An assumed minimum for the stop, the last scan, the journals and the first slice. The report's `pause` has the measured times. */
const FIXED_DOWNTIME_MS = 3
/** The round trips in a pause besides that of the last bytes. There is one, in which the source asks whether the workload runs. */
const FURTHER_ROUND_TRIPS = 1
/** A round with fewer bytes measures the latency of the path and not its rate. */
const MEASURABLE_BYTES = 64 * 1024
/** A round with fewer bytes may consist mostly of costs that every round has, such as waiting for a busy host. */
const LARGE_ROUND_BYTES = 4 * 1024 * 1024
/** A round converges if it leaves at most this share of what the round before it left. */
const CONVERGING_RATIO = 0.8
/** The shares of its running time that the workload gives up, one step after the other. */
const THROTTLE_STEPS: readonly number[] = [0, 0.5, 0.75, 0.9, 0.97]
/**
 * The step for a workload that outruns its link. Each weaker one makes the rounds shrink more slowly, so that the workload loses more
 * time in all.
 */
const OUTRUN_STEP = 3
/**
 * When the downtime fits already, more rounds follow as long as each leaves at most this share of what the one before left. On a fast
 * link they cost next to nothing, and each shortens the pause.
 */
const WORTHWHILE_RATIO = 0.7
const MAX_EXTRA_ROUNDS = 4
/**
 * The downtime may fit only if the link does not get slower. With `exceedDowntime`, this many rounds may wait for a better moment.
 * Without it none do, because a moment in which the downtime fits may not come again.
 */
const PATIENT_ROUNDS = 10

/**
 * Decides after each round of pre-copy whether to stop now, go on, slow the workload down, or give up.
 * Pre-copy: Clark et al., "Live Migration of Virtual Machines", NSDI 2005; throttling as QEMU's auto-converge.
 */
export function createPrecopyPolicy(options: PrecopyPolicyOptions): (facts: RoundMeasurements) => PrecopyDecision {
  checkObject('options', options)
  for (const name of ['downtimeMs', 'maxRounds'] as const) checkNumber(name, options[name], { min: 0, max: Number.POSITIVE_INFINITY })
  const { fixedPauseMs = FIXED_DOWNTIME_MS } = options
  let rounds = 0
  const predictCarryMs = createCarryModel(options.fixedPauseMs ?? 0)
  let extra = 0
  let patient = 0
  let step = 0
  let previousBytes = Number.POSITIVE_INFINITY
  let stalled = 0
  return (facts) => {
    rounds++
    if (options.isLog) previousBytes = facts.roundBytes
    const carryMs = predictCarryMs(facts)
    const downtimeMsPredicted = fixedPauseMs + carryMs
    const fits = downtimeMsPredicted <= options.downtimeMs
    const latencyMs = fixedPauseMs + (1 + FURTHER_ROUND_TRIPS) * facts.rttMs
    // If latency alone exceeds the downtime, more rounds do not help.
    const canBeSure = facts.remainingBytes > 0 && latencyMs < options.downtimeMs
    const isSure = !canBeSure || latencyMs + (carryMs - facts.rttMs) * facts.slowerRatio <= options.downtimeMs
    const shrinks = facts.remainingBytes <= previousBytes * WORTHWHILE_RATIO
    const converges = facts.remainingBytes <= previousBytes * CONVERGING_RATIO
    previousBytes = facts.remainingBytes
    if (fits && isSure) {
      const mayGain = !options.isWarm && facts.remainingBytes > 0 && carryMs - facts.rttMs >= (options.fixedPauseMs ?? 0)
      const worthMore = mayGain && (shrinks || rounds === 1) && extra < MAX_EXTRA_ROUNDS && rounds < options.maxRounds
      if (!worthMore) return { action: 'stop', downtimeMsPredicted }
      extra++
      return { action: 'continue', downtimeMsPredicted, throttleRatio: THROTTLE_STEPS[step] ?? 0 }
    }
    // The downtime fits unless the link gets slower. That is worth more rounds, but not a slower workload.
    if (fits) {
      stalled = 0
      if (!converges) patient++
      const most = options.exceedDowntime && step === 0 ? PATIENT_ROUNDS : 0
      if (patient > most || rounds >= options.maxRounds) return { action: 'stop', downtimeMsPredicted }
      return { action: 'continue', downtimeMsPredicted, throttleRatio: THROTTLE_STEPS[step] ?? 0 }
    }
    stalled = converges ? 0 : stalled + 1
    if (stalled >= (options.isLog ? 1 : 2) && step < THROTTLE_STEPS.length - 1) {
      step++
      stalled = 0
    }
    const outruns = facts.roundBytes >= LARGE_ROUND_BYTES && facts.remainingBytes > facts.roundBytes * CONVERGING_RATIO
    if (options.sendsWholePages && outruns && step < OUTRUN_STEP) {
      step = OUTRUN_STEP
      stalled = 0
    }
    if (rounds >= options.maxRounds || stalled >= 3) {
      if (options.exceedDowntime) return { action: 'stop', downtimeMsPredicted }
      return { action: 'give-up', downtimeMsPredicted, reason: explain(facts, downtimeMsPredicted, options, rounds) }
    }
    return { action: 'continue', downtimeMsPredicted, throttleRatio: THROTTLE_STEPS[step] ?? 0 }
  }
}

/**
 * Predicts after each round how long it would take to carry what is left. As many bytes as the round had take as long as it did. Further
 * ones cost what they did in the quickest round since the last large one, because the fixed cost of a round is paid once.
 */
function createCarryModel(fixedPauseMs: number): (facts: RoundMeasurements) => number {
  let msPerByte = 0
  let best: { readonly msPerByte: number; readonly wireRatio: number } | undefined
  return ({ remainingBytes, roundBytes, roundMs, roundWireBytes = roundBytes, rttMs }) => {
    const isMeasurable = roundBytes >= MEASURABLE_BYTES
    // A workload that is slow to stop also spends time on each round that does not depend on its bytes.
    const overheadMs = Math.min(fixedPauseMs, roundMs / 2)
    if (isMeasurable) msPerByte = Math.max(0, roundMs - rttMs - overheadMs) / roundBytes
    const wireRatio = Math.max(1, roundWireBytes) / Math.max(1, roundBytes)
    const isQuicker = isMeasurable && msPerByte < (best?.msPerByte ?? Number.POSITIVE_INFINITY)
    if (roundBytes >= LARGE_ROUND_BYTES || isQuicker) best = { msPerByte, wireRatio }
    // That round may have been quick only because the target had most of its pages.
    const bestMsPerByte = best ? best.msPerByte * Math.max(1, wireRatio / best.wireRatio) : Number.POSITIVE_INFINITY
    const furtherMsPerByte = Math.min(bestMsPerByte, msPerByte || roundMs / MEASURABLE_BYTES)
    const furtherMs = Math.max(0, remainingBytes - Math.max(roundBytes, MEASURABLE_BYTES)) * furtherMsPerByte
    return (isMeasurable ? rttMs + Math.min(remainingBytes, roundBytes) * msPerByte : roundMs) + furtherMs
  }
}

function explain(facts: RoundMeasurements, downtimeMs: number, options: PrecopyPolicyOptions, rounds: number): string {
  const kib = (bytes: number): string => Math.round(bytes / 1024).toLocaleString('en')
  const floor = facts.remainingBytes === 0 ? ' Each pause has fixed costs and round trips, even with nothing to send.' : ''
  return (
    `after ${rounds} rounds ${kib(facts.remainingBytes)} KiB are left, changing at ${kib(facts.dirtyBytesPerSecond)} KiB/s; the last round carried ` +
    `${kib(facts.roundBytes)} KiB in ${Math.round(facts.roundMs)} ms. Stopping now would take about ${Math.round(downtimeMs)} ms, the budget is ` +
    `${options.downtimeMs} ms.${floor} The workload runs on here. Allow a longer downtime (downtimeMs), or any (exceedDowntime)`
  )
}
