// Values as text, for the host and for the runtime in the engine alike. The first letter names the encoding: J is JSON and D is devalue.
import { parse, stringify } from 'devalue'

interface Kinds {
  ArrayBuffer: ArrayBuffer
  DataView: DataView
  DOMException: Error
  Error: Error
  Map: Map<unknown, unknown>
  Object: object
  Set: Set<unknown>
  Uint8Array: Uint8Array
  URL: URL
}

/** Deeper values take the slower encoding, which also finds cycles. */
const PLAIN_DEPTH = 8

const REDUCERS = {
  // A view must not take along the rest of its buffer, which in Node holds other people's data.
  Bytes: (value: unknown) => isKind(value, 'Uint8Array') && new Uint8Array(value).buffer,
  Error: (value: unknown) => isError(value) && { ...fieldsOf(value), name: value.name, message: value.message },
  // A reducer cannot give 0, '' or null. Older readers know only `Fields`, so all other results of `toJSON` go by that name.
  Falsy: (value: unknown) => isOpaque(value) && !value.toJSON() && [value.toJSON()],
  Fields: (value: unknown) => (isOpaque(value) ? value.toJSON() : isInstance(value) && fieldsOf(value)),
  // devalue refuses this key in an object.
  Entries: (value: unknown) => isKind(value, 'Object') && Object.hasOwn(value, '__proto__') && new Map(Object.entries(value)),
}
const REVIVERS = {
  Bytes: (buffer: ArrayBuffer) => new Uint8Array(buffer),
  Error: (fields: object) => Object.defineProperties(new Error(), Object.getOwnPropertyDescriptors(fields)),
  Falsy: ([value]: unknown[]) => value,
  Fields: (fields: object) => fields,
  Entries: (entries: Map<string, unknown>) => {
    const object = Object.defineProperties(revived.get(entries) ?? {}, Object.getOwnPropertyDescriptors(Object.fromEntries(entries)))
    revived.set(entries, object)
    return object
  },
}
/** In a cycle the same entries are revived twice, and must give the same object. */
const revived = new WeakMap<object, object>()

/** Whether JSON carries the value as it is. An object that occurs twice arrives as two. */
function isPlain(value: unknown, depth: number = PLAIN_DEPTH): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  if (typeof value !== 'object' || depth === 0) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== Array.prototype) return false
  for (const item of Array.isArray(value) ? value : Object.values(value)) if (!isPlain(item, depth - 1)) return false
  return true
}

/** Writes a value so that it arrives with its type. An instance of a class arrives as its fields, or else as its `toJSON` gives it. */
export function writeValue(value: unknown): string {
  if (value === undefined) return 'J'
  if (isPlain(value)) return `J${JSON.stringify(value)}`
  try {
    return `D${stringify(value, REDUCERS)}`
  } catch (cause) {
    if (!(isError(cause) && 'path' in cause)) throw cause
    const where = cause.path === '' ? '' : ` (at ${String(cause.path)})`
    throw new TypeError(`only data can be sent, and no function, symbol, promise or object of a Web API${where}`, { cause })
  }
}

/** Reads what {@link writeValue} wrote. */
export function readValue(text: string): unknown {
  if (text === 'J') return undefined
  return text.startsWith('D') ? parse(text.slice(1), REVIVERS) : JSON.parse(text.slice(1))
}

/**
 * Writes any result or event as JSON. A `Map` becomes an object, or a list of pairs if it has objects as keys. A `Set` and bytes become
 * lists, a `BigInt` becomes text, and `undefined` becomes `null`.
 *
 * @public
 * @throws TypeError for a value that contains itself.
 */
export function toJson(value: unknown): string {
  return (isPlain(value) ? JSON.stringify(value) : JSON.stringify(value, forJson)) ?? 'null'
}

function forJson(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (isKind(value, 'Map')) return [...value.keys()].some((key) => typeof key === 'object') ? [...value] : Object.fromEntries(value)
  if (isKind(value, 'ArrayBuffer')) return [...new Uint8Array(value)]
  if (isError(value)) return REDUCERS.Error(value)
  if (isKind(value, 'Set')) return [...value]
  return ArrayBuffer.isView(value) && !isKind(value, 'DataView') ? Object.values(value) : value
}

function isError(value: unknown): value is Error {
  return isKind(value, 'Error') || isKind(value, 'DOMException')
}

/** Unlike `instanceof`, it knows the values of another realm, such as the sandbox of a test. */
function isKind<Name extends keyof Kinds>(value: unknown, name: Name): value is Kinds[Name] {
  return typeof value === 'object' && Object.prototype.toString.call(value) === `[object ${name}]`
}

function fieldsOf(value: object): object {
  return Object.fromEntries(Object.entries(value))
}

/** Whether an instance has `toJSON`, and fields that cannot stand for it: none at all, or those of a type such as `Decimal`. */
function isOpaque(value: unknown): value is { toJSON(): unknown } {
  if (typeof value !== 'object' || value === null || !('toJSON' in value) || typeof value.toJSON !== 'function') return false
  if (Object.hasOwn(value, 'toJSON') || (Symbol.iterator in value && !isKind(value, 'Object'))) return false
  const fields = Object.values(value)
  if (isKind(value, 'Object')) return fields.length === 0 || fields.some((field) => typeof field === 'function')
  return fields.length > 0 && Symbol.toStringTag in value && !isKind(value, 'URL')
}

function isInstance(value: unknown): value is object {
  if (!isKind(value, 'Object')) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype !== null && prototype !== Object.prototype
}
