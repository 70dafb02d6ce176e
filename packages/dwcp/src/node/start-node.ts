import { isAbsolute, join, relative } from 'node:path'
import type { Enroll } from '@dwcp/amst'
import { disposable, guarded, makeDirectory, Owned, SharedAbort, unlessLate, untilRoom, withoutUndefined } from '@dwcp/base'
import { type Address, DwcpError, type NodeId, silentLogger, systemClock, type WorkloadId } from '@dwcp/interface'
import { openJournal } from '@dwcp/migration/host'
import { createReputation } from '@dwcp/security/reputation'
import { Activity } from '../activity.js'
import { Broadcast } from '../broadcast.js'
import { admitToGroup, type GroupAdmission } from '../certificates/group-admission.js'
import { membersOf, TOKEN_VOTERS_MAX } from '../certificates/group-members.js'
import { nodeSigner } from '../certificates/node-signer.js'
import { keepMembership, type Membership } from '../certificates/sync-membership.js'
import { askToVerify } from '../durable/ask-to-verify.js'
import { requireOwnershipRecords } from '../durable/stored-cluster.js'
import { type FlaggedComponent, usesV3 } from '../flags/flags.js'
import type { FlagsStatus } from '../flags/flags-file.js'
import { openNodeFlags } from '../flags/node-flags.js'
import { chooseFormerContacts } from '../fleet/contacts.js'
import { DiskWatch } from '../fleet/disk-watch.js'
import { startGossip } from '../fleet/gossip.js'
import { Reach } from '../fleet/reach.js'
import { checkRights, Rights } from '../fleet/rights.js'
import { Room } from '../fleet/room.js'
import { watchSplits } from '../fleet/split-watch.js'
import { watchStarvation } from '../fleet/starvation-watch.js'
import { whyUnreachable } from '../fleet/why-unreachable.js'
import { JobBook } from '../jobs/job-book.js'
import { openKinds } from '../kinds/wiring/open-kinds.js'
import { openAddressBook } from '../links/address-book.js'
import { openNetwork } from '../links/network.js'
import { PeerDomains } from '../links/peer-domains.js'
import { loadDispatcher } from '../load-operations.js'
import { LocalDisks } from '../machines/local-disks.js'
import type { Own } from '../owned.js'
import { checkEffectOptions, runEffects } from '../programs/calls/run-effects.js'
import { ShardRouter } from '../programs/calls/shard-router.js'
import { Rulebook } from '../rulebook.js'
import { openNodeState } from '../state/node-state.js'
import { nodesIn } from '../workloads/crash-recovery.js'
import { followDeclaredStops } from '../workloads/declared-stops.js'
import { NodeCounter } from '../workloads/node-counts.js'
import { backupAccess, untilRestored } from './backup-access.js'
import { requireSameNode } from './directory-owner.js'
import { refuseUnknownOfNode } from './known-options.js'
import { useMemberLinks } from './member-links.js'
import { createNode } from './node.js'
import { checkNodeOptions, settledOptions } from './node-arguments.js'
import { fleetNameOf, metadataOf, openFleet } from './node-fleet.js'
import { openNodeGroup, reportEvidence } from './node-group.js'
import type { DwcpNode, NodeChange, NodeOptions } from './node-options.js'
import { prepareProgramParts } from './node-programs.js'
import { serveRequests } from './node-requests.js'
import { watchWarnings } from './node-warnings.js'
import { RecoveryRecords } from './recovery-records.js'
import { openRuntime } from './runtime.js'
import { Survivors } from './survivors.js'

/** How long a closing node waits for the records of its last jobs. */
const JOBS_END_MS = 1000

/**
 * Starts a node: opens its journal, listens, and records the end of what an earlier process of this node ran. What only a peer knows
 * about that is asked in the background until the peer answers. Durable workloads go on from the disk, also in the background. If the
 * start needs space on a full disk, it waits until there is some or `signal` aborts.
 *
 * @example
 * ```ts
 * import { startNode } from '@dwcp/core'
 * await using a = await startNode({ id: 'a', dataDirectory: '/tmp/dwcp-a' })
 * await using b = await startNode({ id: 'b', dataDirectory: '/tmp/dwcp-b' })
 * await a.run(await loadWorkload('hash-chain'), { id: 'chain' })
 * const report = await a.migrate('chain', b.address)
 * console.log(`paused for ${report.pausedMs.toFixed(1)} ms`)
 * ```
 * @throws `ERR_MIGRATION_JOURNAL_LOCKED`, `ERR_MIGRATION_JOURNAL_CORRUPT`, `ERR_CORE_FLAGS`, `ERR_AMST_PLAINTEXT_REFUSED`.
 */
export async function startNode(options: NodeOptions): Promise<DwcpNode> {
  checkNodeOptions(options)
  const settled = settledOptions(options)
  refuseUnknownOfNode(settled)
  const { dataDirectory, logger = silentLogger, onDiskFull, signal } = settled
  signal?.throwIfAborted()
  const warn = (error: unknown): void => logger.warn({ dataDirectory, error }, 'the node starts when its disk has room')
  const onFull = guarded(logger, 'onDiskFull', onDiskFull ?? warn)
  return untilRoom(() => startOnce(settled, isAbsolute(options.dataDirectory)), { signal: signal ?? undefined, onFull })
}

async function startOnce(options: NodeOptions, isPathAbsolute: boolean): Promise<DwcpNode> {
  checkEffectOptions(options)
  const owned = new Owned()
  const closing = new SharedAbort()
  let closed: Promise<void> | undefined
  const close = (why = 'is closed'): Promise<void> => {
    closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${options.id} ${why}`))
    closed ??= owned.close()
    return closed
  }
  try {
    return await openParts(options, { own: owned.own, closing: closing.signal, close }, isPathAbsolute)
  } catch (error) {
    await close()
    throw error
  }
}

/** Opens each part after those that it needs. They close in the reverse order. */
async function openParts(
  options: NodeOptions,
  { own, closing, close }: { readonly own: Own; readonly closing: AbortSignal; readonly close: (why?: string) => Promise<void> },
  isPathAbsolute: boolean,
): Promise<DwcpNode> {
  const { clock = systemClock, capacity, dataDirectory, id, labels, tls, trust, plaintext, postQuantum } = options
  const { logger = silentLogger } = options
  const name = fleetNameOf(options)
  checkRights(options.rights, trust !== undefined)
  const Dispatcher = await loadDispatcher()
  const changes = new Broadcast<NodeChange>()
  own(disposable(() => changes.close()))
  const rules = new Rulebook(closing)
  const { hooks, open: openProgramParts } = prepareProgramParts(options, { clock, logger, own })
  const kinds = await openKinds(options, { logger, limitsOf: rules.limitsOf, ...hooks, rules }, own)
  const room: Room = new Room({
    self: id,
    capacity,
    labels,
    kinds: kinds.names,
    clock,
    hasFailedDisk: () => diskWatch.fault === 'failed',
    declaredLabels: (one) => rules.declaredOf(one)?.nodeLabels,
  })

  await makeDirectory(dataDirectory)
  await requireOwnershipRecords(dataDirectory, options.group)
  // The journal is opened in a group too, since it locks the directory against other processes.
  const ownershipDirectory = join(dataDirectory, 'ownership')
  const journal = own(await openJournal(ownershipDirectory))
  const isInUse = (): boolean => options.group !== undefined || room.reserved().length > 0
  const diskWatch = own(new DiskWatch({ dataDirectory, isInUse }))
  await diskWatch.findMounts()
  const recoveries = await RecoveryRecords.open(options, logger)
  const survivors = own(new Survivors({ dataDirectory, kinds, room, logger }))
  await survivors.find()
  await requireSameNode(options, survivors.names)
  const formerFleet = options.group?.recoverFromCluster
  const onChange = (status: FlagsStatus): void => changes.send({ kind: 'flags', status })
  const flags = own(await openNodeFlags({ path: options.flags, dataDirectory, fleet: name, formerFleet, onChange, logger }))
  const isV1 = (component: FlaggedComponent): boolean => !usesV3(flags.status.flags, component, id)

  const reputation = createReputation({ clock })
  const rights: Rights = new Rights({
    self: id,
    restrictions: options.rights,
    hasTrustStore: trust !== undefined,
    admissionOf: (peer) => domains.admissionOf(peer),
    isMember: (peer) => group !== undefined && (peer === id || membersOf(group.group).includes(peer)),
    isExcluded: (peer) => reputation.isExcluded(peer),
    isInOtherFleet: (peer) => (network.greetings.fleets.get(peer) ?? name) !== name,
    requireMember: (peer) => group?.requireMember(peer),
  })
  const isRelayOff = options.relay === false || options.rights?.relay === 'nobody'
  const addresses = own(await openAddressBook(ownershipDirectory, logger))
  let certificates: Membership | undefined
  let admission: GroupAdmission | undefined
  // The listener opens before the parts that renew certificates and admit to the group, which need its transport.
  const starting = (): Promise<never> => Promise.reject(new DwcpError('ERR_AMST_REFUSED', 'this node is starting'))
  const enroll: Enroll = (...call) => certificates?.enroll(admission?.enroll(options.listen?.enroll) ?? starting)(...call) ?? starting()
  const network = await openNetwork(options.membership === undefined ? options : { ...options, listen: { ...options.listen, enroll } }, {
    fleet: name,
    security: {
      ...withoutUndefined({ tls, trust, plaintext, postQuantum }),
      notices: recoveries,
      ...(options.group && !trust ? { domainOf: () => 'trusted' } : {}),
    },
    addresses,
    mayRelay: isRelayOff ? undefined : (caller, target) => rights.mayRelay(caller, target),
    isV1,
    onLinkChange: (peer) => changes.send({ kind: 'link', peer }),
    own,
    clock,
    logger,
  })
  const { peers, transport } = network
  changes.follow(({ kind }) => kind === 'flags' && network.links.applyModes())
  const domains = own(new PeerDomains(network, options, clock))
  const contacts = (): readonly Address[] => [...network.seeds, ...peers.nodes().flatMap((peer) => peers.lookup(peer))]
  if (options.membership !== undefined)
    certificates = own(await keepMembership({ directory: options.membership, transport, addresses: contacts, postQuantum, clock, logger }))
  const activity = new Activity(clock, closing)
  for (const source of [changes, network.failedDials]) source.follow(() => activity.stir())
  activity.follow(transport.peers({ signal: closing }))
  const warnings = own(watchWarnings(options, network, { activity, clock, logger }))
  own(warnings.add(() => diskWatch.problems()))
  // Only the host's clock tells how long this process waits for a core.
  own(watchStarvation(systemClock, (find) => warnings.add(find)))
  const opened: { jobs?: { idle(): Promise<void> }; membership?: ReturnType<typeof startGossip> } = {}
  const hints = { isHidden: () => network.homes.isHidden, isGone: (peer: NodeId) => opened.membership?.member(peer)?.state === 'gone' }
  const place = { dataDirectory, membership: options.membership, tls, transport, survivors: survivors.names, ...hints, clock, logger }
  const limitsOf = (member: NodeId) => rights.limitsInLogOf(member)
  const staysWithRaft = options.group?.protocol === 'auto' && isV1('consensus')
  const group = options.group && own(await openNodeGroup({ ...options.group, limitsOf, ...(staysWithRaft && { protocol: 'raft' }) }, place))
  if (group) activity.follow(group.group.changes())
  const previousContacts = chooseFormerContacts(addresses.formerNodes)
  addresses.saveFrom(peers, [...(group ? membersOf(group.group) : nodesIn(journal)), ...previousContacts], transport.address)
  if (group) own(recoveries.exchange(group.group, transport))
  if (group) own(useMemberLinks(group.group, network, { clock, logger }))

  const shares = { activity, flags, isV1, counter: new NodeCounter(id, clock), changes, closing, own, clock, logger }
  const jobs = new JobBook({ self: id, clock, logger, isUntrusted: (peer) => peer !== id && domains.isUntrusted(peer) })
  const context = {
    options,
    network,
    domains,
    group,
    jobs,
    kinds,
    rights,
    room,
    rules,
    survivors,
    warnings,
    diskWatch,
    recoveries,
    ...shares,
  }
  const gossip = { signer: nodeSigner(options), region: room.labels['region'] ?? '', reputation, clock, logger }
  const isCatchingUp = (peer: NodeId): boolean => certificates?.isCatchingUp?.(peer) === true
  const membership = startGossip({ ...gossip, network, isCatchingUp, metadata: metadataOf(context), own })
  opened.membership = membership
  const explain = (peer: NodeId, error: DwcpError | undefined): string =>
    whyUnreachable(peer, error, { transport, membership, peers, hasTls: !!tls })
  const reach = own(new Reach({ network, membership, explain, clock, logger }))
  if (group) void reportEvidence(group.group, reputation)
  const shared = own(
    await openNodeState({
      ...gossip,
      dataDirectory,
      transport,
      roster: membership,
      fleet: name,
      group: group?.group,
      formerFleet,
      limits: withoutUndefined({ maxNodeBytes: options.stateBytes }),
      isV1: () => isV1('stateSync'),
      sharesWith: (peer) => rights.sharesStateWith(peer),
      isUnreachable: (peer) => reach.isUnreachable(peer),
    }),
  )

  own(jobs.open(shared.system.ownedMap('jobs'), shared.state))
  // A move that is settled while the node closes still records its end.
  own({ [Symbol.asyncDispose]: async () => opened.jobs && unlessLate(clock, JOBS_END_MS, opened.jobs.idle()) })
  const runtime = own(await openRuntime(context, journal, hooks))
  const published = shared.system.ownedMap('fleet')
  const local = own(new LocalDisks({ ...context, ...runtime }, published))
  await local.readAll()
  runtime.durable.disks = local
  const fleet = own(openFleet(context, runtime, { membership, reputation, shared: published, state: shared.state, local, reach }))
  if (group) own(warnings.add(watchSplits({ group: group.group, view: fleet.view, recoveries, clock })))
  const requester = serveRequests(context, runtime, fleet)
  const router = new ShardRouter(requester, clock)
  // These two close before the request server, so that clients are answered until the last migration is settled.
  own(runtime)
  own(fleet)
  const programs = openProgramParts(context, runtime, fleet)
  const operations = new Dispatcher(() => ({ node, context, runtime, fleet, programs }))
  const backups = backupAccess(context, runtime, fleet, { state: shared.system, secrets: programs.secrets })
  const node: DwcpNode = createNode(context, {
    backups,
    requester,
    router,
    runtime,
    fleet,
    operations,
    programs,
    state: shared.state,
    close: () => close(),
  })
  opened.jobs = operations.openJobs()
  fleet.calls.answerWith((...call) => operations.answer(...call))
  runtime.durable.start({
    candidates: (workload) => fleet.scheduler.replicaCandidates(workload),
    members: () => fleet.view.members(),
    supports: (peer, feature) => fleet.view.supports(peer, feature),
    whyNoKeeper: (workload, peer) => fleet.scheduler.whyNoKeeper(workload, peer),
    whyCannotRun: (workload, peer) => fleet.scheduler.whyCannotRun(workload, peer),
    hasFailedDisk: (peer) => (peer === id ? diskWatch.fault : fleet.view.metadata(peer)?.disk) === 'failed',
    labelsOf: (peer) => fleet.view.metadata(peer)?.labels,
    isGone: (peer) => !fleet.view.isMember(peer),
    doubtedMs: (peer) => fleet.view.doubtedMs(peer),
    isHidden: (peer) => fleet.view.metadata(peer)?.isHidden === true,
    isUntrusted: (peer) => domains.isUntrusted(peer),
    isAsleep: (workload) => fleet.view.holders(workload).some(({ durable }) => durable?.isAsleep),
    verifyOn: (...question) => askToVerify(fleet.calls, ...question),
    authorize: (from) => context.rights.require(from, 'deploy'),
  })
  network.links.watchSessions(transport)
  await Promise.all([fleet.join(addresses.formerNodes, previousContacts), runtime.adopted])
  // A group knows of a workload whose node is away. Without one, a call to it would be told that there is none.
  const away = (): readonly WorkloadId[] => (group ? [] : fleet.view.durableAway().filter((workload) => !runtime.table.has(workload)))
  // Only now can a call to another workload find it in the fleet.
  const restored = untilRestored.bind(undefined, context)
  const effects = { restored, options, router, rules, away, closing, clock, logger }
  own(runtime.table.programs.attend((program) => void runEffects(program, effects)))
  const give = (command: string, workload: WorkloadId): Promise<unknown> =>
    operations.call(command, { workload, isDeclared: true }, { signal: closing, user: `node:${node.id}` })
  const reviewStop = followDeclaredStops({ ...context, table: runtime.table, give })
  context.changes.follow((change) => change.kind === 'workload' && reviewStop(change.workload))
  programs.env.machinesBehind.follow((workload) => fleet.wanted.expectSecrets(workload))
  await fleet.wanted.start(addresses.formerNodes, (workload) => programs.env.updateMachine(workload))
  const voting = {
    group: group?.group,
    cluster: options.group?.cluster ?? 'dwcp',
    isReady: (peer: NodeId) => fleet.view.metadata(peer)?.isInGroup === true && fleet.view.isAlive(peer),
    versions: {
      nodes: () => [...fleet.view.members(), ...(group ? membersOf(group.group) : [])].filter((peer) => peer !== id),
      isUpgraded: (peer: NodeId) => (fleet.view.knows(peer) ? fleet.view.supports(peer, 'large-clusters') : undefined),
    },
    // A learner would keep the group from switching to PBFT by itself.
    votersMax: options.group?.protocol === 'auto' ? Number.POSITIVE_INFINITY : TOKEN_VOTERS_MAX,
    reconfigure: (change: object, signal: AbortSignal) =>
      operations.call('group.reconfigure', { ...change }, { signal, user: `node:${id}` }),
  }
  if (options.membership !== undefined)
    admission = own(await admitToGroup({ ...voting, directory: options.membership, self: id, clock, logger }))
  // A path that was given as a relative one may be too long for a socket once it is resolved.
  if (options.control) own(await operations.listen(isPathAbsolute ? dataDirectory : relative('', dataDirectory)))
  rules.open()
  recoveries.leftOut.then(close).catch((error: unknown) => logger.error({ error }, 'this node could not be closed'))
  return node
}
