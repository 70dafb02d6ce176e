import { Notifier, sleep, unlessAborted } from '@dwcp/base'
import { Gate } from '@dwcp/base/durable'
import { PIPED_PAGES } from '@dwcp/base/moves'
import {
  type AddDiskOptions,
  type DiskContent,
  isDwcpError,
  type LogRecord,
  type PeerPipe,
  type StateDisk,
  systemClock,
} from '@dwcp/interface'
import { wasmError } from '../../errors.js'
import { SHARED_MODULE_BYTES } from '../../module/module-files.js'
import { sha256Of } from '../../module/shared-modules.js'
import { confirming, RECORD_KINDS } from '../../worker/record-format.js'
import { type CheckpointPart, encodeParts } from './checkpoint-format.js'
import { DiskFeed } from './disk-feed.js'
import { isDiskFull } from './disk-health.js'
import type { LocalDisk } from './local-disk.js'
import { bytesOf, commonIndex, endsOf } from './log-records.js'
import { isWorthPiping } from './piped-pages.js'

interface DiskSetOptions {
  readonly term: number
  /** The records behind the checkpoint of this node's disk that the program has carried out. */
  readonly records: readonly LogRecord[]
  /** Runs a task while no checkpoint is taken. */
  exclusive(task: () => Promise<void>): Promise<void>
  /** Takes a checkpoint, within an exclusive task. */
  checkpoint(): Promise<void>
  onProgress(): void
  /** Called if this node's disk fails. */
  onError(error: unknown): void
}

interface OtherDisk {
  readonly disk: StateDisk
  readonly feed: DiskFeed
  checkpointDigest: string | undefined
}

const FULL_RETRY_MS = 100
const MAX_UNSAFE_BYTES = 4 << 20
const MAX_UNSAFE_RECORDS = 1000
/** The name of this node's disk at the gate. No node has it. */
const OWN_DISK = ''

/** The owner's log of a workload. It brings records and checkpoints to this node's disk and to a changing set of others. */
export class DiskSet {
  readonly gate: Gate
  readonly counters: { records: number; recordBytes: number; syncs: number } = { records: 0, recordBytes: 0, syncs: 0 }
  readonly #local: LocalDisk
  readonly #options: DiskSetOptions
  readonly #feed: DiskFeed
  readonly #replicas = new Map<string, OtherDisk>()
  readonly #followers = new Set<LogRecord[]>()
  readonly #refusals = new Notifier()
  /** The records that not all required disks have yet. */
  readonly #unsafe: LogRecord[] = []
  unsafeBytes = 0
  /** The records behind the last checkpoint. */
  records: LogRecord[]
  logBytes: number
  index: number
  /** The error of this node's disk, while it has no room for records. */
  full: unknown

  constructor(local: LocalDisk, options: DiskSetOptions) {
    this.#local = local
    this.#options = options
    this.records = [...options.records]
    this.logBytes = bytesOf(this.records)
    this.index = local.state.index + this.records.length
    this.gate = new Gate(() => this.#onProgress())
    this.gate.require(OWN_DISK)
    this.#feed = new DiskFeed({
      append: (records) => this.#appendHere(records),
      onSynced: (index) => this.gate.synced(OWN_DISK, index),
      onError: (error) => options.onError(error),
    })
  }

  /** Whether the program has run so far ahead of the disks that it should pause. */
  get isFarAhead(): boolean {
    return this.unsafeBytes >= MAX_UNSAFE_BYTES || this.#unsafe.length >= MAX_UNSAFE_RECORDS
  }

  /**
   * Writes the first record of this term. On every disk it replaces the records of earlier owners that this one does not have.
   *
   * @param check - Confirms the announced slice with which an earlier version has ended the log.
   */
  begin(check: Uint8Array | undefined): void {
    this.#feed.begin(this.index, [])
    const start = Uint8Array.of(RECORD_KINDS.start)
    this.append(check === undefined ? start : confirming(start, check))
  }

  append(data: Uint8Array): void {
    const record = { index: ++this.index, term: this.#options.term, data }
    this.records.push(record)
    this.logBytes += data.length
    this.counters.records++
    this.counters.recordBytes += data.length
    for (const untaken of this.#followers) untaken.push(record)
    this.#unsafe.push(record)
    this.unsafeBytes += data.length
    this.#feed.push(record)
    for (const { feed } of this.#replicas.values()) feed.push(record)
  }

  /** Keeps the records from now on until they are taken, even if a checkpoint covers them. */
  follow(): Disposable & { take(): LogRecord[] } {
    const untaken: LogRecord[] = []
    this.#followers.add(untaken)
    return { take: () => untaken.splice(0), [Symbol.dispose]: () => void this.#followers.delete(untaken) }
  }

  /** Resolves when all records so far are safe. */
  safe(): Promise<void> {
    return this.gate.pass(this.index) ?? Promise.resolve()
  }

  /** Writes a checkpoint to this node's disk, and then to the others. That of an upgrade has the index behind the last record. */
  async checkpoint(parts: AsyncIterable<CheckpointPart>): Promise<void> {
    await this.#local.write(this.#afterRecords(parts), this.#feed.signal)
    const { index } = this.#local.state
    const lastRecord = Math.min(index, this.index)
    this.index = Math.max(index, this.index)
    this.records = this.records.filter((record) => record.index > index)
    this.logBytes = bytesOf(this.records)
    this.#feed.advance(index)
    this.#options.onProgress()
    const send = async (replica: OtherDisk): Promise<void> => {
      await replica.feed.reach(lastRecord)
      await this.#sendCheckpoint(replica)
      replica.feed.advance(index)
    }
    const live = [...this.#replicas.values()].filter(({ feed }) => feed.isLive)
    await Promise.all(live.map((replica) => send(replica).catch((error: unknown) => replica.feed.fail(error))))
  }

  async add(name: string, disk: StateDisk, { content, onError }: AddDiskOptions): Promise<void> {
    this.#stopReplica(name)
    const feed = new DiskFeed({
      append: (records) => disk.append(records),
      onSynced: (index) => this.gate.synced(name, index),
      onError: (error) => onError?.(error),
    })
    const replica = { disk, feed, checkpointDigest: content?.checkpointDigest }
    this.#replicas.set(name, replica)
    this.gate.synced(name, -1)
    try {
      await unlessAborted(
        feed.signal,
        this.#options.exclusive(() => this.#catchUp(name, replica, content)),
      )
      // Answers begin to wait for the disk only when it is close behind.
      await feed.reach(this.index)
      feed.signal.throwIfAborted()
      this.gate.require(name)
      await feed.reach(this.index)
      feed.signal.throwIfAborted()
      this.gate.checkCaughtUp(name)
    } catch (error) {
      feed.fail(error)
      throw error
    }
  }

  remove(name: string): void {
    this.#stopReplica(name)
    this.gate.forget(name)
  }

  /** Lets no more answers out, and writes only to this node's disk from now on. */
  detach(reason: Error): void {
    this.gate.close(reason)
    for (const { feed } of this.#replicas.values()) feed.stop(reason)
  }

  stop(reason: Error): void {
    this.detach(reason)
    this.#feed.stop(reason)
  }

  #onProgress(): void {
    const { safeIndex } = this.gate
    this.unsafeBytes -= bytesOf(this.#unsafe.splice(0, this.#unsafe.findLastIndex(({ index }) => index <= safeIndex) + 1))
    this.#options.onProgress()
  }

  #stopReplica(name: string): void {
    this.#replicas.get(name)?.feed.stop(wasmError('ERR_WORKLOAD_STATE', `the disk "${name}" was removed or replaced`))
    this.#replicas.delete(name)
  }

  async #catchUp(name: string, replica: OtherDisk, content: DiskContent | undefined): Promise<void> {
    replica.feed.signal.throwIfAborted()
    const { state } = this.#local
    let common = content?.life === state.profile.life ? commonIndex(endsOf(state, this.records), content.ends) : -1
    if (common < Math.max(state.index, content?.checkpointIndex ?? 0)) {
      // A keeper must never lack an answer, so the checkpoint that replaces its copy has to cover all of them.
      if (this.gate.isRequired(name) || content !== undefined) await this.#options.checkpoint()
      replica.checkpointDigest = undefined
      await this.#sendCheckpoint(replica)
      common = this.#local.state.index
    }
    replica.feed.begin(
      common,
      this.records.filter(({ index }) => index > common),
    )
  }

  async #sendCheckpoint(replica: OtherDisk): Promise<void> {
    const { signal } = replica.feed
    // Beside a memory that is worth a pipe, the module does not count.
    const send = async (isWhole: boolean, pipe?: PeerPipe, mayName = !pipe && replica.disk.findsModules): Promise<void> => {
      let hasNamed = false
      const parts = this.#local.read(isWhole, () => (pipe === undefined ? 0 : PIPED_PAGES))
      const bytes = encodeParts(mayName ? namingModule(parts, () => (hasNamed = true)) : parts, pipe)
      try {
        signal.throwIfAborted()
        return await unlessAborted(signal, replica.disk.checkpoint(bytes, signal))
      } catch (error) {
        const code = isDwcpError(error) && (error.details['peerCode'] ?? error.code)
        if (!hasNamed || code !== 'ERR_MIGRATION_STATE_INVALID') throw error
      } finally {
        // This comes first, since the bytes may be waiting for a run.
        pipe?.[Symbol.dispose]()
        await bytes.return(undefined)
      }
      return send(isWhole, undefined, false)
    }
    const { base, state } = this.#local
    const sendWhole = async (): Promise<void> => {
      const pipe = isWorthPiping(this.#local.imageFile.memoryBytes) ? await replica.disk.openPipe?.() : undefined
      await (pipe === undefined ? send(true) : send(true, pipe).catch(() => send(true)))
    }
    // The disk refuses the changes if a migration has given it another checkpoint meanwhile.
    await (base !== undefined && base === replica.checkpointDigest ? send(false).catch(sendWhole) : sendWhole())
    replica.checkpointDigest = state.memoryDigest
  }

  /** Delays the end of a checkpoint until this node's disk has the records before it. */
  async *#afterRecords(parts: AsyncIterable<CheckpointPart>): AsyncGenerator<CheckpointPart> {
    for await (const part of parts) {
      if (part.kind === 'state') {
        await Promise.race([this.#feed.reach(this.index), this.#refusals.wait()])
        // This lets go of the promise that lost the race.
        this.#refusals.notify()
        if (this.full !== undefined) throw this.full
      }
      yield part
    }
  }

  async #appendHere(records: readonly LogRecord[]): Promise<void> {
    // Repeats until the disk has room, or the workload is closed.
    for (;;) {
      try {
        await this.#local.append(records)
        this.counters.syncs++
        this.full = undefined
        return
      } catch (error) {
        if (!isDiskFull(error)) throw error
        this.full = error
        this.#refusals.notify()
        this.#options.onProgress()
      }
      await sleep(systemClock, FULL_RETRY_MS, this.#feed.signal)
    }
  }
}

async function* namingModule(parts: AsyncIterable<CheckpointPart>, onNamed: () => void): AsyncGenerator<CheckpointPart> {
  for await (const part of parts) {
    const isShared = part.kind === 'module' && part.module.length >= SHARED_MODULE_BYTES
    if (isShared) onNamed()
    yield isShared ? { kind: 'module-name', sha256: sha256Of(part.module) } : part
  }
}
