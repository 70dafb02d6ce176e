import { join } from 'node:path'
import type { Group } from '@dwcp/acp'
import type { State } from '@dwcp/ass'
import { disposable, Owned, packageFolder, SharedAbort, versionOfBuild, withoutUndefined } from '@dwcp/base'
import type { DoorStatus, NodeId, Principal, WorkloadId } from '@dwcp/interface'
import { membersOf } from '../certificates/group-members.js'
import { v1Mask } from '../flags/flags.js'
import { Checkpoints } from '../fleet/checkpoints.js'
import { dialFormerContacts, type JoinAnswer, keepDialling, keepJoined, whyNotJoined } from '../fleet/contacts.js'
import { DirectNews } from '../fleet/direct-news.js'
import { EarlyRecords } from '../fleet/early-records.js'
import { FEATURE_LEVEL } from '../fleet/features.js'
import { FlagExchange } from '../fleet/flag-exchange.js'
import { FleetCalls } from '../fleet/fleet-calls.js'
import { type FleetRecord, type NodeMetadata, REASON_LENGTH_MAX, type Unloaded, type Warning } from '../fleet/fleet-messages.js'
import { FleetStatuses } from '../fleet/fleet-statuses.js'
import type { FleetMember, PublishedWorkload } from '../fleet/fleet-types.js'
import { type FleetRecords, FleetView, type FleetViewParts } from '../fleet/fleet-view.js'
import { Launches } from '../fleet/launches.js'
import { linkRecords, Publisher } from '../fleet/publisher.js'
import type { Reach } from '../fleet/reach.js'
import { watchRefusals } from '../fleet/refusals.js'
import { StateRestores } from '../fleet/state-restores.js'
import { WorkloadNames } from '../fleet/workload-names.js'
import { FleetDisks } from '../machines/fleet-disks.js'
import { doorProblems, openGuestNetworks } from '../machines/guest-networks.js'
import type { LocalDisks } from '../machines/local-disks.js'
import { SnapshotCustody } from '../machines/snapshot-custody.js'
import { WantedMachines } from '../machines/wanted/wanted-machines.js'
import { MigrationTargets } from '../scheduling/migration-targets.js'
import { programOfShard } from '../workloads/shard-count.js'
import type { WorkloadLocation } from '../workloads/whereabouts.js'
import { deriveStatus, type WorkloadStatus } from '../workloads/workload-status.js'
import { doubtOf } from './compare-before-move.js'
import { handOverLead } from './hand-over-lead.js'
import { describeHost, possibleHosts } from './host-traits.js'
import { Mover } from './mover.js'
import type { NodeOptions } from './node-options.js'
import { warningsOf } from './node-warnings.js'
import type { NodeContext, Runtime } from './runtime.js'
import { Scheduler } from './scheduler.js'
import { Starter } from './starter.js'

/** The parts of a node that deal with its fleet. */
export interface FleetParts extends AsyncDisposable {
  readonly view: FleetView
  readonly statuses: FleetStatuses
  readonly publisher: Publisher
  readonly news: DirectNews
  readonly early: EarlyRecords
  readonly scheduler: Scheduler
  readonly starter: Starter
  readonly mover: Mover
  readonly targets: MigrationTargets
  readonly calls: FleetCalls
  readonly names: WorkloadNames
  readonly disks: FleetDisks
  readonly snapshots: SnapshotCustody
  readonly wanted: WantedMachines
  readonly checkpoints: Checkpoints
  readonly restores: StateRestores
  readonly launches: Launches
  readonly flagExchange: FlagExchange
  readonly doors: () => readonly DoorStatus[]
  /** Finds a workload on the other nodes. */
  readonly locate: (workload: WorkloadId) => Promise<WorkloadLocation | undefined>
  /**
   * Contacts the nodes of `join` and `peers`, and those that a previous process knew. Resolves when `join` has found the fleet, or failed.
   */
  join(formerNodes: readonly NodeId[], previousContacts: readonly NodeId[]): Promise<void>
}

const JOIN_WAIT_MS = 3_000
/** How much of a reason or a warning is published. */
const TEXT_LENGTH_MAX = 512
/** How many workloads a node names that it has not loaded. After a restart, that may be all that it has. */
const UNLOADED_LISTED_MAX = 64

export function openFleet(
  context: NodeContext,
  runtime: Runtime,
  {
    state,
    local,
    reach,
    ...sources
  }: Pick<FleetViewParts, 'membership' | 'reputation' | 'shared'> & {
    readonly state: State
    readonly local: LocalDisks
    readonly reach: Reach
  },
): FleetParts {
  const { activity, changes, clock, closing, domains, kinds, logger, network, options, room, survivors } = context
  const owned = new Owned()
  const { own } = owned
  const { greetings, peers, transport } = network
  const { migrator, ownership, table } = runtime
  const { reputation } = sources
  const group = context.group?.group
  const joinAnswers = new Map<number, JoinAnswer>()
  // This is asked anew each time, so that a node which has just joined passes its check at once.
  const notJoined = (): string | undefined => (sources.membership.members().length > 0 ? undefined : whyNotJoined(network, joinAnswers))
  let traits: FleetMember['traits']
  const snapshots = new SnapshotCustody({ ...context, migrator }, sources.shared)
  const viewParts = {
    ...sources,
    network,
    domains,
    clock,
    ownMetadata: () => metadataOf(context),
    ownRecords(only = '', program?: WorkloadId): FleetRecords {
      const has = (...lists: readonly string[]): boolean => only === '' || lists.includes(only)
      const records = new Map<string, FleetRecord>()
      for (const workload of has('workloads') ? workloadsHere(context, runtime, program) : []) {
        const instance = workload.durable || workload.outlivesNode ? undefined : sources.membership.instanceOf?.(options.id)
        records.set(`workloads/${workload.id}`, { workload, ...withoutUndefined({ instance }) })
      }
      const trouble = has('warnings') && { warnings: warningsHere(context, state, notJoined()), ...unloadedHere(options.id, runtime) }
      if (trouble && (trouble.warnings.length > 0 || trouble.unloaded)) records.set('warnings', trouble)
      if (has('links')) for (const entry of linkRecords(network)) records.set(...entry)
      if (has('links-relayed', 'links-unreachable')) for (const entry of reach.records()) records.set(...entry)
      if (has('disks')) for (const disks of local.records()) records.set(`disks/${disks.id}`, { disks })
      if (has('snapshots')) for (const held of snapshots.records()) records.set(`snapshots/${held.workload}`, { snapshots: held })
      if (traits !== undefined) records.set('traits', { traits })
      return has('members') && group?.status().role === 'leader' ? records.set('members', { members: membersOf(group) }) : records
    },
  }
  const early = new EarlyRecords(sources.shared, clock)
  const view = own(new FleetView(viewParts, early))
  const authorize = (from: Principal): void => context.rights.require(from, 'deploy')
  const maxModuleBytes = kinds.require().maxImageBytes ?? 0
  const isGone = (node: NodeId): boolean => !network.isConnected(node) && view.named(node).some((one) => one.state === 'gone')
  const calls = own(
    new FleetCalls({ transport, clock, maxModuleBytes, authorize, isGone, requirePeer: (peer) => network.olderPeers.require(peer) }),
  )
  const news = new DirectNews({ ...viewParts, self: options.id, group, view, early, calls })
  const publisher = own(new Publisher({ ...viewParts, activity, view, direct: news, logger, isMigrating: () => migrator.isBusy() }))
  activity.isWorking = () => migrator.isBusy() || table.names().some((id) => table.find(id)?.sleep === undefined)
  own(sources.membership.onChange(() => activity.stir()))
  // This node may have a baseline of a workload that has ended elsewhere.
  own(sources.shared.onChange(({ key, value }) => value === undefined && key.startsWith('workloads/') && activity.stir()))
  const stirIfConcerned = (workload: WorkloadId): void => {
    const { ended, keepers } = ownership.known(workload) ?? {}
    if (ended !== undefined || keepers?.includes(options.id)) activity.stir()
  }
  if (context.group) own(context.group.ownership.watchDurable(stirIfConcerned))
  changes.follow((change) => {
    const workload = change.kind === 'workload' ? change.workload : ''
    // Other nodes keep such a name in use while this one is gone, so they must hear at once when it comes or goes.
    if (publisher.listsAsOutliving(workload) === (table.has(workload) && survivors.outlivesNode(workload))) publisher.publishSoon()
    else publisher.publishNext()
  })
  for (const driver of kinds.drivers) driver.useHosts?.((id) => possibleHosts(view, { ...room.needsOf(id), kind: driver.kind }))
  void describeHost(kinds.drivers).then((told) => {
    traits = told
    return told && publisher.publish()
  })
  network.homes.changes.follow(() => publisher.publish())
  context.diskWatch.changes.follow(() => publisher.publish())
  local.changes.follow(() => {
    publisher.publish()
    view.wake()
  })
  greetings.follow(() => {
    publisher.publishSoon()
    view.wake()
  })
  if (group !== undefined) {
    const poll = (): void => context.warnings.askOfMembership(() => whyOutside(group, view))
    poll()
    own(sources.shared.onChange(({ key }) => key === 'members' && poll()))
    const whyNotLead = (node: NodeId): string | undefined => {
      const { disk, isHidden } = view.metadata(node) ?? {}
      return disk === 'failed' ? 'has a failed disk' : isHidden ? 'is hidden' : undefined
    }
    const canLead = (node: NodeId): boolean =>
      view.isAlive(node) && whyNotLead(node) === undefined && !view.metadata(node)?.isDraining && reach.isDirect(node)
    void handOverLead({ group, whyNotLead: () => whyNotLead(options.id), canLead, clock, logger, signal: closing })
  }

  const directory = join(options.dataDirectory, 'images')
  const launches = own(new Launches({ transport, kinds, directory, authorize, closing, clock }))
  const epochHere = (workload: WorkloadId): number | undefined => {
    if (table.has(workload)) return ownership.known(workload)?.epoch ?? 0
    return migrator.arrival(workload) === undefined ? undefined : 0
  }
  const names = new WorkloadNames({ self: options.id, view, calls, news, epochHere })
  room.keepWhile((workload) => names.isStarting(workload))
  const disks = new FleetDisks({ ...context, ...runtime, local, view, calls })
  const { former } = runtime
  former.lastEpoch = (workload) => names.lastEpoch(workload)
  // A machine that is off still exists, so this node must remember where it went.
  former.mayForget = (workload) => migrator.phase(workload) === undefined && disks.heardOf(workload).all.length === 0
  const inquireIfWithdrawn = ({ key, owner, value }: { readonly key: string; readonly owner: NodeId; readonly value?: unknown }): void => {
    const workload = value === undefined && owner !== options.id ? /^(?:workloads|disks)\/(.+)/s.exec(key)?.[1] : undefined
    if (workload !== undefined && table.location(workload) !== undefined && former.mayForget(workload)) void former.inquire(workload)
  }
  // The owner may be down by the time that the name is wanted again.
  if (group === undefined) own(sources.shared.onChange(inquireIfWithdrawn))
  const statuses = new FleetStatuses({
    ...runtime,
    self: options.id,
    hasGroup: group !== undefined,
    isConnected: (node) => network.isConnected(node),
    lifeOf: (workload) => runtime.durable.lifeOf(workload),
    hasCopy: (workload) => runtime.durable.current?.stores.get(workload) !== undefined,
    off: () => disks.off(),
    rules: context.rules,
    view,
  })
  const targets = new MigrationTargets()
  const scheduler = new Scheduler(options.id, { ...context, ...runtime, view, calls })
  const shared = { ...context, ...runtime, scheduler, view, publisher, calls, disks }
  const starter = new Starter(options.id, { ...shared, launches, names, statuses })
  const mover = new Mover(options.id, { ...shared, starter, targets, reputation })
  const wanted = new WantedMachines({ ...shared, self: options.id, names, starter })
  changes.follow((change) => change.kind === 'workload' && wanted.review(change.workload))
  own(context.warnings.add(() => wanted.problems()))
  snapshots.start({ view, calls, disks, publisher })
  own(context.warnings.add(() => snapshots.problems()))
  const flagExchange = new FlagExchange({ ...context, self: options.id, counts: context.counter.counts, view, calls })
  const { doors, problems: guestProblems } = own(
    openGuestNetworks({
      ...context,
      drivers: kinds.drivers,
      view,
      destinationOf: (workload) => migrator.destination(workload),
      epochOf: (workload) => ownership.known(workload)?.epoch ?? 0,
    }),
  )
  local.doubtOf = (workload) => doubtOf({ disks, durable: runtime.durable, options }, workload)
  own(context.warnings.add(watchRefusals(network)))
  own(context.warnings.add(() => network.olderPeers.problems((peer) => network.isConnected(peer))))
  own(context.warnings.add(() => doorProblems(doors())))
  own(context.warnings.add(() => guestProblems().map((problem) => ({ kind: 'network', ...problem }))))

  return {
    doors,
    view,
    statuses,
    publisher,
    news,
    early,
    scheduler,
    starter,
    mover,
    targets,
    calls,
    names,
    disks,
    snapshots,
    wanted,
    flagExchange,
    launches,
    restores: new StateRestores({
      self: transport.self,
      calls,
      launches,
      durable: {
        restore: async (...args) => (await runtime.durable.programs()).restore(...args),
        abandonCopy: async (...args) => (await runtime.durable.open()).abandonCopy(...args),
      },
    }),
    checkpoints: own(
      new Checkpoints({
        transport,
        calls,
        durable: { copy: async (...args) => (await runtime.durable.open()).copy(...args) },
        disks: local,
        usesPipe: runtime.usesPipe,
        clock,
        logger: context.logger,
      }),
    ),
    [Symbol.asyncDispose]: () => owned.close(),
    async locate(workload) {
      const holder = (await names.find(workload)) ?? (group === undefined ? await names.findReplica(workload) : undefined)
      return holder && { owner: holder.node, epoch: holder.epoch, ...withoutUndefined({ address: peers.lookup(holder.node)[0] }) }
    },
    join: (formerNodes, previousContacts) => joinFleet(context, view, { formerNodes, previousContacts }, joinAnswers),
  }
}

/** @throws RangeError if `cluster` is not usable as the name. */
export function fleetNameOf({ cluster, group, trust }: NodeOptions): string {
  const certified = trust && 'cluster' in trust && typeof trust.cluster === 'string' ? trust.cluster : undefined
  if (cluster !== undefined && (cluster === '' || Buffer.byteLength(cluster) > 255))
    throw new RangeError('cluster must have 1 to 255 bytes')
  if (cluster !== undefined && cluster !== (certified ?? cluster))
    throw new RangeError(`cluster is "${cluster}", but the trust store names the fleet "${certified}": leave cluster out`)
  return certified ?? cluster ?? group?.cluster ?? 'dwcp'
}

let build: Pick<NodeMetadata, 'version'> | undefined

/** Reads the version once, since an upgrade replaces the files while the previous build still runs. */
function ownBuild(): Pick<NodeMetadata, 'version'> {
  if (build !== undefined) return build
  const folder = packageFolder(import.meta.url, '@dwcp/core')
  build = folder === undefined ? {} : { version: versionOfBuild(folder) }
  return build
}

export function metadataOf({ diskWatch, flags, group, kinds, network: { homes, relays }, options, room }: NodeContext): NodeMetadata {
  const { capacity, labels, isDraining, isHostGoingDown } = room
  const hasJoined = (options.join ?? []).length > 0
  const roles = { isDraining, ...(isDraining && { isHostGoingDown }), isInGroup: group !== undefined, hasJoined }
  const obeyed = { digest: flags.digest, v1: v1Mask(flags.status.flags, options.id) }
  return {
    capacity,
    free: room.free(),
    labels,
    kinds: kinds.names,
    ...roles,
    flags: obeyed,
    level: FEATURE_LEVEL,
    ...ownBuild(),
    relays,
    ...withoutUndefined({ disk: diskWatch.fault }),
    ...(homes.isHidden && { isHidden: true }),
    ...(homes.own.length > 0 && { homes: homes.own }),
  }
}

function workloadsHere(
  { room, survivors }: NodeContext,
  { durable: { current }, migrator, ownership, progress, sources, table, uids }: Runtime,
  program: WorkloadId | undefined,
): readonly Omit<PublishedWorkload, 'node'>[] {
  const names = table.names().filter((id) => program === undefined || id === program || programOfShard(id) === program)
  return names.map((id) => {
    const workload = table.find(id)
    const to = migrator.destination(id)
    const phase = migrator.phase(id)
    const { round = 0, ackedBytes = 0, rawBytes = 0, pendingBytes } = (workload && progress.get(workload)) ?? {}
    const migration =
      to === undefined || phase === undefined
        ? undefined
        : { to, phase, round, ackedBytes, ...(pendingBytes !== undefined && { rawBytes, pendingBytes }) }
    const from = workload && sources.get(workload)
    const grant = ownership.known(id)
    const own = grant && table.status(id)
    const durable = own && table.isDurable(id) ? durableOf(own, current?.program(id)) : undefined
    const { demand, kind } = room.needsOf(id)
    const outlivesNode = survivors.outlivesNode(id) || undefined
    return {
      id,
      // One that has outlived an earlier process has no grant until the group answers.
      status: own?.status ?? deriveStatus({ state: 'settling' }),
      epoch: grant?.epoch ?? 0,
      demand,
      ...withoutUndefined({
        uid: own?.uid ?? uids.own(id, grant?.epoch ?? 0),
        migration,
        standby: own?.standby,
        from,
        kind,
        outlivesNode,
        durable,
        condition: workload?.condition,
        image: workload?.image,
        restarts: workload?.restarts,
        network: workload?.network,
        bridge: workload?.bridge,
        whyEmulated: workload?.whyEmulated,
        pending: workload?.pending?.slice(0, REASON_LENGTH_MAX),
      }),
    }
  })
}

function unloadedHere(self: NodeId, { durable, ownership, table }: Runtime): { readonly unloaded?: readonly Unloaded[] } {
  const grants = durable.current === undefined ? [] : ownership.allKnown(self)
  const ids = grants.flatMap(({ workload }) => (table.isDurable(workload) && table.find(workload) === undefined ? [workload] : []))
  const statuses = ids.slice(0, UNLOADED_LISTED_MAX).map((id) => table.status(id))
  return ids.length === 0 ? {} : { unloaded: statuses.map(({ id, status, uid }) => ({ id, status, ...withoutUndefined({ uid }) })) }
}

/** Leaves out what changes with each request. */
function durableOf({ durable, reason }: WorkloadStatus, program: string | undefined): PublishedWorkload['durable'] {
  if (durable === undefined) return undefined
  const { condition, keepers, stoppedBy, wanted } = durable
  return {
    condition,
    keepers,
    wanted,
    ...withoutUndefined({
      reason: reason?.slice(0, TEXT_LENGTH_MAX),
      lastTrap: durable.lastTrap?.slice(0, TEXT_LENGTH_MAX),
      program,
      stoppedBy,
      isAsleep: durable.isAsleep,
    }),
  }
}

function warningsHere({ flags, group, warnings }: NodeContext, state: State, notJoined: string | undefined): readonly Warning[] {
  const problems = { group: group?.group.status().problem, state: state.status().problem, flags: flags.status.error, join: notJoined }
  return [...warningsOf(problems), ...warnings.list()].map((one) => ({ ...one, message: one.message.slice(0, TEXT_LENGTH_MAX) }))
}

/** A leader sends nothing to a member that it has removed, so that one learns of it only from what the leader publishes. */
function whyOutside(group: Group, view: FleetView): string | undefined {
  const members = membersOf(group)
  // What a leader has published may be a moment older than the addition of this node.
  if (members.includes(group.id) && group.status().leader !== undefined) return undefined
  const leader = members.find((member) => view.membersLedBy(member)?.includes(group.id) === false)
  // A first host that has begun the group again publishes the same as a leader that has removed all others.
  if (leader !== undefined && members.includes(group.id) && view.membersLedBy(leader)?.length === 1)
    return `${leader} leads a group of its own: either it has lost its data and begun a second one (docs/operating/replace-a-host.md), or all other members were removed`
  return (
    leader &&
    `this node was removed from the group that ${leader} leads, or is not added yet: stop it, or run "dwcp cluster add ${group.id}" there`
  )
}

async function joinFleet(
  { clock, logger, network, options, own }: NodeContext,
  view: FleetView,
  { formerNodes, previousContacts }: Readonly<Record<'formerNodes' | 'previousContacts', readonly NodeId[]>>,
  answers: Map<number, JoinAnswer>,
): Promise<void> {
  const { fleet, greetings, seeds } = network
  const closing = new SharedAbort()
  own(disposable(() => closing.abort()))
  const parts = { network, view, formerNodes, clock, logger, signal: closing.signal }
  const isOther = (peer: NodeId): boolean => peer !== options.id
  void keepDialling(Object.keys(options.peers ?? {}).filter(isOther), parts)
  for (const [index, seed] of seeds.entries())
    void keepJoined(seed, parts, (peer, error) => {
      answers.set(index, { peer, error })
      view.wake()
    })
  const isHopeless = ({ peer }: JoinAnswer): boolean =>
    peer === undefined || (greetings.fleets.has(peer) && greetings.fleets.get(peer) !== fleet)
  await view.until(
    () => view.count('alive') > 0 || (answers.size === seeds.length && [...answers.values()].every(isHopeless)),
    JOIN_WAIT_MS,
  )
  void dialFormerContacts(previousContacts.filter(isOther), parts)
}
