import type { OutputGate } from '@dwcp/interface'
import { invariant } from '../invariant.js'

/**
 * Holds back the answers of a program and the frames of a machine, until each required disk has synced what led to them. That is also what
 * fences a previous owner: a replica that has taken over never syncs for it again.
 */
export class Gate implements OutputGate {
  /** It is `new` until the replicas of the epoch are required. What waits at a gate that is `shut` is rejected only when that closes. */
  #state: 'new' | 'open' | 'shut' = 'new'
  /** Set while there are too few copies for a workload that waits for them. */
  #isHeld = false
  #closed: { readonly reason: unknown } | undefined
  readonly #required = new Set<string>()
  readonly #synced = new Map<string, number>()
  /** What waits, by its index, ascending. */
  readonly #waiting = new Map<number, PromiseWithResolvers<void>>()
  #askedIndex = -1
  #passedIndex = -1
  readonly #onProgress: () => void

  /** @param onProgress - Called whenever `safeIndex` may have grown. */
  constructor(onProgress: () => void = () => undefined) {
    this.#onProgress = onProgress
  }

  get isOpen(): boolean {
    return this.#state === 'open'
  }

  get safeIndex(): number {
    let index = this.isOpen && !this.#isHeld ? Number.POSITIVE_INFINITY : -1
    for (const disk of this.#required) index = Math.min(index, this.#synced.get(disk) ?? -1)
    return index
  }

  pass(index: number): Promise<void> | undefined {
    if (this.#closed !== undefined) return Promise.reject(this.#closed.reason)
    invariant(index >= this.#askedIndex, 'answers reach the gate in their order')
    this.#askedIndex = index
    if (index <= this.safeIndex) return void (this.#passedIndex = index)
    const waiting = this.#waiting.get(index) ?? Promise.withResolvers<void>()
    this.#waiting.set(index, waiting)
    return waiting.promise
  }

  synced(disk: string, index: number): void {
    this.#synced.set(disk, index)
    this.#release()
  }

  isRequired(disk: string): boolean {
    return this.#required.has(disk)
  }

  require(disk: string): void {
    this.#required.add(disk)
  }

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

  open(): void {
    if (this.#state !== 'new') return
    this.#state = 'open'
    this.#release()
  }

  /** Lets nothing pass any more. */
  shut(): void {
    this.#state = 'shut'
  }

  close(reason: unknown): void {
    this.#closed ??= { reason }
    for (const { reject } of this.#waiting.values()) reject(reason)
    this.#waiting.clear()
  }

  #release(): void {
    const safeIndex = this.safeIndex
    for (const [index, { resolve }] of this.#waiting) {
      if (index > safeIndex) break
      this.#waiting.delete(index)
      this.#passedIndex = index
      resolve()
    }
    this.#onProgress()
  }
}
