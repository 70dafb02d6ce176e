// The store's state as frames: a length of 4 bytes, then records. Members in the same state write the same bytes.
import type { KvSettings } from './access.js'
import { KV_LIMITS } from './command.js'
import { readSettings, writeSettings } from './command-codec.js'
import { KvReader, KvWriter, malformed } from './kv-codec.js'
import { Leases } from './leases.js'
import { readVersion, type Version } from './packed-keys.js'
import { Revisions } from './revisions.js'

export interface KvState {
  readonly settings: KvSettings
  readonly revisions: Revisions
  readonly leases: Leases
  /** The latest time of an entry. It never goes back. */
  readonly nowMs: number
  /** The parts of a backup that is being restored. */
  readonly incoming: { readonly id: string; readonly parts: readonly Uint8Array[] } | undefined
  /** Incomplete commands that are sent in parts, the oldest first. */
  readonly partial: ReadonlyMap<string, readonly Uint8Array[]>
}

export const stateWith = (settings: KvSettings, revisions: Revisions, leases: Leases, nowMs: number): KvState => {
  return { settings, revisions, leases, nowMs, incoming: undefined, partial: new Map() }
}

const FORMAT = 1
/** A frame ends with the record that reaches this size. The longest record is a value. */
const FRAME_BYTES = 2 ** 16
const FRAME_BYTES_MAX = FRAME_BYTES + KV_LIMITS.commandBytes + 2 ** 10

/** Added to revisions and lease ids after a restore or a recovery from one member, so that none is given out twice. */
export const LEAP: number = 2 ** 32

const HEADER = 0
const LEASE = 1
const VERSION = 2
export const INCOMING = 3
export const END = 4
/** Written only if there are incomplete commands, so that older software can read all other states. */
const PARTIAL = 5

/** After a bulk load most keys are newer than the oldest kept revision. Passing over so many of them takes some milliseconds. */
const ABSENT_KEYS_PER_PAUSE = 4096

/** What a snapshot holds, as it was at one moment. */
interface Captured extends Omit<KvState, 'leases' | 'revisions'>, ReturnType<Revisions['capture']> {
  readonly leases: ReturnType<Leases['all']>
  readonly lastId: number
  readonly latest: number
  readonly compacted: number
  readonly isBackup: boolean
}

/**
 * Writes the state at the time of the call, even if it changes while the stream is read. An empty piece says that the reader should let
 * other work run.
 *
 * With `revision` it writes a backup, except for its digest: the state at that revision, without history. Keys whose lease has ended since
 * are left out, because nothing would ever delete them. Revisions and lease ids are raised by {@link LEAP}, because clients of a lost
 * cluster may hold fencing tokens that are newer than the backup.
 */
export function writeSnapshot(state: KvState, revision?: number): Generator<Uint8Array, void, undefined> {
  const { leases, revisions } = state
  const isBackup = revision !== undefined
  const [latest, compacted] = isBackup ? [revision + LEAP, revision + LEAP] : [revisions.revision, revisions.compacted]
  const lastId = leases.lastId + (isBackup ? LEAP : 0)
  return frames({ ...state, ...revisions.capture(revision), leases: leases.all(), lastId, latest, compacted, isBackup })
}

/** Writes a backup that was read once more, except for its digest, with other keys in the place of those that `isReplaced`. */
export async function* rewriteBackup(
  state: KvState,
  isReplaced: (key: string) => boolean,
  replacements: AsyncIterable<Version>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { leases, revisions } = state
  const { base, history } = revisions.capture(revisions.revision)
  function* rest(): Generator<Version, void, undefined> {
    for (const version of base) if (!isReplaced(version.key)) yield version
  }
  const head = { lastId: leases.lastId, latest: revisions.revision, compacted: revisions.revision, isBackup: true }
  yield* frames({ ...state, ...head, base: rest(), history, leases: leases.all() })
  const writer = new KvWriter()
  for await (const version of replacements) if (isFull(writeVersion(writer, version))) yield takeFrame(writer)
  if (writer.length > 0) yield takeFrame(writer)
}

/** This is no inner function, because V8 would compile such a generator anew for each snapshot. */
function* frames({ base, history, incoming, isBackup, leases, partial, ...head }: Captured): Generator<Uint8Array, void, undefined> {
  const writer = new KvWriter().number(HEADER).number(FORMAT).number(head.nowMs).number(head.lastId)
  writeSettings(writer, head.settings)
  if (isFull(writer.number(head.latest).number(head.compacted))) yield takeFrame(writer)
  for (const { id, ttlMs, expiresAtMs } of leases)
    if (isFull(writer.number(LEASE).number(id).number(ttlMs).number(expiresAtMs))) yield takeFrame(writer)
  const living = new Set([0, ...leases.map(({ id }) => id)])
  let absentKeys = 0
  for (const version of base) {
    if (version.value === undefined) {
      if (!isBackup && ++absentKeys % ABSENT_KEYS_PER_PAUSE === 0) yield new Uint8Array(0)
    } else if ((!isBackup || living.has(version.lease)) && isFull(writeVersion(writer, version))) yield takeFrame(writer)
  }
  if (!isBackup) {
    yield* historyFrames(writer, history)
    if (incoming) yield* partFrames(writer, INCOMING, incoming.id, incoming.parts)
    for (const [id, parts] of partial) yield* partFrames(writer, PARTIAL, id, parts)
    writer.number(END)
  }
  if (writer.length > 0) yield takeFrame(writer)
}

function* historyFrames(writer: KvWriter, history: readonly Version[]): Generator<Uint8Array, void, undefined> {
  for (const version of history) if (isFull(writeVersion(writer, version))) yield takeFrame(writer)
}

function* partFrames(writer: KvWriter, kind: number, id: string, parts: readonly Uint8Array[]): Generator<Uint8Array, void, undefined> {
  for (const part of parts) if (isFull(writer.number(kind).text(id).bytes(part))) yield takeFrame(writer)
}

const isFull = (writer: KvWriter): boolean => writer.length >= FRAME_BYTES
const takeFrame = (writer: KvWriter): Uint8Array => framed(writer.drain())

export function framed(content: Uint8Array): Uint8Array {
  const frame = new Uint8Array(4 + content.length)
  new DataView(frame.buffer).setUint32(0, content.length)
  frame.set(content, 4)
  return frame
}

/** Writes one version of a key. Version 0 marks a deletion. */
function writeVersion(writer: KvWriter, { key, value, revision, createRevision, version, lease }: Version): KvWriter {
  writer.number(VERSION).text(key).number(revision).number(version)
  return value === undefined ? writer : writer.bytes(value).number(createRevision).number(lease)
}

/** Reads a snapshot from pieces of any length. Throws `ERR_KV_MALFORMED` if it is invalid or incomplete. */
export class SnapshotReader {
  #rest = new Uint8Array(0)
  #state: KvState | undefined
  #isEnded = false
  /** Versions stay packed as long as they are compacted, and their keys ascend. */
  #isPacking = true
  #lastKey: string | undefined
  /** The frame that is being read, and its versions that stay packed. */
  #frame = { bytes: new Uint8Array(0), bounds: new Array<number>(), countedBytes: 0 }

  push(bytes: Uint8Array): void {
    const all = this.#rest.length > 0 ? Buffer.concat([this.#rest, bytes]) : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    let offset = 0
    while (all.length - offset >= 4) {
      const length = all.readUInt32BE(offset)
      // No writer makes an empty frame. A file of zeros would be read to its end as millions of them.
      if (length === 0 || length > FRAME_BYTES_MAX) throw malformed(`a frame of ${length} bytes`)
      if (all.length - offset - 4 < length) break
      this.#frame = { bytes: new Uint8Array(all.subarray(offset + 4, offset + 4 + length)), bounds: [], countedBytes: 0 }
      this.#read(new KvReader(this.#frame.bytes))
      this.#keepPacked()
      offset += 4 + length
    }
    this.#rest = new Uint8Array(all.subarray(offset))
  }

  finish(): KvState {
    if (this.#state === undefined || !this.#isEnded || this.#rest.length > 0) throw malformed('a snapshot ends before its end')
    return this.#state
  }

  #read(reader: KvReader): void {
    while (!reader.isAtEnd) {
      const kind = reader.number()
      if (this.#isEnded) throw malformed('a snapshot goes on after its end')
      if (kind === HEADER && this.#state === undefined) this.#state = readHeader(reader)
      else if (this.#state === undefined) throw malformed('a snapshot without a header')
      else if (kind === LEASE) this.#state.leases.add({ id: reader.number(), ttlMs: reader.number(), expiresAtMs: reader.number() })
      else if (kind === VERSION) this.#readVersion(reader, this.#state)
      else if (kind === INCOMING) this.#state = readIncoming(reader, this.#state)
      else if (kind === PARTIAL) this.#state = readPartial(reader, this.#state)
      else if (kind === END) this.#isEnded = true
      else throw malformed(`a record of kind ${kind}`)
    }
  }

  #readVersion(reader: KvReader, { revisions, leases }: KvState): void {
    const start = reader.offset
    const key = reader.text(KV_LIMITS.keyBytes, 'key')
    const revision = reader.number()
    const writes = reader.number()
    if (revision > revisions.revision) throw malformed(`revision ${revision} in a snapshot of ${revisions.revision}`)
    const version = readVersion(reader, key, revision, writes)
    const { lease, value } = version
    if (this.#isPacking && value && revision <= revisions.compacted && (this.#lastKey === undefined || key > this.#lastKey)) {
      this.#lastKey = key
      this.#frame.bounds.push(start, reader.offset)
      this.#frame.countedBytes += Revisions.bytesOf(key, value)
    } else {
      this.#keepPacked()
      this.#isPacking = false
      const old = leases.size > 0 ? revisions.get(key) : undefined
      if (old !== undefined) leases.detach(old.lease, key)
      revisions.append(version)
    }
    if (value) leases.attach(lease, key)
  }

  #keepPacked(): void {
    const { bytes, bounds, countedBytes } = this.#frame
    if (this.#isPacking) this.#state?.revisions.addPacked(bytes, bounds, countedBytes)
  }
}

function readHeader(reader: KvReader): KvState {
  const format = reader.number()
  if (format !== FORMAT) throw malformed(`a snapshot of format ${format}, not ${FORMAT}`)
  const nowMs = reader.number()
  const leases = new Leases(reader.number())
  const settings = readSettings(reader)
  return stateWith(settings, Revisions.startingAt(reader.number(), reader.number()), leases, nowMs)
}

function readIncoming(reader: KvReader, state: KvState): KvState {
  const id = reader.text(KV_LIMITS.keyBytes, 'id')
  return { ...state, incoming: { id, parts: [...(state.incoming?.parts ?? []), reader.copy(KV_LIMITS.commandBytes, 'part')] } }
}

function readPartial(reader: KvReader, state: KvState): KvState {
  const id = reader.text(KV_LIMITS.keyBytes, 'id')
  const parts = [...(state.partial.get(id) ?? []), reader.copy(KV_LIMITS.commandBytes, 'part')]
  return { ...state, partial: new Map([...state.partial, [id, parts]]) }
}
