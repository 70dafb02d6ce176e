import { freemem, totalmem } from 'node:os'
import { memoryLimits } from '@dwcp/base'
import type { Digest, Logger } from '@dwcp/interface'
import type { WorkerThread } from './worker-thread.js'

/** A workload that has left for another node. Its worker still has the memory as it was then. */
export interface ParkedWorkload {
  readonly thread: WorkerThread
  readonly module: Uint8Array
  readonly maxMemoryBytes: number
  readonly memoryBytes: number
  /** The digest of the whole state, which the workload's new node has verified. */
  readonly digest: Digest
  /** The XXH3-128 hashes of all pages of the memory. */
  readonly hashes: Uint8Array
}

export interface ParkingOptions {
  /** The most bytes that all parked memories may have together. */
  readonly maxBytes: number
  /** How long a memory is kept, in ms. */
  readonly maxMs: number
  readonly logger: Logger
}

const LOOK_MS = 1_000
/** The host counts as short of memory if less than this share of its memory is available, or of the limit of a cgroup of this process. */
const SHORT_RATIO = 0.1

/**
 * Keeps the memories of workloads that have left, so that one which comes back brings only what has changed. They are worth less than
 * anything else in the process: the oldest are freed when another one needs the budget or a workload arrives, and all of them when the
 * host is short of memory.
 */
export class Parking {
  readonly #options: ParkingOptions
  /** The parked workloads, the oldest first. */
  readonly #parked = new Map<string, { readonly parked: ParkedWorkload; readonly sinceMs: number }>()
  #looking: NodeJS.Timeout | undefined

  constructor(options: ParkingOptions) {
    this.#options = options
  }

  /** Takes over the worker. Nobody may write to its memory any more. */
  async park(workload: string, parked: ParkedWorkload): Promise<void> {
    await this.#drop(workload, 'it was here again')
    const { maxBytes } = this.#options
    if (parked.memoryBytes > maxBytes || isMemoryShort()) return parked.thread.terminate({ kind: 'moved' })
    parked.thread.rest({ kind: 'moved' })
    this.#parked.set(workload, { parked, sinceMs: performance.now() })
    this.#looking ??= setInterval(() => this.#look(), LOOK_MS).unref()
    while (this.#bytes > maxBytes) await this.#dropOldest('another needs the budget')
  }

  /** Removes a parked workload and returns it. */
  claim(workload: string): ParkedWorkload | undefined {
    const found = this.#parked.get(workload)
    this.#forget(workload)
    return found?.parked
  }

  /** Frees `bytes` of parked memory, or all of it if there is less, for a workload that arrives. */
  async makeRoom(bytes: number): Promise<void> {
    const until = Math.max(0, this.#bytes - bytes)
    while (this.#bytes > until) await this.#dropOldest('another workload arrives')
  }

  async close(): Promise<void> {
    await Promise.all([...this.#parked.keys()].map((workload) => this.#drop(workload, 'the node closes')))
  }

  get #bytes(): number {
    let bytes = 0
    for (const { parked } of this.#parked.values()) bytes += parked.memoryBytes
    return bytes
  }

  #look(): void {
    const nowMs = performance.now()
    const isShort = isMemoryShort()
    for (const [workload, { sinceMs }] of this.#parked) {
      if (isShort || nowMs - sinceMs >= this.#options.maxMs) void this.#drop(workload, isShort ? 'memory is short' : 'it did not come back')
    }
  }

  async #dropOldest(why: string): Promise<void> {
    const [oldest] = this.#parked.keys()
    if (oldest !== undefined) await this.#drop(oldest, why)
  }

  async #drop(workload: string, why: string): Promise<void> {
    const found = this.#parked.get(workload)
    if (found === undefined) return
    this.#forget(workload)
    this.#options.logger.debug({ workload, why }, 'the kept memory of a workload that has left was freed')
    await found.parked.thread.terminate({ kind: 'moved' })
  }

  #forget(workload: string): void {
    this.#parked.delete(workload)
    if (this.#parked.size > 0) return
    clearInterval(this.#looking)
    this.#looking = undefined
  }
}

/** @param root - The folder that has `proc` and `sys`. */
export function isMemoryShort(root = '/'): boolean {
  const limits = [{ limitBytes: totalmem(), freeBytes: freemem() }, ...memoryLimits(root)]
  return limits.some(({ limitBytes, freeBytes }) => freeBytes < SHORT_RATIO * limitBytes)
}
