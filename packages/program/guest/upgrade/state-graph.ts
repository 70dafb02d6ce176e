// Reads what `leave` wrote as a graph of tokens, and writes parts of that graph again. It makes no object of the user's classes.
import { AGAIN, BIG_INT, type Header, HOLES, LEAF, LOST, NODE, NUMBER, ODD_NUMBER, SHAPE, type Shape } from './format.js'

/** A node, whose content is its items and then the values of its keys, or a leaf with the values from which it is made. */
export interface Vertex {
  readonly form: Shape | string
  readonly content: Value[]
  /** Is set for a named object. */
  name?: string
}

/** A list holds tokens that are written as they are. */
export type Value = string | boolean | null | readonly unknown[] | Vertex

/** The objects, and the two values that may follow them. */
export interface Graph {
  readonly objects: readonly Vertex[]
  readonly schedules: Value | undefined
  readonly sessions: Value | undefined
}

const WITH_OPERAND: ReadonlySet<number> = new Set([NUMBER, ODD_NUMBER, BIG_INT, LOST, HOLES])

export const isVertex = (value: Value | undefined): value is Vertex => typeof value === 'object' && value !== null && 'form' in value

/** @param next - Gives the next token after the header. */
// oxlint-disable-next-line typescript/no-explicit-any -- The tokens are what `leave` wrote, and `enter` has read them already.
export function readGraph(header: Header, next: () => any): Graph {
  const shapes: Shape[] = []
  const seen: Vertex[] = []
  const nodes: Vertex[] = []

  function read(): Value {
    const token = next()
    if (typeof token !== 'number') return token
    if (token === SHAPE) return shapes.push(next()) > 0 && read()
    if (token === AGAIN) return seen[next()] ?? null
    if (token < NODE && token !== LEAF) return WITH_OPERAND.has(token) ? [token, next()] : [token]
    const vertex: Vertex = { form: token === LEAF ? next() : shapes[token - NODE], content: [] }
    if (token === LEAF) for (let left = next(); left > 0; left--) vertex.content.push(read())
    else nodes.push(vertex)
    seen.push(vertex)
    return vertex
  }

  function readItems(content: Value[], kind: Shape[0]): void {
    const count: number = next()
    content.push([count])
    for (let left = kind === 'Map' ? 2 * count : count; left > 0; left--) {
      const item = read()
      content.push(item)
      if (Array.isArray(item) && item[0] === HOLES) left = 2 * item[1] + 1
    }
  }

  const objects: Vertex[] = []
  for (let left = header.objects; left > 0; left--) {
    const name: string = next()
    objects.push(Object.assign(Object(read()), { name }))
  }
  const schedules = header.hasSchedules ? read() : undefined
  const sessions = header.hasSessions ? read() : undefined
  // The variables start over, or `enter` would have refused.
  if (header.version >= 5) read()
  for (const { form, content } of nodes) {
    if (typeof form === 'string') continue
    if (form[0] !== 'Object' && form[0] !== 'Error') readItems(content, form[0])
    for (let left = form[2].length; left > 0; left--) content.push(read())
  }
  return { objects, schedules, sessions }
}

/** Gives the tokens of these values and of all that they lead to. @param onVertex - Hears of each vertex once. */
export function writeGraph(values: readonly Value[], onVertex: (vertex: Vertex) => void): unknown[] {
  const tokens: unknown[] = []
  const shapes = new Map<Shape, number>()
  const seen = new Map<Vertex, number>()
  const nodes: Vertex[] = []

  function write(value: Value): void {
    if (typeof value !== 'object' || value === null) return void tokens.push(value)
    if (!('form' in value)) return void tokens.push(...value)
    if (seen.has(value)) return void tokens.push(AGAIN, seen.get(value))
    onVertex(value)
    const { form, content } = value
    if (typeof form === 'string') {
      tokens.push(LEAF, form, content.length)
      content.forEach(write)
    } else {
      if (!shapes.has(form)) tokens.push(SHAPE, form)
      shapes.set(form, shapes.get(form) ?? NODE + shapes.size)
      tokens.push(shapes.get(form))
      nodes.push(value)
    }
    seen.set(value, seen.size)
  }

  values.forEach(write)
  for (const { content } of nodes) content.forEach(write)
  return tokens
}

/** The value of a plain object's field. */
export function fieldOf(object: Value | undefined, key: string): Value | undefined {
  return isVertex(object) && typeof object.form !== 'string' ? object.content[object.form[2].indexOf(key)] : undefined
}

/** A copy of a plain object with other values in some fields. */
export function withFields(object: Value | undefined, fields: Readonly<Record<string, Value>>): Vertex {
  const { form, content }: Vertex = Object(object)
  return { form, content: content.map((value, at) => fields[String(form[2]?.[at])] ?? value) }
}

/** The items of an array without holes, or the keys and values of a map in turn. */
export const itemsOf = (collection: Value | undefined): Value[] => (isVertex(collection) ? collection.content.slice(1) : [])

export function collectionOf(kind: 'Array' | 'Map', items: readonly Value[]): Vertex {
  return { form: [kind, '', []], content: [[kind === 'Map' ? items.length / 2 : items.length], ...items] }
}

/** A string, a truth value or a number as itself. */
export const plainOf = (value: Value | undefined): unknown => (Array.isArray(value) ? value[1] : value)
