import { Deferred, invariant } from '@dwcp/base'
import type { LogRecord } from '@dwcp/interface'

const MAX_UNSAFE_BYTES = 4 << 20
const MAX_UNSAFE_RECORDS = 1000

/** Holds answers back until their records are safe: synced by this node's disk and by every other disk that is required. */
export class Gate {
  readonly #required = new Set<string>()
  readonly #synced = new Map<string, number>()
  readonly #waiting = new Map<number, Deferred>()
  readonly #unsafe: LogRecord[] = []
  readonly #onProgress: () => void
  #syncedHere = -1
  #askedIndex = -1
  #passedIndex = -1
  #isHeld = false
  #closed: Error | undefined
  unsafeBytes = 0

  constructor(onProgress: () => void) {
    this.#onProgress = onProgress
  }

  /** Whether the program has run so far ahead of the disks that it should pause. */
  get isFull(): boolean {
    return this.unsafeBytes >= MAX_UNSAFE_BYTES || this.#unsafe.length >= MAX_UNSAFE_RECORDS
  }

  add(record: LogRecord): void {
    this.#unsafe.push(record)
    this.unsafeBytes += record.data.length
  }

  /** Resolves when the log is safe up to `index`, which is never lower than in the call before. */
  pass(index: number): Promise<void> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed)
    invariant(index >= this.#askedIndex, 'answers reach the gate in their order')
    this.#askedIndex = index
    if (index <= this.safeIndex) {
      this.#passedIndex = index
      return Promise.resolve()
    }
    const waiting = this.#waiting.get(index) ?? new Deferred()
    this.#waiting.set(index, waiting)
    return waiting.promise
  }

  /** @param disk - Undefined for this node's disk. */
  synced(disk: string | undefined, index: number): void {
    if (disk === undefined) this.#syncedHere = index
    else this.#synced.set(disk, index)
    this.#release()
  }

  isRequired(disk: string): boolean {
    return this.#required.has(disk)
  }

  require(disk: string): void {
    this.#required.add(disk)
  }

  /** Call this before a disk is reported as caught up. */
  checkCaughtUp(disk: string): void {
    invariant(this.#required.has(disk), 'answers wait for a disk that has caught up')
    invariant((this.#synced.get(disk) ?? -1) >= this.#passedIndex, 'a disk that has caught up has each answer that has gone out')
  }

  forget(disk: string): void {
    this.#required.delete(disk)
    this.#synced.delete(disk)
    this.#release()
  }

  hold(isHeld: boolean): void {
    this.#isHeld = isHeld
    this.#release()
  }

  close(reason: Error): void {
    this.#closed ??= reason
    for (const { reject } of this.#waiting.values()) reject(reason)
    this.#waiting.clear()
  }

  /** The last record that all required disks have, or -1 while that is not known. */
  get safeIndex(): number {
    let index = this.#isHeld ? -1 : this.#syncedHere
    for (const disk of this.#required) index = Math.min(index, this.#synced.get(disk) ?? -1)
    return index
  }

  #release(): void {
    const safe = this.safeIndex
    for (const [index, { resolve }] of this.#waiting) {
      if (index > safe) break
      this.#waiting.delete(index)
      this.#passedIndex = index
      resolve()
    }
    for (const { data } of this.#unsafe.splice(0, this.#unsafe.findLastIndex(({ index }) => index <= safe) + 1))
      this.unsafeBytes -= data.length
    this.#onProgress()
  }
}
