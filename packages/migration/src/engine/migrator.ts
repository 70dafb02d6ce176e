import { setMaxListeners } from 'node:events'
import { callListener, checkArray, checkObject, checkString, LinkedAbort, onAbort, reportThrown, withoutUndefined } from '@dwcp/base'
import { closedError, createRequestClient } from '@dwcp/base/moves'
import {
  type Clock,
  DwcpError,
  type Grant,
  type HostedWorkload,
  type Logger,
  type MessageTransport,
  type NodeId,
  type Ownership,
  type StateCodec,
  silentLogger,
  systemClock,
  type Workload,
  type WorkloadDriver,
  type WorkloadId,
} from '@dwcp/interface'
import type { DurableArrivalTarget } from './incoming-migration.js'
import { type IncomingWorkload, openStateStream } from './incoming-migration.js'
import { type Arrival, IncomingMigrations } from './incoming-migrations.js'
import { InterruptedMigration } from './interrupted-migration.js'
import { LeftBaselines } from './left-baselines.js'
import { checkMigrateOptions, resolveLimits } from './migration-arguments.js'
import { type MigrationAdvisor, type MigrationContext, type MigrationLimits, STATE_CHANNEL } from './migration-context.js'
import type { Whereabouts } from './migration-messages.js'
import type { MigrateOptions, MigrationPhase, MigrationReport, PrefetchOptions, PrefetchReport, PreparedMove } from './migration-report.js'
import { SlotsByTarget } from './migration-slots.js'
import { OutgoingMigration } from './outgoing-migration.js'
import { sendPrefetch } from './outgoing-prefetch.js'
import { OutgoingStandby } from './outgoing-standby.js'
import { AwaitedReplies, REPLY_CHANNEL } from './replies.js'
import { askWhereabouts } from './workload-location.js'

/** The transport, codec, ownership and drivers that a migrator works with, and its limits. */
export interface MigratorOptions {
  readonly transport: MessageTransport
  readonly codec: StateCodec
  readonly ownership: Ownership
  readonly drivers: readonly WorkloadDriver[]
  /** Called when a workload has begun to run on this node. The source is told only after this has resolved. */
  readonly onArrived: (incoming: IncomingWorkload) => Promise<void>
  /**
   * Called when a migration to another node begins, at each change of its phase, and without a phase when it is over. That is also
   * called if the migration fails, or if the caller of {@link Migrator.migrate} no longer waits for it.
   */
  readonly onPhase?: (workload: WorkloadId, phase: MigrationPhase | undefined) => void
  /** Decides whether this node accepts `workload`. Throw to refuse it: the source gets the message. @defaultValue every workload */
  readonly admit?: (workload: WorkloadId, from: NodeId, arrival: Arrival) => Promise<void>
  /**
   * Gives the target for a workload whose manifest requires `durable`. Such a workload is never taken back or ended by its migration: if
   * this node owns it and has not started it, the caller must resume it from the disk. @defaultValue the target of its driver
   */
  readonly durableTarget?: (source: Grant, kind: string) => Promise<DurableArrivalTarget>
  /** Forecasts whether the last round fits into the downtime, and asks other traffic to make way for it. */
  readonly advisor?: MigrationAdvisor
  /**
   * Resolves when the link to a peer is classified, or after a short while if it is not. State is encoded only after this, because the
   * codec depends on the link.
   */
  readonly linkNamed?: (peer: NodeId) => Promise<void>
  /**
   * Whether pages go to a peer through native threads and connections of their own, where both ends and the driver can do that. It pays on
   * links that are faster than an encoder of page deltas. `isWayBack` says that the workload has come from that peer through a pipe, and
   * only a pipe can use the baseline that it has left there. `hasReplica` says that the peer has the disks of this machine, and
   * with them much of its memory, so that a pipe pays on slower links too. @defaultValue to no peer
   */
  readonly usesPipe?: (peer: NodeId, isWayBack?: boolean, hasReplica?: boolean) => boolean
  /**
   * The bytes a second that the link to a peer carries, by which a driver decides whether it is worth searching the target's files.
   * @defaultValue not known
   */
  readonly rateOf?: (peer: NodeId) => number | undefined
  readonly clock?: Clock
  readonly logger?: Logger
  readonly limits?: Partial<MigrationLimits>
}

/** Moves workloads to other nodes and accepts workloads from them. It depends only on the interfaces of `@dwcp/interface`. */
export interface Migrator extends AsyncDisposable {
  /**
   * Moves `workload`, which runs on this node, to the node `to`.
   *
   * If this rejects, the workload goes on running here, with four exceptions: `ERR_MIGRATION_OUTCOME_UNKNOWN` (the signal was aborted
   * after ownership was offered, and the target does not answer: {@link Migrator.settled} resolves when the outcome is known),
   * `ERR_MIGRATION_LOST` (the target took the workload over, and it ended there before this node learned that it ran),
   * `ERR_MIGRATION_RELEASE_FAILED` (it runs on the target, but its copy here could not be freed) and `ERR_MIGRATION_CLOSED` (this node
   * is closing). A durable workload whose target does not confirm its start has left too, with `ERR_MIGRATION_OUTCOME_UNKNOWN`.
   * @throws `ERR_MIGRATION_*`, `ERR_OWNERSHIP_*`, the transport's and the codec's errors, `signal.reason`.
   */
  migrate(workload: Workload, to: NodeId, options?: MigrateOptions): Promise<MigrationReport>
  /**
   * Gives `to` a baseline of `workload`, with the share of the link that other traffic leaves. The workload runs on, and a migration
   * of it cancels the prefetch.
   * @throws `ERR_MIGRATION_IN_PROGRESS`, `ERR_MIGRATION_CANCELLED`, `ERR_MIGRATION_REFUSED`, the transport's errors, `signal.reason`.
   */
  prefetch(workload: Workload, to: NodeId, options?: PrefetchOptions): Promise<PrefetchReport>
  /**
   * Prepares a move: `to` gets a standby of `workload`, which is kept current until `signal` aborts. A `migrate` to that node adopts it,
   * and one to another node ends it. Until then it has no phase, and counts as no migration on either node.
   * @throws `ERR_MIGRATION_UNSUPPORTED` for a kind of workload that cannot be prepared, `ERR_MIGRATION_IN_PROGRESS`
   */
  standBy(workload: Workload, to: NodeId, options?: PrefetchOptions): PreparedMove
  /** Whether this node keeps a standby of a workload of another node. */
  keepsStandby(workload: WorkloadId): boolean
  /** Ends the standbys that this node keeps, or `only` one. `why` follows the word "since". Resolves when they are freed. */
  dropStandbys(why: string, only?: WorkloadId): Promise<void>
  /**
   * Decides by the ownership record what becomes of a workload that has outlived an earlier process of this node, and resumes, releases
   * or closes it. Until then its phase is `settling`. One that was given away is kept until its new owner runs it, or is taken back.
   * @throws `ERR_MIGRATION_CLOSED`, in which case the workload is as it was.
   */
  recover(workload: HostedWorkload): Promise<void>
  /** The phase of the outgoing migration of `workload`; undefined if there is none. */
  phase(workload: WorkloadId): MigrationPhase | undefined
  /** The node to which `workload` is migrating; undefined if it is not migrating. */
  destination(workload: WorkloadId): NodeId | undefined
  /** Resolves when no outgoing migration of `workload` is in progress any more, whatever its result. */
  settled(workload: WorkloadId): Promise<void>
  /** The workloads that are migrating to this node, or only those `from` one node, and do not run here yet. */
  arriving(from?: NodeId): readonly WorkloadId[]
  /** Whether a migration from or to this node is in progress, or is being prepared. */
  isBusy(): boolean
  /**
   * Settles when the incoming migration of `workload` is over: it runs here, or this migration will never start it. Undefined if there
   * is none.
   */
  arrival(workload: WorkloadId): Promise<void> | undefined
  /** Cancels the incoming migrations, or `only` one, that have not reached their switchover. Their workloads go on running on their sources. */
  cancelArrivals(reason: unknown, only?: { readonly workload: WorkloadId; readonly from: NodeId }): void
  /**
   * Asks the node that got a workload from this one where the workload is now, or why it has ended.
   * @throws `ERR_MIGRATION_UNANSWERED`, or `ERR_MIGRATION_REFUSED` if that node cannot say.
   */
  whereabouts(given: Grant): Promise<Whereabouts>
  close(): Promise<void>
}

/** Creates a migrator. It answers its peers from now on. */
export function createMigrator(options: MigratorOptions): Migrator {
  checkObject('options', options, 'onArrived')
  const { transport, codec, ownership, drivers, advisor, linkNamed, clock = systemClock, logger = silentLogger } = options
  checkObject('transport', transport, 'send', 'receive', 'receiveObject')
  checkObject('codec', codec, 'encoder', 'decoder')
  checkObject('ownership', ownership, 'current')
  checkArray('drivers', drivers)
  const limits = resolveLimits(options.limits)
  const { self } = transport
  const outgoing = new Map<WorkloadId, OutgoingMigration | InterruptedMigration>()
  const prefetches = new Map<WorkloadId, { readonly abort: AbortController; readonly settled: Promise<unknown> }>()
  const standbys = new Map<WorkloadId, { readonly standby: OutgoingStandby; readonly migration: OutgoingMigration }>()
  const slots = new SlotsByTarget()
  const closing = new AbortController()
  // Each migration and each question adds a listener, so a large number of them is no leak.
  setMaxListeners(0, closing.signal)
  const requestClient = createRequestClient({
    transport,
    channel: 'migration',
    clock,
    answer: (_, question, principal) => incoming.answer(principal, question),
  })
  const context: MigrationContext = {
    self,
    transport,
    codec,
    ownership,
    drivers: new Map(drivers.map((driver) => [driver.kind, driver])),
    advisor,
    linkNamed,
    leftBaselines: new LeftBaselines({ clock, closing: closing.signal, codec, logger }),
    replies: new AwaitedReplies(),
    usesPipe: options.usesPipe ?? (() => false),
    rateOf: options.rateOf ?? (() => undefined),
    pipedFrom: new WeakMap(),
    requestClient,
    clock,
    logger,
    closing: closing.signal,
    limits,
  }
  const incoming = new IncomingMigrations(context, {
    onIncoming: options.onArrived,
    admit: options.admit,
    durableTarget: options.durableTarget,
    isLeaving: (workload) => outgoing.has(workload),
  })
  const receiver = transport.receiveObject(STATE_CHANNEL, (from, object) =>
    openStateStream(object, context.limits.maxFrameBytes, (migration) => incoming.find(from.nodeId, migration)),
  )

  const replyReceiver = transport.receiveObject(REPLY_CHANNEL, (from, object) =>
    context.replies.receive(from.nodeId, object, limits.maxFrameBytes),
  )
  const report = (workload: WorkloadId, phase: MigrationPhase | undefined): void => {
    callListener(
      () => options.onPhase?.(workload, phase),
      (error) => reportThrown(logger, { workload, phase, error }, 'a callback for the phases of migrations threw'),
    )
  }
  const requireIdle = (workload: WorkloadId): void => {
    if (!outgoing.has(workload)) return
    throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is already migrating; wait until that migration has ended`, {
      retryable: true,
      details: { workload },
    })
  }
  let closed: Promise<void> | undefined
  const closeAll = async (): Promise<void> => {
    const reason = closedError()
    closing.abort(reason)
    const exports = [...outgoing.values(), ...prefetches.values(), ...[...standbys.values()].map(({ migration }) => migration)]
    await Promise.allSettled([incoming.close(reason), ...exports.map(({ settled }) => settled)])
    await context.leftBaselines.close()
    for (const part of [receiver, replyReceiver, requestClient]) part[Symbol.dispose]()
  }
  const close = (): Promise<void> => {
    closed ??= closeAll()
    return closed
  }

  return {
    migrate(workload, to, migrateOptions = {}) {
      checkObject('workload', workload, 'describe', 'export')
      checkString('to', to)
      checkMigrateOptions(migrateOptions)
      const { id } = workload
      if (to === self) throw new RangeError(`${id} is on ${to} already`)
      requireIdle(id)
      return new Promise((resolve, reject) => {
        const { signal } = migrateOptions
        /** Rejects the call if the caller aborts while the outcome is unknown. The migration itself goes on. */
        const giveUp = (): void => {
          if (signal?.aborted !== true || migration.phase !== 'settling') return
          const message = `${id} was offered to ${to}, which does not answer; it runs nowhere until ${to} does, and this node keeps asking`
          reject(new DwcpError('ERR_MIGRATION_OUTCOME_UNKNOWN', message, { retryable: true, details: { workload: id, to } }))
        }
        const onPhase = (phase: MigrationPhase): void => {
          report(id, phase)
          giveUp()
        }
        const prefetch = prefetches.get(id)
        prefetch?.abort.abort(new DwcpError('ERR_MIGRATION_CANCELLED', `the prefetch has ended, since ${id} is migrating to ${to}`))
        const command = { options: migrateOptions, slots: slots.to(to), onPhase }
        const prepared = standbys.get(id)
        const adopted = prepared?.migration.to === to && prepared.migration.adopt(workload, command) ? prepared.migration : undefined
        prepared?.standby.end(`it is migrating to ${to}`, 'moved')
        const previousExport = prefetch?.settled ?? prepared?.standby.ended.promise
        const migration = adopted ?? new OutgoingMigration(context, { ...command, workload, to, previousExport })
        outgoing.set(id, migration)
        report(id, migration.phase)
        const listener = onAbort(signal, giveUp)
        const leave = (): void => {
          listener[Symbol.dispose]()
          outgoing.delete(id)
          report(id, undefined)
        }
        migration.settled.finally(leave).then(resolve, reject)
      })
    },
    async prefetch(workload, to, prefetchOptions = {}) {
      const { id } = workload
      if (to === self) throw new RangeError(`${id} is on ${to} already`)
      requireIdle(id)
      if (prefetches.has(id))
        throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${id} is being prefetched already; wait until that has ended`, {
          retryable: true,
          details: { workload: id },
        })
      using abort = new LinkedAbort(prefetchOptions.signal, closing.signal)
      const { standby } = standbys.get(id) ?? {}
      standby?.end('it gives way to a prefetch', 'gave-way')
      const send = (): Promise<PrefetchReport> => sendPrefetch(context, workload, to, { ...prefetchOptions, signal: abort.signal })
      const sent = (standby?.ended.promise.then(send) ?? send()).finally(() => prefetches.delete(id))
      prefetches.set(id, { abort, settled: sent.catch(() => undefined) })
      return await sent
    },
    standBy(workload, to, { onProgress, signal } = {}) {
      const { id } = workload
      const details = { workload: id }
      if (to === self) throw new RangeError(`${id} is on ${to} already`)
      if (workload.standBy === undefined) {
        const message = `the move of ${id} cannot be prepared, since it is no running virtual machine: move it at once, or prefetch it`
        throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', message, { details })
      }
      requireIdle(id)
      if (prefetches.has(id) || standbys.has(id))
        throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${id} is being prefetched or prepared already`, { retryable: true, details })
      const standby = new OutgoingStandby(context, id, signal)
      // Until the command to move, a standby takes no slot for which other moves would wait.
      const command = { options: withoutUndefined({ onProgress }), slots: new SlotsByTarget().to(to), onPhase: () => undefined }
      const migration = new OutgoingMigration(context, { ...command, workload, to, standby })
      // The caller learns of a failure from `ended`, or else from the `migrate` that has adopted it.
      migration.settled.catch(() => undefined)
      standbys.set(id, { standby, migration })
      return { warm: standby.warm.promise, ended: standby.ended.promise.finally(() => standbys.delete(id)) }
    },
    keepsStandby: (workload) => incoming.keepsStandby(workload),
    dropStandbys: (why, only) => incoming.dropStandbys(why, only),
    async recover(workload) {
      const { id } = workload
      requireIdle(id)
      const migration = new InterruptedMigration(context, workload)
      outgoing.set(id, migration)
      report(id, migration.phase)
      try {
        await migration.settled
      } finally {
        outgoing.delete(id)
        report(id, undefined)
      }
    },
    phase: (workload) => outgoing.get(workload)?.phase,
    destination: (workload) => outgoing.get(workload)?.to,
    settled: async (workload) => void (await outgoing.get(workload)?.settled.catch(() => undefined)),
    arriving: (from) => incoming.workloads(from),
    isBusy: () => outgoing.size > 0 || incoming.isBusy,
    arrival: (workload) => incoming.finished(workload),
    cancelArrivals: (reason, only) => incoming.cancel(reason, only),
    whereabouts: (given) => askWhereabouts(context, given),
    close,
    [Symbol.asyncDispose]: close,
  }
}
