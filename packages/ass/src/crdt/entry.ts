/** The one CRDT below all types. Each node has at most one cell per field of a key, and a value lives until another cell supersedes it. */

import type { NodeId } from '@dwcp/interface'
import { type Context, hasValue, NO_CONTEXT, type Statement } from './write.js'

/** The batch that a cell came in. Values stay in its bytes until they are read. */
export interface Source {
  readonly node: NodeId
  readonly bytes: Uint8Array
  /** The author's id, which is empty for a local write that is not sealed yet. */
  readonly author: string
  readonly sequence: number
}

/** The latest write of one node to one address. */
export interface Cell extends Statement {
  readonly source: Source
  /** The cell of another node. Most addresses have one writer, for which an array would double the memory. */
  next: Cell | undefined
}

/** The cells of a key by field. Those of the whole value are under null. */
export type Entry = ReadonlyMap<string | null, Cell>

export function cellsOf(entry: Entry, field: string | null): Cell[] {
  const cells: Cell[] = []
  for (let cell = entry.get(field); cell !== undefined; cell = cell.next) cells.push(cell)
  return cells
}

export function cellOf(entry: Entry, field: string | null, node: NodeId): Cell | undefined {
  let cell = entry.get(field)
  while (cell !== undefined && cell.source.node !== node) cell = cell.next
  return cell
}

/** Returns the cells that a write to `field` supersedes, wholly or in that field. */
export function overlapping(entry: Entry, field: string | null): Cell[] {
  return (field === null ? [...entry.keys()] : [null, field]).flatMap((each) => cellsOf(entry, each))
}

export function supersedes(cell: Cell, other: Cell): boolean {
  return cell.source.node === other.source.node ? cell.stamp > other.stamp : (cell.context.get(other.source.node) ?? -1) >= other.stamp
}

/** Returns the values that nothing supersedes, the latest first. For a field, these include whole values that still count for it. */
export function liveCells(entry: Entry, field: string | null): Cell[] {
  const cells = field === null ? cellsOf(entry, null) : overlapping(entry, field)
  cells.sort((a, b) => b.stamp - a.stamp || Number(b.source.node > a.source.node) - Number(b.source.node < a.source.node))
  return cells.filter((cell) => hasValue(cell) && !cells.some((other) => supersedes(other, cell)))
}

export function isPresent(entry: Entry): boolean {
  for (const field of entry.keys()) if (liveCells(entry, field).length > 0) return true
  return false
}

/** A new write also names dots that others have superseded already. Otherwise those would come back if the others were excluded. */
export function contextFor(entry: Entry, field: string | null, writer: NodeId): Context {
  const context = new Map<NodeId, number>()
  const include = (stamp: number, node: NodeId): unknown => context.set(node, Math.max(stamp, context.get(node) ?? 0))
  for (const cell of overlapping(entry, field)) {
    if (cell.source.node === writer) cell.context.forEach(include)
    else include(cell.stamp, cell.source.node)
  }
  return context.size > 0 ? context : NO_CONTEXT
}

/** Returns a text that changes whenever the live values of an entry do. */
export function fingerprintOf(entry: Entry): string {
  const live = [...entry.keys()].flatMap((field) => liveCells(entry, field).map((cell) => [field, cell.source.node, cell.stamp]))
  return JSON.stringify(live)
}
