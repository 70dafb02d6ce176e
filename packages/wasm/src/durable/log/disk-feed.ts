import { setImmediate } from 'node:timers/promises'
import { Notifier, unlessAborted } from '@dwcp/base'
import type { LogRecord } from '@dwcp/interface'
import { firstBatch } from './log-records.js'

interface DiskFeedOptions {
  append(records: readonly LogRecord[]): Promise<void>
  onSynced(index: number): void
  onError(error: unknown): void
}

/** Writes records to one disk in order. All that come during one write go into the next, so that they share a sync. */
export class DiskFeed {
  readonly #options: DiskFeedOptions
  readonly #stopped = new AbortController()
  readonly #progress = new Notifier()
  #waiting: LogRecord[] | undefined
  #isWriting = false
  /** Whether the last write had several records, or others came during it. */
  #isBusy = false
  #synced = -1

  constructor(options: DiskFeedOptions) {
    this.#options = options
  }

  get signal(): AbortSignal {
    return this.#stopped.signal
  }

  get isLive(): boolean {
    return this.#waiting !== undefined
  }

  /** Begins with a disk that has everything up to `index`, and lacks `records`. */
  begin(index: number, records: readonly LogRecord[]): void {
    this.signal.throwIfAborted()
    this.#waiting = [...records]
    this.advance(index)
    void this.#write()
  }

  push(record: LogRecord): void {
    this.#waiting?.push(record)
    if (!this.#isWriting) void this.#write()
  }

  /** Notes that the disk has everything up to `index`. */
  advance(index: number): void {
    if (this.signal.aborted || index <= this.#synced) return
    this.#synced = index
    this.#options.onSynced(index)
    this.#progress.notify()
  }

  async reach(index: number): Promise<void> {
    this.signal.throwIfAborted()
    while (this.#synced < index) await unlessAborted(this.signal, this.#progress.wait())
  }

  stop(reason: unknown): void {
    this.#waiting = undefined
    this.#stopped.abort(reason)
  }

  fail(error: unknown): void {
    if (this.signal.aborted) return
    this.stop(error)
    this.#options.onError(error)
  }

  async #write(): Promise<void> {
    this.#isWriting = true
    try {
      while (this.#waiting !== undefined && this.#waiting.length > 0) {
        // More records are likely to be read in this turn of the event loop, and join the batch.
        if (this.#isBusy) await setImmediate()
        if (this.signal.aborted) return
        const batch = firstBatch(this.#waiting)
        this.#waiting.splice(0, batch.length)
        await this.#options.append(batch)
        this.#isBusy = batch.length > 1 || Boolean(this.#waiting?.length)
        this.advance(batch.at(-1)?.index ?? -1)
      }
    } catch (error) {
      this.fail(error)
    } finally {
      this.#isWriting = false
    }
  }
}
