// Draws the same values in Node and in a class, and describes them so that the two can be compared as text.

// oxlint-disable-next-line typescript/no-explicit-any -- The values are of every type.
export type Loose = any

const TEXTS = [
  '',
  'a',
  '1',
  '0',
  'NaN',
  '__proto__',
  'length',
  'toJSON',
  'then',
  'ä€',
  '😀',
  '\ud83d',
  '\0',
  '\n"\\',
  '\ufeff',
  '\u2028<',
  'Extras',
]
const NUMBERS = [0, -0, 1, -7, 0.1, 2 ** 31, -(2 ** 31), 2 ** 53, 1e21, 5e-324, Number.NaN, Infinity, -Infinity]
const TIMES = [0, 0, -1, 1e12, 8.64e15, -8.64e15, -62_198_755_200_000, Number.NaN]
const VIEWS = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint32Array, Float32Array, Float64Array, BigInt64Array, DataView]
const ERRORS = [Error, TypeError, RangeError, SyntaxError]

class Point {
  x = 1
}
class Day extends Date {}
class Bytes extends Uint8Array {}

/** Neither `structuredClone` nor a call takes these. */
export const NO_DATA: readonly (() => unknown)[] = [() => () => 1, () => Symbol('a'), () => Promise.resolve(), () => new WeakMap()]

/** @param isAnything - Adds what only a field can hold, or what `structuredClone` changes. */
export function drawValue(seed: number, isAnything = false): unknown {
  let state = Math.imul(seed + 1, 0x9e3779b1) | 1
  const below = (count: number): number => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return (state >>> 4) % count
  }
  const one = <Item>(items: readonly Item[]): Item => items[below(items.length)] as Item
  const times = (most: number, run: () => unknown): unknown[] => Array.from({ length: below(most + 1) }, run)
  const buffer = (): ArrayBuffer => Uint8Array.from({ length: 8 * (1 + below(3)) }, () => below(256)).buffer
  const text = (): string => times(2, () => one(TEXTS)).join('')
  const made: object[] = []
  const put = (object: object, key: string, value: unknown): object =>
    Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })

  const primitives: readonly (() => unknown)[] = [
    text,
    () => one(NUMBERS),
    () => new Float64Array(buffer())[0],
    () => one([true, false, null, undefined]),
    () => BigInt(below(2000) - 1000) ** BigInt(below(12)),
  ]
  const leaves: readonly (() => object)[] = [
    () => new (one([Date, Day]))(one(TIMES)),
    () => new RegExp(one(['a.b', '/', '\n', '\\u{1F600}', '']), one(['', 'gi', 'su', 'dy'])),
    () => Object(one([1, -0, 'a', '', false, 5n])),
    buffer,
    () => Reflect.construct(one([...VIEWS, Bytes]), [buffer(), ...one([[], [8], [0, 1]])]),
  ]
  const others = [...NO_DATA, () => new Blob(['abc']), () => new File(['abc'], 'a.txt'), () => new URL('https://a.example/?b')]

  function draw(depth: number): unknown {
    const inner = (): unknown => draw(depth - 1)
    const fill = <Made extends object>(object: Made, add: (object: Made) => unknown): Made => {
      made.push(object)
      add(object)
      return object
    }
    const addField = (object: object): unknown => below(4) === 0 && put(object, one(['note', '-1', '4294967295x']), inner())
    const keyOf = one([text, () => one(NUMBERS), () => new Date(0), one(primitives), inner])
    const choices: readonly (() => unknown)[] = [
      one(primitives),
      one(primitives),
      () => fill(one(leaves)(), (leaf) => isAnything && below(4) === 0 && put(leaf, 'note', inner())),
      () => (isAnything && below(2) === 0 ? one(others)() : one([1, ...made])),
      () => fill(one([{}, {}, Object.create(null), new Point()]), (object) => times(4, () => put(object, text(), inner()))),
      () => fill([], (list: unknown[]) => [times(4, () => (below(6) === 0 ? list.length++ : list.push(inner()))), addField(list)]),
      () => fill(new Map(), (map) => [times(3, () => map.set(keyOf(), inner())), isAnything && addField(map)]),
      () => fill(new Set(), (set) => times(3, () => set.add(inner()))),
      // Node's structuredClone fails on an error that is part of its own cause.
      () => fill(new (one(ERRORS))(text(), below(2) === 0 ? { cause: inner() } : {}), () => {}),
    ]
    return one(choices.slice(depth === 3 ? 2 : 0, depth > 0 ? undefined : 4))()
  }
  return draw(3)
}

export const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1)

/** Shows the type and the content of a value. With `showsSharing` it shows which of its objects are the same, and else only its cycles. */
export function describeValue(root: unknown, showsSharing: boolean): string {
  const seen: unknown[] = []

  function show(value: Loose): string {
    if (typeof value === 'string') return JSON.stringify(value)
    if (Object(value) !== value) return Object.is(value, -0) ? '-0' : `${String(value)}${typeof value === 'bigint' ? 'n' : ''}`
    if (seen.includes(value)) return `#${seen.indexOf(value)}`
    seen.push(value)
    const text = `${kindOf(value)}(${partsOf(value).map(show).join()})`
    if (!showsSharing) seen.pop()
    return text
  }
  return show(root)
}

function partsOf(value: Loose): unknown[] {
  const kind = kindOf(value)
  if (kind === 'ArrayBuffer') return [...new Uint8Array(value)]
  if (ArrayBuffer.isView(value)) return [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)]
  if (kind === 'Map') return [...value].flat()
  if (kind === 'Set') return [...value]
  if (kind === 'RegExp') return [value.source, value.flags]
  if (kind === 'Error')
    return [ERRORS.findLastIndex((Class) => value instanceof Class), value.name, value.message, 'cause' in value, value.cause]
  if (kind === 'Array') return [value.length, ...Object.entries(value).flat()]
  return kind === 'Object' ? Object.entries(value).flat() : [value.valueOf()]
}
