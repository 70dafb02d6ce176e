import { cryptoFunction } from '@dwcp/base'
import type { SliceInput } from './slice-input.js'

/** The results of one slice go into one record. This is enough for 64,000 signatures of ES256, or 16,000 of RS256. */
export const MAX_RESULT_BYTES: number = 4 << 20

/**
 * Answers the import `crypto`. Signatures are random, and two builds of OpenSSL may judge a crafted key differently. So all results are
 * inputs of their slice, and a replay gets the recorded ones.
 */
export class CryptoResults {
  readonly #compute = cryptoFunction()
  /** Is undefined between slices. What runs there, such as an upgrade, is followed by a checkpoint or leaves no trace. */
  #slice: { readonly results: Uint8Array[]; calls: number; bytes: number } | undefined

  /** @param recorded - The results that a slice which is replayed has had. */
  begin(recorded: readonly Uint8Array[]): void {
    this.#slice = { results: [...recorded], calls: 0, bytes: 0 }
  }

  /** Writes the result over the request. @returns its length */
  answer(request: Uint8Array): number {
    const slice = this.#slice
    const result = slice === undefined ? this.#compute(request) : (slice.results[slice.calls++] ??= this.#compute(request))
    if (slice !== undefined && (slice.bytes += 1 + result.length) > MAX_RESULT_BYTES)
      throw new RangeError(`it has made more than ${MAX_RESULT_BYTES} bytes of signatures without waiting`)
    request.set(result)
    return result.length
  }

  /** Adds the results of the slice to its input. */
  end(input: SliceInput): SliceInput {
    const cryptoResults = this.#slice?.results ?? []
    this.#slice = undefined
    return cryptoResults.length === 0 ? input : { ...input, cryptoResults }
  }
}
