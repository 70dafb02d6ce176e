import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { isRecord, messageOf, unlessAborted, withoutUndefined } from '@dwcp/base'
import { type Address, DwcpError, type HostedWorkload, isDwcpError, type NodeId, olderMessages, type WorkloadId } from '@dwcp/interface'
import type { MigrateOptions, MigrationReport, PrefetchOptions, PrefetchReport } from '@dwcp/migration'
import type { Reputation } from '@dwcp/security/reputation'
import * as v from 'valibot'
import { keepingOf, keptSettings, requireKeeping } from '../durable/keeping.js'
import { usesV3 } from '../flags/flags.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { Epoch, type FleetRequest, type Needs, type RunRequest } from '../fleet/fleet-messages.js'
import type { NodeMigrationReport, PlacementChoice } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { type Launch, type Launches, specOf } from '../fleet/launches.js'
import { whyUnable } from '../fleet/node-filter.js'
import type { Publisher } from '../fleet/publisher.js'
import { checkLabels, checkResources, NO_NEEDS, noRoom, whyUnfit, withKind } from '../fleet/room.js'
import { reworded, whyNoLink } from '../fleet/why-unreachable.js'
import type { WorkloadNames } from '../fleet/workload-names.js'
import { isOfImage, MACHINE_KIND } from '../kinds/machines.js'
import { parseSpec, type Runnable } from '../kinds/run-spec.js'
import { NEWS_WAIT_MS } from '../limits.js'
import { setBounded } from '../links/bounded-map.js'
import { parseAddress } from '../links/peer-directory.js'
import { membersOf } from '../membership/group-members.js'
import { chooseKeepers } from '../scheduling/choose-keepers.js'
import type { MigrationTargets } from '../scheduling/migration-targets.js'
import type { PlacementRequest } from '../scheduling/workload-placer.js'
import { freeName, nameTaken } from '../workloads/free-name.js'
import { stoppedByOf } from '../workloads/stopped.js'
import type { WorkloadStatus } from '../workloads/workload-table.js'
import type { FleetDisks } from './fleet-disks.js'
import type { RunOptions, StartedWorkload } from './node-options.js'
import { type NodeContext, type Runtime, requireAllowed } from './runtime.js'

export interface SchedulerParts extends NodeContext, Runtime {
  readonly view: FleetView
  readonly publisher: Publisher
  readonly calls: FleetCalls
  readonly names: WorkloadNames
  readonly reputation: Reputation
  readonly launches: Launches
  readonly disks: FleetDisks
  readonly targets: MigrationTargets
}

/** Without any demand, `auto` would never see a node fill up. */
const AUTO_DEMAND = { cpuMilli: 100, memoryBytes: 64 << 20 }
const GREETING_WAIT_MS = 5_000
/** After these errors it is certain that a node has not taken the workload, so the next best one may. */
const REFUSALS: readonly unknown[] = ['ERR_CORE_NO_ROOM', 'ERR_CORE_DENIED', 'ERR_CORE_NO_MEMBER', 'ERR_MIGRATION_REFUSED']

/** Starts and moves workloads: here, on a node that the caller names, or on the best one. */
export class Scheduler {
  readonly #parts: SchedulerParts
  readonly #self: NodeId
  /** The nodes that were sent a workload, and have not said whether they started it. */
  readonly #inDoubt = new Map<WorkloadId, NodeId>()

  constructor(parts: SchedulerParts) {
    this.#parts = parts
    this.#self = parts.options.id
  }

  async run(what: Runnable, options: RunOptions & Pick<Launch, 'onBehalfOf'>): Promise<StartedWorkload> {
    const { disks, kinds, view } = this.#parts
    const { kind, image, fields, id: defaultId } = parseSpec(what)
    const { id = defaultId, on, seed, demand, nodeLabels, durable = false, signal, onBehalfOf } = options
    signal?.throwIfAborted()
    const isAuto = this.#isAuto(on)
    const { domain = isAuto ? 'any' : undefined } = options
    const needs = {
      demand: checkResources(demand, isAuto && demand === undefined ? AUTO_DEMAND : NO_NEEDS.demand, 'demand'),
      nodeLabels: checkLabels(nodeLabels, 'nodeLabels'),
      ...withoutUndefined({ domain }),
    }
    const given: Launch = {
      workload: id ?? `w-${randomUUID()}`,
      needs: withKind(needs, kind),
      fields: { ...fields, ...withoutUndefined({ seed }), ...(kind === MACHINE_KIND && options.durable === false && { isDurable: false }) },
      ...withoutUndefined({ image, onBehalfOf }),
      ...((kind === MACHINE_KIND || kinds.find(kind)?.disks) && { hasDisks: true }),
    }
    if (durable !== false) kinds.requireCapability(kind, 'durable')
    // Another node may have what this one lacks.
    const inspecting = this.#inspect(given)
    const launch = await inspecting.catch(() => given)
    const home = await disks.homeOf(launch, isAuto ? undefined : on)
    const target = home === undefined || (on === undefined && home === this.#self) ? on : home
    if ((target ?? this.#self) === this.#self) await inspecting
    // Nodes that know each other only as peers could always use the same names, and programs rely on that.
    const asksFleet = on !== undefined || (id !== undefined && [this.#self, ...view.alive()].some((node) => view.metadata(node)?.hasJoined))
    const start = async (each: Launch): Promise<StartedWorkload> => {
      await this.#settleDoubt(each.workload, signal)
      if (home !== undefined && target === home && target !== on)
        return {
          ...(await this.#runOn(home, each, signal)),
          placement: { node: home, reason: `${home} has its newest disks`, refused: {} },
        }
      if (on !== undefined) return this.#runOn(on, each, signal)
      await this.#requireDomain(each, this.#self)
      return this.#runHere(each, asksFleet, signal)
    }
    if (durable === false) return start(launch)
    if (id === undefined) throw new RangeError('a durable workload needs an id, by which it is found after a restart')
    const { runDurable } = await import('./durable-run.js')
    return runDurable(this.#parts, { launch, options: durable === true ? {} : withoutUndefined({ ...durable }), asksFleet, signal, start })
  }

  /** Starts a workload for another node. @returns its epoch */
  async runFor(from: NodeId, request: RunRequest, signal: AbortSignal | undefined): Promise<number> {
    const { launches, publisher, room } = this.#parts
    room.takeExpected(request.workload, from)
    const { epoch } = await launches.receive(request, async (launch) => this.#runHere(await this.#inspectOrRefuse(launch), true, signal))
    publisher.publish()
    return epoch
  }

  async #runOn(on: NodeId, launch: Launch, signal: AbortSignal | undefined): Promise<StartedWorkload> {
    const { view } = this.#parts
    const { workload } = launch
    const runOn = async (node: NodeId): Promise<WorkloadStatus> => {
      await this.#requireDomain(launch, node)
      if (node !== this.#self) await requireAllowed(this.#parts, workload, node, signal)
      return node === this.#self ? this.#runHere(await this.#inspectOrRefuse(launch), true, signal) : this.#runThere(node, launch, signal)
    }
    if (this.#isAuto(on)) return this.#onBestNode(launch, new Map(), runOn)
    const member = view.nodes().find((node) => node.id === on)
    if (member === undefined) throw this.unknownNode(on)
    const why = whyUnfit(member) ?? whyUnable(member.kinds, launch.needs)
    if (why !== undefined) throw noRoom(workload, { [on]: why })
    if (!member.isSelf) this.#parts.group?.requireMember(on)
    return runOn(on)
  }

  async migrate(workload: WorkloadId, to: NodeId | Address, options: MigrateOptions): Promise<NodeMigrationReport> {
    if (this.#isAuto(to)) return this.moveAway(workload, options)
    return this.#onOrOff(workload, options, async (here, each) => this.#migrateTo(here, await this.peerAt(to, options.signal), each))
  }

  async prefetch(workload: WorkloadId, to: NodeId | Address, options: PrefetchOptions): Promise<PrefetchReport> {
    const here = this.localWorkload(workload)
    const target = await this.peerAt(to, options.signal)
    await this.#requireTarget(workload, target)
    return this.#parts.migrator.prefetch(here, target, options)
  }

  /** Finds the name of a node that is given by its name or its address. */
  async peerAt(to: NodeId | Address, signal: AbortSignal | undefined): Promise<NodeId> {
    const { network, view } = this.#parts
    // A node without gossip may be known only from what another member has published.
    const listed = typeof to === 'string' && network.peers.lookup(to).length === 0 ? view.nodes().find(({ id }) => id === to) : undefined
    if (listed?.address && !listed.isSelf) network.peers.set(listed.id, listed.address)
    if (typeof to === 'string' && (to === this.#self || network.peers.lookup(to).length > 0)) return to
    if (typeof to === 'string' && !to.includes(':')) {
      const remedy = ['give its address as host:port', ...this.#parts.targets.hints(to)].join(', or ')
      throw new DwcpError('ERR_CORE_ADDRESS', `${this.#self} knows no node "${to}": ${remedy}`)
    }
    return network.resolve(typeof to === 'string' ? parseAddress(to) : to, signal)
  }

  /**
   * Moves a workload to the best other node that has not `failed`. Its keepers come first, since no further copy is needed then.
   * With `staysTrusted`, it is treated as if it demanded the trusted domain.
   */
  async moveAway(
    workload: WorkloadId,
    options: MigrateOptions,
    { failed = new Map(), staysTrusted = false }: { readonly failed?: ReadonlyMap<NodeId, string>; readonly staysTrusted?: boolean } = {},
  ): Promise<NodeMigrationReport> {
    return this.#onOrOff(workload, options, (here, each) => this.#moveAway(here, each, failed, staysTrusted))
  }

  /** Calls `move` with a workload of this node, which is opened for that if it is off. */
  #onOrOff(
    workload: WorkloadId,
    options: MigrateOptions,
    move: (here: HostedWorkload, options: MigrateOptions) => Promise<NodeMigrationReport>,
  ): Promise<NodeMigrationReport> {
    const { signal } = options
    return this.#parts.disks.whileOpen(workload, { open: (launch) => this.#runHere(launch, true, signal), signal }, async (isOff) => {
      const here = this.localWorkload(workload)
      if (isOff) return move(here, { ...options, exceedDowntime: true })
      const condition = stoppedByOf(here) ? 'stopped' : here.condition?.name
      return { ...(await move(here, options)), ...withoutUndefined({ condition }) }
    })
  }

  async #moveAway(
    here: HostedWorkload,
    options: MigrateOptions,
    failed: ReadonlyMap<NodeId, string>,
    staysTrusted: boolean,
  ): Promise<NodeMigrationReport> {
    const { domains, ownership, room } = this.#parts
    const workload = here.id
    const { demand, ...rest } = room.needsOf(workload)
    const needs = { ...rest, demand: { ...demand, memoryBytes: demand.memoryBytes || (await here.stats()).memoryBytes } }
    const moveTo = async (node: NodeId): Promise<MigrationReport> => {
      const why = staysTrusted ? await domains.whyNotTrusted(node) : undefined
      if (why !== undefined) throw noRoom(workload, { [node]: why })
      return this.#migrateTo(here, node, options, true)
    }
    const task = { workload, needs, from: this.#self, keepers: ownership.known(workload)?.keepers }
    const report = await this.#onBestNode(task, new Map([...failed, [this.#self, 'it runs the workload now']]), moveTo)
    await this.awaitNews(workload, report.to)
    return report
  }

  /** The other members that could keep a copy of a workload and take it over, the best first. */
  keeperCandidates(workload: WorkloadId): readonly NodeId[] {
    const { domains, group, ownership, room, rules, view } = this.#parts
    const members = group === undefined ? [] : membersOf(group.group)
    const needs = room.needsOf(workload)
    const isAllowed = (node: NodeId): boolean =>
      members.includes(node) &&
      (needs.kind === MACHINE_KIND ? view.supports(node, 'durable-machines') && !domains.isUntrusted(node) : true) &&
      (needs.domain !== 'trusted' || domains.isTrusted(node))
    const nodes = view.nodes().filter(({ id }) => isAllowed(id) && rules.whyNotOn(workload, id) === undefined)
    return chooseKeepers(nodes, needs, ownership.allKnown(), ownership.known(workload)?.keepers)
  }

  /** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
  localWorkload(workload: WorkloadId): HostedWorkload {
    const { table, view } = this.#parts
    const found = table.findLoaded(workload)
    if (found !== undefined) return found
    const there = table.location(workload)?.owner ?? view.holders(workload)[0]?.node
    const hint = there === undefined ? `it runs ${table.names().join(', ') || 'none'}` : `it is on ${there}`
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${workload} on node ${this.#self}: ${hint}`, {
      details: { workload },
    })
  }

  /** Raises the demand to the memory that the driver names. @throws why this node cannot run the workload */
  async #inspect(launch: Launch): Promise<Launch> {
    const { fields, needs, workload } = launch
    const driver = this.#parts.kinds.require(needs.kind)
    const { memoryBytes = 0, hasDisks = true } = (await driver.inspect?.({ ...fields, id: workload })) ?? {}
    return {
      ...launch,
      ...(driver.disks && { hasDisks }),
      needs: { ...needs, demand: { ...needs.demand, memoryBytes: Math.max(memoryBytes, needs.demand.memoryBytes) } },
    }
  }

  #inspectOrRefuse(launch: Launch): Promise<Launch> {
    return this.#inspect(launch).catch((error: unknown) => Promise.reject(noRoom(launch.workload, { [this.#self]: messageOf(error) })))
  }

  /** @throws `ERR_CORE_NO_ROOM` if the workload demands the trusted domain, and `node` is not in it. */
  async #requireDomain({ needs, workload }: Pick<Launch, 'needs' | 'workload'>, node: NodeId): Promise<void> {
    const why = needs.domain === 'trusted' ? await this.#parts.domains.whyNotTrusted(node) : undefined
    if (why !== undefined) throw noRoom(workload, { [node]: why })
  }

  #isAuto(target: NodeId | Address | undefined): boolean {
    return target === 'auto' && this.#self !== target && this.#parts.network.peers.lookup(target).length === 0
  }

  unknownNode(node: NodeId): DwcpError {
    const known = [this.#self, ...this.#parts.view.alive()].slice(0, 20).join(', ')
    return new DwcpError('ERR_CORE_UNKNOWN_NODE', `the fleet has no node named ${node}: choose auto or a name such as ${known}`, {
      details: { node },
    })
  }

  /** Tries the nodes from the best to the worst. Each checks its room itself, since what is known of it here may be a moment old. */
  async #onBestNode<T>(
    task: Pick<PlacementRequest, 'from' | 'keepers' | 'workload'> & { readonly needs: Needs },
    refused: Map<NodeId, string>,
    attempt: (node: NodeId) => Promise<T>,
  ): Promise<T & { readonly placement: PlacementChoice }> {
    const { flags, group, rules, view } = this.#parts
    const { chooseNode } = await import('../scheduling/choose-node.js')
    const serviceOf = (workload: WorkloadId): string => rules.specOf(workload) ?? workload.replace(/~\d+$/, '')
    const placesOf = (service: string): (readonly [WorkloadId, NodeId])[] =>
      view.workloads().flatMap(({ id, migration, node }) => (serviceOf(id) === service ? [[id, migration?.to ?? node] as const] : []))
    const options = { isV3: usesV3(flags.status.flags, 'placement', this.#self), links: view.links(), placesOf }
    const request = { ...task, service: serviceOf(task.workload) }
    const ruledOut = (id: NodeId): string | undefined => {
      if (group !== undefined) return membersOf(group.group).includes(id) ? undefined : 'it is not in the group'
      return view.metadata(id)?.isInGroup ? 'it is in a group' : undefined
    }
    // Ends when `chooseNode` throws at the latest, since each turn rules out a node.
    for (;;) {
      const placement = chooseNode(options, request, view.nodes(), (id) => refused.get(id) ?? ruledOut(id))
      try {
        return { ...(await attempt(placement.node)), placement }
      } catch (error) {
        if (!isDwcpError(error) || !REFUSALS.includes(error.code)) throw error
        refused.set(placement.node, reasonIn(error, placement.node))
      }
    }
  }

  async #runHere(launch: Launch, asksFleet: boolean, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    const { closing, crashRecovery, disks, durable, group, kinds, migrator, names, ownership, room, survivors, table } = this.#parts
    const { workload, needs } = launch
    if (launch.durable !== undefined) kinds.requireCapability(needs.kind, 'durable')
    await unlessAborted(signal, Promise.resolve(group?.recovered ?? crashRecovery?.nameSettled(workload)))
    // A workload that is off is opened only to leave, so it needs neither room nor the right to be here.
    if (!launch.isOff) await requireAllowed(this.#parts, workload, this.#self, signal)
    closing.throwIfAborted()
    await table.endIfFinished(workload)
    await disks.freeName(launch)
    if (group === undefined) await freeName(workload, { self: this.#self, migrator, ownership })
    if (table.has(workload) || migrator.arrival(workload)) throw nameTaken(workload, `it is on ${this.#self}; end it there`)
    // In a group, the log decides who has a name.
    return names.claim(workload, group === undefined ? { asksFleet } : undefined, async () => {
      signal?.throwIfAborted()
      const driver = kinds.require(needs.kind)
      const kept = await keptSettings(launch, driver, group !== undefined)
      const make = await disks.maker(keepingOf(driver) ? { ...launch, fields: { ...launch.fields, durable: kept } } : launch, driver)
      if (launch.isOff) room.restore(workload, needs)
      else room.reserve(workload, needs)
      if (survivors.outlivesNode(workload)) await survivors.save()
      if (kept !== undefined) await (await durable.open()).beginKept(workload, make)
      else if (launch.durable === undefined) await table.begin(make)
      else await durable.begin(specOf(launch), launch.durable)
      return table.status(workload)
    })
  }

  async #runThere(node: NodeId, launch: Launch, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    const { calls, launches, network, view } = this.#parts
    const { workload, needs } = launch
    if (isOfImage(launch.fields)) this.#requireImages(workload, node)
    if (needs.kind === MACHINE_KIND && launch.durable !== undefined) requireKeeping(view, node, workload)
    await this.#ask(node, { kind: 'expect', workload, needs }, signal)
    const call = (request: RunRequest): Promise<unknown> =>
      calls.call(node, request, signal).catch((error: unknown) => {
        if (signal?.aborted || isDwcpError(error, 'ERR_CORE_NO_ANSWER')) setBounded(this.#inDoubt, workload, node)
        throw error
      })
    const epoch = v.parse(Epoch, await launches.send(launch, { to: node, isPlain: !view.supports(node, 'images'), signal }, call))
    await this.awaitNews(workload, node)
    const address = network.peers.lookup(node)[0]
    return { id: workload, state: 'running', epoch, owner: node, ...withoutUndefined({ address, kind: needs.kind }) }
  }

  async #settleDoubt(workload: WorkloadId, signal: AbortSignal | undefined): Promise<void> {
    const node = this.#inDoubt.get(workload)
    if (node === undefined) return
    const epoch = await this.#parts.calls.call(node, { kind: 'find', workload, isStarting: true }, signal).catch((cause: unknown) => {
      signal?.throwIfAborted()
      throw nameTaken(workload, `it was sent to ${node}, which does not say whether it runs there; wait for ${node}`, cause)
    })
    if (v.is(Epoch, epoch)) throw nameTaken(workload, `it is on ${node}; end it there`)
    this.#inDoubt.delete(workload)
  }

  /** Asks a node whether it can take a workload. Nothing has been sent to it yet, so its silence counts as a refusal. */
  async #ask(node: NodeId, question: FleetRequest & { readonly workload: WorkloadId }, signal: AbortSignal | undefined): Promise<void> {
    await this.#parts.calls.call(node, question, signal).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_CORE_NO_ANSWER')) throw error
      throw noRoom(question.workload, { [node]: whyNoLink(this.#parts.view, this.#self, node) ?? 'it does not answer' })
    })
  }

  /** Refuses a node that may not get the workload's state. */
  async #requireTarget(workload: WorkloadId, target: NodeId): Promise<void> {
    const { group, network, reputation, room, table, view } = this.#parts
    group?.requireMember(target)
    if (room.needsOf(workload).kind === MACHINE_KIND && table.isDurable(workload)) requireKeeping(view, target, workload)
    if (reputation.isExcluded(target)) throw noRoom(workload, { [target]: 'it is excluded' })
    if (this.#parts.disks.local.records().some(({ fields, id }) => id === workload && isOfImage(fields)))
      this.#requireImages(workload, target)
    if (table.find(workload)?.network && view.isAlive(target) && !view.supports(target, 'machine-ports'))
      throw noRoom(workload, { [target]: 'it is too old to run machines with "ports"' })
    await requireAllowed(this.#parts, workload, target)
    network.links.use(target, 'state')
    await this.#requireDomain({ workload, needs: room.needsOf(workload) }, target)
  }

  #requireImages(workload: WorkloadId, node: NodeId): void {
    const { view } = this.#parts
    if (view.isAlive(node) && !view.supports(node, 'machine-images')) throw noRoom(workload, { [node]: 'it is too old to run images' })
  }

  async #migrateTo(workload: HostedWorkload, target: NodeId, options: MigrateOptions, asksFirst = false): Promise<MigrationReport> {
    const { calls, closing, counter, migrator, network, progress, publisher, room, view } = this.#parts
    await this.#requireTarget(workload.id, target)
    const uses = this.#parts.table.programs.usesOf(workload.id)
    if (uses.length > 0 && target !== this.#self && view.supports(target, 'effect-checks'))
      await this.#ask(target, { kind: 'effects', workload: workload.id, uses }, options.signal)
    const needs = room.needsOf(workload.id)
    if (asksFirst || !isDeepStrictEqual(needs, NO_NEEDS)) {
      // Only a node's greeting tells whether it understands the question.
      const { fleet, greetings } = network
      const isKnown = (): boolean => target === this.#self || view.isMember(target) || greetings.fleets.has(target)
      if (!isKnown()) greetings.dial(target)
      await view.until(isKnown, GREETING_WAIT_MS)
      if (needs.domain === 'trusted' && target !== this.#self) {
        // Only its record tells whether the node would keep the demand.
        await view.until(() => view.isMember(target), GREETING_WAIT_MS)
        const why = whyUnable(view.metadata(target)?.kinds, needs)
        if (why !== undefined) throw noRoom(workload.id, { [target]: why })
      }
      if (view.isMember(target) || greetings.fleets.get(target) === fleet)
        await this.#ask(target, { kind: 'expect', workload: workload.id, needs }, options.signal)
    }
    closing.throwIfAborted()
    return counter.migration({ workload: workload.id, to: target, signal: options.signal }, async ({ phases, trace }) => {
      if (trace !== undefined && view.isAlive(target) && view.supports(target, 'traces'))
        await calls.call(target, { kind: 'trace', workload: workload.id, trace }, options.signal).catch(() => undefined)
      return migrator
        .migrate(workload, target, {
          ...options,
          onProgress: (now) => {
            if (phases.at(-1)?.phase !== now.phase) phases.push({ phase: now.phase, startMs: performance.now() })
            progress.set(workload, now)
            publisher.publishSoon()
            options.onProgress?.(now)
          },
        })
        .catch((error: unknown) => {
          if (isDwcpError(error, 'ERR_MIGRATION_UNANSWERED')) throw reworded(error, whyNoLink(view, this.#self, target))
          // The driver of machines speaks of files and of "the target", and does not know the name of its node.
          if (needs.kind !== MACHINE_KIND || !isDwcpError(error, 'ERR_MIGRATION_REFUSED')) throw error
          throw reworded(error, `the target ${target} refuses ${workload.id}: ${error.message}`)
        })
    })
  }

  /** Waits a moment for the fleet's news that a workload runs on a node. */
  async awaitNews(workload: WorkloadId, node: NodeId): Promise<void> {
    const { view } = this.#parts
    await view.until(() => !view.isMember(node) || view.holders(workload).some((holder) => holder.node === node), NEWS_WAIT_MS)
  }
}

/** The reason of a refusal, without the words with which {@link noRoom} has introduced it. */
const reasonIn = ({ details: { refused }, message }: DwcpError, node: NodeId): string => {
  const why = isRecord(refused) ? refused[node] : undefined
  return typeof why === 'string' ? why : olderMessages.whyNoRoom(message, node)
}
