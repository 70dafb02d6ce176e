import { setTimeout as sleep } from 'node:timers/promises'
import { SerialQueue, sleepUntilAborted } from '@dwcp/base'
import { systemClock, type Workload } from '@dwcp/interface'
import * as v from 'valibot'
import { MIGRATION_OVER } from '../../disks/movable.js'
import { type Drive, readDrives } from '../../disks/open-drives.js'
import { StopLog } from '../../disks/stop-log.js'
import type { MachineFiles } from '../machine-files.js'
import type { QemuProcess } from '../qemu-process.js'
import type { Qmp } from '../qmp.js'
import { GuestProcessors } from './guest-processors.js'

/** A throttled guest is paused for a share of each such period. */
const THROTTLE_PERIOD_MS = 50
const POLL_MS = 2
/** The run states in which nobody has paused the guest. One that a full disk has stopped may find room on its target. */
const MEANT_TO_RUN = ['running', 'suspended', 'io-error']
/** An unused object that QEMU has while the throttle has stopped the guest. It tells a restarted node so, and cannot outlive the guest. */
const THROTTLED = { 'qom-type': 'throttle-group', id: 'dwcp-throttled' }

const Migration = v.object({ status: v.optional(v.string()) })

/** The pauses that one export causes. Each is recorded first, so that a restarted node can undo it. */
export class GuestPause {
  /** Whether the guest would run if the export did not pause it. One that its user has paused stays so, here and on the target. */
  wasRunning = true
  readonly #qmp: Qmp
  readonly #files: MachineFiles
  readonly #run: string
  readonly #beforeLastStop: (() => void) | undefined
  readonly #log: StopLog
  readonly #processors: GuestProcessors
  /** A look would misjudge a stop or a start that is under way. */
  readonly #turns = new SerialQueue()
  readonly #throttleEnd = new AbortController()
  readonly #closing = new AbortController()
  #markedToRun: boolean | undefined
  #throttleRatio = 0
  /** Ends when the throttle, or the hold before the last stop, has let the guest's processors go. */
  #throttling: Promise<void> | undefined
  /** Where QEMU's log ended when the guest was last seen to run. Undefined before the first look. */
  #logPosition: number | undefined
  /** The stops since then that were not its user's. */
  #ownStops = 0
  /** When the present stop was ordered. QEMU halts the guest at once, but answers only when it has flushed the disks. */
  #haltedAtMs: number | undefined
  /** When QEMU announced the present stop, whoever caused it. */
  #announcedAtMs: number | undefined
  #throttled = { stops: 0, totalMs: 0 }
  readonly #listeners: Readonly<Record<string, (data: Readonly<Record<string, unknown>>) => void>> = {
    STOP: () => void (this.#announcedAtMs = performance.now()),
    RESUME: () => void (this.#announcedAtMs = undefined),
    BLOCK_IO_ERROR: ({ action }) => void (action === 'stop' && this.#ownStops++),
  }

  /** @param beforeLastStop - Called just before the guest is stopped for its hand-over. */
  constructor(qemu: QemuProcess, files: MachineFiles, run: string, beforeLastStop?: () => void) {
    const { qmp } = qemu
    this.#beforeLastStop = beforeLastStop
    this.#processors = new GuestProcessors(qemu)
    this.#qmp = qmp
    this.#files = files
    this.#run = run
    this.#log = new StopLog(qmp, files)
    for (const [event, listener] of Object.entries(this.#listeners)) qmp.events.on(event, listener)
  }

  get standstill(): Workload['standstill'] {
    const sinceMs = this.#haltedAtMs ?? (this.wasRunning ? this.#announcedAtMs : undefined)
    return { stoppedForMs: sinceMs === undefined ? 0 : performance.now() - sinceMs, throttled: this.#throttled }
  }

  /** Looks whether the user has paused the guest, or has let it run. */
  async look(): Promise<void> {
    await this.#turns.run(() => this.#look())
  }

  /** Records that the guest is about to be paused for its hand-over, or that QEMU has paused it for that. */
  async mark(): Promise<void> {
    await this.look()
    if (this.#markedToRun === this.wasRunning) return
    this.#markedToRun = this.wasRunning
    await this.#files.writeMark({ disks: 'leaving', run: this.#run, isToRun: this.wasRunning })
  }

  /**
   * Begins the last pause. Under KVM, the guest's clock goes on until its state is saved only if QEMU's migration stops it. So its
   * processors are held until QEMU does that. Under emulation each stop halts the clock, and QEMU needs the processors for each pass.
   *
   * @param allowSwitchover - Lets QEMU stop the guest. Absent if QEMU does not wait for that.
   */
  async stop(allowSwitchover?: () => void): Promise<void> {
    const isForQemu = allowSwitchover !== undefined && (await this.#processors.areUnderKvm())
    // The throttle goes on while the mark is synced, and may find meanwhile that the user has paused the guest.
    await this.mark()
    await this.endThrottle()
    await this.mark()
    this.#beforeLastStop?.()
    if (this.#haltedAtMs !== undefined) return
    const held = isForQemu && this.wasRunning ? await this.#processors.hold() : undefined
    if (held === undefined) return void (await this.#turns.run(() => this.#halt()))
    this.#haltedAtMs = performance.now()
    // This fails when QEMU has ended, which the export notices.
    this.#throttling = this.#holdUntilStop(held).catch(() => undefined)
    allowSwitchover?.()
  }

  /**
   * Pauses the guest for this share of its time from now on, by holding its processors, or else by `stop`. QEMU's own auto-converge is
   * not used: from 9.2 on, it freezes the guest and the monitor while the stream is not read.
   */
  throttle(ratio: number): void {
    this.#throttleRatio = ratio
    const { signal } = this.#throttleEnd
    const run = async (): Promise<void> => {
      while (!signal.aborted) {
        const pausedMs = this.#throttleRatio * THROTTLE_PERIOD_MS
        if (pausedMs > 0) await this.#pauseFor(pausedMs, signal)
        await sleepUntilAborted(systemClock, THROTTLE_PERIOD_MS - (this.wasRunning ? pausedMs : 0), signal)
      }
    }
    // This fails when QEMU has ended or has stopped the guest by itself, and the export notices both.
    if (ratio > 0) this.#throttling ??= run().catch(() => undefined)
  }

  /** Does the work while the guest stands still, and its writes have reached the disks. */
  async during(work: () => Promise<void>): Promise<void> {
    const isHeld = await this.#turns.run(() => this.#beginStop())
    try {
      await work()
    } finally {
      if (isHeld) await this.#turns.run(() => this.#letGo())
    }
  }

  /** A guest that the throttle has stopped stays so. Held processors go on. */
  async endThrottle(): Promise<void> {
    this.#throttleEnd.abort()
    await this.#throttling
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.endThrottle()
    for (const [event, listener] of Object.entries(this.#listeners)) this.#qmp.events.off(event, listener)
    if (this.#logPosition !== undefined) await this.#log.trace(false)
  }

  /** @returns the run state */
  async #look(): Promise<string> {
    if (this.#logPosition === undefined) await this.#log.trace(true)
    const { position } = this.#log
    const since = (this.#logPosition ??= position)
    const stopsBefore = this.#log.stopsSince(since)
    const status = await this.#qmp.status()
    if (MEANT_TO_RUN.includes(status)) [this.wasRunning, this.#logPosition, this.#ownStops] = [true, position, 0]
    // QEMU enters this state by a stop of its own.
    else if (status === 'finish-migrate') this.wasRunning &&= this.#log.stopsSince(since) - 1 <= this.#ownStops
    else this.wasRunning &&= this.#haltedAtMs !== undefined && stopsBefore <= this.#ownStops
    return status
  }

  async #pauseFor(pausedMs: number, signal: AbortSignal): Promise<void> {
    // The guest would run on during a look, so one is taken only if it may be stopped.
    const isRunning = this.wasRunning && this.#announcedAtMs === undefined
    if (!isRunning && (await this.#turns.run(() => this.#look())) !== 'running') return
    const held = await this.#processors.hold()
    if (held === undefined) return this.during(() => sleepUntilAborted(systemClock, pausedMs, signal).then(() => undefined))
    const sinceMs = performance.now()
    await sleepUntilAborted(systemClock, pausedMs, signal)
    await held[Symbol.asyncDispose]()
    this.#countStop(sinceMs)
  }

  async #holdUntilStop(held: AsyncDisposable): Promise<void> {
    const { signal } = this.#closing
    if (!(await this.#processors.holdUntilStop(held, signal)) && !signal.aborted) await this.#halt()
  }

  #countStop(sinceMs: number): void {
    const { stops, totalMs } = this.#throttled
    this.#throttled = { stops: stops + 1, totalMs: totalMs + performance.now() - sinceMs }
  }

  #halt(): Promise<unknown> {
    this.#haltedAtMs ??= performance.now()
    this.#ownStops++
    return this.#qmp.call('stop')
  }

  /** Begins a stop that is not the last. @returns false if the guest does not run anyway */
  async #beginStop(): Promise<boolean> {
    if ((await this.#look()) !== 'running' || this.#throttleEnd.signal.aborted) return false
    await Promise.all([this.#qmp.call('object-add', THROTTLED), this.#halt()])
    return true
  }

  /** Ends such a stop, unless it has become the last pause. The guest stays stopped if its user has ordered that meanwhile. */
  async #letGo(): Promise<void> {
    const status = await this.#look()
    if (this.wasRunning && status !== 'running') {
      if (status === 'finish-migrate' || this.#throttleEnd.signal.aborted) return
      await this.#qmp.call('cont')
      const hasOtherStop = this.#log.stopsSince(this.#logPosition ?? 0) > this.#ownStops
      // An order that came between the look and the start has been undone, so it is given again.
      if (hasOtherStop && (await this.#qmp.status()) === 'running') await this.#qmp.call('stop')
    }
    this.#countStop(this.#haltedAtMs ?? 0)
    this.#haltedAtMs = undefined
    await this.#qmp.call('object-del', { id: THROTTLED.id })
  }
}

/** Cancels the driver's migration, and lets the guest run if it was paused for one, or if it has never been started. */
export async function letGuestRun(qmp: Qmp, files: MachineFiles): Promise<void> {
  const isMigrating = async (): Promise<boolean> => {
    const { status } = await qmp.query(Migration, 'query-migrate')
    return !MIGRATION_OVER.includes(status) || (await qmp.status()) === 'finish-migrate'
  }
  const [capabilities, objects] = await Promise.all([
    qmp.query(v.array(v.object({ capability: v.string(), state: v.boolean() })), 'query-migrate-capabilities'),
    qmp.query(v.array(v.object({ name: v.string() })), 'qom-list', { path: '/objects' }),
  ])
  // Each export sets this capability, and it is cleared below. A migration without it is the user's, such as one into a file.
  const hasExported = capabilities.some(({ capability, state }) => state && capability === 'pause-before-switchover')
  if (hasExported) {
    await qmp.call('migrate_cancel')
    while (await isMigrating()) await sleep(POLL_MS)
  }
  const isThrottled = objects.some(({ name }) => name === THROTTLED.id)
  const [mark, status] = await Promise.all([files.readMark(), qmp.status()])
  if (mark?.isToRun ?? (isThrottled || status === 'prelaunch')) await startGuest(qmp)
  else if (mark?.disks === 'arrived') await saveFlash(qmp)
  // QEMU refuses to migrate a guest again that it has left in this state, and only running leads out of it.
  else if (hasExported && status === 'postmigrate') await runForAMoment(qmp)
  if (isThrottled) await qmp.call('object-del', { id: THROTTLED.id })
  const exported = capabilities.filter(({ capability }) =>
    ['pause-before-switchover', 'return-path', 'switchover-ack'].includes(capability),
  )
  if (hasExported) await qmp.setCapabilities(Object.fromEntries(exported.map(({ capability }) => [capability, false])))
}

/** Lets the guest run, and has it announce its network cards, so that switches learn where it is. */
export async function startGuest(qmp: Qmp): Promise<void> {
  await Promise.all([qmp.call('cont'), qmp.call('announce-self', { initial: 50, max: 550, rounds: 5, step: 100 })])
}

/** Has QEMU write the UEFI variables of a guest that has arrived paused to their file. It does that only when the guest starts. */
export async function saveFlash(qmp: Qmp): Promise<void> {
  const drives = await readDrives(qmp, { disks: [] })
  if (drives.some(({ isReadOnly, kind }) => kind === 'flash' && !isReadOnly)) await runForAMoment(qmp)
}

/**
 * Makes a QEMU before 10.0 take over the drives of a guest that has arrived paused. It aborts if it has to hand on one that it has never
 * taken over. The disks need none of this, since the arrival has written to them.
 */
export async function activateDrives(qmp: Qmp, drives: readonly Drive[]): Promise<void> {
  if (drives.every(({ isActive, kind }) => kind === 'disk' || isActive !== undefined)) return
  const [migration, status] = await Promise.all([qmp.query(Migration, 'query-migrate'), qmp.status()])
  if (migration.status === 'completed' && !MEANT_TO_RUN.includes(status)) await runForAMoment(qmp)
}

async function runForAMoment(qmp: Qmp): Promise<void> {
  await Promise.all([qmp.call('cont'), qmp.call('stop')])
}
