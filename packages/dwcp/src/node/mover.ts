import { isDeepStrictEqual } from 'node:util'
import { disposable, LinkedAbort, sleep, withoutUndefined } from '@dwcp/base'
import { type Address, DwcpError, type HostedWorkload, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { MigrateOptions, MigrationReport, PrefetchOptions, PrefetchReport } from '@dwcp/migration'
import type { Reputation } from '@dwcp/security/reputation'
import type { FleetMigrationReport, NodeMigrationReport, PlacementChoice } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Publisher } from '../fleet/publisher.js'
import { NO_NEEDS, noRoom } from '../fleet/room.js'
import { reworded, whyNoLink } from '../fleet/why-unreachable.js'
import { parseAddress } from '../links/peer-directory.js'
import { type MigrationTargets, requireMove } from '../scheduling/migration-targets.js'
import { type ComparisonParts, compareOff, compareRunning, compareUnlessPrepared } from './compare-before-move.js'
import type { NodeContext, Runtime } from './runtime.js'
import type { Scheduler } from './scheduler.js'
import type { Starter } from './starter.js'

interface MoverParts
  extends ComparisonParts,
    Pick<NodeContext, 'closing' | 'counter' | 'group' | 'kinds' | 'network' | 'room'>,
    Pick<Runtime, 'migrator' | 'ownership' | 'progress' | 'table'> {
  readonly scheduler: Scheduler
  readonly starter: Pick<Starter, 'open'>
  readonly targets: MigrationTargets
  readonly view: FleetView
  readonly publisher: Publisher
  readonly reputation: Reputation
}

interface MoveOptions extends MigrateOptions {
  /** Is awaited before anything is sent to a node. */
  readonly onTarget?: (target: NodeId) => Promise<void>
}

interface MoveAwayOptions {
  readonly failed?: ReadonlyMap<NodeId, string>
  readonly toUntrusted?: boolean
  /** Whether the caller has compared the copies, or has no time for that. */
  readonly skipsComparison?: boolean
}

const GREETING_WAIT_MS = 5_000
/** These conditions are faults of the host that a workload leaves. */
const ENDED_BY_A_MOVE: ReadonlySet<string | undefined> = new Set(['disk-error', 'off-lan'])
/** A machine that has just started is recorded as running about a second later. */
const START_RECORDED = { pollMs: 50, polls: 100 } as const

/** Moves the workloads of this node: to a node that the caller names, or to the best one. */
export class Mover {
  readonly #parts: MoverParts
  readonly #self: NodeId
  readonly #moves = new Set<{ readonly workload: WorkloadId; readonly abort: AbortController }>()

  constructor(self: NodeId, parts: MoverParts) {
    this.#self = self
    this.#parts = parts
  }

  async migrate(workload: WorkloadId, to: NodeId | Address, options: MoveOptions): Promise<NodeMigrationReport> {
    if (this.#parts.scheduler.isAuto(to)) return this.moveAway(workload, options)
    return this.#onOrOff(workload, options, async (here, each) => this.#migrateTo(here, await this.peerAt(to, options.signal), each))
  }

  async prefetch(workload: WorkloadId, to: NodeId | Address, options: PrefetchOptions): Promise<PrefetchReport> {
    const here = this.localWorkload(workload)
    const target = await this.peerAt(to, options.signal)
    await this.#requireTarget(workload, target)
    return this.#parts.migrator.prefetch(here, target, options)
  }

  /** Gives a node a standby of a machine. The copies are compared first, since the command to move has no time for that. */
  async prepare(
    workload: WorkloadId,
    to: NodeId | Address | undefined,
    options: PrefetchOptions,
    { toUntrusted = false }: Pick<MoveAwayOptions, 'toUntrusted'> = {},
  ): Promise<FleetMigrationReport> {
    const { clock, closing, disks, ownership, scheduler, standbys, table } = this.#parts
    const startedMs = clock.monotonicMs()
    if (!table.has(workload) && disks.off().some(({ id }) => id === workload))
      throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', `the move of ${workload} cannot be prepared, since it is off: move it at once`)
    const here = this.localWorkload(workload)
    // The target stores the machine's wanted state as it is now, and a standby is not adopted if that has changed since.
    for (let polls = 0; polls < START_RECORDED.polls && (await disks.local.stored(workload))?.note.isToStart; polls++)
      await sleep(clock, START_RECORDED.pollMs, options.signal ?? closing)
    const compare = (): Promise<readonly NodeId[]> => compareRunning(this.#parts, workload, options.signal ?? closing)
    let compared: readonly NodeId[] | undefined
    const prepareOn = async (target: NodeId): Promise<FleetMigrationReport> => {
      const check = (): Promise<void> => this.#requireTarget(workload, target)
      const announce = (signal: AbortSignal): Promise<void> => check().then(() => this.#announce(workload, target, signal, true))
      await check()
      compared ??= await compare()
      const { memoryBytes } = await here.stats()
      const kept = await standbys
        .keep(here, target, { ...options, memoryBytes, compared, check, announce })
        .catch((error: unknown) => Promise.reject(this.#reworded(error, workload, target)))
      const { epoch = 0 } = ownership.known(workload) ?? {}
      return { workload, from: this.#self, to: target, epoch, totalMs: clock.monotonicMs() - startedMs, pausedMs: 0, ...kept }
    }
    if (to !== undefined && !scheduler.isAuto(to)) return prepareOn(await this.peerAt(to, options.signal))
    // A bad replica is replaced before the best node is chosen.
    compared = await compare()
    return this.#onBestNode(here, { toUntrusted }, prepareOn)
  }

  /** Finds the name of a node that is given by its name or its address. */
  async peerAt(to: NodeId | Address, signal: AbortSignal | undefined): Promise<NodeId> {
    const { network, view } = this.#parts
    // A node without gossip may be known only from what another member has published.
    const listed = typeof to === 'string' && network.peers.lookup(to).length === 0 ? view.named(to)[0] : undefined
    if (listed?.address && !listed.isSelf) network.peers.set(listed.id, listed.address)
    if (typeof to === 'string' && (to === this.#self || network.peers.lookup(to).length > 0)) return to
    if (typeof to === 'string' && !to.includes(':')) {
      const remedy = ['give its address as host:port', ...this.#parts.targets.hints(to)].join(', or ')
      throw new DwcpError('ERR_CORE_ADDRESS', `${this.#self} knows no node "${to}": ${remedy}`, {
        details: { node: to, reason: 'unknown-node' },
      })
    }
    return network.resolve(typeof to === 'string' ? parseAddress(to) : to, signal)
  }

  /**
   * Moves a workload to the best other node that has not `failed`. Its replicas come first, since no further copy is needed then. With
   * `toUntrusted`, it may leave the trusted domain unless it demands that.
   */
  async moveAway(workload: WorkloadId, options: MoveOptions, choice: MoveAwayOptions = {}): Promise<NodeMigrationReport> {
    return this.#onOrOff(workload, options, (here, each) => this.#moveAway(here, each, choice))
  }

  /** Cancels the migration of a workload as its caller could, whoever that is. */
  cancel(workload: WorkloadId, reason: unknown): void {
    for (const move of this.#moves) if (move.workload === workload) move.abort.abort(reason)
  }

  /** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
  localWorkload(workload: WorkloadId): HostedWorkload {
    const { table, view } = this.#parts
    const found = table.findLoaded(workload)
    if (found !== undefined) return found
    const there = table.location(workload)?.owner ?? view.holders(workload)[0]?.node
    const hint = there === undefined ? `it runs ${table.names().join(', ') || 'none'}` : `it is on ${there}`
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${workload} on node ${this.#self}: ${hint}`, {
      details: { workload, ...(there === undefined ? { reason: 'missing' } : { reason: 'elsewhere', owner: there }) },
    })
  }

  /** Calls `move` with a workload of this node, which is opened for that if it is off. */
  async #onOrOff(
    workload: WorkloadId,
    given: MoveOptions,
    move: (here: HostedWorkload, options: MoveOptions) => Promise<NodeMigrationReport>,
  ): Promise<NodeMigrationReport> {
    using abort = new LinkedAbort(given.signal)
    const { signal } = abort
    const options = { ...given, signal }
    const entry = { workload, abort }
    this.#moves.add(entry)
    using _listed = disposable(() => void this.#moves.delete(entry))
    await compareOff(this.#parts, workload, signal)
    return await this.#parts.disks.whileOpen(
      workload,
      { open: (launch) => this.#parts.starter.open(launch, signal), signal },
      async (isOff) => {
        const here = this.localWorkload(workload)
        if (isOff) return move(here, { ...options, exceedDowntime: true })
        const name = here.condition?.name
        const condition = here.stoppedBy ? 'stopped' : ENDED_BY_A_MOVE.has(name) ? undefined : name
        return { ...(await move(here, options)), ...withoutUndefined({ condition }) }
      },
    )
  }

  async #moveAway(here: HostedWorkload, options: MoveOptions, choice: MoveAwayOptions): Promise<NodeMigrationReport> {
    const { skipsComparison = false } = choice
    const report = await this.#onBestNode(here, choice, (node) =>
      this.#migrateTo(here, node, options, { asksFirst: true, skipsComparison }),
    )
    await this.#parts.scheduler.awaitUpdate(here.id, report.to)
    return report
  }

  async #onBestNode<Report>(
    here: HostedWorkload,
    { failed = new Map(), toUntrusted = false }: MoveAwayOptions,
    attempt: (node: NodeId) => Promise<Report>,
  ): Promise<Report & { readonly placement: PlacementChoice }> {
    const { ownership, room } = this.#parts
    const workload = here.id
    const { demand, ...rest } = room.needsOf(workload)
    const needs = { ...rest, demand: { ...demand, memoryBytes: demand.memoryBytes || (await here.stats()).memoryBytes } }
    const task = { workload, needs, from: this.#self, keepers: ownership.known(workload)?.keepers, toUntrusted }
    return this.#parts.scheduler.onBestNode(task, new Map([...failed, [this.#self, 'it runs the workload now']]), attempt)
  }

  #isInReplicaSet(workload: WorkloadId, node: NodeId): boolean {
    return this.#parts.ownership.known(workload)?.keepers?.includes(node) === true
  }

  /** Refuses a node that may not get the workload's state. */
  async #requireTarget(workload: WorkloadId, target: NodeId): Promise<void> {
    const { group, network, reputation, room } = this.#parts
    requireMove(workload, this.#self, target)
    group?.requireMember(target)
    network.olderPeers.require(target)
    if (reputation.isExcluded(target)) throw noRoom(workload, { [target]: 'it is excluded' })
    this.#parts.scheduler.requireImages(workload, target, this.#parts.disks.local.records().find(({ id }) => id === workload)?.fields)
    this.#parts.scheduler.requireBridge(workload, target, room.needsOf(workload).bridge)
    await this.#parts.scheduler.requireAllowed(workload, target)
    network.links.use(target, 'state')
    await this.#parts.scheduler.requireDomain({ workload, needs: room.needsOf(workload) }, target)
  }

  /** Tells the target what the workload needs, so that it refuses early or reserves that. */
  async #announce(workload: WorkloadId, target: NodeId, signal: AbortSignal | undefined, asksFirst: boolean): Promise<void> {
    const { network, room, view } = this.#parts
    const uses = this.#parts.table.programs.usesOf(workload)
    const needs = room.needsOf(workload)
    if (asksFirst || uses.length > 0 || !isDeepStrictEqual(needs, NO_NEEDS)) {
      // A node of another fleet would refuse the question, and only its greeting tells that.
      const { fleet, greetings } = network
      const isKnown = (): boolean => view.isMember(target) || greetings.fleets.has(target)
      if (!isKnown()) greetings.dial(target)
      await view.until(isKnown, GREETING_WAIT_MS)
      if (!view.isMember(target) && greetings.fleets.get(target) !== fleet) return
      if (uses.length > 0) await this.#parts.scheduler.ask(target, { kind: 'effects', workload, uses }, signal)
      await this.#parts.scheduler.ask(target, { kind: 'expect', workload, needs }, signal)
    }
  }

  #reworded(error: unknown, workload: WorkloadId, target: NodeId): unknown {
    const { kinds, room, view } = this.#parts
    if (isDwcpError(error, 'ERR_MIGRATION_UNANSWERED')) return reworded(error, whyNoLink(view, this.#self, target))
    // A driver with disks speaks of files and of "the target", and does not know the name of its node.
    if (kinds.find(room.needsOf(workload).kind)?.disks === undefined || !isDwcpError(error, 'ERR_MIGRATION_REFUSED')) return error
    return reworded(error, `the target ${target} refuses ${workload}: ${error.message}`)
  }

  async #migrateTo(
    workload: HostedWorkload,
    target: NodeId,
    { onTarget, ...options }: MoveOptions,
    { asksFirst = false, skipsComparison = false } = {},
  ): Promise<MigrationReport> {
    const { calls, closing, counter, migrator, progress, publisher, view } = this.#parts
    await this.#requireTarget(workload.id, target)
    // A move to a replica keeps all copies, and they are compared afterwards. Any other gives one up as soon as it has ended. The digests
    // that tell a corrupt copy from a sound one come from the last owner with that comparison, so the next move waits for it.
    const isDue = !this.#isInReplicaSet(workload.id, target) || this.#parts.durable.current?.checks.hasJustArrived(workload.id) === true
    if (!skipsComparison && isDue) await compareUnlessPrepared(this.#parts, workload.id, options.signal ?? closing)
    await this.#announce(workload.id, target, options.signal, asksFirst)
    await onTarget?.(target)
    closing.throwIfAborted()
    return counter.migration({ workload: workload.id, to: target, signal: options.signal }, async ({ phases, trace }) => {
      if (trace !== undefined && view.isAlive(target))
        await calls.call(target, { kind: 'trace', workload: workload.id, trace }, options.signal).catch(() => undefined)
      return migrator
        .migrate(workload, target, {
          ...options,
          onProgress: (now) => {
            const isNew = phases.at(-1)?.phase !== now.phase
            if (isNew) phases.push({ phase: now.phase, startMs: performance.now() })
            progress.set(workload, now)
            // Each record is signed, stored and sent, so the bytes of a phase are published only in the publisher's own time.
            if (isNew) publisher.publishSoon()
            return options.onProgress?.(now)
          },
        })
        .catch((error: unknown) => Promise.reject(this.#reworded(error, workload.id, target)))
        .then((report) => {
          this.#parts.network.joins.send(target)
          return report
        })
    })
  }
}
