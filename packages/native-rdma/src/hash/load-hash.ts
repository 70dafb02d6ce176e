import { addonWith } from '../addon/addon.js'
import { checkOptions } from '../addon/check-arguments.js'
import { unavailable } from '../addon/errors.js'
import { type Blake3, nativeBlake3, wasmBlake3 } from './blake3.js'
import type { Hash } from './hash-contract.js'
import { nativeHash, wasmHash } from './xxh3.js'

/** Options of {@link loadHash} and {@link loadBlake3}. @public */
export interface LoadHashOptions {
  /** Forces one implementation. @defaultValue native where it is available, else js */
  readonly backend?: 'native' | 'js'
}

/**
 * Loads XXH3-128 from libxxhash, or from WebAssembly where the addon or the library is missing. Both give the same digests. Loading is
 * asynchronous, hashing is not.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE` when the implementation that `backend` asks for is missing.
 *
 * @example
 * ```ts
 * import { loadHash } from '@dwcp/native-rdma/hash'
 * const hash = await loadHash()
 * hash.xxh3_128(new TextEncoder().encode('a page'))
 * ```
 * @public
 */
export async function loadHash(options: LoadHashOptions = {}): Promise<Hash> {
  checkOptions(options)
  if (options.backend === 'js') return wasmHash('asked for')
  const { addon, backend } = addonWith('hash')
  if (addon !== undefined) return nativeHash(addon, backend)
  if (options.backend === 'native') throw unavailable('XXH3-128 by the addon', backend.reason)
  return wasmHash(backend.reason)
}

/**
 * Loads BLAKE3 from the addon, or from WebAssembly where it is missing. Both give the same digests. The hash is collision-resistant: use it
 * for content whose sender is not trusted.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE` when the implementation that `backend` asks for is missing.
 * @public
 */
export async function loadBlake3(options: LoadHashOptions = {}): Promise<Blake3> {
  checkOptions(options)
  if (options.backend === 'js') return wasmBlake3('asked for')
  const { addon, backend } = addonWith('blake3')
  if (addon !== undefined) return nativeBlake3(addon, backend)
  if (options.backend === 'native') throw unavailable('BLAKE3 by the addon', backend.reason)
  return wasmBlake3(backend.reason)
}
