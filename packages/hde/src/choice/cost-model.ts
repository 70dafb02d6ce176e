/** The cost of packing some pages with one method: the times of encoding and decoding, and the bytes that are sent. @public */
export interface Cost {
  readonly encodeMs: number
  readonly bytes: number
  readonly decodeMs: number
}

/**
 * The weights of a trained model. For each method it predicts three binary logarithms: ns per byte of encoding, bytes sent per byte, and ns
 * per byte of decoding. It is linear in the features, and in their nearness to some samples of the training, the landmarks (a kernel
 * method: Williams and Seeger, 2000).
 *
 * @public
 */
export interface CostFit {
  /** The indexes of the features that it uses. */
  readonly uses: readonly number[]
  /** To normalise a feature, its mean is subtracted, and the result is multiplied with its scale. */
  readonly means: readonly number[]
  readonly scales: readonly number[]
  /** The normalised features of all landmarks, one after the other. */
  readonly landmarks: readonly number[]
  /** The means of all terms: first of the features, then of the nearness to each landmark. */
  readonly centres: readonly number[]
  /** The indexes of the methods that it predicts. */
  readonly methods: readonly number[]
  /** For each method and each of the three predictions, its mean and then a weight for each term. */
  readonly weights: readonly number[]
}

/** A trained model that predicts the costs of methods. `pnpm train:choice` writes it. @public */
export interface CostModel {
  /** The version of the weights. Each training makes a new one. */
  readonly version: string
  /** The machine on which the times were measured. */
  readonly machine: string
  readonly features: readonly string[]
  readonly methods: readonly string[]
  /** The weights for pages that the other side has no older version of. */
  readonly withoutOld: CostFit
  readonly withOld: CostFit
}

const FIGURES = 3
/** Normalised features are cut off at this value, because the model is unreliable for pages unlike those of the training. */
const FEATURE_MAX = 3
const LOG_MAX = 14
/** The width of the kernel in standard deviations. By cross-validation, 3 was better than 2 and 5. */
const KERNEL_WIDTH = 3

/**
 * Predicts what each method costs on an idle core of the machine of the training. The prediction takes about ten microseconds.
 *
 * @param place - The result of {@link placeOf}, or undefined for the average cost.
 * @returns the cost by the index of the method, without those that the fit does not predict.
 * @public
 */
export function predictCosts(fit: CostFit, place: readonly number[] | undefined, payloadBytes: number): ReadonlyMap<number, Cost> {
  const terms = place === undefined ? [] : termsOf(fit, place).map((term, at) => term - (fit.centres[at] ?? 0))
  const stride = fit.centres.length + 1
  const figure = (index: number): number => {
    let sum = fit.weights[index * stride] ?? 0
    for (let at = 0; at < terms.length; at += 1) sum += (fit.weights[index * stride + 1 + at] ?? 0) * (terms[at] ?? 0)
    return 2 ** Math.max(-LOG_MAX, Math.min(LOG_MAX, sum)) * payloadBytes
  }
  return new Map(
    fit.methods.map((method, index) => {
      const encodeNs = figure(index * FIGURES)
      const bytes = figure(index * FIGURES + 1)
      const decodeNs = figure(index * FIGURES + 2)
      return [method, { encodeMs: encodeNs / 1e6, bytes, decodeMs: decodeNs / 1e6 }]
    }),
  )
}

/**
 * Selects the features that a fit uses, and normalises and bounds them.
 *
 * @param features - All features, or undefined for average ones.
 * @public
 */
export function placeOf(
  { uses, means, scales }: Pick<CostFit, 'uses' | 'means' | 'scales'>,
  features: ArrayLike<number> | undefined,
): readonly number[] {
  return uses.map((feature, at) => {
    const value = features === undefined ? 0 : ((features[feature] ?? 0) - (means[at] ?? 0)) * (scales[at] ?? 0)
    return Math.max(-FEATURE_MAX, Math.min(FEATURE_MAX, value))
  })
}

/** Returns the terms in which a fit is linear: the features, and their nearness to each landmark. @public */
export function termsOf({ landmarks }: Pick<CostFit, 'landmarks'>, place: readonly number[]): readonly number[] {
  const terms = [...place]
  for (let first = 0; first < landmarks.length; first += place.length) {
    const square = place.reduce((sum, value, at) => sum + (value - (landmarks[first + at] ?? 0)) ** 2, 0)
    terms.push(Math.exp(-square / (2 * KERNEL_WIDTH ** 2)))
  }
  return terms
}

/**
 * Returns the time in milliseconds until the last byte of some pages is decoded. Encoding, sending and decoding of successive batches
 * overlap, so the slowest of them counts.
 *
 * @param bytesPerSecond - The rate that the link gives to this traffic.
 * @param sharedMs - The time that encoding takes with any method, for reading, comparing and hashing.
 * @public
 */
export function finishMs({ encodeMs, bytes, decodeMs }: Cost, bytesPerSecond: number, sharedMs = 0): number {
  return Math.max(encodeMs + sharedMs, (bytes / bytesPerSecond) * 1000, decodeMs)
}

/** Returns the same time if nothing overlaps. @public */
export function serialMs({ encodeMs, bytes, decodeMs }: Cost, bytesPerSecond: number, sharedMs = 0): number {
  return encodeMs + sharedMs + (bytes / bytesPerSecond) * 1000 + decodeMs
}

/** Predictions are assumed to be wrong by this factor either way. It was the best of 0.3 to 0.9 doublings by cross-validation. */
const SPREAD = 2 ** 0.75
/** The assumed errors and their probabilities: a quarter of the predictions is too high, and a quarter is too low. */
const CASES = [
  [1 / SPREAD, 0.25],
  [1, 0.5],
  [SPREAD, 0.25],
] as const
/** This share of the time without overlap is added, because stages overlap only in part: queues are short. It is from cross-validation. */
const WORK_WEIGHT = 0.1

/**
 * Returns the expected value of {@link finishMs} for an uncertain prediction. It is higher than `finishMs` of the prediction itself, mostly
 * if two stages take about the same time, because either of them may turn out slower.
 */
export function expectedFinishMs({ encodeMs, bytes, decodeMs }: Cost, bytesPerSecond: number, sharedMs: number): number {
  let sum = WORK_WEIGHT * serialMs({ encodeMs, bytes, decodeMs }, bytesPerSecond, sharedMs)
  for (const [slower, often] of CASES) {
    for (const [larger, asOften] of CASES) {
      const cost = { encodeMs: encodeMs * slower, bytes: bytes * larger, decodeMs: decodeMs * slower }
      sum += often * asOften * finishMs(cost, bytesPerSecond, sharedMs)
    }
  }
  return sum
}
