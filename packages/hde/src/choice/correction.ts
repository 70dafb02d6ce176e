/** The weight of a measurement of the method itself, and of one of another level of the same kind. */
const OWN_WEIGHT = 1
const KIND_WEIGHT = 0.9
/** The weight if only one of the two sets of pages has old content. They cannot be compared, but a slow host is slow at both. */
const APART_WEIGHT = 0.15
/** The model's own prediction counts as much as this many measurements. */
const TRUST = 4
/** A thread may have been paused during a measurement, so one measurement can correct by at most this many doublings. */
const MAX_SURPRISE = 4
/** Each measurement reduces the weight of all earlier ones by this factor, because load and content change. */
const FADING = 0.95
/** The number of measurements that are kept. Earlier ones would count less than a twentieth. */
const MAX_MEASUREMENTS = 64

/** The position of some pages among all others, by their features. */
export interface Place {
  readonly hasOld: boolean
  /** The normalised features. */
  readonly at: readonly number[]
}

/** The factors that predictions must be multiplied with. */
export interface Factors {
  readonly time: number
  readonly bytes: number
}

interface Measurement extends Place {
  readonly method: number
  /** The binary logarithm of the factor. */
  readonly time: number
  readonly bytes: number
}

/**
 * Learns how measured costs differ from predicted ones. The correction is a weighted mean over measurements of the same kind of method, in
 * which similar pages count most (kernel regression: Nadaraya and Watson, 1964). It is pulled towards no difference.
 */
export class Correction {
  readonly #kinds: readonly string[]
  readonly #measured: Measurement[] = []

  /** @param kinds - The kind of each method. Methods of one kind share corrections. */
  constructor(kinds: readonly string[]) {
    this.#kinds = kinds
  }

  /** @returns a function that returns the factors of a method for pages at this place. */
  factorsAt(place: Place): (method: number) => Factors {
    const last = this.#measured.length - 1
    const weights = this.#measured.map((each, index) => FADING ** (last - index) * similarity(each, place))
    return (method) => {
      let all = TRUST
      let time = 0
      let bytes = 0
      for (const [index, each] of this.#measured.entries()) {
        if (this.#kinds[each.method] !== this.#kinds[method]) continue
        const isOwn = each.method === method || each.hasOld !== place.hasOld
        const weight = (isOwn ? OWN_WEIGHT : KIND_WEIGHT) * (weights[index] ?? 0)
        all += weight
        time += weight * each.time
        bytes += weight * each.bytes
      }
      return { time: 2 ** (time / all), bytes: 2 ** (bytes / all) }
    }
  }

  /** @param ratios - The measured costs divided by the predicted ones, before any correction. */
  learn(method: number, place: Place, ratios: Factors): void {
    const time = boundedLog(ratios.time)
    const bytes = boundedLog(ratios.bytes)
    if (Number.isNaN(time + bytes)) return
    this.#measured.push({ ...place, method, time, bytes })
    if (this.#measured.length > MAX_MEASUREMENTS) this.#measured.shift()
  }
}

/** Returns 1 for equal features, and 1/e if every feature differs by one standard deviation. */
function similarity(one: Place, other: Place): number {
  if (one.hasOld !== other.hasOld) return APART_WEIGHT
  let square = 0
  for (let index = 0; index < one.at.length; index += 1) square += ((one.at[index] ?? 0) - (other.at[index] ?? 0)) ** 2
  return Math.exp(-square / Math.max(1, one.at.length))
}

function boundedLog(ratio: number): number {
  return Math.max(-MAX_SURPRISE, Math.min(MAX_SURPRISE, Math.log2(ratio)))
}
