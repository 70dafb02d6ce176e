import { loadAddon } from './addon.js'
import { checkInteger } from './check-arguments.js'
import { outOfMemory } from './errors.js'

/** Allocates zeroed memory. If the runtime refuses the length, the error is `ERR_NATIVE_OUT_OF_MEMORY`. */
export function allocate(what: string, lengthBytes: number): Uint8Array<ArrayBuffer> {
  try {
    return new Uint8Array(lengthBytes)
  } catch {
    throw outOfMemory(what, `no memory for ${lengthBytes} bytes`)
  }
}

/**
 * Allocates uninitialised memory to read large content into. With the addon it lies in large pages where the system has them, which halves
 * the time that reading takes.
 *
 * @throws `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export function allocateBytes(lengthBytes: number): Uint8Array<ArrayBuffer> {
  checkInteger('lengthBytes', lengthBytes, 0, Number.MAX_SAFE_INTEGER)
  const found = loadAddon()
  if ('problem' in found) return Buffer.allocUnsafeSlow(lengthBytes)
  const bytes = found.addon.allocate(lengthBytes)
  if (bytes === undefined) throw outOfMemory('content', `no memory for ${lengthBytes} bytes`)
  return bytes
}
