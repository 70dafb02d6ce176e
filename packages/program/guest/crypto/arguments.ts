// How `crypto.subtle` reads its arguments, and the errors that it throws. https://www.w3.org/TR/webcrypto/
import { isObject, toText } from '../web/idl.js'

/** An algorithm with its name in the standard's spelling, and its other members as they were given. */
export interface Algorithm<Name = string> {
  readonly name: Name
  readonly given: Readonly<Record<string, unknown>>
}

export type Format = (typeof FORMATS)[number]

/** The length of each hash's result and of its blocks. */
export const HASHES = {
  'SHA-1': { bytes: 20, blockBytes: 64 },
  'SHA-256': { bytes: 32, blockBytes: 64 },
  'SHA-384': { bytes: 48, blockBytes: 128 },
  'SHA-512': { bytes: 64, blockBytes: 128 },
} as const
export type Hash = keyof typeof HASHES

const HASH_NAMES: readonly Hash[] = ['SHA-1', 'SHA-256', 'SHA-384', 'SHA-512']
const FORMATS = ['raw', 'spki', 'pkcs8', 'jwk'] as const
const USAGES = ['encrypt', 'decrypt', 'sign', 'verify', 'deriveKey', 'deriveBits', 'wrapKey', 'unwrapKey']

export function fail(name: 'Data' | 'InvalidAccess' | 'NotSupported' | 'Operation' | 'Syntax', message: string): never {
  throw new DOMException(message, `${name}Error`)
}

/** Throws for what Node can do and a program cannot. */
export function refuse(what: string): never {
  fail('NotSupported', `a program cannot ${what}`)
}

/** @param names - Those that the operation knows. */
export function algorithmOf<Name extends string>(value: unknown, names: readonly Name[]): Algorithm<Name> {
  const given: Algorithm['given'] = isObject(value) ? Object(value) : { name: value ?? String(value) }
  const named = given['name']
  const asked = typeof named === 'string' ? named : textOf(named, 'name')
  const spellings: readonly string[] = names
  // Most callers spell it as the standard does, and the search takes a tenth of a signature's time.
  const name = names[spellings.indexOf(asked)] ?? names.find((one) => one.toUpperCase() === asked.toUpperCase())
  if (name !== undefined) return { name, given }
  if (/^(Ed|X)448$/i.test(asked)) refuse(`use ${asked}; it has Ed25519 and X25519`)
  return fail('NotSupported', `the algorithm "${asked}" is not one of ${names.join(', ')}`)
}

export function hashOf(value: unknown): Hash {
  return algorithmOf(required(value, 'hash'), HASH_NAMES).name
}

export const textOf = (value: unknown, what: string): string => toText(required(value, what))

/** A view of the caller's bytes, which is valid until the operation returns. */
export function bytesOf(value: unknown, what: string): Uint8Array {
  const { buffer, byteOffset = 0, byteLength } = ArrayBuffer.isView(value) ? value : { buffer: value, byteLength: undefined }
  if (!(buffer instanceof ArrayBuffer)) throw new TypeError(`"${what}" must be an ArrayBuffer, or a typed array or DataView of one`)
  return buffer.byteLength === 0 ? new Uint8Array(0) : new Uint8Array(buffer, byteOffset, byteLength ?? buffer.byteLength)
}

export function integerOf(value: unknown, what: string, bits: 8 | 16 | 32): number {
  const number = typeof value === 'bigint' ? Number.NaN : Math.trunc(Number(required(value, what)))
  if (!(number >= 0 && number < 2 ** bits)) throw new TypeError(`"${what}" must be a number from 0 to ${2 ** bits - 1}`)
  return number
}

export const formatOf = (value: unknown): Format => oneOf(value, FORMATS, 'format')

export const usagesOf = (value: unknown): string[] => [...new Set(listOf(value, 'usages').map((one) => oneOf(one, USAGES, 'usage')))]

export function listOf(value: unknown, what: string): unknown[] {
  if (!isObject(value) || !(Symbol.iterator in value)) throw new TypeError(`"${what}" must be a list`)
  return Array.from(Object(value))
}

function oneOf<Name extends string>(value: unknown, names: readonly Name[], what: string): Name {
  const text = toText(value)
  const name = names.find((one) => one === text)
  if (name === undefined) throw new TypeError(`the ${what} "${text}" is not one of ${names.join(', ')}`)
  return name
}

function required(value: unknown, what: string): unknown {
  if (value === undefined) throw new TypeError(`the algorithm needs "${what}"`)
  return value
}
