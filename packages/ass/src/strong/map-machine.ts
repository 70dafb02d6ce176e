// Commands and snapshots are described in docs/internals/wire/state-disk.md.
import { buffer } from 'node:stream/consumers'
import { ByteReader, ByteWriter } from '@dwcp/base'
import { isDwcpError, type NodeId, type StateMachine } from '@dwcp/interface'
import { encodeValue } from '../crdt/value.js'
import { stateError } from '../errors.js'
import { SWITCHES } from '../spaces.js'
import { unpackValue, withFields } from './packed-value.js'

/** The last strong write of a key. Ranks order the writes of a key across the log and eventual state. */
export interface StrongEntry {
  readonly rank: number
  readonly author: NodeId
  readonly timeMs: number
  /** The packed value, which is empty for a deletion. */
  readonly value: Uint8Array
}

/** A write as it is proposed. Its `rank` is the highest that its author has seen for the key. */
export interface StrongWrite extends StrongEntry {
  readonly map: string
  readonly key: string
  /** The fields that an update changes. They alone are taken from `value` if the key has changed since `rank`. */
  readonly fields: readonly string[]
}

/** A log takes version 1 for granted, even of members without this machine. It agrees on version 2 only when all have mounted it. */
export const COMMAND_VERSION = 2
/** From this version on, a full machine forgets its oldest deletions. Members offer it only when that is near, so that older ones can join. */
const FORGETTING_VERSION = 3
export const STRONG_VALUE_BYTES_MAX: number = 256 * 1024
/** One member must be able to copy all entries into its share of eventual state. */
export const STRONG_BYTES_MAX: number = 32 * 1024 ** 2
/** The result of a command has one of these for each write. */
export const OUTCOME = { applied: 0, full: 1, tooLarge: 2 } as const
const ENTRY_OVERHEAD_BYTES = 256
/** How much room is made at once. Each forgotten key also costs the members a write of eventual state. */
const FORGOTTEN_BYTES = 1024 ** 2
const PIECE_BYTES = 256 * 1024

/** The state machine that holds the keys which were written through the log. */
export class MapMachine implements StateMachine {
  readonly versions: readonly [number, number] = [COMMAND_VERSION, FORGETTING_VERSION]
  readonly #maps = new Map<string, Map<string, StrongWrite>>()
  readonly #onWritten: (write: StrongWrite) => void
  readonly #onForgotten: (write: StrongWrite) => void
  #rank = 0
  #bytes = 0
  #deletions = 0

  /** @param onForgotten - Gets the last write that this member knew of a key which the machine no longer has. */
  constructor(onWritten: (write: StrongWrite) => void, onForgotten: (write: StrongWrite) => void = () => undefined) {
    this.#onWritten = onWritten
    this.#onForgotten = onForgotten
  }

  get wantedVersion(): number {
    return this.#deletions > 0 && this.#bytes > STRONG_BYTES_MAX / 2 ? FORGETTING_VERSION : COMMAND_VERSION
  }

  get maps(): ReadonlyMap<string, ReadonlyMap<string, StrongEntry>> {
    return this.#maps
  }

  apply({ command, version = COMMAND_VERSION }: { readonly command: Uint8Array; readonly version?: number }): Uint8Array {
    let writes: readonly StrongWrite[] = []
    try {
      writes = readWrites(readerOf(command))
    } catch (error) {
      // A member that stopped at a malformed command would stop again at each start.
      if (!isDwcpError(error, 'ERR_ASS_MALFORMED')) throw error
    }
    return Uint8Array.from(writes, (write) => this.#write(write, version))
  }

  /** Readers use a query only to wait until this member is up to date. Then they read `maps`. */
  query(): Uint8Array {
    return new Uint8Array(0)
  }

  async *snapshot(): AsyncGenerator<Uint8Array, void, undefined> {
    const entries = this.#entries()
    let to = new ByteWriter().varint(this.#rank)
    for (const entry of entries) {
      if (to.length >= PIECE_BYTES) {
        yield to.finish()
        to = new ByteWriter()
      }
      to.raw(encodeWrite(entry))
    }
    yield to.finish()
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const from = readerOf(await buffer(snapshot))
    const knownRank = this.#rank
    const rank = from.varint()
    const entries = readWrites(from)
    const known = this.#entries()
    this.#maps.clear()
    this.#bytes = 0
    this.#deletions = 0
    this.#rank = rank
    for (const entry of entries) this.#store(entry)
    for (const entry of known) if (this.#maps.get(entry.map)?.has(entry.key) !== true) this.#onForgotten(entry)
    for (const entry of entries) if (entry.rank > knownRank) this.#onWritten(entry)
  }

  skipAhead(): void {
    this.#rank += 2 ** 32
  }

  #entries(): readonly StrongWrite[] {
    return [...this.#maps.values()].flatMap((map) => [...map.values()])
  }

  #write(write: StrongWrite, version: number): number {
    const former = this.#maps.get(write.map)?.get(write.key)
    const isOvertaken = write.fields.length > 0 && former !== undefined && former.rank > write.rank
    const value = isOvertaken ? encodeValue(withFields(unpackValue(former.value), unpackValue(write.value), write.fields)) : write.value
    if (value.length > STRONG_VALUE_BYTES_MAX) return OUTCOME.tooLarge
    const entry = { ...write, value, fields: [], rank: Math.max(this.#rank, write.rank) + 1 }
    const isFull = (): boolean => this.#bytes + sizeOf(entry) - sizeOf(former) > STRONG_BYTES_MAX
    if (version >= FORGETTING_VERSION && this.#deletions > 0 && isFull()) this.#forgetDeletions(former)
    if (isFull()) return OUTCOME.full
    this.#rank = entry.rank
    this.#store(entry)
    this.#onWritten(entry)
    return OUTCOME.applied
  }

  #forgetDeletions(kept: StrongWrite | undefined): void {
    const untilBytes = this.#bytes - FORGOTTEN_BYTES
    const deletions = this.#entries().filter((entry) => isDeletion(entry) && entry !== kept)
    for (const entry of deletions.toSorted((one, other) => one.rank - other.rank)) {
      if (this.#bytes <= untilBytes) return
      const map = this.#maps.get(entry.map)
      map?.delete(entry.key)
      // An empty map would give this member's snapshots another order than those of one that was restored.
      if (map?.size === 0) this.#maps.delete(entry.map)
      this.#bytes -= sizeOf(entry)
      this.#deletions -= 1
      this.#onForgotten(entry)
    }
  }

  #store(entry: StrongWrite): void {
    const map = this.#maps.get(entry.map) ?? new Map<string, StrongWrite>()
    this.#bytes += sizeOf(entry) - sizeOf(map.get(entry.key))
    this.#deletions += Number(isDeletion(entry)) - Number(isDeletion(map.get(entry.key)))
    this.#maps.set(entry.map, map.set(entry.key, entry))
  }
}

/** A command is one or more of these. */
export function encodeWrite({ map, key, rank, author, timeMs, value, fields }: StrongWrite): Uint8Array {
  const to = new ByteWriter().text(map).text(key).varint(rank).text(author).varint(timeMs).varint(value.length).raw(value)
  return to.list(fields, (field) => to.text(field)).finish()
}

function readWrites(from: ByteReader): StrongWrite[] {
  const text = (): string => from.utf8(from.varint())
  const writes: StrongWrite[] = []
  while (!from.isAtEnd) {
    const head = { map: text(), key: text(), rank: from.varint(), author: text(), timeMs: from.varint() }
    // A view would keep the whole command in memory.
    const value = new Uint8Array(from.take(from.varint()))
    writes.push({ ...head, value, fields: from.list(text) })
  }
  return writes
}

const readerOf = (bytes: Uint8Array): ByteReader =>
  new ByteReader(bytes, (reason) => stateError('ERR_ASS_MALFORMED', `strong state cannot be read: ${reason}`))

const isDeletion = (entry: StrongWrite | undefined): boolean => entry?.value.length === 0 && entry.map !== SWITCHES

const sizeOf = (entry: StrongWrite | undefined): number =>
  entry === undefined ? 0 : ENTRY_OVERHEAD_BYTES + Buffer.byteLength(entry.map + entry.key) + entry.value.length
