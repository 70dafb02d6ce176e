// The checks of arguments that several encoders and decoders share.
import { isUint8Array } from 'node:util/types'
import { type Check, checkFields, checkObject, checkSignal, integerIn, numberIn, objectOf, oneOf, withMethods, wrongType } from '@dwcp/base'

/** A limit of 0 refuses everything, and `Infinity` nothing. */
export const checkLimit: Check = numberIn({ min: 0, max: Infinity })
export const checkLength: Check = integerIn({ min: 0 })
export const checkChunkMode: Check = oneOf(['content', 'pages'])
export const checkDigestKind: Check = oneOf(['blake3', 'xxh3-128'])
export const checkBaselines: Check = withMethods('base')

const hasLength = objectOf({ lengthBytes: checkLength })

export function checkBase(name: string, base: unknown): void {
  checkObject(name, base, 'read')
  hasLength(name, base)
}

/** Accepts bytes, or a base from which they can be read. */
export function checkContent(name: string, content: unknown): void {
  if (isUint8Array(content)) return
  if (typeof content !== 'object' || content === null || !('read' in content)) throw wrongType(name, 'a Uint8Array or a base', content)
  checkBase(name, content)
}

/** Accepts bytes, a base or a stream. */
export function checkSource(name: string, source: unknown): void {
  if (!isAsyncIterable(source)) checkContent(name, source)
}

export function checkFrames(name: string, frames: unknown): void {
  if (!isUint8Array(frames) && !isAsyncIterable(frames)) throw wrongType(name, 'a Uint8Array or an async iterable of them', frames)
}

/** Checks options that may all be left out, and their `signal`. */
export function checkOptions(options: unknown, fields: Readonly<Record<string, Check>> = {}): void {
  checkFields('options', options, {}, { ...fields, signal: (name, signal) => checkSignal(signal, name) })
}

export function checkLimits(name: string, limits: unknown): void {
  checkObject(name, limits)
  for (const [key, limit] of Object.entries(limits)) if (limit !== undefined) checkLimit(`${name}.${key}`, limit)
}

/** Returns the defaults with the given limits. One that is undefined keeps its default, since no comparison with it would ever refuse. */
export function withLimits<Limits extends object>(defaults: Limits, given: Partial<Limits> | undefined): Limits {
  checkLimits('options.limits', given ?? {})
  return { ...defaults, ...Object.fromEntries(Object.entries(given ?? {}).filter(([, limit]) => limit !== undefined)) }
}

const isAsyncIterable = (value: unknown): boolean => typeof value === 'object' && value !== null && Symbol.asyncIterator in value
