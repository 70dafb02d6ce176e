/** The one CRDT below all types. Each node has at most one cell per field of a key, and a value lives until another cell supersedes it. */

import type { NodeId } from '@dwcp/interface'
import { type Context, hasValue, NO_CONTEXT, type Statement, type Write } from './write.js'

/** The batch that a cell came in. Values stay in its bytes until they are read. */
export interface Source {
  readonly node: NodeId
  readonly bytes: Uint8Array
  /** The author's id, which is empty for a local write that is not sealed yet. */
  readonly author: string
  readonly sequence: number
}

/** What the cells of one update have in common. Sharing it saves a third of each cell. */
export interface Origin {
  readonly source: Source
  readonly stamp: number
  readonly context: Context
}

/** The latest write of one node to one address. */
export class Cell implements Statement {
  /** The field, or null for the whole value. */
  readonly field: string | null
  readonly start: number
  readonly end: number
  next: Cell | undefined
  readonly #origin: Origin

  constructor(origin: Origin, { field, start, end }: Write) {
    this.#origin = origin
    this.field = field
    this.start = start
    this.end = end
  }

  get source(): Source {
    return this.#origin.source
  }

  get stamp(): number {
    return this.#origin.stamp
  }

  get context(): Context {
    return this.#origin.context
  }
}

const MAX_UNINDEXED_CELLS = 32

/** The cells of one key. A few share one linked list, since a Map would add half to their memory. Many get a list per field. */
export class Entry {
  size = 0
  /** Whether any value is live. The table keeps this up to date. */
  isPresent = false
  #lists: Map<string | null, Cell> | Cell | undefined

  fields(): (string | null)[] {
    return this.#lists instanceof Map ? [...this.#lists.keys()] : [...new Set(listFrom(this.#lists).map(({ field }) => field))]
  }

  /** Looks for a live value, first in the field that has just changed. */
  hasLiveValue(changed: string | null): boolean {
    if (this.size === 1 && this.#lists instanceof Cell) return hasValue(this.#lists)
    if (liveCells(this, changed).length > 0) return true
    for (const field of this.#lists instanceof Map ? this.#lists.keys() : this.fields()) if (liveCells(this, field).length > 0) return true
    return false
  }

  cells(field: string | null): Cell[] {
    return listFrom(this.#first(field)).filter((cell) => cell.field === field)
  }

  cell(field: string | null, node: NodeId): Cell | undefined {
    let cell = this.#first(field)
    while (cell !== undefined && (cell.field !== field || cell.source.node !== node)) cell = cell.next
    return cell
  }

  add(cell: Cell): void {
    this.size += 1
    this.#link(cell)
    if (this.size <= MAX_UNINDEXED_CELLS || this.#lists instanceof Map) return
    this.#lists = new Map()
    for (const each of listFrom(cell)) this.#link(each)
  }

  remove(removed: Cell): void {
    this.size -= 1
    const first = this.#first(removed.field)
    if (first === removed) this.#setFirst(removed.field, removed.next)
    else for (let cell = first; cell !== undefined; cell = cell.next) if (cell.next === removed) cell.next = removed.next
  }

  #link(cell: Cell): void {
    cell.next = this.#first(cell.field)
    this.#setFirst(cell.field, cell)
  }

  #first(field: string | null): Cell | undefined {
    return this.#lists instanceof Map ? this.#lists.get(field) : this.#lists
  }

  #setFirst(field: string | null, cell: Cell | undefined): void {
    if (!(this.#lists instanceof Map)) this.#lists = cell
    else if (cell === undefined) this.#lists.delete(field)
    else this.#lists.set(field, cell)
  }
}

function listFrom(first: Cell | undefined): Cell[] {
  const cells: Cell[] = []
  for (let cell = first; cell !== undefined; cell = cell.next) cells.push(cell)
  return cells
}

/** Returns the cells that a write to `field` supersedes, wholly or in that field. */
export function overlapping(entry: Entry, field: string | null): Cell[] {
  return (field === null ? entry.fields() : [null, field]).flatMap((each) => entry.cells(each))
}

export function supersedes(cell: Cell, other: Cell): boolean {
  return cell.source.node === other.source.node ? cell.stamp > other.stamp : (cell.context.get(other.source.node) ?? -1) >= other.stamp
}

/** Returns the values that nothing supersedes, the latest first. For a field, these include whole values that still count for it. */
export function liveCells(entry: Entry, field: string | null): Cell[] {
  const cells = field === null ? entry.cells(null) : overlapping(entry, field)
  cells.sort((a, b) => b.stamp - a.stamp || Number(b.source.node > a.source.node) - Number(b.source.node < a.source.node))
  return cells.filter((cell) => hasValue(cell) && !cells.some((other) => supersedes(other, cell)))
}

/** Returns the latest stamp that a write to `field` has to supersede. */
export function latestStampOf(entry: Entry, field: string | null): number {
  return entry.size === 0 ? 0 : overlapping(entry, field).reduce((latest, { stamp }) => Math.max(latest, stamp), 0)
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
  const live = entry
    .fields()
    .flatMap((field) => liveCells(entry, field).map((cell) => JSON.stringify([field, cell.source.node, cell.stamp])))
  return live.sort().join('')
}
