// Checks for the arguments of public functions, which JavaScript callers pass without a compiler. Each throws a TypeError for the wrong type
// and a RangeError for a value out of range. None uses `instanceof`, which fails for values from another realm, as under Jest.
import { setMaxListeners } from 'node:events'
import { types } from 'node:util'

/** Both ends are included. */
export interface NumberRange {
  readonly min?: number
  readonly max?: number
}

/** A timer with a longer delay fires at once. */
export const TIMER_MS_MAX = 2_147_483_647

/** Accepts a finite number in the range. Infinity is accepted only where it is given as `max`. */
export function checkNumber(name: string, value: unknown, range: NumberRange = {}): asserts value is number {
  const { min = -Number.MAX_VALUE, max = Number.MAX_VALUE } = range
  if (typeof value !== 'number') throw wrongType(name, 'a number', value)
  if (!(value >= min && value <= max))
    throw new RangeError(`${name} must be a ${max === Infinity ? '' : 'finite '}number${inWords(range)}, not ${value}`)
}

/** Accepts a finite number above 0, and Infinity where it is given as `max`. */
export function checkPositive(name: string, value: unknown, range: Pick<NumberRange, 'max'> = {}): asserts value is number {
  if (typeof value === 'number' && !(value > 0)) throw new RangeError(`${name} must be above 0, not ${value}`)
  checkNumber(name, value, range)
}

/** Accepts a safe integer in the range. Infinity is accepted only where it is given as `max`, to mean no limit. */
export function checkInteger(name: string, value: unknown, range: NumberRange = {}): asserts value is number {
  const { min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER } = range
  if (typeof value !== 'number') throw wrongType(name, 'a number', value)
  if (!((Number.isSafeInteger(value) || value === Infinity) && value >= min && value <= max))
    throw new RangeError(`${name} must be an integer${inWords(range)}, not ${value}`)
}

/** Accepts any string, also an empty one. */
export function checkString(name: string, value: unknown): asserts value is string {
  if (typeof value !== 'string') throw wrongType(name, 'a string', value)
}

/** Accepts `true` and `false`. */
export function checkBoolean(name: string, value: unknown): asserts value is boolean {
  if (typeof value !== 'boolean') throw wrongType(name, 'true or false', value)
}

/** Accepts a Uint8Array, and so a Buffer. */
export function checkBytes(name: string, value: unknown): asserts value is Uint8Array {
  if (!types.isUint8Array(value)) throw wrongType(name, 'a Uint8Array', value)
}

/** Accepts a function. */
export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw wrongType(name, 'a function', value)
}

/** Accepts an array, whatever it holds. */
export function checkArray(name: string, value: unknown): void {
  if (!Array.isArray(value)) throw wrongType(name, 'an array', value)
}

/** Accepts an object that is no array, such as options, and has the given methods. */
export function checkObject(name: string, value: unknown, ...methods: readonly string[]): asserts value is object {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw wrongType(name, 'an object', value)
  for (const method of methods) checkFunction(`${name}.${method}`, Reflect.get(value, method))
}

/** Accepts what `for await` can read, except a string or bytes, which it would read one element at a time. */
export function checkIterable(name: string, value: unknown): void {
  const isIterable = typeof value === 'object' && value !== null && (Symbol.iterator in value || Symbol.asyncIterator in value)
  if (!isIterable || ArrayBuffer.isView(value)) throw wrongType(name, 'an iterable', value)
}

/** Accepts one of the given values. */
export function checkOneOf<const T>(name: string, value: unknown, allowed: readonly T[]): asserts value is T {
  if (!allowed.some((one) => one === value))
    throw new RangeError(`${name} must be one of ${allowed.join(', ')}, not ${describeValue(value)}`)
}

/**
 * Accepts an AbortSignal, or none. An application may give one signal to any number of calls, so this lifts Node's limit of ten listeners,
 * as `fetch` does.
 */
export function checkSignal(value: unknown, name = 'signal'): void {
  if (value === undefined || value === null) return
  if (typeof value !== 'object' || !('aborted' in value && 'addEventListener' in value)) throw wrongType(name, 'an AbortSignal', value)
  if (value instanceof AbortSignal) setMaxListeners(0, value)
}

/** Any of the checks above, or one that is made of them. */
export type Check = (name: string, value: unknown) => void

/** Accepts an object whose fields pass their checks. Those of `optional` may be missing or null, and other fields are ignored. */
export function checkFields(
  name: string,
  value: unknown,
  required: Readonly<Record<string, Check>>,
  optional: Readonly<Record<string, Check>> = {},
): void {
  checkObject(name, value)
  for (const key in required) required[key]?.(`${name}.${key}`, Reflect.get(value, key))
  for (const key in optional) {
    const field: unknown = Reflect.get(value, key)
    if (field !== undefined && field !== null) optional[key]?.(`${name}.${key}`, field)
  }
}

/** Returns {@link checkFields} for these fields. */
export function objectOf(required: Readonly<Record<string, Check>>, optional?: Readonly<Record<string, Check>>): Check {
  return (name, value) => checkFields(name, value, required, optional)
}

/** Returns the check of an array whose items pass `check`. */
export function listOf(check: Check): Check {
  return (name, value) => {
    if (!Array.isArray(value)) throw wrongType(name, 'an array', value)
    for (const [at, item] of value.entries()) check(`${name}[${at}]`, item)
  }
}

/** Returns {@link checkNumber} for this range. */
export function numberIn(range: NumberRange): Check {
  return (name, value) => checkNumber(name, value, range)
}

/** Returns {@link checkInteger} for this range. */
export function integerIn(range: NumberRange): Check {
  return (name, value) => checkInteger(name, value, range)
}

/** Returns {@link checkOneOf} for these values. */
export function oneOf(allowed: readonly unknown[]): Check {
  return (name, value) => checkOneOf(name, value, allowed)
}

/** Returns {@link checkObject} for these methods. */
export function withMethods(...methods: readonly string[]): Check {
  return (name, value) => checkObject(name, value, ...methods)
}

/** Returns the error for an argument of the wrong type, as in `wrongType('id', 'a string', 7)`. */
export function wrongType(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`${name} must be ${expected}, not ${describeValue(value)}`)
}

/** Names a value in a few words. It runs none of the value's own code, and shows only the start of a string. */
function describeValue(value: unknown): string {
  if (typeof value === 'string') return `the string ${JSON.stringify(value.length > 40 ? `${value.slice(0, 40)}…` : value)}`
  if (typeof value === 'function' || typeof value === 'symbol' || typeof value === 'bigint') return `a ${typeof value}`
  if (typeof value !== 'object' || value === null) return String(value)
  if (types.isPromise(value)) return 'a promise (is an await missing?)'
  return Array.isArray(value) ? 'an array' : 'an object'
}

function inWords({ min, max = Infinity }: NumberRange): string {
  if (min === undefined) return max === Infinity ? '' : ` of at most ${max}`
  return max === Infinity ? ` of at least ${min}` : ` from ${min} to ${max}`
}
