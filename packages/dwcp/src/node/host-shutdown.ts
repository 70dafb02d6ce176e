import { setMaxListeners } from 'node:events'
import { LinkedAbort, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { DwcpError, type HostedWorkload, type WorkloadId } from '@dwcp/interface'
import type { DrainOptions, DrainReport } from './drain-types.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeContext, Runtime } from './runtime.js'

type ShutdownParts = NodeContext & Runtime & FleetParts
type Ending = NonNullable<DrainReport['shutDown']>[number]

const POLL_MS = 50
const RETRY_MS = 250
/** A move that is cancelled has usually ended before this. */
const WARN_AT_ATTEMPT = 8
/** How much later another host may begin a shutdown of the whole cluster, and still be known to go down before anything moves. */
const SKEW_MS = 3000
/** How long the end of a guest may take after its time-out: the kill of a container's command, and the machine's last writes. */
const POWER_OFF_MS = 15_000
/** How long the group gets to record an end or a failover. It may have lost its majority, and then hears of it after the boot. */
const RECORD_MS = 3000

/**
 * Empties a draining node whose host is going down. The machines that the drain does not move are shut down in parallel, and stay wanted:
 * a replica boots them, or else this node does when it is back.
 * Nothing here waits for the group or for another node without a limit, since those may be going down too.
 */
export class HostShutdown {
  readonly #parts: ShutdownParts
  readonly #options: DrainOptions
  readonly #timeoutMs: number
  readonly #begun = new Map<HostedWorkload, Promise<Ending | undefined>>()
  readonly #pending = new Set<HostedWorkload>()
  readonly #reason: DwcpError

  constructor(parts: ShutdownParts, options: DrainOptions) {
    this.#parts = parts
    this.#options = options
    this.#timeoutMs = options.shutdownTimeoutMs ?? 0
    this.#reason = new DwcpError('ERR_MIGRATION_CANCELLED', `the host of ${parts.options.id} is shutting down`, { retryable: true })
  }

  async run(drain: () => Promise<DrainReport>): Promise<DrainReport> {
    const { clock, closing, group, logger, migrator, table, view } = this.#parts
    const { only, signal, timeoutMs = 0 } = this.#options
    using over = new LinkedAbort(signal, closing)
    setMaxListeners(0, over.signal)
    logger.info({}, 'the host is shutting down, so its machines move away or shut down')
    migrator.cancelArrivals(this.#reason)
    const mayMove = (id: WorkloadId): boolean => only === undefined || (only === 'durable' && table.isDurable(id))
    for (const machine of this.#machines()) if (!mayMove(machine.id)) this.#begin(machine, over.signal)
    if (group !== undefined && view.count('alive') > 0 && view.workloads().some(({ outlivesNode }) => outlivesNode))
      await sleepUntilAborted(clock, SKEW_MS, over.signal)
    const drainEndMs = clock.monotonicMs() + timeoutMs
    const report = await drain()
    const drainedMs = clock.monotonicMs()
    const longestMs = this.#timeoutMs + POWER_OFF_MS
    // A machine may still come by a switchover, a failover or a start that had begun before.
    while (!over.signal.aborted) {
      for (const machine of this.#machines()) this.#begin(machine, over.signal)
      const waitsForOwn = (this.#pending.size > 0 || this.#isAnyComing()) && clock.monotonicMs() < drainedMs + longestMs
      const waitsForOthers = this.#isNeeded() && clock.monotonicMs() < drainEndMs + longestMs
      if (!waitsForOwn && !waitsForOthers) break
      await sleepUntilAborted(clock, POLL_MS, over.signal)
    }
    over.signal.throwIfAborted()
    over.abort()
    return { ...report, shutDown: (await Promise.all(this.#begun.values())).filter((ending) => ending !== undefined) }
  }

  #machines(): readonly HostedWorkload[] {
    const { table } = this.#parts
    return table.names().flatMap((id) => {
      const workload = table.find(id)
      return workload?.detach !== undefined && table.stopOf(id) === 'power-off' ? [workload] : []
    })
  }

  #isAnyComing(): boolean {
    const { durable, room, survivors, table } = this.#parts
    const isComing = (id: WorkloadId): boolean => !table.find(id) && (!table.isDurable(id) || durable.current?.busy(id) !== undefined)
    return room.reserved().some((id) => survivors.outlivesNode(id) && isComing(id))
  }

  /** Whether another member that is leaving has machines whose last writes and whose ends need this node's copy or vote. */
  #isNeeded(): boolean {
    const { group, view } = this.#parts
    if (group === undefined) return false
    return view
      .workloadsOfOthers()
      .some(
        ({ durable, node, outlivesNode, status }) =>
          outlivesNode && (durable !== undefined || status === 'stopping') && view.isAlive(node) && !view.isStaying(node),
      )
  }

  #begin(machine: HostedWorkload, signal: AbortSignal): void {
    if (this.#begun.has(machine)) return
    this.#pending.add(machine)
    this.#begun.set(
      machine,
      this.#shutDown(machine, signal).finally(() => this.#pending.delete(machine)),
    )
  }

  /** @returns undefined if it has moved after all, or has failed */
  async #shutDown(machine: HostedWorkload, signal: AbortSignal): Promise<Ending | undefined> {
    const { clock, options, ownership } = this.#parts
    const { id } = machine
    using commanding = new LinkedAbort(signal)
    void this.#commandShutdown(id, commanding.signal)
    const end = await unlessAborted(signal, machine.finished).catch(() => undefined)
    commanding.abort()
    if (end === undefined) return { workload: id, outcome: 'left' }
    if (end.kind === 'moved' || end.kind === 'failed') return undefined
    const isOwn = (grant = ownership.known(id)): boolean => grant?.ended === undefined && grant?.owner === options.id
    for (let waitedMs = 0; waitedMs < RECORD_MS && isOwn(); waitedMs += POLL_MS) await sleepUntilAborted(clock, POLL_MS, signal)
    return { workload: id, outcome: end.kind === 'exited' ? 'shut down' : 'plug pulled' }
  }

  /** Repeats the command to shut down until `signal` aborts, since it is refused until a move has been cancelled. */
  async #commandShutdown(id: WorkloadId, signal: AbortSignal): Promise<void> {
    const { clock, logger, mover, wanted } = this.#parts
    const untilMs = clock.monotonicMs() + this.#timeoutMs
    for (let attempt = 1; !signal.aborted; attempt++) {
      mover.cancel(id, this.#reason)
      await wanted.shutDownForHost(id, Math.max(0, untilMs - clock.monotonicMs())).catch((error: unknown) => {
        if (attempt === WARN_AT_ATTEMPT) logger.warn({ workload: id, error }, 'the machine cannot be shut down yet; trying again')
      })
      await sleepUntilAborted(clock, RETRY_MS, signal)
    }
  }
}
