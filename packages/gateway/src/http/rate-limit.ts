import type { Clock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'

const MAX_NAMES = 10_000

/** A token bucket for each name, which holds one second's worth. */
export class RateLimit {
  readonly #buckets = new Map<string, { tokens: number; atMs: number }>()
  readonly #perSecond: number
  readonly #clock: Clock
  readonly #what: string

  constructor(perSecond: number, what: string, clock: Clock) {
    this.#perSecond = perSecond
    this.#what = what
    this.#clock = clock
  }

  /** @throws `ERR_GATEWAY_RATE` */
  take(name: string, perSecond: number = this.#perSecond): void {
    const nowMs = this.#clock.monotonicMs()
    let bucket = this.#buckets.get(name)
    if (bucket === undefined) {
      if (this.#buckets.size >= MAX_NAMES) this.#buckets.clear()
      this.#buckets.set(name, (bucket = { tokens: perSecond, atMs: nowMs }))
    }
    bucket.tokens = Math.min(perSecond, bucket.tokens + ((nowMs - bucket.atMs) / 1000) * perSecond)
    bucket.atMs = nowMs
    if (bucket.tokens < 1) throw gatewayError('ERR_GATEWAY_RATE', `${name} has sent more than ${perSecond} ${this.#what} a second`)
    bucket.tokens--
  }
}
