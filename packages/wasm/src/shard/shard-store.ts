// All that a shard of sleeping objects has. docs/internals/wire/sleepers.md lists its tables. A replay must arrive at the same bytes, so
// whatever decides them is a part of the format.
import type { LaterRules } from './later-rules.js'
import type { PagedMemory } from './paged-memory.js'
import { MAX_ENTRY_BYTES, Tree } from './tree.js'

/** The first byte of each key. Objects come last, so that new ones are appended. */
export const TABLE = {
  setUp: 0,
  state: 1,
  module: 2,
  base: 3,
  name: 4,
  notUpgraded: 5,
  timer: 6,
  effect: 7,
  freeLane: 8,
  read: 9,
  readToCheck: 10,
  readOfObject: 11,
  session: 12,
  slot: 13,
  notice: 14,
  object: 15,
  held: 21,
} as const

/** The heaps of one lineage are stored as their differences from the words in which the first of them agree. */
export interface Base {
  readonly version: number
  readonly lineage: string
  samples: number
  users: number
}

/** A client whose readers wait for feeds. */
export interface Reader {
  readonly number: number
  ticket: number | undefined
  reads: number
  ticks: number
  silentTicks: number
}

/** What the shard has for one gateway. */
export interface Link {
  readonly number: number
  ticket: number | undefined
  /** The positions of its first notice, and behind its last. */
  first: number
  next: number
  noticeBytes: number
  lastBatch: number
  silentTicks: number
}

/** The calls that are held back for one object, by their numbers. */
export interface HeldQueue {
  untilMs: number
  readonly ofClasses: number[]
  readonly others: number[]
}

/** A response whose pieces wait outside of the memory, and the turn that has made it. Bytes are in Base64. */
export interface Spooled {
  readonly name: string
  readonly digest: string
  readonly request: string
  readonly nowMs: number
  readonly leadMs?: number | undefined
  readonly seed?: number | undefined
  readonly key?: string | undefined
  readonly cryptoResults?: readonly string[]
}

/** What the versions on the route of the objects have done to their migrations. */
interface Steps {
  readonly version: number
  /** The stops that have a migration which a later version corrects, each with the highest number of one. */
  readonly corrected: readonly (readonly [stop: number, migration: number])[]
  /** The versions to which a way down has led, each with its number. */
  readonly lowered: readonly (readonly [version: number, migration: number])[]
  /** When each version was released. It is noted by an upgrade that follows the rules which came after 3.4.0. */
  releases?: Map<number, number> | undefined
}

/** What is small and changes often. It is written to the tree only before a checkpoint. */
export interface ShardState {
  /** The settings and secrets in JSON, and how often they have changed. */
  env: string | undefined
  envChanges: number
  incarnation: string
  /** Numbers objects, bases, readers and links. */
  lastNumber: number
  /** How many objects are listed, and how many of them as not upgraded. */
  objects: number
  notUpgraded: number
  /** Counts the upgrades from 1. The versions in `modules` are stored, since objects still need them. */
  version: number
  modules: number[]
  /** The former versions that no object may skip, as those that have the method `upgraded`, or whose successors have it. */
  stops: number[]
  /** The other stops. An object that fails at one goes on without it, as it would have done awake. */
  optionalStops?: readonly number[] | undefined
  /** With this, an owner of 3.3.0 would make the present version no stop. */
  isSkippable?: undefined
  /** Is noted by an upgrade that follows the rules which came after 3.3.0. Those hold while its version is the present one. */
  steps?: Steps | undefined
  /** Whether an object may be listed that has missed an optional stop only for lack of room. */
  hasLackedRoom?: true | undefined
  /** When the last upgrade was ordered, the methods whose work it may end, and whether its class has `upgraded`. */
  upgradedMs: number
  interruptible: readonly string[]
  converts: boolean
  /** The first and the last of an unbroken row of upgrades by the rules that came after 3.1.0, and the builds that the last one names. */
  ordered?: { readonly since: number; readonly version: number; readonly upgradesFrom: readonly string[] } | undefined
  /** The settings in JSON with which the present version and those in `stops` began. */
  releasedSettings?: Map<number, string>
  held?: Map<string, HeldQueue>
  /** How many objects have been offered each version, and no later one. */
  readonly offered: Map<number, number>
  /** The objects between these ids have not been looked at since the last upgrade. Another pass begins behind `againAfter`. */
  sweep: { after: number; readonly last: number; atMs: number; againAfter?: number; carriedMs?: number | undefined } | undefined
  readonly bases: Map<number, Base>
  rewinds: number
  feedStart: number
  firstPosition: number
  /** When the objects that were stopped lately were stopped, by their names. */
  readonly traps: Map<string, number[]>
  /** How many bytes of the reserve the turns of each purpose have kept. */
  readonly charges: Map<string, number>
  spooled?: Map<string, Spooled>
  lastEffect: number
  openEffects: number
  lastLane: number
  poll: { readonly ticket: number; readonly after: number } | undefined
  isPollRewound: boolean
  readonly readers: Map<string, Reader>
  /** The readers that hold a request, and have reads to check. */
  readyReaders: string[]
  readonly links: Map<string, Link>
  /** The links whose objects have not all heard that they are gone. */
  readonly droppedLinks: (Pick<Link, 'number' | 'silentTicks'> & { readonly id: string })[]
  watchBlocks: number
  /** The last lead, unless that is 0, and the place in the index of timers from which on objects have not been told of it. */
  leadMs?: number | undefined
  untold?: readonly [atMs: number, id: number] | undefined
  /** When readers and links are next counted as silent. */
  tickMs: number | undefined
}

const CHUNK_NUMBER_BYTES = 4
const NO_BYTES = new Uint8Array(0)

/** A key that sorts by its numbers, which must not be negative, and then by its text as JavaScript does. */
export function keyOf(table: number, numbers: readonly number[], text = ''): Buffer {
  const key = Buffer.allocUnsafe(1 + 8 * numbers.length + 3 * text.length)
  let at = key.writeUInt8(table)
  for (const number of numbers) at = key.writeDoubleBE(number, at)
  // Each code unit is written as UTF-8 would write a character, so half a pair is kept too.
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index)
    if (unit >= 0x800) key[at++] = 0xe0 | (unit >> 12)
    if (unit >= 0x80) key[at++] = unit >= 0x800 ? 0x80 | ((unit >> 6) & 63) : 0xc0 | (unit >> 6)
    key[at++] = unit >= 0x80 ? 0x80 | (unit & 63) : unit
  }
  return key.subarray(0, at)
}

export const numberIn = (key: Buffer, place = 0): number => key.readDoubleBE(1 + 8 * place)

/** The text of a key without numbers. */
export function textIn(key: Uint8Array): string {
  const units: number[] = []
  for (const byte of key.subarray(1)) {
    if (byte >> 6 === 2) units.push(((units.pop() ?? 0) << 6) | (byte & 63))
    else units.push(byte < 0x80 ? byte : byte & (byte < 0xe0 ? 31 : 15))
  }
  return String.fromCharCode(...units)
}

export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at++) if (key[at] !== prefix[at]) return false
  return true
}

/** The tree of a shard, with values of any length, and its state. */
export class ShardStore {
  readonly tree: Tree
  readonly state: ShardState
  readonly laterRules: LaterRules
  readonly #memory: PagedMemory

  constructor(memory: PagedMemory, laterRules: LaterRules) {
    this.laterRules = laterRules
    this.#memory = memory
    this.tree = new Tree(memory)
    const stored = this.getBlob(keyOf(TABLE.state, []))
    const counts = { envChanges: 0, lastNumber: 0, objects: 0, rewinds: 0, feedStart: 0, firstPosition: 0, watchBlocks: 0 }
    const effects = { incarnation: '', lastEffect: 0, openEffects: 0, lastLane: 0, poll: undefined, isPollRewound: false }
    const maps = { offered: new Map(), bases: new Map(), traps: new Map(), charges: new Map(), readers: new Map(), links: new Map() }
    const upgrades = {
      version: 1,
      modules: [],
      stops: [],
      upgradedMs: 0,
      interruptible: [],
      converts: false,
      notUpgraded: 0,
      sweep: undefined,
    }
    const lists = { readyReaders: [], droppedLinks: [] }
    const fresh: ShardState = { env: undefined, ...counts, ...effects, ...maps, ...upgrades, ...lists, tickMs: undefined }
    this.state = Object.assign(fresh, stored && JSON.parse(stored.toString(), (_, value) => (value?.map?.[0] ? new Map(value.map) : value)))
  }

  get maxBytes(): number {
    return this.#memory.maxBytes
  }

  /** What is kept back for work that must not fail, such as dropping a timer. New objects leave twice as much. */
  get reserveBytes(): number {
    const { maxBytes } = this.#memory
    return Math.max(maxBytes / 16, Math.min(maxBytes / 4, 4 << 20))
  }

  /** What is free beside the reserve. It is negative when that is in use. */
  get roomBytes(): number {
    return this.#memory.maxBytes - this.reserveBytes - this.tree.usedBytes
  }

  /** Whether it takes no new object. */
  get isFull(): boolean {
    return this.roomBytes < this.reserveBytes
  }

  /** How many objects the last upgrade has not reached yet. */
  get behind(): number {
    return [...this.state.offered].reduce((sum, [version, count]) => sum + (version < this.state.version ? count : 0), 0)
  }

  saveState(): void {
    // A state that was read has its fields in another order, and lacks those without a value.
    const sorted = (value: object): object => Object.fromEntries(Object.entries(value).toSorted(([one], [other]) => (one < other ? -1 : 1)))
    const plain = (_: string, value: unknown): unknown => {
      if (value instanceof Map) return value.size === 0 ? undefined : { map: [...value] }
      return typeof value === 'object' && value !== null && !Array.isArray(value) ? sorted(value) : value
    }
    this.setBlob(keyOf(TABLE.state, []), Buffer.from(JSON.stringify(this.state, plain)))
  }

  /** Adds a key without a value. */
  mark(key: Uint8Array): void {
    this.tree.set(key, NO_BYTES)
  }

  /** Copies of the first keys that begin with `prefix`, and do not come before `from`. */
  keys(prefix: Uint8Array, limit: number, from: Uint8Array = prefix): Buffer[] {
    const keys: Buffer[] = []
    this.tree.scan(from, (key) => hasPrefix(key, prefix) && keys.push(Buffer.from(key)) < limit)
    return keys
  }

  /** A blob is stored in chunks, whose keys are its own and a number. So no other key may begin with that of a blob. */
  getBlob(key: Uint8Array): Buffer | undefined {
    const chunks: Buffer[] = []
    this.tree.scan(
      key,
      (found, chunk) => hasPrefix(found, key) && chunks.push(chunk) > 0 && found.length + chunk.length === MAX_ENTRY_BYTES,
    )
    return chunks.length === 0 ? undefined : Buffer.concat(chunks)
  }

  /** @param bytes - If there are none, the blob is deleted. */
  setBlob(key: Uint8Array, bytes: Uint8Array = NO_BYTES): void {
    const chunkKey = Buffer.concat([key], key.length + CHUNK_NUMBER_BYTES)
    const chunkBytes = MAX_ENTRY_BYTES - chunkKey.length
    for (let index = 0, hasMore = true; hasMore; index++) {
      chunkKey.writeUInt32BE(index, key.length)
      if (index * chunkBytes < bytes.length) this.tree.set(chunkKey, bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes))
      else hasMore = this.tree.delete(chunkKey)
    }
  }
}
