// The built-in objects that refer to nothing, but for a view to its buffer. Each is written as the list from which it is made again.
import { effects, program, StandIn, standIns } from '../outbox.js'

interface Leaf {
  readonly split: (value: never) => readonly unknown[]
  readonly make: (...parts: never[]) => object
}

type View = new (buffer: ArrayBuffer, offset: number, length: number) => ArrayBufferView

const NUMBERS: readonly View[] = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array]
const VIEWS: readonly View[] = [...NUMBERS, Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView]

const viewLeaf = (Class: View): Leaf => ({
  split: (view: ArrayBufferView & { length?: number }) => [view.buffer, view.byteOffset, view.length ?? view.byteLength],
  make: (buffer: ArrayBuffer, offset: number, length: number) => new Class(buffer, offset, length),
})

const KINDS: readonly (readonly [name: string, prototype: object, Leaf])[] = [
  ['Date', Date.prototype, { split: (date: Date) => [date.getTime()], make: (ms: number) => new Date(ms) }],
  ['URL', URL.prototype, { split: (url: URL) => [url.href], make: (text: string) => new URL(text) }],
  [
    'Query',
    URLSearchParams.prototype,
    { split: (query: URLSearchParams) => [String(query)], make: (text: string) => new URLSearchParams(text) },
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
      split: (buffer: ArrayBuffer) => [Reflect.get(Uint8Array.prototype, 'toBase64').call(new Uint8Array(buffer))],
      make: (text: string) => Reflect.get(Uint8Array, 'fromBase64')(text).buffer,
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
  ...VIEWS.map((Class) => [Class.name, Class.prototype, viewLeaf(Class)] as const),
]

export const LEAF_NAMES: ReadonlyMap<unknown, string> = new Map(KINDS.map(([name, prototype]) => [prototype, name]))
export const LEAVES: ReadonlyMap<unknown, Leaf> = new Map(KINDS.map(([name, , leaf]) => [name, leaf]))
