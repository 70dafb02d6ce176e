import { disposable, every, LinkedAbort, messageOf, onAbort, sleep, unlessAborted } from '@dwcp/base'
import { type Clock, DwcpError, type HostedWorkload, isDwcpError, type Logger, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { MigrationProgress, Migrator, PrefetchOptions } from '@dwcp/migration'
import type { StandbyStatus } from '../workloads/workload-status.js'

interface StandbyParts {
  readonly migrator: Pick<Migrator, 'standBy'>
  readonly standbyMs: number
  readonly onChange: (workload: WorkloadId) => void
  readonly closing: AbortSignal
  readonly clock: Clock
  readonly logger: Logger
}

/** What a preparation asks for. Its `signal` counts only until the standby is ready. */
export interface StandbyOrder extends PrefetchOptions {
  readonly memoryBytes: number
  /** The nodes whose copies of the disks were found equal just before. */
  readonly compared: readonly NodeId[] | undefined
  /** Rejects if the target may not have the workload. It is repeated for as long as the standby lasts. */
  readonly check: () => Promise<void>
  /** Asks the target for room, each time that the state is sent anew. */
  readonly announce: (signal: AbortSignal) => Promise<void>
}

interface Entry {
  readonly workload: HostedWorkload
  readonly to: NodeId
  readonly memoryBytes: number
  readonly abort: LinkedAbort
  /** Resolves when the entry is removed, and its export is undone. */
  readonly over: PromiseWithResolvers<void>
  readonly listeners: Set<(progress: MigrationProgress) => void>
  state: StandbyStatus['state']
  ready: PromiseWithResolvers<void>
  sent: Pick<MigrationProgress, 'rawBytes' | 'wireBytes'>
  /** When it became ready, and what had been sent by then. */
  since?: { readonly atMs: number; readonly wireBytes: number }
  endsMs?: number
  compared?: { readonly keepers: readonly NodeId[]; readonly untilMs: number }
}

/** How long a standby that has given way waits before each attempt to come back. An order may take several steps. */
const RETURN_MS = 2_000
const CHECK_MS = 5_000

/** The prepared moves of this node's machines. Each is sent anew after it has given way, until it is adopted or its time is over. */
export class Standbys {
  readonly #parts: StandbyParts
  readonly #entries = new Map<WorkloadId, Entry>()

  constructor(parts: StandbyParts) {
    this.#parts = parts
  }

  status(workload: WorkloadId): StandbyStatus | undefined {
    const entry = this.#entries.get(workload)
    return entry && this.#describe(entry)
  }

  /** Whether a preparation that still lasts has lately compared the copies on just these nodes. */
  hasCompared(workload: WorkloadId, keepers: readonly NodeId[]): boolean {
    const compared = this.#entries.get(workload)?.compared
    if (compared === undefined || this.#parts.clock.monotonicMs() > compared.untilMs) return false
    return keepers.every((node) => compared.keepers.includes(node))
  }

  /** Resolves when `to` has a standby that is ready. One that it has already lasts anew, and one on another node ends. */
  async keep(workload: HostedWorkload, to: NodeId, order: StandbyOrder): Promise<Entry['sent'] & { readonly standby: StandbyStatus }> {
    const { clock, onChange, standbyMs } = this.#parts
    const { id } = workload
    const untilMs = clock.monotonicMs() + standbyMs
    await order.announce(order.signal ?? this.#parts.closing)
    // One that waits may do so for as long as its guest is paused. A new one is refused then.
    const isReplaced = (other: Entry): boolean => other.to !== to || other.state === 'waiting' || other.abort.signal.aborted
    for (let other = this.#entries.get(id); other && isReplaced(other); other = this.#entries.get(id)) {
      this.end(id, `its move to ${to} is being prepared`)
      await unlessAborted(order.signal, other.over.promise)
    }
    const former = this.#entries.get(id)
    const entry = former ?? this.#begin(workload, to, order)
    if (order.compared) entry.compared = { keepers: order.compared, untilMs }
    const listener = (progress: MigrationProgress): void => order.onProgress?.(progress)
    entry.listeners.add(listener)
    using _listening = disposable(() => void entry.listeners.delete(listener))
    using _cancel = onAbort(former ? undefined : order.signal, () => entry.abort.abort(order.signal?.reason))
    await unlessAborted(former && order.signal, entry.ready.promise)
    entry.abort.signal.throwIfAborted()
    entry.endsMs = clock.nowMs() + standbyMs
    entry.abort.abortAfter(clock, standbyMs, () => ended(id, `no move was ordered within ${standbyMs} ms`))
    onChange(id)
    return { ...entry.sent, standby: this.#describe(entry) }
  }

  /** Ends the standby of a workload, or all. `why` follows the word "since". A move that has adopted one goes on. */
  end(only: WorkloadId | undefined, why: string): void {
    for (const [id, { abort }] of this.#entries) if ((only ?? id) === id) abort.abort(ended(id, why))
  }

  #describe({ endsMs, memoryBytes, sent: { wireBytes }, since, state, to }: Entry): StandbyStatus {
    const readyMs = since && state === 'ready' ? this.#parts.clock.monotonicMs() - since.atMs : 0
    const bytesPerSecond = since && readyMs > 0 ? Math.round((1000 * (wireBytes - since.wireBytes)) / readyMs) : 0
    return { to, state, memoryBytes, wireBytes, bytesPerSecond, ...(endsMs !== undefined && { endsMs }) }
  }

  #begin(workload: HostedWorkload, to: NodeId, order: StandbyOrder): Entry {
    const { clock, closing, logger, onChange } = this.#parts
    const { id } = workload
    const abort = new LinkedAbort(closing)
    const entry: Entry = {
      workload,
      to,
      abort,
      memoryBytes: order.memoryBytes,
      over: Promise.withResolvers<void>(),
      listeners: new Set(),
      state: 'copying',
      ready: Promise.withResolvers<void>(),
      sent: { rawBytes: 0, wireBytes: 0 },
    }
    this.#entries.set(id, entry)
    void workload.finished.then(() => abort.abort(ended(id, 'it has been stopped, restored, moved or ended')))
    const checks = every(clock, CHECK_MS, () => void order.check().catch((error: unknown) => abort.abort(error)))
    this.#follow(entry, order).catch((error: unknown) => {
      abort.abort(error)
      for (const part of [checks, abort]) part[Symbol.dispose]()
      this.#entries.delete(id)
      entry.ready.promise.catch(() => undefined)
      entry.ready.reject(error)
      entry.over.resolve()
      if (entry.since !== undefined) logger.info({ workload: id, to, reason: messageOf(error) }, 'a standby has ended')
      onChange(id)
    })
    return entry
  }

  /** @throws what has ended the standby for good */
  async #follow(entry: Entry, { announce }: StandbyOrder): Promise<never> {
    const { signal } = entry.abort
    // Ends with the signal, or with any other end than that of giving way.
    for (let isReturn = false; ; isReturn = true) {
      const error = await (isReturn ? announce(signal).then(() => this.#send(entry)) : this.#send(entry)).catch((cause: unknown) => cause)
      signal.throwIfAborted()
      const isBusy = isReturn && ['ERR_MACHINE_STATE', 'ERR_MIGRATION_IN_PROGRESS'].some((code) => isDwcpError(error, code))
      if (!isBusy && !(isDwcpError(error) && error.details['reason'] === 'gave-way')) throw error
      if (entry.state === 'ready') entry.ready = Promise.withResolvers<void>()
      this.#enter(entry, 'waiting')
      await sleep(this.#parts.clock, RETURN_MS, signal)
    }
  }

  /** @returns what has ended this attempt */
  async #send(entry: Entry): Promise<unknown> {
    const { clock, migrator } = this.#parts
    const onProgress = (progress: MigrationProgress): void => {
      entry.sent = { rawBytes: progress.rawBytes, wireBytes: progress.wireBytes }
      if (entry.state === 'waiting' && progress.phase === 'copying') this.#enter(entry, 'copying')
      for (const listener of entry.listeners) listener(progress)
    }
    const move = migrator.standBy(entry.workload, entry.to, { signal: entry.abort.signal, onProgress })
    const onWarm = (): void => {
      entry.since = { atMs: clock.monotonicMs(), wireBytes: entry.sent.wireBytes }
      this.#enter(entry, 'ready')
      entry.ready.resolve()
    }
    // `ended` tells of a failure.
    await move.warm.then(onWarm, () => undefined)
    return move.ended
  }

  #enter(entry: Entry, state: Entry['state']): void {
    if (entry.state === state) return
    entry.state = state
    this.#parts.onChange(entry.workload.id)
  }
}

const ended = (workload: WorkloadId, why: string): DwcpError =>
  new DwcpError('ERR_MIGRATION_CANCELLED', `the standby of ${workload} has ended, since ${why}`, { details: { workload } })
