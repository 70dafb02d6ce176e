import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { unlessAborted, withoutUndefined } from '@dwcp/base'
import { type Address, DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Placer } from '@dwcp/itp'
import type { MigrateOptions, MigrationReport, WasmWorkload } from '@dwcp/migration'
import type { Reputation } from '@dwcp/security/reputation'
import * as v from 'valibot'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { Epoch, type FleetRequest, type Needs, type ProgramAnswer, ReportSchema, type RunRequest } from '../fleet/fleet-messages.js'
import type { FleetMigrateOptions, FleetMigrationReport, NodeMigrationReport, PlacementChoice } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Publisher } from '../fleet/publisher.js'
import { checkLabels, checkResources, NO_NEEDS, noRoom } from '../fleet/room.js'
import type { WorkloadNames } from '../fleet/workload-names.js'
import { setBounded } from '../links/bounded-map.js'
import { parseAddress } from '../links/peer-directory.js'
import { membersOf } from '../membership/group-members.js'
import { freeName, nameTaken } from '../workloads/free-name.js'
import type { WorkloadStatus } from '../workloads/workload-table.js'
import { chooseNode, whyUnfit } from './choose-node.js'
import type { DwcpNode, RunOptions, StartedWorkload } from './node-options.js'
import type { NodeContext, Runtime } from './runtime.js'

export interface SchedulerParts extends NodeContext, Runtime {
  readonly view: FleetView
  readonly publisher: Publisher
  readonly calls: FleetCalls
  readonly names: WorkloadNames
  readonly reputation: Reputation
  readonly node: () => DwcpNode
}

/** Without any demand, `auto` would never see a node fill up. */
const AUTO_DEMAND = { cpuMilli: 100, memoryBytes: 64 << 20 }
/** How long a call waits for the news of its own result, so that its caller finds that in `fleet.workloads()`. */
const NEWS_WAIT_MS = 1_000
const GREETING_WAIT_MS = 5_000
/** After these errors it is certain that a node has not taken the workload, so the next best one may. */
const REFUSALS: readonly unknown[] = ['ERR_CORE_NO_ROOM', 'ERR_CORE_DENIED', 'ERR_CORE_NO_MEMBER', 'ERR_MIGRATION_BUSY']

/** Starts and moves workloads: here, on a node that the caller names, or on the best one. */
export class Scheduler {
  readonly #parts: SchedulerParts
  readonly #self: NodeId
  /** The nodes that were sent a workload, and have not said whether they started it. */
  readonly #inDoubt = new Map<WorkloadId, NodeId>()
  #placer: Promise<Placer> | undefined

  constructor(parts: SchedulerParts) {
    this.#parts = parts
    this.#self = parts.options.id
  }

  async run(module: Uint8Array, { id, on, seed, demand, nodeLabels, durable = false, signal }: RunOptions): Promise<StartedWorkload> {
    const { view } = this.#parts
    signal?.throwIfAborted()
    const workload = id ?? `w-${randomUUID()}`
    const isAuto = this.#isAuto(on)
    const needs = {
      demand: checkResources(demand, isAuto && demand === undefined ? AUTO_DEMAND : NO_NEEDS.demand, 'demand'),
      nodeLabels: checkLabels(nodeLabels, 'nodeLabels'),
    }
    const request: RunRequest = { kind: 'run', workload, needs, module, ...withoutUndefined({ seed }) }
    // Nodes that know each other only as peers could always use the same names, and programs rely on that.
    const asksFleet = on !== undefined || (id !== undefined && [this.#self, ...view.alive()].some((node) => view.metadata(node)?.hasJoined))
    const start = async (what: RunRequest): Promise<StartedWorkload> => {
      await this.#settleDoubt(workload, signal)
      return on === undefined ? this.#runHere(what, asksFleet, signal) : this.#runOn(on, what, signal)
    }
    if (durable === false) return start(request)
    if (id === undefined) throw new RangeError('a durable workload needs an id, by which it is found after a restart')
    const { runDurable } = await import('./durable-run.js')
    return runDurable(this.#parts, { request, options: durable === true ? {} : withoutUndefined({ ...durable }), asksFleet, signal, start })
  }

  async #runOn(on: NodeId, request: RunRequest, signal: AbortSignal | undefined): Promise<StartedWorkload> {
    const { view } = this.#parts
    const { workload } = request
    const runOn = (node: NodeId): Promise<WorkloadStatus> =>
      node === this.#self ? this.#runHere(request, true, signal) : this.#runThere(node, request, signal)
    if (this.#isAuto(on)) return this.#onBestNode(request, new Map(), runOn)
    const member = view.nodes().find((node) => node.id === on)
    if (member === undefined) throw this.#unknownNode(on)
    const why = whyUnfit(member)
    if (why !== undefined) throw noRoom(workload, { [on]: why })
    if (!member.isSelf) this.#parts.group?.requireMember(on)
    return runOn(on)
  }

  async migrate(workload: WorkloadId, to: NodeId | Address, options: MigrateOptions): Promise<NodeMigrationReport> {
    const { network, view } = this.#parts
    if (this.#isAuto(to)) return this.moveAway(workload, options)
    const here = this.localWorkload(workload)
    // A node without gossip may be known only from what another member has published.
    const listed = typeof to === 'string' && network.peers.lookup(to).length === 0 ? view.nodes().find(({ id }) => id === to) : undefined
    if (listed?.address && !listed.isSelf) network.peers.set(listed.id, listed.address)
    if (typeof to === 'string' && (to === this.#self || network.peers.lookup(to).length > 0)) return this.#migrateTo(here, to, options)
    const address = typeof to === 'string' ? parseAddress(to) : to
    return this.#migrateTo(here, await network.resolve(address, options.signal), options)
  }

  /** Moves a workload to the best other node that has not `failed`. Its keepers come first, since no further copy is needed then. */
  async moveAway(
    workload: WorkloadId,
    options: MigrateOptions,
    failed: ReadonlyMap<NodeId, string> = new Map(),
  ): Promise<NodeMigrationReport> {
    const { ownership, room, view } = this.#parts
    const here = this.localWorkload(workload)
    const { demand, nodeLabels } = room.needsOf(workload)
    const needs = { nodeLabels, demand: { ...demand, memoryBytes: demand.memoryBytes || (await here.stats()).memoryBytes } }
    const moveExcept = (refused: readonly (readonly [NodeId, string])[]): Promise<NodeMigrationReport> =>
      this.#onBestNode({ workload, needs }, new Map([...refused, ...failed, [this.#self, 'it runs the workload now']]), (node) =>
        this.#migrateTo(here, node, options, true),
      )
    const keepers = ownership.known(workload)?.keepers ?? []
    const others = keepers.length > 1 ? view.nodes().filter(({ id }) => !keepers.includes(id)) : []
    const report = await moveExcept(others.map(({ id }) => [id, 'it keeps no copy'])).catch((error: unknown) => {
      if (others.length === 0 || !isDwcpError(error, 'ERR_CORE_NO_ROOM')) throw error
      return moveExcept([])
    })
    await this.#awaitNews(workload, report.to)
    return report
  }

  /** The other members that could keep a copy of a workload and take it over. Those that keep the fewest come first. */
  keeperCandidates(workload: WorkloadId): readonly NodeId[] {
    const { group, ownership, room, view } = this.#parts
    const members = group === undefined ? [] : membersOf(group.group)
    const labels = Object.entries(room.needsOf(workload).nodeLabels)
    const kept = ownership.allKnown().flatMap(({ ended, keepers = [] }) => (ended === undefined ? keepers : []))
    return view
      .nodes()
      .filter((node) => members.includes(node.id) && !node.isSelf && !node.isDraining && whyUnfit(node) === undefined)
      .filter((node) => labels.every(([name, value]) => node.labels[name] === value))
      .map(({ id }) => ({ id, copies: kept.filter((keeper) => keeper === id).length }))
      .sort((one, other) => one.copies - other.copies)
      .map(({ id }) => id)
  }

  async migrateAnywhere(workload: WorkloadId, to: NodeId, options: FleetMigrateOptions): Promise<FleetMigrationReport> {
    const { calls, names, table } = this.#parts
    const { downtimeMs, exceedDowntime, signal } = options
    const node = table.find(workload) ? this.#self : (await unlessAborted(signal, names.find(workload)))?.node
    if (node === undefined)
      throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `no node of the fleet runs ${workload}`, { details: { workload } })
    if (node === to) throw new RangeError(`${workload} is on ${to} already`)
    const request = { kind: 'migrate', workload, to, ...withoutUndefined({ downtimeMs, exceedDowntime }) } as const
    const report = v.parse(
      ReportSchema,
      await (node === this.#self ? this.answer(node, request, signal) : calls.call(node, request, signal)),
    )
    await this.#awaitNews(workload, report.to)
    return report
  }

  /** Carries out the request of a node that has the right to it. */
  async answer(from: NodeId, request: FleetRequest, signal: AbortSignal | undefined): Promise<unknown> {
    const { names, publisher, room, view } = this.#parts
    const { workload } = request
    switch (request.kind) {
      case 'find':
        return names.answer(workload, from, request.isStarting)
      case 'program':
        return this.#programOf(workload)
      case 'expect':
        return room.expect(workload, from, request.needs)
      case 'run': {
        room.takeExpected(workload, from)
        const { epoch } = await this.#runHere({ ...request, module: new Uint8Array(request.module) }, true, signal)
        publisher.publish()
        return epoch
      }
      case 'migrate': {
        const { to, downtimeMs, exceedDowntime } = request
        // Only names are accepted, so that no other node can make this one dial an address of its choice.
        if (to !== 'auto' && !view.nodes().some(({ id }) => id === to)) throw this.#unknownNode(to)
        return v.parse(ReportSchema, await this.migrate(workload, to, withoutUndefined({ downtimeMs, exceedDowntime, signal })))
      }
    }
  }

  /** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
  localWorkload(workload: WorkloadId): WasmWorkload {
    const { durable, table, view } = this.#parts
    const found = table.find(workload)
    if (found !== undefined) return found
    if (durable.current?.owned(workload)) return durable.current.loaded.require(workload)
    const there = table.location(workload)?.owner ?? view.holders(workload)[0]?.node
    const hint = there === undefined ? `it runs ${table.names().join(', ') || 'none'}` : `it is on ${there}`
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${workload} on node ${this.#self}: ${hint}`, {
      details: { workload },
    })
  }

  #programOf(workload: WorkloadId): ProgramAnswer | undefined {
    const { durable, table } = this.#parts
    const grant = durable.current?.owned(workload)
    if (grant === undefined) return table.find(workload) && { epoch: table.status(workload).epoch, isDurable: false }
    const program = durable.current?.program(workload)
    // A workload that is being created has no program yet.
    return grant.active ? { epoch: grant.epoch, isDurable: true, ...withoutUndefined({ program }) } : undefined
  }

  #isAuto(target: NodeId | Address | undefined): boolean {
    return target === 'auto' && this.#self !== target && this.#parts.network.peers.lookup(target).length === 0
  }

  #unknownNode(node: NodeId): DwcpError {
    const known = [this.#self, ...this.#parts.view.alive()].slice(0, 20).join(', ')
    return new DwcpError('ERR_CORE_UNKNOWN_NODE', `the fleet has no node named ${node}: choose auto or a name such as ${known}`, {
      details: { node },
    })
  }

  /** Tries the nodes from the best to the worst. Each checks its room itself, since what is known of it here may be a moment old. */
  async #onBestNode<T>(
    task: { readonly workload: WorkloadId; readonly needs: Needs },
    refused: Map<NodeId, string>,
    attempt: (node: NodeId) => Promise<T>,
  ): Promise<T & { readonly placement: PlacementChoice }> {
    const { group, node, view } = this.#parts
    this.#placer ??= import('./node-placer.js').then(({ createNodePlacer }) => createNodePlacer(node()))
    const placer = await this.#placer
    const ruledOut = (id: NodeId): string | undefined => {
      if (group !== undefined) return membersOf(group.group).includes(id) ? undefined : 'it is not in the group'
      return view.metadata(id)?.isInGroup ? 'it is in a group' : undefined
    }
    // Ends when `chooseNode` throws at the latest, since each turn rules out a node.
    for (;;) {
      const placement = chooseNode(placer, task, view.nodes(), (id) => refused.get(id) ?? ruledOut(id))
      try {
        return { ...(await attempt(placement.node)), placement }
      } catch (error) {
        if (!isDwcpError(error) || !REFUSALS.includes(error.details['peerCode'] ?? error.code)) throw error
        refused.set(placement.node, error.message)
      }
    }
  }

  async #runHere(
    { workload, module, needs, seed, durable: keeping }: RunRequest,
    asksFleet: boolean,
    signal: AbortSignal | undefined,
  ): Promise<WorkloadStatus> {
    const { crashRecovery, driver, durable, group, migrator, names, ownership, room, table } = this.#parts
    await unlessAborted(signal, Promise.resolve(group?.recovered ?? crashRecovery?.nameSettled(workload)))
    if (group === undefined) await freeName(workload, { self: this.#self, migrator, ownership })
    if (table.find(workload) || durable.current?.owned(workload) || migrator.arrival(workload))
      throw nameTaken(workload, `it is on ${this.#self}; end it there`)
    // In a group, the log decides who has a name.
    return names.claim(workload, asksFleet && group === undefined, async () => {
      signal?.throwIfAborted()
      room.reserve(workload, needs)
      const program = { id: workload, module, ...withoutUndefined({ seed }) }
      if (keeping === undefined) await table.begin(await driver.run(program))
      else await (await durable.open()).begin(program, keeping)
      return table.status(workload)
    })
  }

  async #runThere(node: NodeId, request: RunRequest, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    const { calls, network } = this.#parts
    const { workload, needs } = request
    await this.#expect(node, workload, needs, signal)
    try {
      const epoch = v.parse(Epoch, await calls.call(node, request, signal))
      await this.#awaitNews(workload, node)
      return { id: workload, state: 'running', epoch, owner: node, ...withoutUndefined({ address: network.peers.lookup(node)[0] }) }
    } catch (error) {
      if (signal?.aborted || isDwcpError(error, 'ERR_CORE_NO_ANSWER')) setBounded(this.#inDoubt, workload, node)
      throw error
    }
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

  /** Asks a node for room. Nothing has been sent to it yet, so its silence counts as a refusal. */
  async #expect(node: NodeId, workload: WorkloadId, needs: Needs, signal: AbortSignal | undefined): Promise<void> {
    await this.#parts.calls.call(node, { kind: 'expect', workload, needs }, signal).catch((error: unknown) => {
      throw isDwcpError(error, 'ERR_CORE_NO_ANSWER') ? noRoom(workload, { [node]: 'it does not answer' }) : error
    })
  }

  async #migrateTo(workload: WasmWorkload, target: NodeId, options: MigrateOptions, asksFirst = false): Promise<MigrationReport> {
    const { group, migrator, network, progress, publisher, reputation, room, view } = this.#parts
    group?.requireMember(target)
    if (reputation.isExcluded(target)) throw noRoom(workload.id, { [target]: 'it is excluded' })
    network.links.use(target)
    const needs = room.needsOf(workload.id)
    if (asksFirst || !isDeepStrictEqual(needs, NO_NEEDS)) {
      // Only a node's greeting tells whether it understands the question.
      const { fleet, greetings } = network
      const isKnown = (): boolean => target === this.#self || view.isMember(target) || greetings.fleets.has(target)
      if (!isKnown()) greetings.dial(target)
      await view.until(isKnown, GREETING_WAIT_MS)
      if (view.isMember(target) || greetings.fleets.get(target) === fleet) await this.#expect(target, workload.id, needs, options.signal)
    }
    return migrator.migrate(workload, target, {
      ...options,
      onProgress: (now) => {
        progress.set(workload, now)
        publisher.publishSoon()
        options.onProgress?.(now)
      },
    })
  }

  async #awaitNews(workload: WorkloadId, node: NodeId): Promise<void> {
    const { view } = this.#parts
    await view.until(() => !view.isMember(node) || view.holders(workload).some((holder) => holder.node === node), NEWS_WAIT_MS)
  }
}
