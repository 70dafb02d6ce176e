// An object that an upgrade from a shared heap has not reached yet has no heap, but the tokens that guest/upgrade/format.ts of
// @dwcp/program describes.
import { feedOf } from './feed-events.js'
import {
  type Container,
  type Content,
  dateOf,
  domExceptionOf,
  type Entry,
  itemBytesOf,
  type KeyType,
  mapOfList,
  namedObject,
  opaque,
  privateKey,
  regExpOf,
  sparseListOf,
  type Value,
  valueWithFields,
  viewOf,
  withFields,
} from './values.js'

type Shape = readonly [kind: string, name: string | null, keys: readonly (string | readonly [string])[], more?: { sealed?: Value[] }]

interface Node {
  readonly shape: Shape
  content: () => Content
}

const TOKEN = { holes: -1, number: 0, undefined: 1, oddNumber: 2, bigInt: 3, again: 4, shape: 5, leaf: 6, lost: 7, node: 8 } as const
const EXTENDED = 'built-in object with properties of its own'
const FEED = '@dwcp/program Feed'

/** The fields of such an object. @param parts - Each ends in a zero byte. */
export function carriedFields(parts: Uint8Array): Value {
  const pieces = Buffer.from(parts).toString().split('\0')
  const text = pieces.map((piece) => piece.slice(1) + (piece.startsWith('J') ? '\0' : '')).join('')
  const tokens = text.split('\0').flatMap((part) => (part === '' ? [] : JSON.parse(part)))
  const [{ hasSchedules, hasSessions }, name] = tokens
  const shapes: Shape[] = []
  const seen: Value[] = []
  const nodes: Node[] = []
  /** The leaves that have properties, without those. A view needs the bytes of its buffer. */
  const bare = new Map<Value, Value>()
  let at = 2

  function read(): Value {
    const token = tokens[at++]
    if (typeof token !== 'number') return token
    if (token === TOKEN.undefined) return null
    if (token >= TOKEN.node) return mention({ shape: shapes[token - TOKEN.node] ?? ['Object', '', []], content: () => ({ entries: [] }) })
    const operand = tokens[at++]
    if (token === TOKEN.shape) return shapes.push(operand) > 0 && read()
    if (token === TOKEN.again) return operand === 0 ? namedObject(name) : (seen[operand] ?? null)
    if (token === TOKEN.lost) return opaque(operand.replace(/^an? /, ''))
    if (token !== TOKEN.leaf) return token === TOKEN.oddNumber && operand === '-0' ? -0 : operand
    const values = Array.from({ length: tokens[at++] }, read).map((value) => bare.get(value) ?? value)
    seen.push(operand === EXTENDED ? extend(values) : leafOf(operand, values))
    return seen.at(-1) ?? null
  }

  function extend([leaf = null, properties]: readonly Value[]): Value {
    const container: Container = Object(properties)
    const extended = { id: properties, open: () => valueWithFields(leaf, Object(container.open()).entries) }
    bare.set(extended, leaf)
    // Later mentions name the leaf, which was seen just before its properties.
    return (seen[seen.length - 2] = extended)
  }

  function typeOfNext(): KeyType {
    if (typeof tokens[at] === 'string') return 'string'
    return tokens[at] === TOKEN.number || tokens[at] === TOKEN.oddNumber ? 'number' : 'other'
  }

  function mention(node: Node): Value {
    const [, className, , more] = node.shape
    nodes.push(node)
    seen.push(more?.sealed ? sealedOf(String(className), more.sealed) : { id: node, open: () => node.content() })
    return seen.at(-1) ?? null
  }

  function readItems(kind: string): () => Content {
    const length = tokens[at++]
    const items: Value[] = []
    const types: KeyType[] = []
    while (items.length < (kind === 'Map' ? 2 * length : length) && tokens[at] !== TOKEN.holes) {
      if (kind === 'Map') types.push(typeOfNext())
      items.push(read())
    }
    if (kind === 'Map') return () => mapOfList(items, types)
    if (items.length === length) return () => ({ items })
    const sparse = new Map(items.map((item, index) => [String(index), item]))
    for (let left = tokens[(at += 2) - 1]; left > 0; left--) sparse.set(JSON.stringify(read()), read())
    return () => sparseListOf(length, sparse)
  }

  const fields = read()
  if (hasSchedules) read()
  if (hasSessions) read()
  for (const node of nodes) {
    const [kind, className, keys] = node.shape
    const items = kind === 'Object' || kind === 'Error' ? undefined : readItems(kind)
    const entries: Entry[] = []
    const privateNames = new Set<string>()
    for (const key of keys) {
      const value = read()
      // A private key without `#` only marks that the class has private methods.
      if (typeof key !== 'string' && key[0].startsWith('#')) entries.push([privateKey(key[0], privateNames), value])
      if (typeof key === 'string' && (kind !== 'Error' || key !== 'stack')) entries.push([key, value])
    }
    const known: Entry[] = [
      ['name', className || 'Error'],
      ['message', ''],
    ]
    if (className === FEED) node.content = () => feedOf(entries)
    else
      node.content = () =>
        items ? withFields(items(), entries) : { entries: kind === 'Error' ? new Map([...known, ...entries]) : entries }
  }
  return fields
}

const sealedOf = (kind: string, [message = null, name = null]: readonly Value[]): Value =>
  kind === 'DOMException' ? domExceptionOf(name, message) : opaque(kind)

function leafOf(kind: string, [first = null, second, third]: readonly Value[]): Value {
  if (kind === 'Date') return dateOf(Number(first))
  if (kind === 'RegExp' && typeof first === 'string' && typeof second === 'string') return regExpOf(first, second)
  if (kind === 'Env') return opaque('env')
  if (kind === 'function' || kind === 'value of dinero.js') return opaque(kind)
  if (kind === 'StandIn') return opaque('program')
  if (typeof first !== 'string' || !/Array$|^DataView$/.test(kind)) return first
  const start = Number(second)
  return viewOf(
    kind,
    Buffer.from(first, 'base64').subarray(start, typeof third === 'number' ? start + third * itemBytesOf(kind) : undefined),
  )
}
