import type { NodeId } from '@dwcp/interface'
import { Cell, Entry, isPresent, type Origin, type Source } from './entry.js'
import { type Address, costBytesOf, hasValue, type Space, type Write } from './write.js'

const NO_ENTRY = new Entry()

/** An index of the writes that a replica holds. Its content does not depend on the order in which they are put in. */
export class Table {
  /** What the cells of the local node count towards its quota. */
  ownCostBytes = 0
  readonly #self: NodeId
  /** The entries by name of the space, owner and key. */
  readonly #spaces = new Map<string, Map<NodeId | undefined, Map<string, Entry>>>()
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

  keys({ name, owner }: Space): string[] {
    const entries = [...(this.#spaces.get(name)?.get(owner) ?? [])]
    return entries
      .filter(([, entry]) => isPresent(entry))
      .map(([key]) => key)
      .sort()
  }

  /** Lists the spaces of these names in which a key has a value. */
  spaces(names: readonly string[] = [...this.#spaces.keys()]): Space[] {
    return names.flatMap((name) =>
      [...(this.#spaces.get(name) ?? [])]
        .filter(([, entries]) => [...entries.values()].some(isPresent))
        .map(([owner]) => (owner === undefined ? { name } : { name, owner })),
    )
  }

  /** Keeps a write unless its node has a later one there. @returns whether it is news, and not a repetition as in a checkpoint. */
  put(write: Write, source: Source): boolean {
    const { space, field, stamp, context, start, end } = write
    const entries = childOf(childOf(this.#spaces, space.name), space.owner)
    const entry = entries.get(write.key) ?? new Entry()
    if (entry.size === 0) entries.set(write.key, entry)
    const old = entry.cell(field, source.node)
    if (old !== undefined && !replaces(write, source, old)) return false
    if (old !== undefined) entry.remove(old)
    const last = this.#lastOrigin
    this.#lastOrigin = last?.source === source && last.stamp === stamp && last.context === context ? last : { source, stamp, context }
    entry.add(new Cell(this.#lastOrigin, write))
    if (source.node === this.#self) this.ownCostBytes += costBytesOf(write, write) - (old === undefined ? 0 : costBytesOf(write, old))
    if (old === undefined || old.stamp !== stamp) return true
    return hasValue(write) && Buffer.compare(source.bytes.subarray(start, end), old.source.bytes.subarray(old.start, old.end)) !== 0
  }

  remove(address: Address, node: NodeId): void {
    const { space, key } = address
    const old = this.cell(address, node)
    if (old === undefined) return
    if (node === this.#self) this.ownCostBytes -= costBytesOf(address, old)
    const owners = childOf(this.#spaces, space.name)
    const entries = childOf(owners, space.owner)
    const entry = this.entry(space, key)
    entry.remove(old)
    if (entry.size === 0) entries.delete(key)
    if (entries.size === 0) owners.delete(space.owner)
    if (owners.size === 0) this.#spaces.delete(space.name)
  }
}

function childOf<Key, ChildKey, Item>(parent: Map<Key, Map<ChildKey, Item>>, key: Key): Map<ChildKey, Item> {
  let child = parent.get(key)
  if (child === undefined) {
    child = new Map()
    parent.set(key, child)
  }
  return child
}

/** The order is total, so replicas agree even if a node gives one stamp to different writes. */
function replaces(write: Write, source: Source, old: Cell): boolean {
  if (write.stamp !== old.stamp) return write.stamp > old.stamp
  if (source.author !== old.source.author) return source.author > old.source.author
  return source.sequence === old.source.sequence ? write.start > old.start : source.sequence > old.source.sequence
}
