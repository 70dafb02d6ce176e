import { LinkedAbort, unlessAborted } from '@dwcp/base'
import { createPrecopyPolicy, type Departure, type FleetMigrateOptions } from '@dwcp/core/internal'
import { DwcpError, type MessageTransport, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Parts } from '../parts.js'
import { type Attempt, encodeRecords, type Manifest, noAnswer, STEP_TIMEOUT_MS, sendMessage, stepLimit } from './messages.js'

/** What is sent, and to which border node. */
interface Route {
  readonly workload: WorkloadId
  readonly attempt: Attempt
  readonly departure: Departure
  readonly transport: MessageTransport
  readonly to: NodeId
  readonly signal: AbortSignal
}

/** The defaults of a migration within a fleet. */
const DOWNTIME_MS = 100
const MAX_ROUNDS = 30
/** The assumed time for stopping the program and for one write to each cluster's store, which each pause includes. */
const FIXED_PAUSE_MS = 20
const BATCH_BYTES = 4 << 20
/** How long the target may read nothing before the pause. It does so while it copies a checkpoint to its keepers. */
const COPY_TIMEOUT_MS = 120_000

/** Sends one workload to one border node of another cluster: first while it runs, and then the rest while it is paused. */
export class Shipment {
  sentBytes = 0
  readonly #parts: Parts
  readonly #route: Route
  #sentRecords = 0
  /** The records that were taken from the log and not sent yet. */
  #backlog: readonly Uint8Array[] = []

  constructor(parts: Parts, route: Route) {
    this.#parts = parts
    this.#route = route
  }

  /** Brings the target's copy close behind the workload, which runs on. @throws `ERR_MIGRATION_NOT_CONVERGING` */
  async precopy({ program, ...papers }: Manifest, options: FleetMigrateOptions): Promise<void> {
    const { attempt, departure, signal } = this.#route
    await this.#send([{ kind: 'admit', attempt: attempt.id, papers, durable: departure.durable }, [program]])
    await departure.send((bytes) => this.#send([{ kind: 'checkpoint', attempt: attempt.id }, bytes]), signal)
    await this.#catchUp(options)
    signal.throwIfAborted()
  }

  /** Pauses the workload, records the offer, and sends the last records. Resolves when the target has taken the workload. */
  async offer(): Promise<void> {
    const { control, node } = this.#parts
    const { attempt, departure, workload } = this.#route
    await departure.stop()
    const last = [...this.#backlog, ...departure.take()]
    using limit = stepLimit(this.#parts)
    const [isOffered] = await unlessAborted(limit.signal, Promise.all([control.handOvers.offer(workload, attempt), departure.safe()]))
    // A keeper that takes over after this check finds the hold. One that has done so before may have answered since.
    const grant = await unlessAborted(limit.signal, node.ownership.current(workload))
    if (!isOffered || grant?.epoch !== departure.epoch || grant.ended !== undefined)
      throw new Error(`${workload} has left ${node.id} meanwhile`)
    await this.#sendRecords(last, true)
  }

  /** Sends the log in rounds, until the engine's policy says that the pause would be short enough. */
  async #catchUp({ downtimeMs, exceedDowntime = false }: FleetMigrateOptions): Promise<void> {
    const { departure, workload } = this.#route
    const rttMs = await this.#sendRound([])
    const decide = createPrecopyPolicy({
      // Clusters may be far apart. So without a given downtime, the default is only an aim, and their distance does not count against it.
      downtimeMs: downtimeMs ?? DOWNTIME_MS + 2 * rttMs,
      exceedDowntime: exceedDowntime || downtimeMs === undefined,
      maxRounds: MAX_ROUNDS,
      fixedPauseMs: FIXED_PAUSE_MS,
      isLog: true,
    })
    this.#backlog = departure.take()
    // Repeats until the policy ends it, at most MAX_ROUNDS times.
    for (;;) {
      const roundBytes = bytesOf(this.#backlog)
      const roundMs = await this.#sendRound(this.#backlog)
      this.#backlog = departure.take()
      const remainingBytes = bytesOf(this.#backlog)
      const dirtyBytesPerSecond = (1000 * remainingBytes) / Math.max(1, roundMs)
      const decision = decide({ remainingBytes, dirtyBytesPerSecond, roundBytes, roundMs, rttMs, slowerRatio: 1 })
      if (decision.action === 'stop') return
      if (decision.action === 'give-up') throw new DwcpError('ERR_MIGRATION_NOT_CONVERGING', decision.reason, { details: { workload } })
      await departure.throttle(decision.throttleRatio)
    }
  }

  /** @returns how long the target took to receive and replay the records. */
  async #sendRound(records: readonly Uint8Array[]): Promise<number> {
    const { clock } = this.#parts
    const startMs = clock.monotonicMs()
    await this.#sendRecords(records, false)
    return clock.monotonicMs() - startMs
  }

  async #sendRecords(records: readonly Uint8Array[], areLast: boolean): Promise<void> {
    let from = 0
    do {
      let to = from
      for (let bytes = 0; to < records.length && bytes < BATCH_BYTES; to++) bytes += records[to]?.length ?? 0
      const isLast = areLast && to === records.length
      const message = { kind: 'records', attempt: this.#route.attempt.id, first: this.#sentRecords, isLast } as const
      await this.#send([message, [encodeRecords(records.slice(from, to))]], areLast ? STEP_TIMEOUT_MS : COPY_TIMEOUT_MS)
      this.#sentRecords += to - from
      from = to
    } while (from < records.length)
  }

  async #send(sent: Parameters<typeof sendMessage>[2], timeoutMs = COPY_TIMEOUT_MS): Promise<void> {
    const { signal, to, transport } = this.#route
    using limit = new LinkedAbort(this.#parts.closing, signal)
    const onProgress = limit.abortIfStalled(this.#parts.clock, timeoutMs, () => noAnswer(timeoutMs))
    this.sentBytes += await sendMessage(transport, to, sent, { signal: limit.signal, onProgress })
  }
}

const bytesOf = (records: readonly Uint8Array[]): number => records.reduce((sum, { length }) => sum + length, 0)
