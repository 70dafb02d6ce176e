import { wasmError } from '../../errors.js'
import type { CheckpointSink } from '../log/checkpoint-copies.js'
import type { DiskSet } from '../log/disk-set.js'
import type { LogShipping } from '../log/durable-types.js'
import type { Instance } from '../log/instance.js'

interface ShippingOptions {
  readonly ending: AbortSignal
  /** Runs a task while no checkpoint is taken. */
  exclusive(task: () => Promise<void>): Promise<void>
  lend(sink: CheckpointSink, signal: AbortSignal | undefined): Promise<void>
  onStop(): void
  resume(): Promise<void>
}

/** A record holds up to 100 ms of work, and a worker that is silent for long is ended. */
const REPLAY_RECORDS = 16

/** Either end of a hand-over. It holds for one instance, so a trap ends it. */
export class Shipping implements LogShipping {
  readonly #loading: Promise<Instance>
  readonly #disks: DiskSet
  readonly #options: ShippingOptions
  /** Undefined while a sleeper is being loaded. */
  #instance: Instance | undefined
  #unsent: ReturnType<DiskSet['follow']> | undefined
  #behindCheckpoint: readonly Uint8Array[] = []

  constructor(loading: Promise<Instance>, disks: DiskSet, options: ShippingOptions) {
    this.#loading = loading
    // If it cannot be loaded, the workload ends, and each method says so.
    loading.then((instance) => (this.#instance = instance)).catch(() => undefined)
    this.#disks = disks
    this.#options = options
  }

  async send(sink: CheckpointSink, signal?: AbortSignal): Promise<void> {
    await this.#loading
    return this.#options.lend((bytes) => {
      this.#checkHealthy()
      this.#behindCheckpoint = this.#disks.records.map(({ data }) => data)
      this.#unsent = this.#disks.follow()
      return sink(bytes)
    }, signal)
  }

  take(): readonly Uint8Array[] {
    this.#checkHealthy()
    const records = [...this.#behindCheckpoint, ...(this.#unsent?.take() ?? []).map(({ data }) => data)]
    this.#behindCheckpoint = []
    return records
  }

  async throttle(ratio: number): Promise<void> {
    return (await this.#loading).thread.call('throttle', ratio)
  }

  async stop(): Promise<void> {
    const { thread, workload } = await this.#loading
    // The answers of the last slices arrive before the other requests are refused, so that their clients need not ask the copy.
    await thread.call('stop', undefined)
    await workload.stop(this.#options.ending)
    this.#options.onStop()
  }

  safe(): Promise<void> {
    return this.#disks.safe()
  }

  replay(records: readonly Uint8Array[]): Promise<void> {
    return this.#options.exclusive(async () => {
      const instance = await this.#loading
      for (let first = 0; first < records.length; first += REPLAY_RECORDS) {
        const batch = records.slice(first, first + REPLAY_RECORDS)
        await instance.thread.call('replay', batch)
        // The worker counts only the records that it has made itself.
        instance.startIndex += batch.length
        for (const data of batch) this.#disks.append(data)
      }
    })
  }

  async resume(): Promise<void> {
    this.#unsent?.[Symbol.dispose]()
    // An instance that has trapped is gone, and so is its throttle.
    this.throttle(0).catch(() => undefined)
    await this.#options.resume()
  }

  #checkHealthy(): void {
    this.#options.ending.throwIfAborted()
    if (this.#instance === undefined) return
    const { failure, isRetired, workload } = this.#instance
    if (isRetired || failure !== null) throw wasmError('ERR_WORKLOAD_TRAPPED', `"${workload.id}" has failed, and cannot be handed over now`)
  }
}
