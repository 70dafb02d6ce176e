// Values as text, for the host and for the runtime in the engine alike. The first letter names the encoding: J is JSON and D is devalue.
import { defaultParseOperations, stringify, unflatten } from 'devalue'

interface Kinds {
  ArrayBuffer: ArrayBuffer
  DataView: DataView
  Map: Map<unknown, unknown>
  Object: object
  RegExp: RegExp
  Set: Set<unknown>
  URL: URL
}

/** The least that the parts of a value so far take as text. */
interface Tally {
  length: number
}

/** What is written in the place of a value, and the name of the reviver that makes the value of it. */
type Reduced = readonly [reviver: keyof typeof REVIVERS, payload: unknown]

/** Deeper values take the slower encoding, which also finds cycles. */
const PLAIN_DEPTH = 8
/** A value that is past its limit by less than this factor is written, so that its refusal can name its size. */
const SLACK = 2
const ERRORS = [AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError]
const ERROR_TAGS = ['[object Error]', '[object DOMException]']
const INDEX = /^(0|[1-9]\d*)$/
/** Begins the last entry of a list that has extras. Nothing refers to that entry, so older readers pass it over. */
const EXTRAS = 'Extras'

const REVIVERS = {
  Bytes: (buffer: ArrayBuffer) => new Uint8Array(buffer),
  Error(fields: { name?: unknown }) {
    const { prototype } = ERRORS.find(({ name }) => name === fields.name) ?? Error
    return Object.setPrototypeOf(revive(fields, fields, new Error()), prototype)
  },
  Falsy: ([value]: unknown[]) => value,
  Fields: (fields: object) => fields,
  Entries: (entries: Map<string, unknown>) => revive(entries, Object.fromEntries(entries), {}),
}
const OPERATIONS: Partial<typeof defaultParseOperations> = {
  fromStringValue: (kind, text) =>
    kind.startsWith('Temporal.') && !('Temporal' in globalThis) ? lacking(kind) : defaultParseOperations.fromStringValue(kind, text),
  fromViewInfo: (kind, ...view) => (kind in globalThis ? defaultParseOperations.fromViewInfo(kind, ...view) : lacking(kind)),
  fromRegExpInfo(source, flags) {
    try {
      return new RegExp(source, flags)
    } catch {
      return lacking(`regular expression /${source.slice(0, 100)}/${flags ?? ''}`)
    }
  },
}
/** In a cycle the same entries are revived twice, and must give the same object. */
const revived = new WeakMap<object, object>()

/** Whether JSON carries the value as it is. An object that occurs twice arrives as two. */
function isPlain(value: unknown, tally: Tally, depth: number = PLAIN_DEPTH): boolean {
  tally.length += typeof value === 'string' ? value.length : 1
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  if (typeof value !== 'object' || depth === 0) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== Array.prototype) return false
  for (const item of Array.isArray(value) ? value : Object.values(value)) if (!isPlain(item, tally, depth - 1)) return false
  return !Array.isArray(value) || Object.values(value).length === value.length
}

/** Writes a value so that it arrives with its type. An instance of a class arrives as its fields, or else as its `toJSON` gives it. */
export const writeValue = (value: unknown): string => writeWithin(value, Number.POSITIVE_INFINITY)

/** Writing a huge value takes seconds, so this throws a RangeError for one that is far past the limit. The caller checks the exact length. */
export function writeWithin(value: unknown, maxLength: number): string {
  if (value === undefined) return 'J'
  if (isPlainWithin(value, maxLength)) return `J${JSON.stringify(value)}`
  try {
    return `D${writeTyped(value, maxLength)}`
  } catch (cause) {
    if (!(isError(cause) && 'path' in cause)) throw explained(cause)
    const where = cause.path === '' ? '' : ` (at ${String(cause.path)})`
    throw new TypeError(`only data can be sent, and no function, symbol, promise or object of a Web API${where}`, { cause })
  }
}

/** Reads what {@link writeValue} wrote. @throws RangeError if it is too deep for this engine, or has a type that this engine lacks. */
export function readValue(text: string): unknown {
  if (text === 'J') return undefined
  try {
    const data = JSON.parse(text.slice(1))
    return text.startsWith('D') ? readTyped(data) : data
  } catch (cause) {
    throw explained(cause)
  }
}

/**
 * Writes any result or event as JSON. A `Map` becomes an object, or a list of pairs if that would lose keys. A `Set` and bytes become
 * lists, a `BigInt` becomes text, and `undefined` becomes `null`.
 *
 * @public
 * @throws TypeError for a value that contains itself, and RangeError for one that is nested too deeply.
 */
export function toJson(value: unknown): string {
  return jsonWithin(value, Number.POSITIVE_INFINITY)
}

/** It is to {@link toJson} what {@link writeWithin} is to {@link writeValue}. */
export function jsonWithin(value: unknown, maxLength: number): string {
  const count = counter(maxLength)
  // Bytes are counted as the list that they become.
  const counted = (key: string, one: unknown): unknown => (count(one, Object(ArrayBuffer.isView(one) && one).length), forJson(key, one))
  try {
    return (isPlainWithin(value, maxLength) ? JSON.stringify(value) : JSON.stringify(value, counted)) ?? 'null'
  } catch (cause) {
    throw explained(cause)
  }
}

function isPlainWithin(value: unknown, maxLength: number): boolean {
  const tally = { length: 0 }
  if (!isPlain(value, tally)) return false
  checkLength(tally.length, maxLength)
  return true
}

/** Hears of each part of a value while that is written, and checks the length of its texts and bytes so far. */
function counter(maxLength: number): (value: unknown, more?: number) => void {
  let length = 0
  return (value, more = 0) => {
    length += more + (typeof value === 'string' ? value.length : isKind(value, 'ArrayBuffer') ? value.byteLength : 0)
    checkLength(length, maxLength)
  }
}

function checkLength(length: number, maxLength: number): void {
  if (length > SLACK * maxLength)
    throw new RangeError(`the value takes more than ${SLACK * maxLength} bytes, and ${maxLength} are allowed; send it in parts`)
}

/** devalue leaves out the named properties of an array and the `cause` of an error. These extras follow the value, in a map. */
function writeTyped(value: unknown, maxLength: number): string {
  const extras = new Map<unknown, Map<string, unknown>>()
  let reduced: Reduced | undefined
  const note = (one: unknown): void => {
    reduced = undefined
    if (typeof one !== 'object' || one === null) return
    const tag = Object.prototype.toString.call(one)
    reduced = reduce(one, tag)
    const keys = extraKeysOf(one, tag)
    if (keys.length > 0) extras.set(one, new Map(keys.map((key) => [key, Object(one)[key]])))
  }
  // devalue asks each reducer about each value, in this order. So `note` decides for all.
  const reducers: Record<string, (one: unknown) => unknown> = { note }
  for (const name of Object.keys(REVIVERS)) reducers[name] = () => reduced !== undefined && reduced[0] === name && reduced[1]
  const text = stringify(value, { count: counter(maxLength), ...reducers })
  if (extras.size === 0) return text
  extras.clear()
  try {
    const [pair, ...entries] = JSON.parse(stringify([value, extras], reducers))
    return JSON.stringify([entries[0], ...entries, [EXTRAS, ...pair]])
  } catch {
    // An error whose cause is a socket has always been sent.
    return text
  }
}

function isBare(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || prototype === Object.prototype
}

/** @param tag - What `Object.prototype.toString` says of the value. */
function reduce(value: object, tag: string): Reduced | undefined {
  // A view must not take along the rest of its buffer, which in Node holds other people's data.
  if (tag === '[object Uint8Array]') return ['Bytes', new Uint8Array(Object(value)).buffer]
  if (ERROR_TAGS.includes(tag)) return ['Error', fieldsOfError(Object(value))]
  if (isOpaque(value)) {
    const json = value.toJSON()
    // A reducer cannot give 0, '' or null. Older readers know only `Fields`, so all other results of `toJSON` go by that name.
    return json ? ['Fields', json] : ['Falsy', [json]]
  }
  if (tag !== '[object Object]') return undefined
  // devalue refuses this key in an object.
  if (Object.hasOwn(value, '__proto__')) return ['Entries', new Map(Object.entries(value))]
  return isBare(value) ? undefined : ['Fields', fieldsOf(value)]
}

function extraKeysOf(value: object, tag: string): string[] {
  if (ERROR_TAGS.includes(tag))
    return ['cause', 'errors'].filter((key) => Object.getOwnPropertyDescriptor(value, key)?.enumerable === false)
  if (!Array.isArray(value)) return []
  const keys = Object.keys(value)
  // The indexes come before all other keys.
  if (keys.at(-1) === String(value.length - 1) && value.length > 0) return []
  return keys.slice(keys.findLastIndex((key) => INDEX.test(key) && Number(key) < value.length) + 1)
}

function readTyped(entries: unknown[]): unknown {
  const last = Array.isArray(entries) ? entries.at(-1) : undefined
  if (!Array.isArray(last) || last[0] !== EXTRAS) return unflatten(entries, REVIVERS, { operations: OPERATIONS })
  const [value, extras] = unflatten([last.slice(1), ...entries.slice(1)], REVIVERS, { operations: OPERATIONS })
  for (const [owner, fields] of extras) {
    const enumerable = Array.isArray(owner)
    for (const [key, field] of fields) Object.defineProperty(owner, key, { value: field, enumerable, writable: true, configurable: true })
  }
  return value
}

function revive(payload: object, fields: object, empty: object): object {
  const object = Object.defineProperties(revived.get(payload) ?? empty, Object.getOwnPropertyDescriptors(fields))
  revived.set(payload, object)
  return object
}

function lacking(what: string): never {
  throw new RangeError(`the value cannot be read, since the receiver's JavaScript has no ${what}`)
}

/** Each engine has its own words for a full stack, and none of them names the value. */
function explained(cause: unknown): unknown {
  if (!isError(cause) || !/call stack|too much recursion|stack overflow/i.test(cause.message)) return cause
  return new RangeError('the value is nested too deeply; a class takes and gives about 400 levels, so send a flat list', { cause })
}

function forJson(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (isKind(value, 'Map')) {
    const names = new Set([...value.keys()].filter((key) => typeof key !== 'object').map(String))
    return names.size < value.size ? [...value] : Object.fromEntries(value)
  }
  if (isKind(value, 'RegExp')) return String(value)
  if (isKind(value, 'DataView')) return [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)]
  if (isKind(value, 'ArrayBuffer')) return [...new Uint8Array(value)]
  if (isError(value)) return fieldsOfError(value)
  if (isKind(value, 'Set')) return [...value]
  return ArrayBuffer.isView(value) ? Object.values(value) : value
}

function isError(value: unknown): value is Error {
  return ERROR_TAGS.includes(Object.prototype.toString.call(value))
}

/** Unlike `instanceof`, it knows the values of another realm, such as the sandbox of a test. */
function isKind<Name extends keyof Kinds>(value: unknown, name: Name): value is Kinds[Name] {
  return typeof value === 'object' && Object.prototype.toString.call(value) === `[object ${name}]`
}

function fieldsOf(value: object): object {
  return Object.fromEntries(Object.entries(value))
}

function fieldsOfError(error: Error): object {
  return { ...fieldsOf(error), name: error.name, message: error.message }
}

/** Whether an instance has `toJSON`, and fields that cannot stand for it: none at all, or those of a type such as `Decimal`. */
function isOpaque(value: unknown): value is { toJSON(): unknown } {
  if (typeof value !== 'object' || value === null || !('toJSON' in value) || typeof value.toJSON !== 'function') return false
  if (Object.hasOwn(value, 'toJSON') || (Symbol.iterator in value && !isKind(value, 'Object'))) return false
  const fields = Object.values(value)
  if (isKind(value, 'Object')) return fields.length === 0 || fields.some((field) => typeof field === 'function')
  return fields.length > 0 && Symbol.toStringTag in value && !isKind(value, 'URL')
}
