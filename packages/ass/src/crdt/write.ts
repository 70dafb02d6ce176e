import type { NodeId } from '@dwcp/interface'

/** A named set of keys. With `owner`, it is that node's own space of this name, which no other node can write. */
export interface Space {
  readonly name: string
  readonly owner?: NodeId | undefined
}

/** A causal context: for each other node, the stamp up to which its writes to a key are superseded. A node and a stamp make a dot. */
export type Context = ReadonlyMap<NodeId, number>

export interface Address {
  readonly space: Space
  readonly key: string
  /** The field, or null for the whole value of the key. */
  readonly field: string | null
}

/** What a node says about an address. Its encoded value lies between `start` and `end`; a deletion mark has none. */
export interface Statement {
  readonly stamp: number
  readonly context: Context
  readonly start: number
  readonly end: number
}

export interface Write extends Address, Statement {
  readonly bytes: Uint8Array
}

export const NO_CONTEXT: Context = new Map()
const WRITE_OVERHEAD_BYTES = 128
const DOT_OVERHEAD_BYTES = 32

export const hasValue = ({ start, end }: Statement): boolean => end > start

/** Returns what a write counts towards its node's quota. That is more than its encoding, since tiny writes take memory too. */
export function costBytesOf({ space, key, field }: Address, { start, end, context }: Statement): number {
  // A UTF-16 unit takes at most 3 bytes in UTF-8.
  let bytes = WRITE_OVERHEAD_BYTES + 3 * (space.name.length + key.length + (field?.length ?? 0)) + end - start
  if (context.size > 0) for (const node of context.keys()) bytes += DOT_OVERHEAD_BYTES + 3 * node.length
  return bytes
}
