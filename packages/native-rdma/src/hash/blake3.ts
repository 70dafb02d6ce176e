import { checkBytes } from '@dwcp/base'
import type { Addon, Backend } from '../addon/addon.js'
import { checkOptions } from '../addon/check-arguments.js'
import { runJob } from '../addon/native-job.js'

/** BLAKE3 (O'Connor, Aumasson, Neves, Wilcox-O'Hearn 2020) without a key. Digests are 32 bytes. @public */
export interface Blake3 {
  readonly backend: Backend
  /** Runs on the calling thread. */
  digest(bytes: Uint8Array): Uint8Array
  stream(): Blake3Stream
}

/** BLAKE3 over bytes that come in pieces. @public */
export interface Blake3Stream {
  /**
   * Adds the next bytes, on the thread pool with the addon. Do not change them until the promise settles. Only one call may run at a time.
   * After an abort the stream is unusable.
   *
   * @throws `signal.reason`.
   */
  update(bytes: Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<void>
  /** The digest of all bytes so far. More bytes may follow. */
  digest(): Uint8Array
}

const DIGEST_BYTES = 32

export function nativeBlake3(addon: Addon, backend: Backend): Blake3 {
  return {
    backend,
    digest(bytes) {
      checkBytes('bytes', bytes)
      const digest = new Uint8Array(DIGEST_BYTES)
      addon.blake3(bytes, digest)
      return digest
    },
    stream() {
      const state = new Uint8Array(addon.blake3StateBytes)
      return {
        async update(bytes, options = {}) {
          checkBytes('bytes', bytes)
          checkOptions(options)
          await runJob('BLAKE3', bytes.length, options.signal, (stop) => addon.blake3Update(bytes, state, stop))
        },
        digest() {
          const digest = new Uint8Array(DIGEST_BYTES)
          addon.blake3Digest(state, digest)
          return digest
        },
      }
    },
  }
}

/** The JavaScript counterpart of {@link nativeBlake3}. One WebAssembly instance serves all streams. */
export async function wasmBlake3(reason: string): Promise<Blake3> {
  // Loading the module takes about 40 ms, so it happens only where it is needed.
  const { createBLAKE3 } = await import('hash-wasm')
  const hasher = await createBLAKE3()
  return {
    backend: { kind: 'js', reason },
    digest(bytes) {
      checkBytes('bytes', bytes)
      return hasher.init().update(bytes).digest('binary').slice()
    },
    stream() {
      let state = hasher.init().save()
      return {
        async update(bytes, options = {}) {
          checkBytes('bytes', bytes)
          checkOptions(options)
          options.signal?.throwIfAborted()
          state = hasher.load(state).update(bytes).save()
        },
        digest: () => hasher.load(state).digest('binary').slice(),
      }
    },
  }
}
