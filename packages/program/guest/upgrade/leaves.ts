// The built-in objects that refer to nothing, but for a view to its buffer. Each is written as the list from which it is made again.
import { fromBase64, toBase64 } from '../bytes.js'
import { makeKey, storedKeys } from '../crypto/stored-keys.js'
import { ENV_PROTOTYPE, env } from '../env.js'
import { effects, program, StandIn, standIns } from '../outbox.js'
import { urlOf } from '../web/url.js'
import { DINERO, makeDinero, splitDinero } from './dinero.js'
import { whenFilled } from './fields.js'
import { lose, propertiesOfViews } from './lost.js'
import { type Reference, referenceToFunction, remedyByExport, resolve } from './origins.js'

interface Leaf {
  readonly split: (value: never) => readonly unknown[]
  readonly make: (...parts: never[]) => object
}

type View = new (buffer: ArrayBuffer, offset: number, length?: number) => ArrayBufferView
type Resizable = ArrayBuffer & { resizable: boolean; maxByteLength: number; resize(bytes: number): void }

const NUMBERS: readonly View[] = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array]
const VIEWS: readonly View[] = [...NUMBERS, Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView]

const viewLeaf = (Class: View): Leaf => ({
  split: (view: ArrayBufferView & { length?: number }) => [
    view.buffer,
    view.byteOffset,
    followsBuffer(view) ? undefined : (view.length ?? view.byteLength),
  ],
  make: (buffer: ArrayBuffer, offset: number, length?: number) => new Class(buffer, offset, length),
})

const KINDS: readonly (readonly [name: string, prototype: object, Leaf])[] = [
  ['Date', Date.prototype, { split: (date: Date) => [date.getTime()], make: (ms: number) => new Date(ms) }],
  ['URL', URL.prototype, { split: (url: URL) => [url.href], make: (text: string) => new URL(text) }],
  [
    'Query',
    URLSearchParams.prototype,
    {
      // The `searchParams` of a URL stay tied to it.
      split: (query: URLSearchParams) => [String(query), urlOf(query)],
      make: (text: string, url?: URL) => url?.searchParams ?? new URLSearchParams(text),
    },
  ],
  [
    'RegExp',
    RegExp.prototype,
    {
      split: ({ source, flags, lastIndex }: RegExp) => [source, flags, lastIndex],
      make: (source: string, flags: string, lastIndex: number) => Object.assign(new RegExp(source, flags), { lastIndex }),
    },
  ],
  [
    'Headers',
    Headers.prototype,
    { split: (headers: Headers) => [JSON.stringify([...headers])], make: (text: string) => new Headers(JSON.parse(text)) },
  ],
  [
    'ArrayBuffer',
    ArrayBuffer.prototype,
    {
      split: (buffer: Resizable) => [toBase64(new Uint8Array(buffer)), ...(buffer.resizable ? [buffer.maxByteLength] : [])],
      make(text: string, maxByteLength?: number) {
        const bytes = fromBase64(text)
        if (maxByteLength === undefined) return bytes.buffer
        const buffer: ArrayBuffer = Reflect.construct(ArrayBuffer, [bytes.length, { maxByteLength }])
        new Uint8Array(buffer).set(bytes)
        return buffer
      },
    },
  ],
  [
    'StandIn',
    StandIn.prototype,
    {
      split: (standIn: object) => standIns.get(standIn) ?? [],
      make: (workload?: string, object?: string) => (workload === undefined ? effects() : program(workload, object)),
    },
  ],
  ['Env', ENV_PROTOTYPE, { split: () => [], make: () => env }],
  ...VIEWS.map((Class) => [Class.name, Class.prototype, viewLeaf(Class)] as const),
]

export const LEAF_NAMES: ReadonlyMap<unknown, string> = new Map(KINDS.map(([name, prototype]) => [prototype, name]))
/** The kind that is made from a leaf, and from a plain object with the leaf's own properties. An older program refuses it by this name. */
export const EXTENDED = 'built-in object with properties of its own'
const extended: Leaf = {
  split: () => [],
  make(leaf: object, properties: object) {
    whenFilled.push(() => void Object.defineProperties(leaf, Object.getOwnPropertyDescriptors(properties)))
    if (ArrayBuffer.isView(leaf)) propertiesOfViews.set(leaf, properties)
    return leaf
  },
}
/** The kind of a class or a function that the top level has made. It is code, so the next program's own takes its place. */
export const FUNCTION = 'function'
const code: Leaf = {
  split: (value: unknown) => [JSON.stringify(referenceToFunction(value))],
  make(text: string) {
    const reference: Reference = JSON.parse(text)
    return resolve(reference) ?? lose(`the function ${reference[1].label}`, remedyByExport(reference[1].label))
  },
}
export const LEAVES: ReadonlyMap<unknown, Leaf> = new Map(KINDS.map(([name, , leaf]) => [name, leaf]))
  .set(EXTENDED, extended)
  .set(FUNCTION, code)
  .set(DINERO, { split: splitDinero, make: makeDinero })

/**
 * The built-in objects that keep their data out of reach, by the names of their classes. Each is made from a list of JSON in its shape,
 * so that an older program refuses it by name. An empty list says that the object does not give its data.
 */
export const SEALED: ReadonlyMap<unknown, Leaf & { readonly prototype: unknown }> = new Map([
  [
    'DOMException',
    {
      prototype: DOMException.prototype,
      split: ({ message, name }: DOMException) => [message, name],
      make: (message: string, name: string) => new DOMException(message, name),
    },
  ],
  [
    'CryptoKey',
    { prototype: Reflect.get(globalThis, 'CryptoKey').prototype, split: (key: object) => storedKeys.get(key) ?? [], make: makeKey },
  ],
])

/** Whether the length of a view follows that of its buffer. No property says so, so the buffer is resized for a moment. */
function followsBuffer(view: ArrayBufferView): boolean {
  const buffer: Resizable = Object(view.buffer)
  if (!buffer.resizable) return false
  const bytes = buffer.byteLength
  const end = view.byteOffset + view.byteLength
  const isEmpty = view.byteLength === 0
  const kept = isEmpty ? bytes : end - 1
  const tail = new Uint8Array(buffer).slice(kept)
  buffer.resize(isEmpty ? Math.min(bytes + BigInt64Array.BYTES_PER_ELEMENT, buffer.maxByteLength) : kept)
  try {
    // These throw for a view of a fixed length that is out of bounds now.
    if (view instanceof DataView) void view.byteLength
    else Reflect.apply(Reflect.get(view, 'at'), view, [0])
    return !isEmpty || view.byteLength > 0
  } catch {
    return false
  } finally {
    buffer.resize(bytes)
    new Uint8Array(buffer).set(tail, kept)
  }
}
