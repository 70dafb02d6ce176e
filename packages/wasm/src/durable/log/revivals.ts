import type { DwcpError } from '@dwcp/interface'
import { NOTICE_CLIENT, trapNotice } from '../../module/class-module.js'
import { failureRecord } from '../../worker/record-format.js'
import type { RequestName } from '../../worker/slice-input.js'
import type { Instance } from './instance.js'

const MAX_REVIVALS = 3
const WINDOW_MS = 60_000
const RETRY_MS = 1_000
const MAX_NOTES = 16

/** Revives failed programs. A class is revived without an order, a few times a minute, and is told what it has failed at. */
export class Revivals {
  /** The last trap of the present program, also if it was revived since. */
  lastTrap: string | undefined
  readonly #reviveInTurn: () => Promise<void>
  readonly #timesMs: number[] = []
  /** A note is kept until the class has answered it, since the next trap may undo the slice that took it. */
  readonly #notes = new Set<string>()
  #timer: NodeJS.Timeout | undefined

  /** @param reviveInTurn - Rejects while the workload is being moved or upgraded. */
  constructor(reviveInTurn: () => Promise<void>) {
    this.#reviveInTurn = reviveInTurn
  }

  /** Retires an instance that has trapped. @returns the record of the log that says so, with the requests that the slice was shown */
  noteTrap(instance: Instance, error: DwcpError, inWorker: readonly RequestName[]): Uint8Array {
    instance.isRetired = true
    this.lastTrap = error.message
    this.addNote(error.details['note'] ?? instance.currentWork?.note)
    return failureRecord(error.message, instance.currentWork?.requests ?? inWorker.slice(-instance.profile.limits.maxClients))
  }

  /** Takes the note with which a class has failed, if it has left one. */
  addNote(note: unknown): void {
    if (typeof note === 'string' && this.#notes.size < MAX_NOTES) this.#notes.add(note)
  }

  /** Call this when an instance begins to run, before any request reaches it. @param logIndex - The end of the workload's log. */
  watch(instance: Instance, logIndex: number): void {
    this.cancel()
    if (instance.failure === null) this.#notes.clear()
    if (instance.failure === null || instance.currentWork === undefined) return
    const waitMs = (this.#timesMs.at(-MAX_REVIVALS) ?? Number.NEGATIVE_INFINITY) + WINDOW_MS - performance.now()
    if (waitMs > 0) return this.#reviveAfter(waitMs)
    this.#count()
    // If the worker dies, its `ended` reports it.
    this.revive(instance, logIndex, true).catch(() => undefined)
  }

  async revive(instance: Instance, logIndex: number, isStarted: boolean): Promise<void> {
    const { thread } = instance
    this.cancel()
    instance.failure = null
    const revived = thread.call('revive', undefined)
    for (const [place, note] of [...this.#notes].entries()) {
      const notice = { client: `${NOTICE_CLIENT}${place}`, sequence: logIndex, payload: trapNotice(note) }
      thread.request(notice).then(
        () => this.#notes.delete(note),
        () => undefined,
      )
    }
    await Promise.all([revived, isStarted ? thread.call('run', undefined) : undefined])
  }

  cancel(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  #reviveAfter(waitMs: number): void {
    const timer = setTimeout(() => {
      this.#reviveInTurn().then(
        () => this.#count(),
        () => this.#timer === timer && this.#reviveAfter(RETRY_MS),
      )
    }, waitMs).unref()
    this.#timer = timer
  }

  #count(): void {
    if (this.#timesMs.push(performance.now()) > MAX_REVIVALS) this.#timesMs.shift()
  }
}
