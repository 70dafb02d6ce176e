import type { NodeId } from '@dwcp/interface'
import { Cell, Entry, liveCells, type Origin, overlapping, type Source } from './entry.js'
import { type Address, costBytesOf, hasValue, type Space, type Write } from './write.js'

const NO_ENTRY = new Entry()

/** The entries of one space by key. */
class Entries extends Map<string, Entry> {
  presentCount = 0
}

/** An index of the writes that a replica holds. Its content does not depend on the order in which they are put in. */
export class Table {
  /** What the cells of the local node count towards its quota. */
  ownCostBytes = 0
  /** The part of that which is superseded or marks a deletion, so that a checkpoint can free it. */
  ownDeadBytes = 0
  readonly #self: NodeId
  readonly #ownDead = new Set<Cell>()
  /** The entries by name of the space, owner and key. */
  readonly #spaces = new Map<string, Map<NodeId | undefined, Entries>>()
  #lastOrigin: Origin | undefined

  constructor(self: NodeId) {
    this.#self = self
  }

  entry({ name, owner }: Space, key: string): Entry {
    return this.#spaces.get(name)?.get(owner)?.get(key) ?? NO_ENTRY
  }

  cell({ space, key, field }: Address, node: NodeId): Cell | undefined {
    return this.entry(space, key).cell(field, node)
  }

  /** Returns the keys that have a value, in no order. */
  keys({ name, owner }: Space): string[] {
    const keys: string[] = []
    this.#spaces
      .get(name)
      ?.get(owner)
      ?.forEach((entry, key) => entry.isPresent && keys.push(key))
    return keys
  }

  size({ name, owner }: Space): number {
    return this.#spaces.get(name)?.get(owner)?.presentCount ?? 0
  }

  /** Lists the spaces of these names in which a key has a value. */
  spaces(names: readonly string[] = [...this.#spaces.keys()]): Space[] {
    return names.flatMap((name) =>
      [...(this.#spaces.get(name) ?? [])]
        .filter(([, entries]) => entries.presentCount > 0)
        .map(([owner]) => (owner === undefined ? { name } : { name, owner })),
    )
  }

  /** Keeps a write unless its node has a later one there. @returns whether it is news, and not a repetition as in a checkpoint. */
  put(write: Write, source: Source): boolean {
    const { space, field, stamp, context, start, end } = write
    const entries = this.#entriesOf(space)
    const entry = entries.get(write.key) ?? new Entry()
    if (entry.size === 0) entries.set(write.key, entry)
    const old = entry.cell(field, source.node)
    if (old !== undefined && !replaces(write, source, old)) return false
    if (old !== undefined) this.#unlink(write, entry, old)
    const last = this.#lastOrigin
    this.#lastOrigin = last?.source === source && last.stamp === stamp && last.context === context ? last : { source, stamp, context }
    entry.add(new Cell(this.#lastOrigin, write))
    if (source.node === this.#self) this.ownCostBytes += costBytesOf(write, write)
    recount(entries, entry, field)
    if (entry.size > 1 || !hasValue(write)) this.#noteDead(write, entry)
    if (old === undefined || old.stamp !== stamp) return true
    return hasValue(write) && Buffer.compare(source.bytes.subarray(start, end), old.source.bytes.subarray(old.start, old.end)) !== 0
  }

  remove(address: Address, node: NodeId): void {
    const { space, key } = address
    const old = this.cell(address, node)
    if (old === undefined) return
    const entries = this.#entriesOf(space)
    const entry = this.entry(space, key)
    this.#unlink(address, entry, old)
    recount(entries, entry, address.field)
    if (entry.size === 0) entries.delete(key)
    const owners = this.#spaces.get(space.name)
    if (entries.size === 0) owners?.delete(space.owner)
    if (owners?.size === 0) this.#spaces.delete(space.name)
  }

  #entriesOf({ name, owner }: Space): Entries {
    const known = this.#spaces.get(name)?.get(owner)
    if (known !== undefined) return known
    const entries = new Entries()
    this.#spaces.set(name, (this.#spaces.get(name) ?? new Map<NodeId | undefined, Entries>()).set(owner, entries))
    return entries
  }

  #unlink(address: Address, entry: Entry, cell: Cell): void {
    entry.remove(cell)
    if (cell.source.node !== this.#self) return
    this.ownCostBytes -= costBytesOf(address, cell)
    if (this.#ownDead.delete(cell)) this.ownDeadBytes -= costBytesOf(address, cell)
  }

  #noteDead({ space, key, field }: Address, entry: Entry): void {
    for (const cell of overlapping(entry, field)) {
      if (cell.source.node !== this.#self || this.#ownDead.has(cell) || liveCells(entry, cell.field).includes(cell)) continue
      this.#ownDead.add(cell)
      this.ownDeadBytes += costBytesOf({ space, key, field: cell.field }, cell)
    }
  }
}

function recount(entries: Entries, entry: Entry, changed: string | null): void {
  const isPresent = entry.hasLiveValue(changed)
  entries.presentCount += Number(isPresent) - Number(entry.isPresent)
  entry.isPresent = isPresent
}

/** The order is total, so replicas agree even if a node gives one stamp to different writes. */
function replaces(write: Write, source: Source, old: Cell): boolean {
  if (write.stamp !== old.stamp) return write.stamp > old.stamp
  if (source.author !== old.source.author) return source.author > old.source.author
  return source.sequence === old.source.sequence ? write.start > old.start : source.sequence > old.source.sequence
}
