import { type FSWatcher, watch } from 'node:fs'
import { LatestQueue } from '@dwcp/base'
import { type Clock, systemClock } from '@dwcp/interface'

/** A network file system does not report the changes of other hosts, so a directory that is watched is still polled this often. */
const WATCHED_POLL_MS = 5000

interface ChangeSource {
  readonly directory: string
  readonly clock: Clock
  readonly pollMs: number
  readonly poll: () => void
}

/**
 * Sends each value to every open iteration. A slow reader gets only the latest value of each key, so its queue is never longer than the
 * number of keys. While anyone is listening, `poll` is called when the directory changes, or each `pollMs` where that is not reported.
 */
export class ChangeStreams<T> {
  readonly #open = new Set<LatestQueue<T>>()
  readonly #source: ChangeSource
  #watcher: FSWatcher | undefined
  #timer: Disposable | undefined
  #isClosed = false

  constructor(source: ChangeSource) {
    this.#source = source
  }

  send(key: string, value: T): void {
    for (const stream of this.#open) stream.push(key, value)
  }

  /** Gives the values that are sent after the iteration has begun, until the loop is left or {@link ChangeStreams.close} is called. */
  listen(): AsyncIterable<T> {
    return {
      [Symbol.asyncIterator]: () => {
        const stream = new LatestQueue<T>(() => this.#open.delete(stream) && this.#open.size === 0 && this.#stop())
        if (this.#isClosed) stream.end()
        else this.#open.add(stream)
        if (this.#timer === undefined && !this.#isClosed) this.#start()
        return stream
      },
    }
  }

  close(): void {
    this.#isClosed = true
    this.#stop()
    for (const stream of [...this.#open]) stream.end()
  }

  #start(): void {
    this.#watcher = this.#watch()
    // The file may have changed since it was last read.
    this.#pollAfter(this.#source.pollMs)
  }

  #stop(): void {
    this.#timer?.[Symbol.dispose]()
    this.#watcher?.close()
    this.#timer = this.#watcher = undefined
  }

  /** On Windows a watch would keep the directory from being renamed, and a clock of the caller's own should decide when things happen. */
  #watch(): FSWatcher | undefined {
    const { clock, directory, poll } = this.#source
    if (process.platform !== 'linux' || clock.after !== systemClock.after) return undefined
    try {
      return watch(directory, { persistent: false }, poll).on('error', () => (this.#watcher = undefined))
    } catch {
      // The user's limit on watches may be reached.
      return undefined
    }
  }

  #pollAfter(delayMs: number): void {
    const { clock, poll, pollMs } = this.#source
    this.#timer = clock.after(delayMs, () => {
      this.#pollAfter(this.#watcher === undefined ? pollMs : WATCHED_POLL_MS)
      poll()
    })
  }
}
