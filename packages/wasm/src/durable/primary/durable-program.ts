import { codeOf, SerialQueue, unlessAborted } from '@dwcp/base'
import {
  type AddDiskOptions,
  type Digest,
  type DurableSettings,
  type DwcpError,
  type ExportControl,
  type Grant,
  type PrimaryReplica,
  type StateChunk,
  type StateDisk,
  silentLogger,
  type UpgradeReport,
  type WorkloadManifest,
  type WorkloadSleep,
} from '@dwcp/interface'
import type { WasmRequestOptions, WorkloadEnd } from '../../driver/worker-thread.js'
import { endingError, type WorkloadErrorCode, wasmError } from '../../errors.js'
import { NODE_REQUEST_BYTE } from '../../module/class-module.js'
import type { WorkloadRequest } from '../../worker/client-requests.js'
import type { WasmStats } from '../../worker/worker-protocol.js'
import type { CheckpointSink } from '../log/checkpoint-copies.js'
import { CheckpointSchedule } from '../log/checkpoint-schedule.js'
import { Checkpointer } from '../log/checkpointer.js'
import { asDiskFailure, isDiskFull } from '../log/disk-health.js'
import { DiskSet } from '../log/disk-set.js'
import { type Profile, requirementsOf } from '../log/durable-settings.js'
import type { DurableStats, DurableWorkload, LogShipping, UpgradeOptions } from '../log/durable-types.js'
import type { Instance } from '../log/instance.js'
import { recover } from '../log/recovery.js'
import { predecessorOf } from '../log/revert.js'
import { Revivals } from '../log/revivals.js'
import { Sleeper } from '../log/sleeper.js'
import { checkAsDescribed, reloadedAs, unlessStopped } from '../log/stopping.js'
import { type Change, type Successor, successorOf, tryUpgrade } from '../log/upgrade.js'
import { exportWithLog } from './export-with-log.js'
import { Shipping } from './log-shipping.js'
import { OpenRequests } from './open-requests.js'
import type { DurableProgramOptions } from './program-options.js'
import { ReportedState } from './reported-state.js'
import { SleepCycle } from './sleep-cycle.js'

/** Freeing a memory holds up the whole process. After a migration it waits this long, so that it does not lengthen the pause. */
const FREE_DELAY_MS = 50
const ignore = (): void => undefined

/** A durable workload on its owner. It joins a worker to the disks, and replaces the worker after a trap, an upgrade or a sleep. */
export class DurableProgram implements DurableWorkload {
  readonly id: string
  readonly settings: DurableSettings
  readonly finished: Promise<WorkloadEnd>
  readonly replica: PrimaryReplica = this
  readonly #options: Omit<DurableProgramOptions, 'records'>
  readonly #disks: DiskSet
  readonly #schedule: CheckpointSchedule
  readonly #checkpointer: Checkpointer
  /** Whatever reads or writes a checkpoint, or replaces the instance. */
  readonly #tasks = new SerialQueue()
  readonly #finished = Promise.withResolvers<WorkloadEnd>()
  readonly #ending = new AbortController()
  readonly #files = new SerialQueue()
  readonly #cycle: SleepCycle
  readonly #reported = new ReportedState()
  readonly #requests = new OpenRequests({
    ending: this.#ending.signal,
    ask: (request, options) => this.#cycle.use((instance) => unlessStopped(instance).workload.request(request, options), true),
    safe: () => this.#disks.safe(),
    full: () => this.#full,
  })
  #manifestProfile: Profile | undefined
  readonly #revivals = new Revivals(() => this.revive())
  readonly #replayedRecords: number
  #closing: Promise<void> | undefined
  #move: 'copying' | 'stopped' | undefined
  #isUpgrading = false
  #isStarted = false
  #isPaused = false

  constructor(instance: Instance | Sleeper, { records, ...options }: DurableProgramOptions) {
    this.id = options.disk.id
    this.#options = options
    this.settings = instance.profile.settings
    this.finished = this.#finished.promise
    this.#replayedRecords = instance.replayedRecords
    this.#schedule = new CheckpointSchedule(this.settings)
    const exclusive = this.#exclusive.bind(this)
    const review = this.#review.bind(this)
    const shared = { ...options, ending: this.#ending.signal, files: this.#files, disks: () => this.#disks, exclusive }
    this.#checkpointer = new Checkpointer({ ...shared, schedule: this.#schedule, instance: () => this.#instance, review })
    this.#cycle = new SleepCycle(instance, {
      ...shared,
      checkpointer: this.#checkpointer,
      isMoving: () => this.#move !== undefined,
      adopt: (next) => this.#adopt(next),
      // The requests to a sleeper are sent again, since a keeper may have a sound copy.
      onError: (error) => this.fail(error, this.sleep && this.#stopped()),
    })
    this.#disks = new DiskSet(options.disk, {
      term: options.epoch,
      records,
      exclusive,
      checkpoint: () => this.#checkpointer.take(),
      onProgress: review,
      onError: (error) => this.fail(error),
    })
    this.#disks.begin(instance.lastCheck)
    this.#adopt(instance)
    if (!options.runtime.waitsForOpen) this.open()
  }

  get position(): { readonly life: string; readonly index: number } {
    return { life: this.#instance.profile.life, index: this.#disks.gate.safeIndex }
  }

  get program(): string {
    return this.#instance.program
  }

  get stoppedBy(): Profile['stoppedBy'] {
    return this.#instance.profile.stoppedBy
  }

  get module(): Uint8Array {
    return this.#instance.module
  }

  get outline(): Uint8Array {
    return this.#instance.outline
  }

  get sleep(): WorkloadSleep | undefined {
    return this.#cycle.sleeper
  }

  /** Resolves when a workload that is ending has let go of its disk. */
  get closing(): Promise<void> | undefined {
    return this.#closing
  }

  async start(): Promise<void> {
    this.#ending.signal.throwIfAborted()
    if (this.#isStarted) return
    this.#isStarted = true
    if (this.sleep === undefined) await this.#cycle.use((instance) => this.#run(instance))
    else this.#cycle.start()
    this.#review()
  }

  request(request: WorkloadRequest, { signal, onHeld }: WasmRequestOptions = {}): Promise<Uint8Array> {
    if (request.payload?.[0] !== NODE_REQUEST_BYTE) this.#cycle.noteCall()
    return signal?.aborted ? Promise.reject(signal.reason) : unlessAborted(signal, this.#requests.answer(request, onHeld && { onHeld }))
  }

  stats(): Promise<WasmStats> {
    return this.#cycle.stats()
  }

  digest(): Promise<Digest> {
    return this.#cycle.use(({ workload }) => workload.digest())
  }

  durableStats(): DurableStats {
    const { failure } = this.#instance
    return {
      state: this.#reported.state,
      error: failure === null ? undefined : wasmError('ERR_WORKLOAD_TRAPPED', failure),
      lastTrap: this.#revivals.lastTrap,
      checkpointError: this.#schedule.error,
      isStoppedForMove: this.#move === 'stopped',
      isAsleep: this.sleep !== undefined,
      wakesInMs: this.#cycle.sleeper?.wakesInMs,
      unsafeBytes: this.#disks.unsafeBytes,
      answers: this.#requests.answers,
      replayedRecords: this.#replayedRecords,
      // A node asks each second. V8 makes new hidden classes each time that a literal adds keys behind a leading spread.
      ...this.#disks.counters,
      ...this.#schedule.stats,
    }
  }

  onChange(listener: () => void): Disposable {
    return this.#reported.onChange(listener)
  }

  requireDisk(name: string): void {
    this.#disks.gate.require(name)
  }

  addDisk(name: string, disk: StateDisk, options: AddDiskOptions): Promise<void> {
    return this.#disks.add(name, disk, options)
  }

  removeDisk(name: string): void {
    this.#disks.remove(name)
  }

  holdAnswers(isHeld: boolean): void {
    this.#disks.gate.hold(isHeld)
  }

  open(): void {
    this.#disks.gate.open()
  }

  checkpoint(): Promise<void> {
    return this.#exclusive(() => this.#checkpointer.take())
  }

  readonly rewrite = (): Promise<boolean> => this.#exclusive(async () => this.#move !== 'stopped' && this.#checkpointer.takeWhole())

  copy(sink: CheckpointSink, signal?: AbortSignal): Promise<void> {
    const lent = this.#checkpointer.lend(sink, signal, () => this.#checkSettled())
    // The files of a sleeper may be damaged. Waking verifies them, and lets a keeper take over.
    lent.catch(() => this.#cycle.awake()).catch(ignore)
    return lent
  }

  handOver(): LogShipping {
    unlessStopped(this.#instance)
    this.#checkSettled()
    this.#move = 'copying'
    const exclusive = this.#exclusive.bind(this)
    const lend = this.#checkpointer.lend
    const onStop = () => (this.#move = 'stopped')
    const options = { ending: this.#ending.signal, exclusive, lend, onStop, resume: () => this.resume() }
    return new Shipping(this.#cycle.awake(), this.#disks, options)
  }

  async revive(): Promise<void> {
    await this.#exclusive(async () => {
      unlessStopped(this.#instance)
      const { instance } = this.#cycle
      this.#checkSettled()
      if (instance === undefined || instance.failure === null)
        throw wasmError('ERR_WORKLOAD_STATE', `"${this.id}" has not failed, so there is nothing to revive`)
      await this.#revivals.revive(instance, this.#disks.index, this.#isStarted)
      this.#review()
    })
    await this.#disks.safe()
  }

  async upgrade(module: Uint8Array, options: UpgradeOptions = {}): Promise<void> {
    const report = await this.#replace((former, change) => successorOf(unlessStopped(former), { ...change, ...options, module }))
    if (report !== undefined) options.onReport?.(report)
  }

  async tryUpgrade(module: Uint8Array, options: UpgradeOptions = {}): Promise<UpgradeReport | undefined> {
    const runtime = { ...this.#options.runtime, logger: silentLogger, onLog: undefined }
    const copy = await this.#exclusive(() => recover(runtime, this.#options.disk, [...this.#disks.records], { isCopy: true }))
    return tryUpgrade(copy, { ...options, runtime, profile: this.#instance.profile, module })
  }

  async revert(...[checkpoint, options]: Parameters<DurableWorkload['revert']>): Promise<void> {
    await this.#replace((present, change) => predecessorOf(present, checkpoint, { ...change, ...options }))
  }

  async setStopped(stoppedBy: Profile['stoppedBy']): Promise<void> {
    if (stoppedBy === this.stoppedBy) return this.#disks.safe()
    await this.#replace((former) => reloadedAs(former, { ...this.#options, disks: this.#disks, stoppedBy }))
  }

  async describe(): Promise<WorkloadManifest> {
    const manifest = await this.#cycle.use(({ workload }) => workload.describe())
    this.#manifestProfile = this.#instance.profile
    return { ...manifest, requires: { ...manifest.requires, ...requirementsOf(this.#instance.profile) } }
  }

  canPipe(): Promise<boolean> {
    return this.#cycle.use(({ workload }) => workload.canPipe())
  }

  readMemory(): ReturnType<Instance['workload']['readMemory']> {
    return this.#cycle.use(({ workload }) => workload.readMemory())
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    this.#checkSettled()
    checkAsDescribed(this.#instance, this.#manifestProfile)
    this.#move = 'copying'
    try {
      const { epoch: term, runtime } = this.#options
      for await (const chunk of exportWithLog(await this.#cycle.awake(), this.#disks, { hash: runtime.hash, term }, control)) {
        if (chunk.kind === 'stopped') this.#move = 'stopped'
        yield chunk
      }
    } finally {
      if (this.#move === 'copying') this.#move = undefined
    }
  }

  async resume(): Promise<void> {
    this.#move = undefined
    if (this.sleep === undefined) await this.#cycle.use(({ workload }) => workload.resume())
    this.#review()
  }

  release(lost: Grant): Promise<void> {
    const reason = wasmError('ERR_WORKLOAD_MOVED', `"${this.id}" runs on another node now; ask there`, { workload: this.id })
    return this.end({ kind: 'moved' }, reason, undefined, lost)
  }

  close(): Promise<void> {
    return this.end({ kind: 'closed' }, this.#stopped(), async () => {
      await this.#cycle.instance?.thread.call('stop', undefined)
      if (this.#cycle.sleeper?.isUnsaved ?? this.#disks.records.length > 0) await this.#checkpointer.take()
    })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Stops the workload on this node, because its disk cannot be used. */
  fail(cause: unknown, reason?: DwcpError<WorkloadErrorCode>): void {
    const error = asDiskFailure(cause)
    void this.end({ kind: 'failed', error: endingError(error) }, reason ?? error)
  }

  /** Stops the workload on this node. Open and later requests get `reason`. */
  end(end: WorkloadEnd, reason: DwcpError<WorkloadErrorCode>, lastCheckpoint?: () => Promise<void>, lost?: Grant): Promise<void> {
    const close = async (): Promise<void> => {
      this.#ending.abort(reason)
      this.#cycle.stop()
      this.#revivals.cancel()
      this.#disks.detach(reason)
      if (lastCheckpoint !== undefined) await this.#tasks.run(lastCheckpoint).catch((error: unknown) => this.#checkpointer.warn(error))
      this.#disks.stop(reason)
      if (end.kind === 'moved' && this.#move === 'stopped') {
        await this.#tasks.idle()
        setTimeout(() => void ((lost && this.#cycle.instance?.release(lost)) ?? this.#instance.close()), FREE_DELAY_MS)
      } else {
        await this.#instance.close()
        // A task in progress may still bring another instance.
        await this.#tasks.run(() => this.#instance.close())
      }
      await this.#files.idle()
      await this.#options.disk.idle()
      this.#options.onClosed()
      this.#finished.resolve(end)
    }
    this.#closing ??= close()
    return this.#closing
  }

  get #instance(): Instance | Sleeper {
    return this.#cycle.current
  }

  #stopped(): DwcpError<WorkloadErrorCode> {
    return wasmError('ERR_WORKLOAD_STOPPED', `"${this.id}" has stopped on this node; ask again`, { workload: this.id })
  }

  async #replace(follow: (former: Instance, change: Change) => Promise<Successor>): Promise<UpgradeReport | undefined> {
    const report = await this.#exclusive(async () => {
      const former = await this.#cycle.awake()
      this.#checkSettled()
      let successor: Successor | undefined
      this.#isUpgrading = true
      try {
        const lent = { ...this.#options, profile: former.profile, log: this.#disks, signal: this.#ending.signal, revivals: this.#revivals }
        successor = await follow(former, { ...lent, checkpointer: this.#checkpointer, holdBack: (ms) => this.#requests.holdBack(ms) })
        if (successor.next !== former) await this.#checkpointer.takeFirst(successor.next)
        this.#revivals.lastTrap = undefined
        if (successor.next === former) return successor.report
        this.#adopt(successor.next)
        await former.close()
        return successor.report
      } catch (error) {
        await successor?.next.close()
        if (former.isRetired) await this.#cycle.reload(former)
        throw error
      } finally {
        this.#isUpgrading = false
        this.#requests.letThrough()
      }
    })
    await this.#disks.safe()
    return report
  }

  #exclusive<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#tasks.run(() => {
      this.#ending.signal.throwIfAborted()
      return task()
    })
  }

  #adopt(instance: Instance | Sleeper): void {
    if (instance instanceof Sleeper || this.sleep !== undefined) this.#reported.notify()
    this.#cycle.set(instance)
    this.#isPaused = false
    if (instance instanceof Sleeper) return this.#isStarted ? this.#cycle.start() : undefined
    this.#schedule.restart(instance.hasBase ? instance.replayMs : undefined)
    instance.startIndex = this.#disks.index
    instance.watch()
    // A move and an orderly stop keep all slices, also those that the disks have not confirmed yet.
    const survives = (error: unknown): boolean => this.#move === 'stopped' || codeOf(error) === 'ERR_WORKLOAD_STOPPED'
    instance.thread.whenSafe = () => this.#disks.safe().then(() => true, survives)
    instance.thread.onRecord = (data, busyMs) => {
      this.#schedule.busyMs = busyMs
      this.#disks.append(data)
      this.#review()
    }
    void instance.thread.ended.then((end) => {
      // If the workload is closed first, that settles `finished`.
      if (end.kind === 'finished') void this.#disks.safe().then(() => this.#finished.resolve(end), ignore)
      if (end.kind !== 'failed' || (instance.isRetired && instance !== this.#instance)) return
      // Another node may be continuing the log already.
      if (this.#move === 'stopped') return this.fail(end.error)
      const record = this.#revivals.noteTrap(instance, end.error, this.#requests.inWorker)
      void this.#tasks.run(() => this.#cycle.reload(instance, record))
    })
    // If the worker dies, `ended` reports it.
    if (this.#isStarted) this.#run(instance).catch(() => undefined)
    this.#review()
  }

  #run(instance: Instance): Promise<void> {
    if (instance.profile.stoppedBy !== undefined) return Promise.resolve(this.#cycle.start())
    const starting = instance.workload.start()
    if (!this.#ending.signal.aborted) this.#revivals.watch(instance, this.#disks.index)
    this.#cycle.start()
    return starting
  }

  /** The error with which requests are refused while the log cannot grow. */
  get #full(): unknown {
    const { error } = this.#schedule
    return this.#disks.full ?? (this.#disks.logBytes >= this.settings.logBytes && isDiskFull(error) ? error : undefined)
  }

  /** Pauses the program, begins a checkpoint and tells listeners, as far as the log calls for it. */
  #review(): void {
    if (this.#ending.signal.aborted) return
    const { isFarAhead, logBytes } = this.#disks
    const isPaused = isFarAhead || logBytes >= 2 * this.settings.logBytes
    if (isPaused !== this.#isPaused) this.#cycle.instance?.thread.call('hold', isPaused).catch(() => undefined)
    this.#isPaused = isPaused
    if (this.#isStarted && this.#move !== 'stopped') void this.#checkpointer.takeIfDue()
    const working = this.#full === undefined ? 'running' : 'disk full'
    this.#reported.set(this.#instance.failure === null ? working : 'failed')
  }

  #checkSettled(): void {
    this.#ending.signal.throwIfAborted()
    if (this.#move !== undefined || this.#isUpgrading)
      throw wasmError('ERR_WORKLOAD_STATE', `"${this.id}" is being ${this.#isUpgrading ? 'upgraded' : 'moved'}; try again afterwards`)
  }
}
