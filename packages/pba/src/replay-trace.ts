import { checkFields, checkString, integerIn, listOf, numberIn, objectOf } from '@dwcp/base'
import type { NetworkMode } from '@dwcp/interface'
import { checkMode } from './forecaster.js'
import { LinkForecasts } from './link-forecasts.js'
import { modelFor } from './model.js'
import { type Replay, replay } from './scores.js'
import type { Trace } from './traces.js'

/** The options of {@link replayTrace}. @public */
export interface ReplayOptions {
  /** The horizons, as numbers of observations. Each forecast is the mean rate over that many. @defaultValue [1, 5] */
  readonly horizons?: readonly number[]
  /** The kind of network. @defaultValue 'datacenter' if one of the first round trips took less than 10 ms, otherwise 'internet' */
  readonly mode?: NetworkMode
}

const amount = numberIn({ min: 0 })
const OBSERVATIONS = listOf(objectOf({ bytesPerSecond: amount, seconds: amount }, { rttMs: amount, cwndBytes: amount, lossRatio: amount }))

const DATACENTER_RTT_MS = 10
/** The number of first observations whose round trips decide the mode. No forecast is scored before them. */
const LOOKED_AT = 5

/**
 * Forecasts a recorded trace step by step, each time only from earlier observations, and compares the errors with those of simple rules.
 * The first 10 observations (5 if there are fewer than 30) are only for learning. It returns undefined if the trace is too short.
 *
 * @public
 */
export function replayTrace(trace: Trace, options: ReplayOptions = {}): Replay | undefined {
  checkFields('trace', trace, { observations: OBSERVATIONS }, { name: checkString })
  checkFields('options', options, {}, { horizons: listOf(integerIn({ min: 1 })), mode: checkMode })
  const { horizons = [1, 5], mode = modeOf(trace) } = options
  return replay(trace, new LinkForecasts(modelFor(mode)), horizons)
}

function modeOf({ observations }: Trace): NetworkMode {
  return observations.slice(0, LOOKED_AT).some(({ rttMs }) => rttMs !== undefined && rttMs > 0 && rttMs < DATACENTER_RTT_MS)
    ? 'datacenter'
    : 'internet'
}
