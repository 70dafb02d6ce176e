// Draws the same random values in Node and in a program, and describes results so that the two can be compared as text.

// oxlint-disable-next-line typescript/no-explicit-any -- The calls are random, and many are wrong on purpose.
export type Loose = any

export interface Draw {
  below(count: number): number
  one<Item>(items: readonly Item[]): Item
  many<Item>(most: number, make: () => Item): Item[]
  text(pieces: readonly string[], most?: number): string
  /** An object with some of the keys, each with one of its values. */
  options(choices: Readonly<Record<string, readonly unknown[]>>, oneIn?: number): Loose
}

/** Notes what a call was and what came of it. */
export type Note = (call: unknown, run: () => unknown) => Promise<Loose>
export type Subject = (draw: Draw, note: Note) => Promise<unknown>

function drawOf(seed: number): Draw {
  let state = Math.imul(seed + 1, 0x9e3779b1)
  const below = (count: number): number => {
    state = (state + 0x6d2b79f5) | 0
    const mixed = Math.imul(state ^ (state >>> 15), state | 1)
    return ((mixed ^ (mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)) ^ (mixed >>> 14)) >>> 0) % count
  }
  const one: Draw['one'] = (items) => items[below(items.length)] as never
  const many: Draw['many'] = (most, make) => Array.from({ length: below(most + 1) }, make)
  return {
    below,
    one,
    many,
    text: (pieces, most = 5) => many(most, () => one(pieces)).join(''),
    options: (choices, oneIn = 3) =>
      Object.fromEntries(Object.entries(choices).flatMap(([name, all]) => (below(oneIn) ? [] : [[name, one(all)]]))),
  }
}

/** Shows the type and the content of a value, and which of its objects are the same. */
export function show(value: Loose, seen: unknown[] = []): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'function') return 'function'
  if (Object(value) !== value) return Object.is(value, -0) ? '-0' : `${String(value)}${typeof value === 'bigint' ? 'n' : ''}`
  if (seen.includes(value)) return `#${seen.indexOf(value)}`
  seen.push(value)
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  const list = (items: Iterable<unknown>): string => `${kind}(${Array.from(items, (item) => show(item, seen)).join()})`
  if (kind === 'ArrayBuffer') return list(new Uint8Array(value))
  if (ArrayBuffer.isView(value)) return list([value.buffer, value.byteOffset, value.byteLength])
  if (/^(Map|Set|Headers|URLSearchParams|FormData)$/.test(kind)) return list(value)
  if (/^(Date|Number|String|Boolean|BigInt)$/.test(kind)) return list([value.valueOf()])
  if (kind === 'RegExp') return list([String(value), value.lastIndex])
  if (kind === 'URL') return list([value.href])
  if (kind === 'Error') return list([value.name, value.message, value.cause, Object.keys(value)])
  if (kind === 'Blob' || kind === 'File') return list([value.size, value.type, value.name])
  if (kind !== 'Object' && kind !== 'Array') return kind
  const entries = Object.keys(value).map((key) => `${key}:${show(value[key], seen)}`)
  return `${kind === 'Array' ? value.length : (Object.getPrototypeOf(value)?.constructor.name ?? '')}{${entries.join()}}`
}

/** The calls of one seed, each with its result or the name of its error. */
export async function trace(subject: Subject, seed: number): Promise<[call: string, outcome: string][]> {
  const lines: [string, string][] = []
  await subject(drawOf(seed), async (call, run) => {
    const line: [string, string] = [show(call), '']
    lines.push(line)
    try {
      const result = await run()
      line[1] = show(result)
      return result
    } catch (thrown) {
      const error = thrown as Error
      line[1] = /^a program (cannot|has no)/.test(error.message) ? 'refused' : `throws ${error.name}`
      return undefined
    }
  })
  return lines
}
