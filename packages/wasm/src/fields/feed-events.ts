// A feed keeps its events as text. values.ts of @dwcp/program writes that: J and JSON, or D and the flat list of the package devalue.
import {
  type Container,
  type Content,
  countTo,
  type Entry,
  fieldsOf,
  itemBytesOf,
  type KeyType,
  listOf,
  mapOfList,
  mapped,
  regExpOf,
  sparseListOf,
  type Value,
  viewOf,
  withFields,
} from './values.js'

/** What devalue means by a negative index. Any other is undefined, or a hole. */
const SPECIAL: Readonly<Record<number, Value>> = { [-3]: 'NaN', [-4]: 'Infinity', [-5]: '-Infinity', [-6]: -0 }
const SPARSE = -7

/** A feed, from its fields: the events that it still has, and the position of the next one. */
export function feedOf(entries: Iterable<Entry>): Content {
  const fields = new Map(entries)
  const [keep = 1, next = 0, first = 0] = ['keep', 'next', 'first'].map((key) => Number(fields.get(key) ?? 0))
  const list: Container = Object(fields.get('texts'))
  const ring = list.open()
  const texts = new Map('items' in ring ? Array.from(ring.items, (text, at): Entry => [String(at), text]) : ring.entries)
  const events = mapped(countTo(next, Math.max(first, next - keep)), (position) => {
    const text = texts.get(String(position % keep))
    if (typeof text !== 'string' || text === 'J') return null
    return text.startsWith('J') ? fromJson(JSON.parse(text.slice(1))) : fromFlat(text.slice(1))
  })
  return {
    entries: [
      ['next', next],
      ['events', listOf(events)],
    ],
  }
}

function fromJson(value: unknown): Value {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' || value === null) return value
  return Array.isArray(value)
    ? listOf(value.map(fromJson))
    : fieldsOf(Object.entries(Object(value)).map(([key, item]) => [key, fromJson(item)]))
}

function fromFlat(text: string): Value {
  const all = JSON.parse(text)
  // The last entry may name the real root, and a map with the named properties of arrays and the causes of errors.
  const [, root = 0, map] = all.at?.(-1)?.[0] === 'Extras' && Array.isArray(all.at(-1)) ? all.at(-1) : []
  const extras = new Map(map === undefined ? [] : pairsOf(all[map]))
  const typeOf = (index: number): KeyType => {
    if (index in SPECIAL || typeof all[index] === 'number') return 'number'
    return typeof all[index] === 'string' ? 'string' : 'other'
  }
  const read = (index: number): Value => {
    const value = readBare(index)
    const extra = extras.get(index)
    if (extra === undefined || typeof value !== 'object' || value === null) return value
    const open = (): Content => {
      const content = value.open()
      const fields = pairsOf(all[extra]).map(([key, field]): Entry => [all[key], read(field)])
      return all[index][0] === 'Error' && 'entries' in content ? { entries: [...content.entries, ...fields] } : withFields(content, fields)
    }
    return { id: value.id, open }
  }
  const readBare = (index: number): Value => {
    const one = all[index]
    if (index < 0) return SPECIAL[index] ?? null
    if (typeof one !== 'object' || one === null) return one
    if (!Array.isArray(one)) return { id: one, open: () => ({ entries: Object.keys(one).map((key) => [key, read(one[key])]) }) }
    const [kind, ...parts] = one
    const entries = (from: number): Entry[] =>
      parts.flatMap((key, at) => (at >= from && at % 2 === from ? [[String(key), read(parts[at + 1])]] : []))
    if (kind === SPARSE) return { id: one, open: () => sparseListOf(parts[0], new Map(entries(1))) }
    if (typeof kind !== 'string') return { id: one, open: () => ({ items: one.map(read) }) }
    if (kind === 'Set') return { id: one, open: () => ({ items: parts.map(read) }) }
    if (kind === 'null') return { id: one, open: () => ({ entries: entries(0) }) }
    if (kind === 'Map') return { id: one, open: () => mapOfList(parts.map(read), parts.map(typeOf)) }
    if (kind === 'RegExp') return regExpOf(parts[0], parts[1] ?? '')
    // A date, a URL, a BigInt and a buffer are text already. An invalid date is empty.
    if (typeof parts[0] === 'string') return kind === 'Date' ? parts[0] || null : parts[0]
    if (kind === 'Falsy') return read(all[parts[0]][0])
    if (!/Array$|^DataView$/.test(kind)) return read(parts[0])
    const start = parts[1] ?? 0
    const end = parts[2] === undefined ? undefined : start + parts[2] * itemBytesOf(kind)
    return viewOf(kind, Buffer.from(all[parts[0]][1], 'base64').subarray(start, end))
  }
  return read(typeof all === 'number' ? all : root)
}

/** The indexes of the keys and values of a map. */
function pairsOf([, ...parts]: number[]): [key: number, value: number][] {
  return parts.flatMap((key, at) => (at % 2 === 0 ? [[key, parts[at + 1] ?? -1]] : []))
}
