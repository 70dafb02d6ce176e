import { checkFields, checkFunction } from '@dwcp/base'
import type { GeoLocation } from '@dwcp/interface'

const EARTH_KM = 6371
/** The distance that a round trip covers per ms: light in glass, there and back, on cables that are longer than the great circle. */
const KM_PER_MS = 60
/** The shortest round trip. It stands for the last miles and for the host that answers. */
const MIN_MS = 1
const GIGABYTE = 1e9

/** Round trips and prices between places. @public */
export interface GeographyOptions {
  /** Returns the measured round trip in ms. If it returns undefined, the round trip is estimated by the distance. */
  readonly rttMs?: (from: GeoLocation, to: GeoLocation) => number | undefined
  /** Returns the price of sending 10⁹ bytes from one place to another. @defaultValue nothing */
  readonly egressUsdPerGigabyte?: (from: GeoLocation, to: GeoLocation) => number
}

/** Returns round trips and the cost of data between places. */
export class Geography {
  readonly #options: GeographyOptions

  constructor(options: GeographyOptions = {}) {
    checkFields('options', options, {}, { rttMs: checkFunction, egressUsdPerGigabyte: checkFunction })
    this.#options = options
  }

  rttMs(from: GeoLocation, to: GeoLocation): number {
    return this.#options.rttMs?.(from, to) ?? MIN_MS + distanceKm(from, to) / KM_PER_MS
  }

  egressUsd(from: GeoLocation, to: GeoLocation, bytes: number): number {
    return ((this.#options.egressUsdPerGigabyte?.(from, to) ?? 0) * bytes) / GIGABYTE
  }
}

/** Returns the length of the great circle, by the haversine formula (Sinnott 1984). */
function distanceKm(from: GeoLocation, to: GeoLocation): number {
  const radians = (degrees: number): number => (degrees * Math.PI) / 180
  const latitude = radians(from.latitude)
  const other = radians(to.latitude)
  const half =
    Math.sin((other - latitude) / 2) ** 2 + Math.cos(latitude) * Math.cos(other) * Math.sin(radians(to.longitude - from.longitude) / 2) ** 2
  return 2 * EARTH_KM * Math.asin(Math.min(1, Math.sqrt(half)))
}
