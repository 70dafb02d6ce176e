import { setTimeout as sleep } from 'node:timers/promises'
import { sleepUntilAborted } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineFiles } from './machine-files.js'
import type { Qmp } from './qmp.js'

/** A throttled guest is paused for a share of each such period. */
const THROTTLE_PERIOD_MS = 50
const POLL_MS = 2
const MIGRATION_OVER: readonly (string | undefined)[] = [undefined, 'none', 'completed', 'failed', 'cancelled']

/** The pauses that one export causes. They are written down first, so that a restarted node can undo them. */
export class GuestPause {
  /** Whether the guest ran before the export paused it. One that its user has paused stays so, here and on the target. */
  wasRunning = true
  readonly #qmp: Qmp
  readonly #files: MachineFiles
  readonly #run: string
  readonly #throttleEnd = new AbortController()
  #marked: Promise<void> | undefined
  #throttleRatio = 0
  #throttling: Promise<void> | undefined

  constructor(qmp: Qmp, files: MachineFiles, run: string) {
    this.#qmp = qmp
    this.#files = files
    this.#run = run
  }

  /** Looks whether the guest runs, unless it may have been paused for the migration already. */
  async look(): Promise<void> {
    const status = this.#marked === undefined ? await this.#qmp.status() : 'finish-migrate'
    if (status !== 'finish-migrate') this.wasRunning = status === 'running' || status === 'suspended'
  }

  /** Records that the guest is about to be paused, or that QEMU has paused it. */
  mark(): Promise<void> {
    this.#marked ??= this.look().then(() => this.#files.writeMark({ disks: 'leaving', run: this.#run, isToRun: this.wasRunning }))
    return this.#marked
  }

  async stop(): Promise<void> {
    await this.mark()
    await this.endThrottle()
    await this.#qmp.call('stop')
  }

  /**
   * Pauses the guest for this share of its time from now on. QEMU's own auto-converge is not used: from 9.2 on, it freezes the
   * guest and the monitor while the stream is not read.
   */
  throttle(ratio: number): void {
    this.#throttleRatio = ratio
    const { signal } = this.#throttleEnd
    const run = async (): Promise<void> => {
      await this.mark()
      while (!signal.aborted && this.wasRunning) {
        const pausedMs = this.#throttleRatio * THROTTLE_PERIOD_MS
        if (pausedMs > 0) {
          await this.#qmp.call('stop')
          await sleepUntilAborted(systemClock, pausedMs, signal)
          if (!signal.aborted) await this.#qmp.call('cont')
        }
        await sleepUntilAborted(systemClock, THROTTLE_PERIOD_MS - pausedMs, signal)
      }
    }
    // This fails when QEMU has ended or has stopped the guest by itself, and the export notices both.
    if (ratio > 0) this.#throttling ??= run().catch(() => undefined)
  }

  async endThrottle(): Promise<void> {
    this.#throttleEnd.abort()
    await this.#throttling
  }
}

/** Cancels QEMU's migration, and lets the guest run if the mark says that it was paused for one, or if it has never been started. */
export async function letGuestRun(qmp: Qmp, files: MachineFiles): Promise<void> {
  const isMigrating = async (): Promise<boolean> => {
    const { status } = await qmp.query(v.object({ status: v.optional(v.string()) }), 'query-migrate')
    return !MIGRATION_OVER.includes(status) || (await qmp.status()) === 'finish-migrate'
  }
  await qmp.call('migrate_cancel')
  while (await isMigrating()) await sleep(POLL_MS)
  const [mark, status] = await Promise.all([files.readMark(), qmp.status()])
  if (mark?.isToRun ?? status === 'prelaunch') await startGuest(qmp)
  // QEMU refuses to migrate a guest again that it has left in this state, and only running leads out of it.
  else if (status === 'postmigrate') await Promise.all([qmp.call('cont'), qmp.call('stop')])
}

/** Lets the guest run, and has it announce its network cards, so that switches learn where it is. */
export async function startGuest(qmp: Qmp): Promise<void> {
  await Promise.all([qmp.call('cont'), qmp.call('announce-self', { initial: 50, max: 550, rounds: 5, step: 100 })])
}
