import { isUint8Array } from 'node:util/types'
import { corrupt } from '../errors.js'
import { ArrayNode, Float, MapNode, type Node } from './tree.js'

/** A value in a change: any JSON value, any number, an integer of up to 64 bits, or bytes. @public */
export type ChangeValue =
  null | boolean | number | string | bigint | Uint8Array | readonly ChangeValue[] | { readonly [key: string]: ChangeValue }

const MIN_WIDE = -(2n ** 63n)
const MAX_WIDE = 2n ** 64n - 1n

/** @throws `TypeError` for values that changes cannot have; `RangeError` for integers of more than 64 bits and nesting below `depth`. */
export function nodeOfValue(value: ChangeValue, depth: number): Node {
  switch (typeof value) {
    case 'string':
    case 'boolean':
    case 'number':
      return value
    case 'bigint':
      if (value < MIN_WIDE || value > MAX_WIDE) throw new RangeError(`${value} has more than 64 bits`)
      return value
    case 'object':
      break
    default:
      throw new TypeError(`a change cannot hold a ${typeof value}: leave it out`)
  }
  if (value === null || isUint8Array(value)) return value
  if (depth === 0) throw new RangeError('a change that is nested too deeply')
  const items: Node[] = []
  // The recursion ends because each call lowers the depth by one.
  for (const member of membersOf<ChangeValue>(value)) items.push(nodeOfValue(member, depth - 1))
  return Array.isArray(value) ? new ArrayNode(items) : new MapNode(Object.keys(value), items)
}

export function valueOfNode(node: Node): ChangeValue {
  if (node instanceof ArrayNode) return node.items.map(valueOfNode)
  if (node instanceof MapNode) return Object.fromEntries(node.keys.map((key, index) => [key, valueOfNode(node.items[index] ?? null)]))
  if (node instanceof Float && node.bits === 64) return node.value
  if (node === null || typeof node !== 'object' || isUint8Array(node)) return node
  throw corrupt('a value that changes do not have')
}

/** A value that JSON can represent. @public */
export type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue }

/** Converts a JSON value to nodes. @returns undefined if it is nested more deeply than `depth`. */
export function nodeOfJson(value: JsonValue, depth: number): Node | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return value
    case 'number':
      if (!Number.isFinite(value)) throw new TypeError(`JSON has no number ${value}`)
      return value + 0
    case 'object':
      break
    default:
      throw new TypeError(`JSON has no values of the type ${typeof value}`)
  }
  if (value === null) return null
  if (depth === 0) return undefined
  const keys = Array.isArray(value) ? undefined : Object.keys(value)
  const items: Node[] = []
  // The recursion ends because each call lowers the depth by one.
  for (const member of membersOf<JsonValue>(value)) {
    const item = nodeOfJson(member, depth - 1)
    if (item === undefined) return undefined
    items.push(item)
  }
  return keys === undefined ? new ArrayNode(items) : new MapNode(keys, items)
}

/** The text of a JSON value of any depth. @throws `TypeError` for an object that the text would not hold. */
export function textOfJson(value: JsonValue): string {
  return JSON.stringify(value, function (this: Readonly<Record<string, unknown>>, key: string, converted: unknown) {
    const given = this[key]
    if (typeof given === 'object' && given !== null && !Array.isArray(given)) requirePlain(given)
    return converted
  })
}

export function jsonOfNode(node: Node): JsonValue {
  if (node instanceof ArrayNode) return node.items.map(jsonOfNode)
  if (node instanceof MapNode) return Object.fromEntries(node.keys.map((key, index) => [key, jsonOfNode(node.items[index] ?? null)]))
  if (node === null || typeof node === 'string' || typeof node === 'number' || typeof node === 'boolean') return node
  throw corrupt('a value that JSON does not have')
}

/** An array is given as it is, so that a hole in it is seen as `undefined`, and does not shift the items after it. */
function membersOf<Member>(value: readonly Member[] | { readonly [key: string]: Member }): readonly Member[] {
  if (Array.isArray(value)) return value
  requirePlain(value)
  return Object.values<Member>(value)
}

/** The keys of any other object, such as a `Date` or a `Map`, need not hold its content. One from another realm is plain too. */
function requirePlain(value: object): void {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null) return
  throw new TypeError(`a ${value.constructor.name} would lose its content: convert it to text, a number, an array or a plain object`)
}
