import { checkBytes } from '@dwcp/base'
import type { Addon, Backend } from '../addon/addon.js'
import { outOfMemory } from '../addon/errors.js'
import { withAddonError } from '../addon/native-job.js'
import { DIGEST_BYTES, digestsOf, type Hash } from './hash-contract.js'

export function nativeHash(addon: Addon, backend: Backend): Hash {
  // V8 must give a small array a buffer of its own before the addon can write to it, which costs more than hashing a short message.
  const written = new Uint8Array(DIGEST_BYTES)
  return {
    backend,
    xxh3_128(bytes) {
      checkBytes('bytes', bytes)
      addon.hash(bytes, written)
      return written.slice()
    },
    xxh3_128Async(bytes) {
      checkBytes('bytes', bytes)
      return withAddonError('XXH3-128', bytes.length, addon.hashAsync(bytes))
    },
    hashPages(bytes, pageBytes) {
      checkBytes('bytes', bytes)
      const digests = digestsOf(bytes, pageBytes)
      addon.hashPages(bytes, pageBytes, digests)
      return digests
    },
    stream() {
      const stream = addon.hashStreamCreate()
      if (stream === undefined) throw outOfMemory('XXH3-128', 'no memory for a stream')
      return {
        update(bytes) {
          checkBytes('bytes', bytes)
          addon.hashStreamUpdate(stream, bytes)
        },
        digest() {
          const digest = new Uint8Array(DIGEST_BYTES)
          addon.hashStreamDigest(stream, digest)
          return digest
        },
      }
    },
  }
}

/**
 * The JavaScript counterpart of `nativeHash`. One WebAssembly instance serves all streams, because creating one is asynchronous and
 * `stream()` is not.
 */
export async function wasmHash(reason: string): Promise<Hash> {
  // The module contains the code of all its algorithms as text, so it is loaded only where the addon is not used.
  const { createXXHash128 } = await import('hash-wasm')
  const hasher = await createXXHash128()

  function xxh3_128(bytes: Uint8Array): Uint8Array {
    checkBytes('bytes', bytes)
    return hasher.init().update(bytes).digest('binary').slice()
  }

  return {
    backend: { kind: 'js', reason },
    xxh3_128,
    xxh3_128Async: async (bytes) => xxh3_128(bytes),
    hashPages(bytes, pageBytes) {
      checkBytes('bytes', bytes)
      const digests = digestsOf(bytes, pageBytes)
      for (let page = 0; page * pageBytes < bytes.length; page += 1) {
        digests.set(xxh3_128(bytes.subarray(page * pageBytes, (page + 1) * pageBytes)), page * DIGEST_BYTES)
      }
      return digests
    },
    stream() {
      let state = hasher.init().save()
      return {
        update(bytes) {
          checkBytes('bytes', bytes)
          state = hasher.load(state).update(bytes).save()
        },
        digest: () => hasher.load(state).digest('binary').slice(),
      }
    },
  }
}
