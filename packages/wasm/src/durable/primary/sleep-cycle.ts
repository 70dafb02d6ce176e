import { Notifier, type SerialQueue, TIMER_MS_MAX } from '@dwcp/base'
import { wasmError } from '../../errors.js'
import { kindOf, RECORD_KINDS } from '../../worker/record-format.js'
import type { WasmStats } from '../../worker/worker-protocol.js'
import type { SleepMark } from '../log/checkpoint-format.js'
import type { Checkpointer } from '../log/checkpointer.js'
import { isDamage } from '../log/disk-health.js'
import type { DiskSet } from '../log/disk-set.js'
import type { Instance, Runtime } from '../log/instance.js'
import type { LocalDisk } from '../log/local-disk.js'
import { MemoryDigest } from '../log/memory-digest.js'
import { recover } from '../log/recovery.js'
import { Sleeper } from '../log/sleeper.js'

interface SleepCycleParts {
  readonly runtime: Runtime
  readonly disk: LocalDisk
  readonly ending: AbortSignal
  /** A program is not loaded while a checkpoint is written. Both take a turn here. */
  readonly files: SerialQueue
  readonly checkpointer: Checkpointer
  readonly disks: () => DiskSet
  /** Runs a task while nothing else reads or writes a checkpoint, or replaces the instance. */
  readonly exclusive: (task: () => Promise<void>) => Promise<void>
  /** Whether a move or a hand-over is under way. */
  readonly isMoving: () => boolean
  /** Makes this the workload's instance. */
  adopt(instance: Instance | Sleeper): void
  /** Called if the program cannot be loaded. */
  onError(error: unknown): void
}

/** How long a program that only a timer or its node has woken stays awake after its last slice. */
const REST_MS = 2_000
/** The same for one that sleeps at once, and that nobody has called yet. It gives its node the time to hand it its settings. */
const UNCALLED_REST_MS = 250

/** Holds the present instance of a workload. It ends the worker of an idle program, and loads the program again when it is needed. */
export class SleepCycle {
  current: Instance | Sleeper
  readonly #parts: SleepCycleParts
  readonly #replaced = new Notifier()
  #waking: Promise<Instance> | undefined
  #timer: NodeJS.Timeout | undefined
  /** How many calls the instances were given. */
  #uses = 0
  /** When a client has last sent a request. Undefined until the program has started on this node. */
  #calledMs: number | undefined
  #wokenMs = Number.NEGATIVE_INFINITY

  constructor(first: Instance | Sleeper, parts: SleepCycleParts) {
    this.current = first
    this.#parts = parts
  }

  get sleeper(): Sleeper | undefined {
    return this.current instanceof Sleeper ? this.current : undefined
  }

  /** Undefined while the program sleeps. */
  get instance(): Instance | undefined {
    return this.current instanceof Sleeper ? undefined : this.current
  }

  get #restMs(): number {
    return Math.min(REST_MS, this.#parts.runtime.sleepAfterMs)
  }

  /** For how long the program must have had no slice. */
  get #quietMs(): number {
    return this.#calledMs === Number.NEGATIVE_INFINITY ? Math.min(UNCALLED_REST_MS, this.#restMs) : this.#restMs
  }

  /** Call this for each instance that the workload adopts. The calls that wait for one go on. */
  set(next: Instance | Sleeper): void {
    this.current = next
    clearTimeout(this.#timer)
    if (!(next instanceof Sleeper)) return this.#replaced.notify()
    const { disks } = this.#parts
    const wake = (): void => void this.#wake(next).catch(() => undefined)
    next.attach({ index: () => disks().index, append: (record) => disks().append(record), wake })
  }

  /** Call this when the present instance has begun to run. */
  start(): void {
    const { current } = this
    if (current instanceof Sleeper) {
      this.#calledMs ??= performance.now() - current.sinceMs
      return current.start(this.#restMs / 2)
    }
    if (this.#parts.runtime.sleepAfterMs === 0) return
    if (current.sleepsAtOnce) {
      this.#calledMs ??= Number.NEGATIVE_INFINITY
      this.#wokenMs = performance.now()
    }
    this.#checkIn(current, Math.min(this.#restMs, 2 * this.#quietMs))
    // A program that was idle on its former node need not stay awake here for the whole time. A new one has had no slice to count from.
    const onStats = ({ sinceMs, waitMs }: { readonly sinceMs: number; readonly waitMs: number }): void =>
      void (this.#calledMs ??= performance.now() - (waitMs > 0 ? sinceMs : 0))
    if (this.#calledMs === undefined) current.thread.call('idleness', undefined).then(onStats, () => undefined)
  }

  /** Call this for each request of a client. */
  noteCall(): void {
    this.#calledMs = performance.now()
  }

  /** Resolves with the instance, which is loaded first if the program sleeps. */
  async awake(): Promise<Instance> {
    const { current } = this
    if (!(current instanceof Sleeper)) return current
    this.#parts.runtime.wakes.hurry(this.#parts.disk.id)
    return this.#wake(current)
  }

  /** Calls the instance, and the next one if it is replaced meanwhile. A request that the program holds does not wake it again. */
  async use<Result>(call: (instance: Instance) => Promise<Result>, mayBeHeld = false): Promise<Result> {
    const { ending } = this.#parts
    ending.throwIfAborted()
    const instance = this.instance ?? (await this.awake())
    try {
      this.#uses++
      return await call(instance)
    } catch (error) {
      ending.throwIfAborted()
      if (!instance.isRetired) throw error
    }
    const waits = instance === this.current || (mayBeHeld && this.sleeper !== undefined)
    // This is not awaited, since a waiting function would keep the former instance in memory.
    return waits ? this.#replaced.wait().then(() => this.use(call, mayBeHeld)) : this.use(call, mayBeHeld)
  }

  /** Neither wakes the program nor keeps it awake. */
  async stats(): Promise<WasmStats> {
    const { current } = this
    this.#parts.ending.throwIfAborted()
    if (current instanceof Sleeper) return current.stats()
    return current.workload.stats().catch(async (error: unknown) => {
      this.#parts.ending.throwIfAborted()
      if (!current.isRetired) throw error
      if (current === this.current) await this.#replaced.wait()
      return this.stats()
    })
  }

  /**
   * Goes back to the last recorded slice.
   *
   * @param failure - The record of a failure, in case the worker could not send one.
   */
  async reload(retired: Instance, failure?: Uint8Array): Promise<void> {
    const { disk, disks, ending, runtime } = this.#parts
    await retired.close()
    if (retired !== this.current || ending.aborted) return
    const hasTrapped = failure !== undefined && !retired.thread.isFrozen
    if (hasTrapped && kindOf(disks().records.at(-1)?.data) !== RECORD_KINDS.failure) disks().append(failure)
    try {
      this.#parts.adopt(await recover(runtime, disk, disks().records))
    } catch (error) {
      this.#parts.onError(error)
    }
  }

  /** Call this when the workload ends. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#replaced.notify()
  }

  #checkIn(instance: Instance, delayMs: number): void {
    const { checkpointer, ending, exclusive, runtime } = this.#parts
    const check = async (): Promise<void> => {
      const leftMs = (this.#calledMs ?? performance.now()) + runtime.sleepAfterMs - performance.now()
      if (leftMs > 0) return this.#checkIn(instance, leftMs)
      try {
        await exclusive(() => this.#sleepIfIdle(instance))
        this.#checkIn(instance, this.#restMs)
      } catch (error) {
        if (!ending.aborted && !instance.isRetired) checkpointer.warn(error)
        this.#checkIn(instance, runtime.sleepAfterMs)
      }
    }
    if (instance !== this.current || ending.aborted) return
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void check(), Math.min(delayMs, TIMER_MS_MAX)).unref()
  }

  /** The program runs on until the last step. A request or a slice before that keeps it awake, and waits for nothing. */
  async #sleepIfIdle(instance: Instance): Promise<void> {
    const { checkpointer, disk, disks, ending, isMoving, runtime } = this.#parts
    const uses = this.#uses
    const isUnused = (): boolean =>
      instance === this.current && !instance.isRetired && uses === this.#uses && !isMoving() && !ending.aborted
    if (!isUnused()) return
    const { hasTimeOfDay, isBusy, sinceMs, waitMs } = await instance.thread.call('idleness', undefined)
    const askedMs = performance.now()
    const { index } = disks()
    // The result of an effect may come at any time, so a program that waits for one is given as long as for a call.
    const isIdle = waitMs >= runtime.sleepAfterMs && sinceMs >= (isBusy ? runtime.sleepAfterMs : this.#quietMs)
    const isStopped = instance.profile.stoppedBy !== undefined && instance.failure === null
    if (!isUnused() || !(isIdle || isStopped)) return
    const note = runtime.sleepNoteOf?.(disk.id)
    const mark: SleepMark = { outline: Buffer.from(instance.outline).toString('base64'), hasTimeOfDay, isBusy, ...(note && { note }) }
    const isStill = (): boolean => isUnused() && disks().index === index
    await checkpointer.take((state) => (state.index === index ? { ...state, asleep: mark } : state))
    try {
      // The memory is the only good copy on this node if the files were damaged while the program ran. A short run has just read them.
      if (askedMs - this.#wokenMs >= runtime.sleepAfterMs)
        for await (const _ of new MemoryDigest(runtime.hash).verify(disk.read(true))) if (!isStill()) return
    } catch (error) {
      if (isDamage(error)) instance.hasBase = false
      throw error
    }
    if (!isStill()) return
    const sleeper = new Sleeper(disk, mark, { outline: instance.outline, sinceMs: sinceMs + (isStopped ? 0 : performance.now() - askedMs) })
    // A timer may have begun a slice whose record is on its way. That slice is dropped, as in a crash, and runs again after waking.
    instance.isRetired = true
    instance.thread.onRecord = undefined
    instance.thread.whenSafe = async () => false
    instance.thread.refuseRequests(wasmError('ERR_WORKLOAD_STOPPED', `"${disk.id}" has fallen asleep; ask again`))
    this.#parts.adopt(sleeper)
    await instance.close()
  }

  #wake(sleeper: Sleeper): Promise<Instance> {
    const { disk, disks, ending, files, runtime } = this.#parts
    const load = async (): Promise<Instance> => {
      ending.throwIfAborted()
      const instance = await recover(runtime, disk, [...disks().records], { skipsCode: sleeper.hasRunHere })
      try {
        instance.outline = sleeper.outline
        await instance.thread.call('wake', sleeper.sinceMs)
        ending.throwIfAborted()
      } catch (error) {
        await instance.close()
        throw error
      }
      this.#waking = undefined
      this.#wokenMs = performance.now()
      this.#parts.adopt(instance)
      void sleeper.close()
      return instance
    }
    this.#waking ??= runtime.wakes
      .run(disk.id, () => files.run(load), ending)
      .catch((error: unknown) => {
        if (!ending.aborted) this.#parts.onError(error)
        throw ending.reason
      })
    return this.#waking
  }
}
