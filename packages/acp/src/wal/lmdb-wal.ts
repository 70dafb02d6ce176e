import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { ByteWriter, checkString } from '@dwcp/base'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import type * as Lmdb from 'lmdb'
import type { Index } from '../raft/quorum.js'
import { wireReader } from '../wire/wire-reader.js'
import { type Disk, DiskThread } from './disk.js'
import type { SnapshotFile } from './record.js'
import { SnapshotFiles, snapshotName } from './snapshot-file.js'
import {
  checkOrder,
  type LogEntry,
  type LogId,
  type LogSnapshot,
  type LogWrite,
  nameOf,
  type RecoveredLog,
  type StoredState,
  type Wal,
  type WalErrorCode,
  type WalLog,
  walError,
} from './wal.js'

/** The kind of a value, the name of its log, and for an entry its index. Keys are sorted by these parts. */
type Key = (string | number)[]
type Database = Lmdb.RootDatabase<Buffer, Key>

const LOCKED: WalErrorCode = 'ERR_ACP_WAL_LOCKED'
/** A bundler would demand the package from every application if `import` named it. */
const OPTIONAL_PACKAGE = 'lmdb'

/**
 * Opens a write-ahead log in LMDB, in `directory`. It needs the npm package `lmdb`, which the application installs. It is for users with
 * tools and experience for LMDB. {@link openWal} needs no other package, and notices damaged entries, which LMDB does not.
 *
 * @throws `ERR_ACP_WAL_LOCKED`, `ERR_MODULE_NOT_FOUND` without the package, and errors of LMDB and the file system
 */
export async function openLmdbWal(directory: string): Promise<Wal> {
  checkString('directory', directory)
  const { open }: typeof Lmdb = await import(/* webpackIgnore: true */ /* @vite-ignore */ OPTIONAL_PACKAGE)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const lock = await lockDirectory(directory, LOCKED)
  const disk = new DiskThread()
  try {
    const database: Database = open({ path: join(directory, 'lmdb'), encoding: 'binary' })
    const used = new Set([...database.getRange(within('mark'))].map(({ value }) => snapshotName(readMark(value).file)))
    const files = (await readdir(directory)).filter((name) => name.includes('.snapshot'))
    await disk.run(files.filter((name) => !used.has(name)).map((name) => ['remove', join(directory, name)]))
    const last = Math.max(0, ...files.map((name) => Number.parseInt(name, 10)))
    return new LmdbWal(database, new SnapshotFiles(disk, directory, last), disk, lock)
  } catch (error) {
    await disk.close()
    await lock[Symbol.asyncDispose]()
    throw error
  }
}

class LmdbWal implements Wal {
  readonly database: Database
  readonly snapshots: SnapshotFiles
  readonly #disk: Disk
  readonly #lock: AsyncDisposable
  readonly #logs = new Map<string, WalLog>()
  readonly #pending = new Set<Promise<unknown>>()
  #failure: Error | undefined
  #closed: Promise<void> | undefined

  constructor(database: Database, snapshots: SnapshotFiles, disk: Disk, lock: AsyncDisposable) {
    this.database = database
    this.snapshots = snapshots
    this.#disk = disk
    this.#lock = lock
  }

  log(id: LogId): WalLog {
    const name = nameOf(id)
    const log = this.#logs.get(name) ?? new LmdbLog(this, name, id)
    this.#logs.set(name, log)
    return log
  }

  logs(): readonly LogId[] {
    const found = [...this.database.getRange(within('log'))].map(({ value }) => {
      const from = wireReader(value)
      return { number: from.u64(), id: { cluster: from.text16(), group: from.text16(), epoch: from.u64() } }
    })
    return found.sort((one, other) => one.number - other.number).map(({ id }) => id)
  }

  /** Runs `action` in a transaction, in the order of the calls, and waits for the disk. It may throw only before it changes anything. */
  async commit<Result>(action: () => Result): Promise<Result> {
    this.checkOpen()
    let refusal: unknown
    const done = this.database.transaction(() => {
      try {
        return { result: action() }
      } catch (error) {
        refusal = error
        return undefined
      }
    })
    const durable = done.then(() => this.database.flushed)
    this.#pending.add(durable)
    try {
      const [outcome] = await Promise.all([done, durable])
      if (outcome === undefined) throw refusal
      return outcome.result
    } catch (error) {
      if (error === refusal) throw error
      this.#failure ??= walError('ERR_ACP_WAL_STOPPED', 'LMDB could not write: end the process, look at the disk, start again', error)
      throw this.#failure
    } finally {
      this.#pending.delete(durable)
    }
  }

  checkOpen(): void {
    if (this.#closed) throw walError('ERR_ACP_WAL_CLOSED', 'the write-ahead log was closed')
    if (this.#failure) throw this.#failure
  }

  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    await Promise.allSettled([...this.#pending])
    await this.database.close()
    await this.#disk.close()
    await this.#lock[Symbol.asyncDispose]()
  }
}

class LmdbLog implements WalLog {
  readonly #wal: LmdbWal
  readonly #database: Database
  readonly #name: string
  readonly #id: LogId

  constructor(wal: LmdbWal, name: string, id: LogId) {
    this.#wal = wal
    this.#database = wal.database
    this.#name = name
    this.#id = id
  }

  async recover(): Promise<RecoveredLog> {
    const { ballot, entries, mark } = await this.#wal.commit(() => {
      const found = [...this.#database.getRange(this.#entriesFrom(0))]
      return {
        ballot: this.#database.get(['ballot', this.#name]),
        entries: found.map(({ key, value }) => entryIn(key, value)),
        mark: this.#mark,
      }
    })
    const state = mark && (await this.#wal.snapshots.find(mark.file))
    if (mark && !state) throw walError('ERR_ACP_DAMAGED', `the state of the snapshot at ${mark.index} is not as it was stored`)
    const snapshot = mark && state ? { index: mark.index, term: mark.term, state } : undefined
    return { ballot: ballot && new Uint8Array(ballot), isBallotKnown: true, snapshot, entries, unknownFrom: undefined }
  }

  write({ ballot, entries = [], snapshot }: LogWrite): Promise<void> {
    return this.#wal.commit(() => {
      const former = this.#mark
      const keepsRest = snapshot === undefined || this.#isBehind(snapshot, former)
      const start = (snapshot ?? former)?.index ?? 0
      const [last] = this.#database.getKeys({ start: this.#entry(Number.POSITIVE_INFINITY), end: this.#entry(0), reverse: true, limit: 1 })
      checkOrder(entries, start, keepsRest ? Math.max(start, Number(last?.[2] ?? 0)) : start)
      if (!this.#database.doesExist(['log', this.#name])) this.#begin()
      if (snapshot) this.#take(snapshot, keepsRest)
      const [first] = entries
      if (first) this.#removeAll(this.#entriesFrom(first.index))
      for (const { data, index, term } of entries) {
        const value = new ByteWriter().u64(term).raw(data).finish()
        void this.#database.put(this.#entry(index), Buffer.from(value))
      }
      if (ballot) void this.#database.put(['ballot', this.#name], Buffer.from(ballot))
    })
  }

  async store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    this.#wal.checkOpen()
    return this.#wal.snapshots.store(pieces)
  }

  remove(): Promise<void> {
    return this.#wal.commit(() => {
      for (const kind of ['log', 'ballot', 'mark']) void this.#database.remove([kind, this.#name])
      this.#removeAll(this.#entriesFrom(0))
    })
  }

  get #mark(): SnapshotFile | undefined {
    const value = this.#database.get(['mark', this.#name])
    return value && readMark(value)
  }

  #begin(): void {
    const { cluster, epoch, group } = this.#id
    const numbers = [...this.#database.getRange(within('log'))].map(({ value }) => wireReader(value).u64())
    const to = new ByteWriter().u64(Math.max(0, ...numbers) + 1)
    to.text16(cluster).text16(group).u64(epoch)
    void this.#database.put(['log', this.#name], Buffer.from(to.finish()))
  }

  /** Whether the entries behind a snapshot stay valid. @throws `ERR_ACP_WAL_GAP` if the log has a newer snapshot. */
  #isBehind({ index, term }: LogSnapshot, former: SnapshotFile | undefined): boolean {
    if (former && index < former.index) throw walError('ERR_ACP_WAL_GAP', `a snapshot at ${index} is older than the one at ${former.index}`)
    if (former?.index === index) return former.term === term
    const value = this.#database.get(this.#entry(index))
    return value !== undefined && wireReader(value).u64() === term
  }

  #take({ index, state, term }: LogSnapshot, keepsRest: boolean): void {
    const mark = new ByteWriter().u64(index).u64(term).u64(this.#wal.snapshots.fileOf(state)).finish()
    this.#removeAll(keepsRest ? { start: this.#entry(0), end: this.#entry(index + 1) } : this.#entriesFrom(0))
    void this.#database.put(['mark', this.#name], Buffer.from(mark))
  }

  #removeAll(range: { readonly start: Key; readonly end: Key }): void {
    for (const key of [...this.#database.getKeys(range)]) void this.#database.remove(key)
  }

  #entry(index: Index): Key {
    return ['entry', this.#name, index]
  }

  #entriesFrom(index: Index): { readonly start: Key; readonly end: Key } {
    return { start: this.#entry(index), end: this.#entry(Number.POSITIVE_INFINITY) }
  }
}

/** The range of all keys of one kind. "\uffff" is greater than every name. */
const within = (kind: string): { readonly start: Key; readonly end: Key } => ({ start: [kind], end: [kind, '\uffff'] })

function readMark(value: Uint8Array): SnapshotFile {
  const from = wireReader(value)
  return { index: from.u64(), term: from.u64(), file: from.u64() }
}

function entryIn([, , index]: Key, value: Uint8Array): LogEntry {
  const from = wireReader(value)
  return { index: Number(index), term: from.u64(), data: new Uint8Array(from.rest()) }
}
