import { isDeepStrictEqual } from 'node:util'
import type { OwnedMap } from '@dwcp/ass'
import { disposable, messageOf, SerialQueue, withoutUndefined } from '@dwcp/base'
import type { PageCodec } from '@dwcp/hde'
import {
  type ArchiveOptions,
  type ArchiveSink,
  type Clock,
  type CopyCheck,
  type CopyVerdict,
  type DiskStore,
  DwcpError,
  decodeEnding,
  type EndCause,
  encodeEnding,
  type HostedWorkload,
  type Logger,
  type NodeId,
  type OwnershipLedger,
  uidOfDisks,
  type WorkloadDisks,
  type WorkloadId,
} from '@dwcp/interface/internal'
import type { Migrator } from '@dwcp/migration'
import * as v from 'valibot'
import { Broadcast } from '../broadcast.js'
import { type DiskRecord, DiskRecordSchema } from '../fleet/disk-records.js'
import type { ArchiveRequest, Needs } from '../fleet/fleet-messages.js'
import type { Room } from '../fleet/room.js'
import { MACHINE_KIND } from '../kinds/kind-names.js'
import type { Kinds } from '../kinds/kinds.js'
import type { WorkloadUids } from '../workload-uids.js'
import type { WorkloadTable } from '../workloads/workload-table.js'
import { DiskMarks } from './disk-marks.js'
import { afterMoves } from './snapshot-custody.js'
import { type Note, noteText, parseNote } from './wanted-note.js'

/** What the disks use of their node. */
export interface DiskParts {
  readonly options: { readonly id: NodeId; readonly dataDirectory: string }
  readonly kinds: Kinds
  readonly room: Room
  readonly table: WorkloadTable
  readonly uids: Pick<WorkloadUids, 'untilUnpinned'>
  readonly ownership: OwnershipLedger
  readonly migrator: Pick<Migrator, 'arrival' | 'dropStandbys' | 'isBusy' | 'keepsStandby' | 'phase'>
  readonly codec: Pick<PageCodec, 'forget'>
  readonly changes: { follow(listener: (change: { readonly kind: string; readonly workload?: WorkloadId }) => void): void }
  readonly closing: AbortSignal
  readonly clock: Clock
  readonly logger: Logger
}

/** The disks of a workload, and what its node has stored with them. */
export interface StoredMachine {
  readonly kind: string
  readonly disks: WorkloadDisks
  readonly note: Note
}

/** What a record says of the steps towards the wanted state. */
export interface ShownState {
  readonly isPending?: boolean
  readonly stoppingRun?: string | undefined
}

interface Entry {
  readonly record: DiskRecord
  readonly note: Note
}

const Published = v.object({ disks: DiskRecordSchema })
/** How long a workload that has arrived while it was off stays owned, unless its source says sooner that it knows the outcome. */
const LINGER_MS = 15_000
/** How often the disks are read again, since nothing tells when a file disappears. */
const LOOK_MS = 2000
/** How much of a problem is published. */
const PROBLEM_LENGTH_MAX = 512
/** The ends that nobody has asked for, neither an operator nor the workload. */
const FAULTS: readonly EndCause[] = ['failed', 'lost', 'not-started']

/**
 * The disks on this node, as its drivers report them. A workload that is off has no owner, except while it moves: it is then opened as a
 * workload that never runs, so that the engine and the ownership protocol treat it as any other.
 */
export class LocalDisks implements AsyncDisposable {
  /** Tells that a record has changed. */
  readonly changes: Broadcast<WorkloadId> = new Broadcast()
  /** The workloads that an order has opened for a move. */
  readonly moving: Set<WorkloadId> = new Set()
  /** The machines that get the disks of a snapshot. They count as stopped, which keeps the control loop away. */
  readonly restoring: Set<WorkloadId> = new Set()
  /** The stops that are under way. A move waits for them. */
  readonly stopping: Map<WorkloadId, Promise<unknown>> = new Map()
  /** Says whether the workload has gone on elsewhere from a copy that was equal to these disks. */
  isOvertaken: (record: DiskRecord) => boolean = () => false
  /** Says why the other copies of a machine cast doubt on its disks here. */
  doubtOf: (workload: WorkloadId) => string | undefined = () => undefined
  /** Undefined until the node has looked at a workload that it has found at its start. */
  shownOf: (workload: WorkloadId) => ShownState | undefined = () => undefined
  readonly marks: DiskMarks
  readonly #parts: DiskParts
  readonly #entries = new Map<WorkloadId, Entry>()
  /** The uids of the workloads that are here. Those without disks have no entry. */
  readonly #uids = new WeakMap<HostedWorkload, string>()
  readonly #reads = new SerialQueue()
  readonly #lingering = new Map<WorkloadId, Disposable>()
  /** What an earlier process has published for a kind whose driver this one lacks. Those disks are still here. */
  readonly #unread: readonly DiskRecord[]
  #nextLook: Disposable | undefined

  constructor(parts: DiskParts, published: OwnedMap<unknown>) {
    this.#parts = parts
    this.marks = new DiskMarks(parts.options.dataDirectory)
    this.#unread = [...published.entries()].flatMap(({ owner, value }) =>
      owner === parts.options.id && v.is(Published, value) && !parts.kinds.find(value.disks.kind) ? [{ ...value.disks, isOff: true }] : [],
    )
    parts.changes.follow(({ workload }) => {
      // During a migration nothing is decided, and reading would lengthen the pause.
      if (workload !== undefined && parts.migrator.phase(workload) === undefined) this.#follow(workload)
    })
  }

  records(): readonly DiskRecord[] {
    return [...this.#unread, ...[...this.#entries.values()].map(({ record }) => record)]
  }

  /** The uid of a workload that is here, once its disks have been read. */
  uidOf(workload: WorkloadId): string | undefined {
    const here = this.#parts.table.find(workload)
    const record = this.#entries.get(workload)?.record
    return here ? this.#uids.get(here) : record && uidOfDisks(record)
  }

  /** What a workload needed when it last ran. */
  needsOf(workload: WorkloadId): Needs | undefined {
    return this.#entries.get(workload)?.note.needs
  }

  /** Unlike `records`, this also knows a workload that has no disks. */
  async stored(workload: WorkloadId): Promise<StoredMachine | undefined> {
    const found = await this.#find(workload)
    return found && { kind: found.kind, disks: found.disks, note: parseNote(found.kind, found.disks.note) }
  }

  async allStored(): Promise<readonly WorkloadDisks[]> {
    return (await Promise.all(this.#parts.kinds.drivers.map(async ({ disks }) => (await disks?.list()) ?? []))).flat()
  }

  /** Reads all disks again, since their user may have deleted or restored some. */
  async readAll(): Promise<void> {
    await this.#reads.run(async () => {
      const gone = new Set(this.#entries.keys())
      for (const { disks: store, kind } of this.#parts.kinds.drivers)
        for (const disks of (await store?.list()) ?? []) {
          gone.delete(disks.id)
          this.#set(disks.id, this.#entryOf(kind, disks))
        }
      for (const workload of gone) this.#set(workload, undefined)
    })
    const { table } = this.#parts
    for (const id of table.names()) if (table.find(id)?.detach && this.uidOf(id) === undefined) await this.read(id)
  }

  /** Reads the disks of one workload again. */
  read(workload: WorkloadId): Promise<DiskRecord | undefined> {
    return this.#reads.run(async () => {
      const here = this.#parts.table.find(workload)
      const found = await this.#find(workload)
      const isNews = here !== undefined && found !== undefined && !this.#uids.has(here)
      if (isNews) this.#uids.set(here, uidOfDisks(found.disks))
      if (found?.kind === MACHINE_KIND) this.#recallDemand(workload, found.disks)
      this.#set(workload, found && this.#entryOf(found.kind, found.disks))
      if (isNews) this.changes.send(workload)
      const record = this.#entries.get(workload)?.record
      // Best effort, as on a full disk: the next look tries again.
      if (record !== undefined && !this.#parts.closing.aborted) await this.marks.follow(record).catch(() => undefined)
      return record
    })
  }

  /** The durable workloads that are off, and of whose last run this node has the disks or a keeper's copy. */
  resting(): readonly WorkloadId[] {
    return [...this.#entries.keys()].filter((workload) => this.isResting(workload))
  }

  isResting(workload: WorkloadId): boolean {
    const { damagedEpoch, finalEpoch, isOff, replicas, standing } = this.#entries.get(workload)?.record ?? {}
    if (!isOff || replicas === undefined) return false
    const grant = this.#parts.ownership.known(workload)
    if (grant === undefined) return standing === 'own'
    return grant.ended !== undefined && (standing === 'own' || grant.epoch === (finalEpoch ?? damagedEpoch))
  }

  /** Checks disks that are at rest, and publishes what is found. Undefined if their driver cannot. */
  async verify(workload: WorkloadId, check: CopyCheck): Promise<CopyVerdict | undefined> {
    const verdict = await this.#parts.kinds.find(this.#entries.get(workload)?.record.kind ?? '')?.disks?.verify?.(workload, check)
    const damage = (await this.read(workload))?.damage
    return verdict && { ...verdict, fault: damage ?? verdict.fault }
  }

  /** Reads the files that somebody has touched since their last check, so that a start does not overtake the next one. @throws `ERR_CORE_DISKS` */
  async verifyTouched(workload: WorkloadId): Promise<void> {
    if (!this.isResting(workload)) return
    const { closing: signal } = this.#parts
    const pace = async (): Promise<void> => signal.throwIfAborted()
    try {
      await this.verify(workload, { depth: 'files', isOrdered: true, round: {}, pace, signal })
    } catch (cause) {
      signal.throwIfAborted()
      const advice = 'Mend that and try again, or start it with --force-disks'
      const message = `the disks of ${workload} could not be checked before their start: ${messageOf(cause)}. ${advice}`
      throw new DwcpError('ERR_CORE_DISKS', message, { cause, details: { workload } })
    }
  }

  /** Changes the note. Calls for one workload must not overlap. @returns false if this node has nothing of it */
  async amend(workload: WorkloadId, changesFor: (disks: WorkloadDisks) => Partial<Note>): Promise<boolean> {
    const { room, table } = this.#parts
    const found = await this.#find(workload)
    if (found === undefined) return false
    const former = parseNote(found.kind, found.disks.note)
    const needs = table.has(workload) ? room.needsOf(workload) : former.needs
    await found.store.writeNote(workload, noteText({ ...former, needs, ...changesFor(found.disks) }))
    await this.read(workload)
    return true
  }

  /** Lists a stop as under way, until the result is disposed. */
  markStopping(workload: WorkloadId): Disposable {
    const over = Promise.withResolvers<void>()
    this.stopping.set(workload, over.promise)
    return disposable(() => {
      this.stopping.delete(workload)
      over.resolve()
    })
  }

  /** Deletes the disks of a workload. @throws `ERR_CORE_DISKS` if it is on or moving here, or they are not those that were `seen` */
  async delete(workload: WorkloadId, seen: Pick<DiskRecord, 'identity' | 'generation'>): Promise<void> {
    const { codec, kinds, migrator, options, table } = this.#parts
    if (!table.has(workload)) await this.#parts.uids.untilUnpinned(workload, this.#parts.closing)
    await Promise.all([this.releaseIfOff(workload), migrator.dropStandbys('its disks there are deleted', workload)])
    if (table.has(workload) || migrator.arrival(workload) !== undefined)
      throw new DwcpError('ERR_CORE_DISKS', `${workload} is on or moving on ${options.id}: stop it first`, { details: { workload } })
    const found = await this.#find(workload)
    if (found !== undefined && (found.disks.identity !== seen.identity || found.disks.generation !== seen.generation))
      throw new DwcpError('ERR_CORE_DISKS', `the disks of ${workload} on ${options.id} have changed meanwhile`, { details: { workload } })
    if (found === undefined) return void kinds.require(this.#unread.find(({ id }) => id === workload)?.kind)
    await found.store.delete(workload)
    // A baseline holds the guest's data too, and a node that the machine has left may never hear of its end.
    await codec.forget([workload])
    await this.read(workload)
    await this.marks.remove(workload)
  }

  /** Gives `sink` the archive of a workload, on or off, or of its `snapshot`. @throws `ERR_CORE_DISKS` while it moves, or if it is not here */
  async archive(workload: WorkloadId, sink: ArchiveSink, { file, snapshot, ...options }: ArchiveOptions & ArchiveRequest): Promise<void> {
    const { kinds, migrator, options: own, table } = this.#parts
    const refusal = (why: string): DwcpError => new DwcpError('ERR_CORE_DISKS', why, { details: { workload } })
    const snapshots = kinds.find(MACHINE_KIND)?.archives?.snapshots
    if (file !== undefined) {
      if (snapshots?.care === undefined) throw refusal(`${own.id} gives no snapshots away`)
      return snapshots.care.send(workload, file, (bytes, signal) => sink(afterMoves(bytes, this.#parts, signal), signal), options.signal)
    }
    if (snapshot !== undefined) {
      if (snapshots === undefined) throw refusal(`${own.id} keeps no snapshots`)
      return snapshots.read(workload, snapshot, sink, { isRestore: options.use !== 'clone', signal: options.signal })
    }
    if (migrator.phase(workload) !== undefined) throw refusal('it is being sent to another node')
    const doubt = this.doubtOf(workload)
    if (doubt !== undefined) throw refusal(`its disks may be bad: ${doubt}`)
    const running = table.find(workload)
    if (running?.archive !== undefined) return running.archive(sink, options)
    const found = await this.#find(workload)
    const store = found?.disks.standing === 'own' ? kinds.find(found.kind)?.archives : undefined
    if (store === undefined) throw refusal(`its disks are not on ${own.id} now; if it has just moved, try again`)
    // It would become the newest backup.
    if (found?.disks.damage !== undefined) throw refusal(`its disks are bad: ${found.disks.damage}`)
    await store.take(workload, sink, options)
  }

  /** Gives up the ownership of a workload that is off, unless it is moving. */
  async releaseIfOff(workload: WorkloadId): Promise<void> {
    const { migrator, table } = this.#parts
    const isIdle = (): boolean => table.find(workload)?.isOff === true && !migrator.phase(workload) && !this.moving.has(workload)
    if (!isIdle()) return
    const { isPending, isStopped } = (await this.read(workload)) ?? {}
    // One that has lost its power during a move is still wanted.
    if (isIdle()) await table.end(workload, encodeEnding(isStopped ? 'stopped' : isPending ? 'lost' : 'ordered', 'it is off'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const timer of this.#lingering.values()) timer[Symbol.dispose]()
    this.#nextLook?.[Symbol.dispose]()
    this.changes.close()
    await this.marks.idle()
  }

  /** A node that restarts between the announcement of a move and its first byte has forgotten the demand. The disks bring it along. */
  #recallDemand(workload: WorkloadId, { note }: WorkloadDisks): void {
    const { room, table } = this.#parts
    if (!table.has(workload) || room.needsOf(workload).demand.memoryBytes > 0) return
    const { askedBytes, demand } = parseNote(MACHINE_KIND, note).needs
    if (demand.memoryBytes > 0) room.restore(workload, { ...room.needsOf(workload), ...withoutUndefined({ demand, askedBytes }) })
  }

  async #look(): Promise<void> {
    const { closing, kinds, migrator } = this.#parts
    for (const workload of [...this.#entries.keys()]) {
      const isLeftAlone = (): boolean =>
        closing.aborted || migrator.keepsStandby(workload) || (migrator.phase(workload) ?? migrator.arrival(workload)) !== undefined
      // An order that needs these disks is told why they cannot be read.
      const read = (): Promise<DiskRecord | undefined> => this.read(workload).catch(() => undefined)
      // They are judged only as they are now, since a restore or a move may have replaced them during this look.
      const record = isLeftAlone() ? undefined : await read()
      if (record === undefined || isLeftAlone() || !this.isOvertaken(record)) continue
      // Otherwise they would keep the workload out of this node, and pass for its newest if those were lost. The next look tries again.
      await kinds
        .find(record.kind)
        ?.disks?.markAsCopy?.(workload)
        .catch(() => undefined)
      await read()
    }
    this.#nextLook = undefined
    this.#lookLater()
  }

  #lookLater(): void {
    const { clock, closing } = this.#parts
    if (this.#entries.size > 0 && !closing.aborted) this.#nextLook ??= clock.after(LOOK_MS, () => void this.#look())
  }

  #follow(workload: WorkloadId): void {
    const { clock, closing, kinds, logger, ownership, room, table } = this.#parts
    const report = (error: unknown): void => logger.warn({ workload, error }, 'the disks of a workload could not be read')
    const { ended, keepers } = ownership.known(workload) ?? {}
    // A keeper's copy becomes disks of its node when the workload has ended.
    const wasKept = ended !== undefined && keepers !== undefined
    if (closing.aborted || !(wasKept || this.#entries.has(workload) || kinds.find(room.needsOf(workload).kind)?.disks)) return
    this.read(workload).catch(report)
    this.#lingering.get(workload)?.[Symbol.dispose]()
    this.#lingering.delete(workload)
    const rest = (): void => void this.releaseIfOff(workload).catch(report)
    if (table.find(workload)?.isOff) this.#lingering.set(workload, clock.after(LINGER_MS, rest))
  }

  async #find(workload: WorkloadId): Promise<{ kind: string; store: DiskStore<HostedWorkload>; disks: WorkloadDisks } | undefined> {
    for (const { disks: store, kind } of this.#parts.kinds.drivers) {
      const disks = await store?.find(workload)
      if (store !== undefined && disks !== undefined) return { kind, store, disks }
    }
    return undefined
  }

  #entryOf(kind: string, disks: WorkloadDisks): Entry | undefined {
    const { ownership, room, table } = this.#parts
    const { note: _text, problem: told, wasCutOff, ...known } = disks
    const note = parseNote(kind, disks.note)
    const isMissed = disks.isIncomplete || (disks.damagedEpoch !== undefined && disks.damagedEpoch === ownership.known(disks.id)?.epoch)
    // A workload without disks is bound to no node, so it is remembered only to stay off.
    if (disks.sizeBytes === 0 && !note.isStopped && !isMissed) return undefined
    const here = room.needsOf(disks.id).kind === kind ? table.find(disks.id) : undefined
    const isOff = here === undefined || here.isOff === true
    const shown = this.shownOf(disks.id) ?? { isPending: wasCutOff === true }
    const isAtRest = note.isStopped || !isOff
    const isPending = (shown.isPending && !isAtRest) || undefined
    const problem = (told ?? (isAtRest || isPending ? undefined : this.#faultOf(disks.id)))?.slice(0, PROBLEM_LENGTH_MAX)
    const state = withoutUndefined({ problem, isPending, stoppingRun: shown.stoppingRun })
    return { record: { ...known, kind, isOff, isStopped: note.isStopped || this.restoring.has(disks.id), ...state }, note }
  }

  #faultOf(workload: WorkloadId): string | undefined {
    const { options, ownership } = this.#parts
    const { ended, owner } = ownership.known(workload) ?? {}
    if (ended === undefined || owner !== options.id || !FAULTS.includes(decodeEnding(ended).cause)) return undefined
    return `is off, although nobody has shut it down (${ended}): start it, or stop it to leave it off`
  }

  #set(workload: WorkloadId, entry: Entry | undefined): void {
    const former = this.#entries.get(workload)?.record
    // The disks of a running workload grow all the time, which is no news.
    const next = entry && former && !entry.record.isOff ? { ...entry, record: { ...entry.record, sizeBytes: former.sizeBytes } } : entry
    if (next === undefined) this.#entries.delete(workload)
    else this.#entries.set(workload, next)
    this.#lookLater()
    const { problem, standing } = next?.record ?? {}
    if (problem !== undefined && problem !== former?.problem && standing === 'own')
      this.#parts.logger.warn({ workload }, `${workload} ${problem}`)
    if (!isDeepStrictEqual(former, next?.record)) this.changes.send(workload)
  }
}
