import { isUint8Array } from 'node:util/types'

/** A value of a document in JSON or MessagePack. It keeps the differences that matter for restoring the exact bytes. */
export type Node = Leaf | ArrayNode | MapNode

/** A value without other values inside. Numbers that are not integers have 64 bits. Integers above 2^53 are bigints. */
export type Leaf = null | boolean | number | string | bigint | Uint8Array | Float | Extension | Opaque

export class ArrayNode {
  readonly items: Node[]

  constructor(items: Node[]) {
    this.items = items
  }
}

/** A map, with its members in their order. */
export class MapNode {
  readonly keys: readonly string[]
  readonly items: Node[]

  constructor(keys: readonly string[], items: Node[]) {
    this.keys = keys
    this.items = items
  }
}

/** A float whose type must be kept: one of 32 bits, or one of 64 bits that is an integer, infinite or not a number. */
export class Float {
  readonly bits: 32 | 64
  readonly value: number

  constructor(bits: 32 | 64, value: number) {
    this.bits = bits
    this.value = value
  }
}

export class Extension {
  readonly type: number
  readonly bytes: Uint8Array

  constructor(type: number, bytes: Uint8Array) {
    this.type = type
    this.bytes = bytes
  }
}

/** A whole document that is sent as its bytes. */
export class Opaque {
  readonly bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }
}

export const KINDS = {
  null: 0,
  false: 1,
  true: 2,
  number: 3,
  text: 4,
  array: 5,
  map: 6,
  float: 7,
  double: 8,
  single: 9,
  wide: 10,
  bytes: 11,
  extension: 12,
  opaque: 13,
} as const
export const KIND_BITS = 4

/** Returns a list with room for nodes that are decoded later. */
export function emptyNodes(count: number): Node[] {
  return Array.from({ length: count }, () => null)
}

/** Returns the kind of a value. Numbers are always `number` here. The column makes them `float` if its decimal places are not enough. */
export function kindOf(node: Node): number {
  if (typeof node === 'string') return KINDS.text
  if (typeof node === 'number') return KINDS.number
  if (typeof node === 'boolean') return node ? KINDS.true : KINDS.false
  if (typeof node === 'bigint') return KINDS.wide
  if (node === null) return KINDS.null
  if (node instanceof MapNode) return KINDS.map
  if (node instanceof ArrayNode) return KINDS.array
  if (node instanceof Float) return node.bits === 64 ? KINDS.double : KINDS.single
  if (node instanceof Extension) return KINDS.extension
  return node instanceof Opaque ? KINDS.opaque : KINDS.bytes
}

/** Tells whether two values are equal without what is inside: equal leaves, arrays of one length, or maps with the same keys in order. */
export function isSameWithoutContent(one: Node, other: Node): boolean {
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return Object.is(one, other)
  if (one instanceof MapNode) return other instanceof MapNode && sameKeys(one.keys, other.keys)
  if (one instanceof ArrayNode) return other instanceof ArrayNode && one.items.length === other.items.length
  if (one instanceof Float) return other instanceof Float && one.bits === other.bits && sameBits(one.value, other.value)
  if (one instanceof Extension) return other instanceof Extension && one.type === other.type && sameBytes(one.bytes, other.bytes)
  if (one instanceof Opaque) return other instanceof Opaque && sameBytes(one.bytes, other.bytes)
  return isUint8Array(other) && sameBytes(one, other)
}

function sameKeys(one: readonly string[], other: readonly string[]): boolean {
  return one === other || (one.length === other.length && one.every((key, index) => key === other[index]))
}

/** Unlike `Object.is`, this tells one NaN from another, whose bytes must be restored too. */
function sameBits(one: number, other: number): boolean {
  const [first, second] = new BigUint64Array(Float64Array.of(one, other).buffer)
  return first === second
}

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0
}
