import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DwcpError } from '@dwcp/interface'
import { type Disks, isFull } from './disk.js'
import { LogState } from './log-state.js'
import { CONFIRMATION, type RecordContent, recordBytes } from './record.js'
import { findDamage, type Pace } from './segment-check.js'
import { readSegments, segmentName } from './segment-files.js'
import type { LogRecord, SegmentWriter } from './segment-writer.js'
import type { SnapshotFiles } from './snapshot-file.js'
import {
  checkOrder,
  type LogId,
  type LogWrite,
  nameOf,
  type RecoveredLog,
  type StoredState,
  type Wal,
  type WalErrorCode,
  type WalLog,
  walError,
} from './wal.js'

/** The most bytes that are written and synced together. */
const MOST_BATCH_BYTES = 4 << 20
const MOST_NAME_LENGTH = 1024
/** With more segments than this, a log that holds the oldest one is asked for a snapshot, so that segments can be deleted. */
const MOST_SEGMENTS = 8
/** After this time without a write, a confirmation is written. It tells later damage to the last write from one that was cut short. */
const CONFIRM_MS = 1000
const FULL_RETRY_MS = 25

interface Job {
  readonly log: LogState | undefined
  readonly content: RecordContent
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** What {@link openWal} found in a directory. */
export interface Found {
  readonly directory: string
  readonly logs: Map<number, LogState>
  readonly lastLog: number
  readonly mayLackLogs: boolean
  /** The number of the oldest segment. */
  readonly firstSegment: number
  readonly shortRecords: boolean
}

/** A write-ahead log in files. Everything that waits while one batch is written goes into the next one. */
export class FileWal implements Wal {
  readonly snapshots: SnapshotFiles
  readonly #disks: Disks
  readonly #writer: SegmentWriter
  readonly #found: Found
  readonly #lock: AsyncDisposable
  readonly #byName = new Map<string, FileLog>()
  #lastLog: number
  #firstSegment: number
  /** Damage in the segments before this one was reported. The log writes to none of them any more. */
  #soundSegment = 0
  /** The damage that was found, until a new segment is begun. That fails on a full disk. */
  #damage: string | undefined
  #jobs: Job[] = []
  #working: Promise<void> | undefined
  /** Whether the last record confirms that all before it were synced. */
  #isConfirmed = true
  #confirming: NodeJS.Timeout | undefined
  #stopped: DwcpError<WalErrorCode> | undefined
  #closing: Promise<void> | undefined

  constructor(disks: Disks, writer: SegmentWriter, snapshots: SnapshotFiles, found: Found, lock: AsyncDisposable) {
    this.#disks = disks
    this.#writer = writer
    this.snapshots = snapshots
    this.#found = found
    this.#lock = lock
    this.#lastLog = found.lastLog
    this.#firstSegment = found.firstSegment
    for (const state of found.logs.values()) if (state.id) this.#byName.set(nameOf(state.id), new FileLog(this, state.id, state))
  }

  log(id: LogId): WalLog {
    const name = nameOf(id)
    if (name.length > MOST_NAME_LENGTH) throw new RangeError(`the name of a log has ${name.length} characters: at most ${MOST_NAME_LENGTH}`)
    const log = this.#byName.get(name) ?? new FileLog(this, id, this.newState(id, this.#found.mayLackLogs))
    this.#byName.set(name, log)
    return log
  }

  logs(): readonly LogId[] {
    return [...this.#found.logs.values()].flatMap(({ id }) => id ?? [])
  }

  newState(id: LogId, isLost: boolean): LogState {
    this.#lastLog += 1
    const state = new LogState(this.#lastLog, id)
    if (isLost) state.lose()
    state.settle()
    return state
  }

  /** Begins a new segment. On a full disk the logs can only be read, and each write tries again. */
  async begin(): Promise<void> {
    await this.#advance(0, false).catch((error: unknown) => {
      if (!isFull(error)) throw error
    })
  }

  /** @throws `ERR_ACP_WAL_CLOSED`, `ERR_ACP_WAL_STOPPED` */
  checkOpen(): void {
    if (this.#stopped) throw this.#stopped
    if (this.#closing) throw walError('ERR_ACP_WAL_CLOSED', 'the write-ahead log was closed')
  }

  commit(log: LogState | undefined, content: RecordContent): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#stopped) return reject(this.#stopped)
      this.#jobs.push({ log, content: this.#found.shortRecords ? { ...content, mayBeShort: true } : content, resolve, reject })
      this.#working ??= this.#work()
    })
  }

  async store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    let isSourceBroken = false
    const source = async function* (): AsyncGenerator<Uint8Array> {
      try {
        yield* pieces
      } catch (error) {
        isSourceBroken = true
        throw error
      }
    }
    try {
      return await this.snapshots.store(source())
    } catch (error) {
      if (isSourceBroken) throw error
      // Other writes did not wait for this one, so the log may have been closed meanwhile.
      this.checkOpen()
      if (!isFull(error)) throw this.#stop(error)
      throw walError('ERR_ACP_WAL_FULL', `no space for a state in ${this.#found.directory}`, error)
    }
  }

  /** Whether many segments are kept only because the first of them has entries of this log. */
  isHeldBy(log: LogState): boolean {
    return this.#writer.number > this.#firstSegment + MOST_SEGMENTS && log.needs(this.#firstSegment)
  }

  async leaveDamage(pace?: Pace): Promise<string | undefined> {
    const { directory, logs } = this.#found
    const isNeeded = (segment: number): boolean => {
      if (segment < Math.max(this.#firstSegment, this.#soundSegment)) return false
      for (let older = this.#firstSegment; older <= segment; older++) if ([...logs.values()].some((log) => log.needs(older))) return true
      return segment === this.#writer.number
    }
    this.checkOpen()
    // A check that finds the damage meanwhile takes its segment out of this one's sight.
    const damage = this.#damage ?? (await findDamage(directory, this.#writer, isNeeded, pace)) ?? this.#damage
    this.checkOpen()
    if (damage === undefined) return undefined
    this.#soundSegment = this.#writer.number + 1
    this.#damage = damage
    await this.commit(undefined, CONFIRMATION)
    this.#damage = undefined
    return damage
  }

  /** Reads a log's entries from disk again. */
  async reread(log: LogState): Promise<void> {
    while (this.#working) await this.#working
    if (this.#stopped) throw this.#stopped
    // Writes wait meanwhile, because no segment may be deleted.
    this.#working = this.#readAgain(log)
    try {
      await this.#working
    } finally {
      this.#working = this.#jobs.length > 0 ? this.#work() : undefined
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #readAgain(log: LogState): Promise<void> {
    // A log that has only its snapshot, such as that of a new epoch, is not worth holding up the others.
    if (!this.#found.logs.has(log.number) || log.lastIndex === log.snapshotIndex) return
    const numbers = Array.from({ length: this.#writer.number + 1 - this.#firstSegment }, (_, at) => this.#firstSegment + at)
    const { replay } = await readSegments(this.#found.directory, numbers)
    const read = replay.logs.get(log.number)
    if (read) log.adopt(read)
    else log.lose()
    log.settle()
  }

  async #close(): Promise<void> {
    while (this.#working) await this.#working
    clearTimeout(this.#confirming)
    try {
      if (this.#stopped) return
      if (!this.#isConfirmed)
        await this.commit(undefined, CONFIRMATION).catch((error: unknown) => {
          if (this.#stopped) throw error
        })
      await this.#writer.close()
    } finally {
      await Promise.all([this.#disks.thread.close(), this.#disks.aside.close()])
      await this.#lock[Symbol.asyncDispose]()
    }
  }

  async #work(): Promise<void> {
    // Waiting for the end of this turn lets the writes of several groups share the first batch.
    await new Promise<void>((resolve) => process.nextTick(resolve))
    while (this.#jobs.length > 0 && !this.#stopped) {
      const jobs = this.#take()
      this.#isConfirmed = jobs.every(({ log }) => !log)
      await this.#write(jobs)
    }
    this.#working = undefined
    if (this.#isConfirmed || this.#stopped || this.#closing) return
    this.#confirming = this.#confirming?.refresh() ?? setTimeout(() => this.#confirm(), CONFIRM_MS).unref()
  }

  #confirm(): void {
    if (!this.#isConfirmed) this.commit(undefined, CONFIRMATION).catch(() => undefined)
  }

  #take(): readonly Job[] {
    let bytes = 0
    const count = this.#jobs.findIndex(({ content }) => {
      bytes += recordBytes(content)
      return bytes > MOST_BATCH_BYTES
    })
    return this.#jobs.splice(0, count < 0 ? this.#jobs.length : Math.max(1, count))
  }

  async #write(jobs: readonly Job[]): Promise<void> {
    const bytes = jobs.reduce(
      (sum, { log, content }) => sum + recordBytes(content) + (log && !this.#found.logs.has(log.number) ? recordBytes(log.head) : 0),
      // This reserves room for a confirmation, which must be possible on a full disk, too.
      jobs.some(({ log }) => log) ? recordBytes(CONFIRMATION) : 0,
    )
    const freesSpace = jobs.some(({ content }) => content.snapshot ?? content.isRemoval)
    try {
      const isDamaged = this.#writer.number < this.#soundSegment
      if (isDamaged) await this.#writer.unprepare()
      if (isDamaged || !this.#writer.hasRoom(bytes)) await this.#advance(bytes, freesSpace)
    } catch (error) {
      return this.#refuse(error, jobs)
    }
    const takeBack = this.#mark(jobs)
    const written: Job[] = []
    const records = jobs.flatMap((job) => {
      try {
        const own = this.#recordsOf(job)
        written.push(job)
        return own
      } catch (error) {
        job.reject(error)
        return []
      }
    })
    try {
      if (records.length > 0) await this.#writer.append(records)
    } catch (error) {
      takeBack()
      return this.#refuse(isFull(error) ? await this.#cutOff(error) : error, written)
    }
    for (const { resolve } of written) resolve()
    if (freesSpace) await this.#tidy()
  }

  /** Returns a function that puts the logs of these jobs back to their present state. */
  #mark(jobs: readonly Job[]): () => void {
    const { logs } = this.#found
    const marks = new Map<LogState, readonly [takeBack: () => void, isListed: boolean]>()
    for (const { log } of jobs) if (log && !marks.has(log)) marks.set(log, [log.mark(), logs.has(log.number)])
    return () => {
      for (const [log, [takeBack, isListed]] of marks) {
        takeBack()
        if (isListed) logs.set(log.number, log)
        else logs.delete(log.number)
      }
    }
  }

  /** A write counts as refused only once no part of it can come back after a crash. @returns the error to report. */
  async #cutOff(full: unknown): Promise<unknown> {
    // Repeats until even this has found space, or the log is closed.
    for (;;) {
      try {
        await this.#writer.cutOff()
        return full
      } catch (error) {
        if (!isFull(error) || this.#closing) return this.#stop(error)
      }
      await sleep(FULL_RETRY_MS)
    }
  }

  #refuse(cause: unknown, jobs: readonly Job[]): void {
    if (this.#stopped || !isFull(cause)) return void this.#stop(cause, jobs)
    const full = walError('ERR_ACP_WAL_FULL', `no space for the log in ${this.#found.directory}`, cause)
    // Waiting writes may depend on these, so they are refused, too.
    for (const { reject } of [...jobs, ...this.#jobs.splice(0)]) reject(full)
  }

  #recordsOf({ log, content }: Job): readonly LogRecord[] {
    if (!log) return [{ log: 0, sequence: 0, content }]
    const { logs } = this.#found
    const { snapshot, isRemoval, entries } = content
    const isAnew = snapshot !== undefined && !log.has(snapshot)
    if (snapshot && snapshot.index < log.snapshotIndex) {
      throw walError('ERR_ACP_WAL_GAP', `a snapshot at ${snapshot.index} is older than the one at ${log.snapshotIndex}`)
    }
    checkOrder(entries, snapshot?.index ?? log.snapshotIndex, isAnew ? snapshot.index : log.lastIndex)
    const records = logs.has(log.number) ? [] : [{ log: log.number, sequence: log.sequence, content: log.head }]
    log.sequence = (log.sequence + 1) >>> 0
    const whole = { ...content, isAnew }
    log.forgetEntries()
    log.apply(whole, this.#writer.number)
    logs.set(log.number, log)
    if (isRemoval) logs.delete(log.number)
    return [...records, { log: log.number, sequence: log.sequence, content: whole }]
  }

  async #advance(roomBytes: number, freesSpace: boolean): Promise<void> {
    const heads = [...this.#found.logs.values()].map((log) => ({ log: log.number, sequence: log.sequence, content: log.head }))
    const bytes = heads.reduce((sum, { content }) => sum + recordBytes(content), roomBytes)
    await this.#writer.prepare(bytes, freesSpace)
    try {
      await this.#writer.advance(heads, this.#found.mayLackLogs)
    } catch (error) {
      throw isFull(error) ? error : this.#stop(error)
    }
    await this.#tidy()
  }

  /** Deletes the oldest segments that no log needs. Each deletion is synced before the next one. */
  async #tidy(): Promise<void> {
    const { directory, logs } = this.#found
    try {
      while (this.#firstSegment < this.#writer.number && ![...logs.values()].some((log) => log.needs(this.#firstSegment))) {
        await this.#disks.thread.run([
          ['remove', join(directory, segmentName(this.#firstSegment))],
          ['syncDirectory', directory],
        ])
        this.#firstSegment += 1
      }
    } catch (error) {
      // Even a deletion may need space. The next snapshot or segment tries again.
      if (!isFull(error)) this.#stop(error)
    }
  }

  #stop(cause: unknown, jobs: readonly Job[] = []): DwcpError<WalErrorCode> {
    const text = `the disk refused a write to ${this.#found.directory}, nobody knows what is on it: end this process, and recover`
    this.#stopped ??= walError('ERR_ACP_WAL_STOPPED', text, cause)
    for (const { reject } of [...jobs, ...this.#jobs.splice(0)]) reject(this.#stopped)
    return this.#stopped
  }
}

class FileLog implements WalLog {
  readonly #wal: FileWal
  readonly #id: LogId
  #state: LogState

  constructor(wal: FileWal, id: LogId, state: LogState) {
    this.#wal = wal
    this.#id = id
    this.#state = state
  }

  get isInTheWay(): boolean {
    return this.#wal.isHeldBy(this.#state)
  }

  async recover(): Promise<RecoveredLog> {
    this.#wal.checkOpen()
    const state = this.#state
    if (!state.hasEntries) await this.#wal.reread(state)
    const entries = state.takeEntries()
    const file = state.snapshot
    const found = file && (await this.#wal.snapshots.find(file.file))
    // Another snapshot replaced this one meanwhile.
    if (file !== state.snapshot) return this.recover()
    const isDamaged = file !== undefined && !found
    if (isDamaged) {
      state.loseSnapshot()
      await this.#wal.commit(state, state.head)
    }
    return {
      ballot: state.ballot,
      isBallotKnown: !state.isBallotLost,
      snapshot: file && found && { index: file.index, term: file.term, state: found },
      entries: isDamaged ? [] : entries,
      unknownFrom: state.isTailLost ? state.lastIndex + 1 : undefined,
    }
  }

  async write({ ballot, entries = [], isRepaired = false, snapshot }: LogWrite): Promise<void> {
    this.#wal.checkOpen()
    this.#state.forgetEntries()
    const file = snapshot && { index: snapshot.index, term: snapshot.term, file: this.#wal.snapshots.fileOf(snapshot.state) }
    // The fields that are set later are here already, because V8 is slow at copies that add one.
    await this.#wal.commit(this.#state, { ballot, snapshot: file, entries, isRepaired, isAnew: false, mayBeShort: false })
  }

  async store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    this.#wal.checkOpen()
    return this.#wal.store(pieces)
  }

  async remove(): Promise<void> {
    this.#wal.checkOpen()
    const state = this.#state
    this.#state = this.#wal.newState(this.#id, false)
    try {
      await this.#wal.commit(state, { isRemoval: true, entries: [] })
    } catch (error) {
      this.#state = state
      throw error
    }
  }
}
