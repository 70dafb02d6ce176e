import { isArrayBuffer, isUint8Array } from 'node:util/types'
import { checkObject, checkOneOf, checkSignal } from '@dwcp/base'

/**
 * Throws for an argument that a native job cannot borrow: one that is no Uint8Array, or one in a resizable buffer, whose memory could be
 * freed while another thread reads it.
 */
export function checkBorrowable(values: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(values)) {
    if (!isUint8Array(value)) throw new TypeError(`${name} must be a Uint8Array`)
    const { buffer } = value
    if (isArrayBuffer(buffer) && buffer.resizable)
      throw new TypeError(`${name} lies in a resizable ArrayBuffer, which may shrink while it is read: pass a copy`)
  }
}

/** Throws unless `options` is an object whose `signal` and `backend`, if it has them, can be used. */
export function checkOptions(options: unknown, backends: readonly string[] = ['native', 'js']): void {
  checkObject('options', options)
  if ('signal' in options) checkSignal(options.signal)
  if ('backend' in options && options.backend !== undefined) checkOneOf('backend', options.backend, backends)
}

/** Throws unless `value` is an integer from `min` to `max`. */
export function checkInteger(name: string, value: unknown, min: number, max: number): void {
  if (typeof value !== 'number') throw new TypeError(`${name} must be a number`)
  if (!Number.isInteger(value) || value < min || value > max)
    throw new RangeError(`${name} must be an integer from ${min} to ${max}, not ${value}`)
}
