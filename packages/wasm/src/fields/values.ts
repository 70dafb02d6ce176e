// What an export makes of a value, wherever it has read it. docs/internals/object-exports.md lists the forms.

/** A value as JSON has it. A container is read only while it is written, so its size takes no memory and its depth no stack. */
export type Value = string | number | boolean | null | Container

export type Entry = readonly [key: string, value: Value]

/** `id` is the same for all places that hold one container. It may be absent if there is only one such place. */
export interface Container {
  readonly id?: unknown
  open(): { readonly items: Iterable<Value> } | Entries
}

interface Entries {
  readonly entries: Iterable<Entry>
  /** Whether the first key is one of {@link MARKS}, and no data. */
  readonly isMarked?: boolean
}

/** The keys by which an export says what JSON cannot. */
export const MARKS: ReadonlySet<unknown> = new Set(['$items', '$object', '$opaque', '$ref', '$value'])

export type KeyType = 'string' | 'number' | 'other'

export type Content = ReturnType<Container['open']>

export const listOf = (items: Iterable<Value>): Container => ({ open: () => ({ items }) })
export const fieldsOf = (entries: Iterable<Entry>): Container => ({ open: () => ({ entries }) })

export const marked = (mark: Entry, fields: Iterable<Entry> = []): Content => ({ entries: [mark, ...fields], isMarked: true })

/** Stands for what is no data, such as a function. */
export const opaque = (what: string, fields?: readonly Entry[]): Container => ({ open: () => marked(['$opaque', what], fields) })
export const domExceptionOf = (name: Value, message: Value): Container => opaque('DOMException', Object.entries({ name, message }))
export const namedObject = (name: string): Container => ({ open: () => marked(['$object', name]) })
export const numberOf = (number: number): Value => (Number.isFinite(number) ? number : String(number))
export const dateOf = (ms: number): Value => (Number.isNaN(ms) ? null : new Date(ms).toISOString())

/** An array with more holes than this is written as an object. Otherwise one item could make gigabytes. */
const MAX_HOLES = 10_000
const LINE_ENDS: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\u2028': '\\u2028', '\u2029': '\\u2029' }
/** The size of an item of each typed array, and how to read one. */
const ITEMS: Readonly<Record<string, readonly [bytes: number, read: (bytes: Buffer, at: number) => number | bigint]>> = {
  Int8Array: [1, (bytes, at) => bytes.readInt8(at)],
  Uint8ClampedArray: [1, (bytes, at) => bytes.readUInt8(at)],
  Int16Array: [2, (bytes, at) => bytes.readInt16LE(at)],
  Uint16Array: [2, (bytes, at) => bytes.readUInt16LE(at)],
  Int32Array: [4, (bytes, at) => bytes.readInt32LE(at)],
  Uint32Array: [4, (bytes, at) => bytes.readUInt32LE(at)],
  Float16Array: [2, (bytes, at) => halfFloat(bytes.readUInt16LE(at))],
  Float32Array: [4, (bytes, at) => bytes.readFloatLE(at)],
  Float64Array: [8, (bytes, at) => bytes.readDoubleLE(at)],
  BigInt64Array: [8, (bytes, at) => bytes.readBigInt64LE(at)],
  BigUint64Array: [8, (bytes, at) => bytes.readBigUInt64LE(at)],
}

export const itemBytesOf = (kind: string): number => ITEMS[kind]?.[0] ?? 1

/** The engine keeps the source as it was given. This escapes it as Node does, so that the text is a valid literal. */
export function regExpOf(source: string, flags: string): string {
  const escaped = source
    .replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]|\//gs, (part) => (part === '/' ? '\\/' : part))
    .replaceAll(/\\?([\n\r\u2028\u2029])|\\./gs, (part, end?: string) => LINE_ENDS[end ?? ''] ?? part)
  return `/${escaped || '(?:)'}/${flags}`
}

/** A typed array is a list of its numbers. Plain bytes are base64. */
export function viewOf(kind: string, bytes: Buffer): Value {
  const [itemBytes, read] = ITEMS[kind] ?? []
  if (itemBytes === undefined || read === undefined) return bytes.toString('base64')
  const itemAt = (at: number): Value => {
    const item = read(bytes, at * itemBytes)
    return typeof item === 'bigint' ? String(item) : numberOf(item)
  }
  return { open: () => ({ items: mapped(countTo(bytes.length / itemBytes), itemAt) }) }
}

/**
 * A map is an object if all its keys are strings, or all are numbers. Any other is a list of pairs.
 *
 * @param types - Of the keys as they are stored. Their values cannot tell, since a date is written as a string too.
 */
export function mapOf(types: Iterable<KeyType>, pairs: Iterable<readonly [Value, Value]>): Content {
  let first: KeyType | undefined
  for (const type of types) if (type === 'other' || type !== (first ??= type)) return { items: mapped(pairs, listOf) }
  return { entries: mapped(pairs, ([key, value]) => [typeof key === 'string' ? key : JSON.stringify(key), value]) }
}

/** Does the same for keys and values that take turns in a list. */
export function mapOfList(list: readonly Value[], types: readonly KeyType[]): Content {
  const places = [...countTo(list.length / 2)]
  return mapOf(
    places.map((at) => types[2 * at] ?? 'other'),
    places.map((at) => [list[2 * at] ?? null, list[2 * at + 1] ?? null]),
  )
}

/** An array that may have holes, from its items by their indexes. */
export function sparseListOf(length: number, items: ReadonlyMap<string, Value>): Content {
  return length - items.size > MAX_HOLES ? { entries: items } : { items: mapped(countTo(length), (at) => items.get(String(at)) ?? null) }
}

/** A collection may have fields beside its items, as one of a subclass does. */
export function withFields(collection: Content, fields: readonly Entry[]): Content {
  return fields.length === 0 ? collection : marked(['$items', { open: () => collection }], fields)
}

/** A date, bytes or another value that is no collection may have fields too. */
export function valueWithFields(value: Value, fields: Iterable<Entry>): Content {
  return marked(['$value', value], fields)
}

/** A class and its base class may each have a private field of one name. The later one gets one more `#`. */
export function privateKey(name: string, used: Set<string>): string {
  let key = name
  while (used.has(key)) key = `#${key}`
  used.add(key)
  return key
}

export function* mapped<From, To>(all: Iterable<From>, convert: (one: From) => To): Generator<To> {
  for (const one of all) yield convert(one)
}

export function* countTo(end: number, start = 0): Generator<number> {
  for (let at = start; at < end; at++) yield at
}

function halfFloat(bits: number): number {
  const exponent = (bits >> 10) & 31
  const fraction = (bits & 1023) / 1024
  const odd = fraction === 0 ? Number.POSITIVE_INFINITY : Number.NaN
  const size = exponent === 31 ? odd : exponent === 0 ? fraction * 2 ** -14 : (1 + fraction) * 2 ** (exponent - 15)
  return bits >> 15 ? -size : size
}
