import { isRecord } from '@dwcp/base'
import { type Address, DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import { isLargeGroup, membersOf } from '../certificates/group-members.js'
import { usesV3 } from '../flags/flags.js'
import { FEATURE_LEVEL } from '../fleet/features.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import type { FleetRequest, Needs } from '../fleet/fleet-messages.js'
import type { FleetMember, PlacementChoice } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Launch } from '../fleet/launches.js'
import { whyNoBridge } from '../fleet/node-filter.js'
import { noRoom } from '../fleet/room.js'
import { whyNoLink } from '../fleet/why-unreachable.js'
import { hasFurtherImages } from '../kinds/kind-names.js'
import { NEWS_WAIT_MS } from '../limits.js'
import { chooseKeepers, whyNoCopies } from '../scheduling/choose-keepers.js'
import { KeeperRing } from '../scheduling/keeper-ring.js'
import { LACKS_OPTIONS, whyCannotRun } from '../scheduling/why-cannot-run.js'
import type { PlacementRequest } from '../scheduling/workload-placer.js'
import { programOfShard } from '../workloads/shard-count.js'
import { type NodeContext, type Runtime, requireAllowed } from './runtime.js'

interface SchedulerParts
  extends Pick<NodeContext, 'domains' | 'flags' | 'group' | 'kinds' | 'network' | 'room' | 'rules'>,
    Pick<Runtime, 'durable' | 'ownership' | 'standbys' | 'table'> {
  readonly view: FleetView
  readonly calls: FleetCalls
}

/** After these errors it is certain that a node has not taken the workload, so the next best one may. */
const REFUSALS: readonly unknown[] = [
  'ERR_CORE_NO_ROOM',
  'ERR_CORE_DENIED',
  'ERR_CORE_NO_MEMBER',
  'ERR_CORE_OLDER_NODE',
  'ERR_MIGRATION_REFUSED',
]

/** Decides which nodes may have a workload or a copy of it, and which of them is the best. */
export class Scheduler {
  readonly #parts: SchedulerParts
  readonly #self: NodeId
  readonly #ring: KeeperRing

  constructor(self: NodeId, parts: SchedulerParts) {
    this.#self = self
    this.#parts = parts
    this.#ring = new KeeperRing(self)
  }

  /** Whether a target means the best node. A node that is really called `auto` comes first. */
  isAuto(target: NodeId | Address | undefined): boolean {
    return target === 'auto' && this.#self !== target && this.#parts.network.peers.lookup(target).length === 0
  }

  /** Whether a node that nobody has named must be of the trusted domain, to get a workload or a copy of it. */
  #staysTrusted({ domain }: Needs): boolean {
    return domain === undefined ? !this.#parts.domains.isUntrusted(this.#self) : domain === 'trusted'
  }

  /**
   * Tries the nodes from the best to the worst. Each checks its free capacity itself, since what is known of it here may be a moment old.
   * One that has a standby comes first, although it may seem full because of it.
   */
  async onBestNode<T>(
    task: Pick<PlacementRequest, 'from' | 'keepers' | 'workload'> & { readonly needs: Needs; readonly toUntrusted?: boolean },
    refused: Map<NodeId, string>,
    attempt: (node: NodeId) => Promise<T>,
  ): Promise<T & { readonly placement: PlacementChoice }> {
    const { domains, flags, group, rules, view } = this.#parts
    const { chooseNode } = await import('../scheduling/choose-node.js')
    const serviceOf = (workload: WorkloadId): string => rules.specOf(workload) ?? programOfShard(workload)
    const placesOf = (service: string): (readonly [WorkloadId, NodeId])[] =>
      view.workloads().flatMap(({ id, migration, node }) => (serviceOf(id) === service ? [[id, migration?.to ?? node] as const] : []))
    // Links bear only on how long a move takes.
    const links = task.from === undefined ? [] : view.links()
    const options = { isV3: usesV3(flags.status.flags, 'placement', this.#self), links, placesOf }
    const request = { ...task, service: serviceOf(task.workload) }
    const ruledOut = (id: NodeId, members: ReadonlySet<NodeId> | undefined): string | undefined => {
      if (members !== undefined) return members.has(id) ? undefined : 'it is not in the group'
      return view.metadata(id)?.isInGroup ? 'it is in a group' : undefined
    }
    // Ends when `chooseNode` throws at the latest, since each pass rules out a node.
    for (;;) {
      const members = group && new Set(membersOf(group.group))
      const whyNot = (id: NodeId): string | undefined => refused.get(id) ?? ruledOut(id, members)
      const prepared = this.#parts.standbys.status(task.workload)?.to
      const placement =
        prepared !== undefined && view.isAlive(prepared) && whyNot(prepared) === undefined
          ? { node: prepared, reason: `${prepared} has its standby`, refused: {} }
          : chooseNode(options, request, view.nodes(), whyNot)
      try {
        const why = !task.toUntrusted && this.#staysTrusted(task.needs) ? await domains.whyNotTrusted(placement.node) : undefined
        if (why !== undefined) throw noRoom(task.workload, { [placement.node]: why })
        return { ...(await attempt(placement.node)), placement }
      } catch (error) {
        // What an older node cannot run, another one may.
        const isTooOld = isDwcpError(error, 'ERR_MIGRATION_UNSUPPORTED') && (view.metadata(placement.node)?.level ?? 0) < FEATURE_LEVEL
        if (!isDwcpError(error) || !(isTooOld || REFUSALS.includes(error.code))) throw error
        refused.set(placement.node, reasonIn(error, placement.node))
      }
    }
  }

  /** The other members that could keep a copy of a workload and take it over, the best first. Of a large group, these are the nearest. */
  replicaCandidates(workload: WorkloadId): readonly NodeId[] {
    const { group, ownership, room, view } = this.#parts
    if (group === undefined) return []
    const members = membersOf(group.group)
    const isLarge = isLargeGroup(group.group)
    const needs = room.needsOf(workload)
    const { keepers = [], owner = this.#self } = ownership.known(workload) ?? {}
    const allowed = (id: NodeId): FleetMember | undefined => view.named(id).find(() => this.#whyNotAllowed(workload, id) === undefined)
    // The sites of these count, however far they are on the ring.
    const present = new Set([this.#self, owner, ...keepers].filter((id) => members.includes(id)))
    const nearest = this.#ring.nearest(members, {
      candidate(id) {
        const node = present.has(id) ? undefined : allowed(id)
        return node && whyNoCopies(node, needs) === undefined ? node : undefined
      },
      siteOf: (id) => view.census.siteOf(id),
      siteCount: view.census.siteCount,
    })
    const nodes = [...[...present].flatMap((id) => allowed(id) ?? []), ...nearest].sort((one, other) => (one.id < other.id ? -1 : 1))
    return chooseKeepers(nodes, needs, ownership.allKnown(isLarge ? this.#self : undefined), keepers, isLarge)
  }

  /** Why a member could not keep a copy. Undefined if it could. */
  whyNoKeeper(workload: WorkloadId, member: NodeId): string | undefined {
    const { room, view } = this.#parts
    const node = view.member(member)
    if (node === undefined) return 'it does not answer'
    return whyNoCopies(node, room.needsOf(workload)) ?? this.#whyNotAllowed(workload, member)
  }

  /** Why a node could not run a durable workload of this one from its copy. */
  whyCannotRun(workload: WorkloadId, node: NodeId): string | undefined {
    const { durable, room, table, view } = this.#parts
    const { fields } = table.find(workload) ?? {}
    const { bridge, kind } = room.needsOf(workload)
    const why = whyCannotRun(view.metadata(node), { fields, kind, program: durable.current?.program(workload) })
    return why ?? (bridge && whyNoBridge(view.member(node), bridge))
  }

  #whyNotAllowed(workload: WorkloadId, node: NodeId): string | undefined {
    const { domains, kinds, room, rules } = this.#parts
    const needs = room.needsOf(workload)
    const why = this.whyCannotRun(workload, node)
    if (why !== undefined) return why
    if (
      (kinds.find(needs.kind)?.capabilities.trustedOnly && domains.isUntrusted(node)) ||
      (this.#staysTrusted(needs) && !domains.isTrusted(node))
    )
      return 'it is not in the trusted domain'
    return rules.whyNotOn(workload, node)
  }

  /** @throws `ERR_CORE_NO_ROOM` if the node runs without the group, or the group's rules keep the workload off it. */
  async requireAllowed(workload: WorkloadId, node: NodeId, signal?: AbortSignal): Promise<void> {
    const { group, view } = this.#parts
    // Such a node would record its ownership only for itself, and the group would start the workload a second time.
    if (group !== undefined && view.metadata(node)?.isInGroup === false)
      throw noRoom(workload, { [node]: 'it was started without --group' })
    return requireAllowed(this.#parts, workload, node, signal)
  }

  /** @throws `ERR_CORE_NO_ROOM` if the workload demands the trusted domain, and `node` is not in it. */
  async requireDomain({ needs, workload }: Pick<Launch, 'needs' | 'workload'>, node: NodeId): Promise<void> {
    const why = needs.domain === 'trusted' ? await this.#parts.domains.whyNotTrusted(node) : undefined
    if (why !== undefined) throw noRoom(workload, { [node]: why })
  }

  /** @throws `ERR_CORE_NO_ROOM` if the node is too old for the image that these fields of a spec start. */
  requireImages(workload: WorkloadId, node: NodeId, fields: Launch['fields'] = {}): void {
    const { view } = this.#parts
    if (hasFurtherImages(fields) && view.isAlive(node) && !view.supports(node, 'disk-images'))
      throw noRoom(workload, { [node]: LACKS_OPTIONS })
  }

  /** @throws `ERR_CORE_NO_ROOM` if the node is known not to offer the bridge. */
  requireBridge(workload: WorkloadId, node: NodeId, bridge: string | undefined): void {
    const why = bridge && whyNoBridge(this.#parts.view.member(node), bridge)
    if (why !== undefined) throw noRoom(workload, { [node]: why })
  }

  /** Asks a node whether it can take a workload. Nothing has been sent to it yet, so its silence counts as a refusal. */
  async ask(node: NodeId, question: FleetRequest & { readonly workload: WorkloadId }, signal: AbortSignal | undefined): Promise<void> {
    await this.#parts.calls.call(node, question, signal).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_CORE_NO_ANSWER')) throw error
      throw noRoom(question.workload, { [node]: whyNoLink(this.#parts.view, this.#self, node) ?? 'it does not answer' })
    })
  }

  unknownNode(node: NodeId): DwcpError {
    const known = [this.#self, ...this.#parts.view.alive()].slice(0, 20).join(', ')
    return new DwcpError('ERR_CORE_UNKNOWN_NODE', `the fleet has no node named ${node}: choose auto or a name such as ${known}`, {
      details: { node, reason: 'unknown-node' },
    })
  }

  /** Waits a moment for the fleet's update that a workload runs on a node. */
  async awaitUpdate(workload: WorkloadId, node: NodeId): Promise<void> {
    const { network, view } = this.#parts
    // The target of a move may be about to become a member.
    const isJoining = (): boolean => view.member(node) === undefined && network.greetings.fleets.get(node) === network.fleet
    await view.until(
      () => !(view.isMember(node) || isJoining()) || view.holders(workload).some((holder) => holder.node === node),
      NEWS_WAIT_MS,
    )
  }
}

/** The reason of a refusal, without the words with which {@link noRoom} has introduced it. */
const reasonIn = ({ details: { refused }, message }: DwcpError, node: NodeId): string => {
  const why = isRecord(refused) ? refused[node] : undefined
  return typeof why === 'string' ? why : message
}
