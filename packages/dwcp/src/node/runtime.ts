import { join } from 'node:path'
import { LinkedAbort, Owned, withoutUndefined } from '@dwcp/base'
import { type BaselineStore, createCodec, DEFAULT_BASELINE_BYTES, openDiskStore, type PageCodec } from '@dwcp/hde/internal'
import {
  type Clock,
  DwcpError,
  type HostedWorkload,
  type LinkId,
  type Logger,
  type NodeId,
  type OwnershipLedger,
  type Principal,
  type StateCodec,
  type Workload,
  type WorkloadId,
} from '@dwcp/interface'
import type { FormerWorkloads } from '@dwcp/migration'
import {
  type Arrival,
  createJournalOwnership,
  createMigrator,
  type Journal,
  type MigrationPhase,
  type MigrationProgress,
  type Migrator,
  resolveLimits,
} from '@dwcp/migration/internal/host'
import type { Activity } from '../activity.js'
import { Broadcast } from '../broadcast.js'
import { membersOf } from '../certificates/group-members.js'
import type { DurableParts } from '../durable/durable-parts.js'
import type { FlaggedComponent } from '../flags/flags.js'
import type { NodeFlags } from '../flags/node-flags.js'
import { askEach } from '../fleet/ask-each.js'
import type { DiskWatch } from '../fleet/disk-watch.js'
import type { Rights } from '../fleet/rights.js'
import { noRoom, type Room } from '../fleet/room.js'
import { lossIn, lossOf } from '../jobs/incidents.js'
import type { JobBook } from '../jobs/job-book.js'
import type { Kinds } from '../kinds/kinds.js'
import { LazyDurable } from '../kinds/wiring/lazy-durable.js'
import { linkEncoding } from '../links/link-encoding.js'
import type { Network } from '../links/network.js'
import type { PeerDomains } from '../links/peer-domains.js'
import { openRelay, type Relay } from '../machines/driver.js'
import { NodeQueue } from '../node-queue.js'
import type { Own } from '../owned.js'
import { type ProgramHooks, withHooks } from '../programs/hooks.js'
import type { Rulebook } from '../rulebook.js'
import { Standbys } from '../scheduling/standbys.js'
import { WorkloadUids } from '../workload-uids.js'
import { type CrashRecovery, recoverFromCrash } from '../workloads/crash-recovery.js'
import { deleteEndedBaselines } from '../workloads/ended-baselines.js'
import { freeName } from '../workloads/free-name.js'
import { endAbandonedHandovers } from '../workloads/group-recovery.js'
import type { NodeCounter } from '../workloads/node-counts.js'
import { openPausedCopies } from '../workloads/paused-copies.js'
import { LOST_IN_WORDS } from '../workloads/workload-status.js'
import { WorkloadTable } from '../workloads/workload-table.js'
import type { NodeGroup } from './node-group.js'
import type { NodeChange, NodeOptions } from './node-options.js'
import type { NodeWarnings } from './node-warnings.js'
import type { RecoveryRecords } from './recovery-records.js'
import type { Survivors } from './survivors.js'

/** What all parts of a node are started with. */
export interface NodeContext {
  readonly options: NodeOptions
  readonly network: Network
  readonly group: NodeGroup | undefined
  readonly domains: PeerDomains
  readonly kinds: Kinds
  readonly rights: Rights
  readonly room: Room
  readonly rules: Rulebook
  readonly survivors: Survivors
  readonly warnings: NodeWarnings
  readonly activity: Activity
  readonly jobs: JobBook
  readonly diskWatch: DiskWatch
  readonly recoveries: RecoveryRecords
  readonly changes: Broadcast<NodeChange>
  /** Aborted with `ERR_CORE_CLOSED` when the node begins to close. */
  readonly closing: AbortSignal
  readonly flags: NodeFlags
  readonly counter: NodeCounter
  readonly isV1: (component: FlaggedComponent) => boolean
  readonly own: Own
  readonly clock: Clock
  readonly logger: Logger
}

/** The parts of a node that run and move its workloads. */
export interface Runtime extends AsyncDisposable {
  readonly ownership: OwnershipLedger
  readonly table: WorkloadTable
  readonly uids: WorkloadUids
  /** What the journal asks about earlier workloads of a name. The fleet fills in what it knows. */
  readonly former: FormerWorkloads
  readonly queue: NodeQueue
  readonly durable: LazyDurable
  readonly migrator: Migrator
  readonly standbys: Standbys
  readonly codec: Pick<PageCodec, 'forget'>
  /** Whether the link to a peer is fast enough for a pipe. */
  readonly usesPipe: (peer: NodeId) => boolean
  /** Present with the option `libvirtSockets`. */
  readonly relay: Relay | undefined
  /** Each phase of each migration to another node, and its end, which has no phase. */
  readonly phases: Broadcast<{ readonly workload: WorkloadId; readonly phase: MigrationPhase | undefined }>
  /** Resolves when this node has settled those workloads of an earlier process about which it need not ask another node. */
  readonly adopted: Promise<unknown>
  readonly crashRecovery: CrashRecovery | undefined
  /** The node from which each workload has come. */
  readonly sources: WeakMap<object, NodeId>
  /** How far the migration of each workload has come. */
  readonly progress: WeakMap<object, MigrationProgress>
}

const DEFAULT_BASELINE_STORE_BYTES = 4 * 1024 ** 3
/**
 * How long a first migration waits until its link is classified. On a link that is not, the pages would be packed and a shadow copy kept,
 * which slows a fast link down.
 */
const CLASSIFY_TIMEOUT_MS = 200

/** Opens the runtime. It accepts migrations from now on. */
export async function openRuntime(context: NodeContext, journal: Journal, hooks: ProgramHooks): Promise<Runtime> {
  const { changes, clock, closing, group, kinds, logger, network, options, own, room, rules, survivors } = context
  const { advisor, links, peers, transport } = network
  const { id, dataDirectory } = options
  const onChange = (workload: WorkloadId): void => changes.send({ kind: 'workload', workload })
  const former: Runtime['former'] = {
    lastEpoch: () => 0,
    mayForget: () => false,
    inquire: (workload) => freeName(workload, { self: id, migrator, ownership }).catch(() => undefined),
  }
  const ownership: OwnershipLedger = group?.ownership ?? own(createJournalOwnership(id, { journal, transport, former, clock, logger }))
  const common = { self: id, journal, ownership, closing, clock, logger, onChange }
  const hasDisks = (workload: WorkloadId): boolean => kinds.find(room.needsOf(workload).kind)?.disks !== undefined
  const uids: WorkloadUids = new WorkloadUids({
    hasDisks,
    ofDisks: (workload) => durable.disks?.uidOf(workload),
    lineageOf: group ? undefined : (workload) => journal.get(workload)?.lineage,
    isDurable: (workload) => table.isDurable(workload),
    lifeOf: (workload) => durable.lifeOf(workload),
    announced: (workload) => room.needsOf(workload).uid,
  })
  const table: WorkloadTable = new WorkloadTable({
    ...common,
    address: (node) => peers.lookup(node)[0],
    phase: (workload) => migrator.phase(workload),
    standby: (workload) => standbys.status(workload),
    isArriving: (workload) => migrator.arrival(workload) !== undefined,
    uid: ({ epoch, workload }) => (table.has(workload) ? uids.own(workload, epoch) : uids.last(workload, epoch)),
    kind: (workload) => room.needsOf(workload).kind,
    warnings: (workload) => hooks.warningsOf?.(workload),
    declaredStop: (kind) => kinds.find(kind)?.capabilities.stop,
  })
  const recordLoss = (workload: WorkloadId): void => {
    const grant = ownership.known(workload)
    if (grant?.owner !== id) return
    const isCopyLost = table.isDurable(workload) && table.find(workload) === undefined && table.status(workload).status === 'lost'
    if (!isCopyLost && grant.ended === undefined) return
    const uid = group ? undefined : uids.own(workload, grant.epoch)
    const loss = isCopyLost ? lossOf(grant, `${workload} is ${LOST_IN_WORDS}`, uid) : lossIn(grant, uid)
    if (loss === undefined) return
    if (isCopyLost) return context.jobs.noteIncident(loss)
    // A machine boots again from its disks. Disks that cannot be read are a problem of the node, and no proof of a loss.
    Promise.all(kinds.drivers.map(async ({ disks }) => disks?.find(workload)))
      .then((found) => found.some((one) => one && one.standing !== 'copy' && one.sizeBytes > 0) || context.jobs.noteIncident(loss))
      .catch(() => undefined)
  }
  const { codec, rateOf, usesPipe } = await openCodec(context)
  const baselines: Runtime['codec'] = {
    forget: async (workloads) =>
      void (await Promise.all([codec.forget(workloads), ...kinds.drivers.map((each) => each.forgetBaselines?.(workloads))])),
  }
  const queue = new NodeQueue(id)
  const requireNoSecrets = async (workload: WorkloadId, sender: NodeId): Promise<void> => {
    if (sender === id || !context.domains.isUntrusted(sender) || (await hooks.hasSecrets?.(workload)) === false) return
    const why = `${sender} is not in the trusted domain, and its code would get the secrets that are stored under that name`
    throw new DwcpError('ERR_CORE_DENIED', `${id} does not take ${workload}: ${why}`)
  }
  const durable = own(
    new LazyDurable({
      ...common,
      dataDirectory,
      options: withHooks(options, hooks),
      verifyBytesPerSecond: options.verifyBytesPerSecond,
      group,
      groupNames: options.group,
      activity: context.activity,
      jobs: context.jobs,
      standbys: (): Migrator => migrator,
      probeDisks: () => context.diskWatch.syncNow(),
      transport,
      usesPipe,
      requireOwner: (owner) => context.rights.requireOwner(owner),
      requireNoSecrets,
      kinds,
      table,
      queue,
      room,
      rules,
    }),
  )
  own(context.warnings.add(() => durable.current?.loaded.problems() ?? []))
  own(context.warnings.add(() => durable.current?.checks.problems() ?? []))
  await durable.openIfStored()
  const crashRecovery = group ? undefined : own(await recoverFromCrash({ ...common, survivors: survivors.names }))
  const relay = await openRelayFor(context, codec)
  const sources = new WeakMap<object, NodeId>()
  const phases: Runtime['phases'] = new Broadcast()
  phases.follow(({ workload, phase }) => table.follow(workload, phase))
  const migrator = createMigrator({
    transport,
    codec,
    ownership,
    drivers: kinds.drivers,
    durableTarget: async (source, kind) => (await durable.open()).target(source, kind),
    onArrived: async ({ workload, grant, from }) => {
      sources.set(workload, from)
      // The source begins the gossip when it is done, so that the two do not share their processors with that.
      peers.enrol(from)
      // A source of 3.4.0 announces no uid.
      room.restore(workload.id, uids.withUid(room.needsOf(workload.id), grant.keepers !== undefined || hasDisks(workload.id)))
      context.counter.arrived(workload.id, from)
      context.jobs.noteArrival(workload.id, from)
      if (grant.keepers === undefined) table.add(asHosted(workload), grant)
    },
    onPhase: (workload, phase) => phases.send({ workload, phase }),
    admit: (workload, _from, arrival) => admit({ ...context, requireNoSecrets, table, uids }, workload, arrival),
    advisor,
    usesPipe,
    rateOf,
    linkNamed: (peer) => links.classified(peer, CLASSIFY_TIMEOUT_MS),
    clock,
    logger,
    ...withoutUndefined({ limits: options.limits }),
  })
  const standbys = new Standbys({ ...common, migrator, standbyMs: resolveLimits(options.limits ?? {}).standbyMs })
  phases.follow(({ workload, phase }) => phase !== undefined && standbys.end(workload, 'it is migrating'))
  const isForbidden = (workload: WorkloadId): boolean =>
    rules.whyNotOn(workload, id) !== undefined && !table.has(workload) && migrator.phase(workload) === undefined
  void deleteEndedBaselines(
    baselines,
    () => ownership.allKnown().filter((one) => one.ended !== undefined || isForbidden(one.workload)),
    context,
  )
  room.keepWhile((workload) => table.has(workload) || migrator.arrival(workload) !== undefined || migrator.keepsStandby(workload))
  const parts = {
    ownership,
    table,
    uids,
    former,
    queue,
    durable,
    migrator,
    standbys,
    codec: baselines,
    usesPipe,
    relay,
    phases,
    crashRecovery,
    sources,
    progress: new WeakMap<object, MigrationProgress>(),
  }
  changes.follow((change) => change.kind === 'workload' && recordLoss(change.workload))
  for (const workload of crashRecovery?.lost ?? []) recordLoss(workload)
  // A node that closes before it has reached its group has lost nothing yet.
  group?.recovered.then(() => group.previousWorkloads.forEach(recordLoss)).catch(() => undefined)
  const adopted = settlePreviousRun(context, parts, journal)
  changes.follow(({ kind }) => kind === 'workload' && void survivors.saveInBackground())

  // Migrations are settled first. Then the workloads end that are still here.
  const closer = new Owned()
  closer.own({ [Symbol.asyncDispose]: () => survivors.saveLast().then(() => table.close()) })
  closer.own(durable)
  closer.own(migrator)
  return { ...parts, adopted, [Symbol.asyncDispose]: () => closer.close() }
}

/** @throws `ERR_CORE_NO_ROOM` if the rules keep the workload from that node. */
export async function requireAllowed(
  { group, rules }: Pick<NodeContext, 'group' | 'rules'>,
  workload: WorkloadId,
  node: NodeId,
  signal?: AbortSignal,
): Promise<void> {
  if (group === undefined) return
  await rules.refresh(workload, signal)
  const why = rules.whyNotOn(workload, node)
  if (why !== undefined) throw noRoom(workload, { [node]: why })
}

async function admit(
  context: NodeContext & Pick<DurableParts['peers'], 'requireNoSecrets'> & Pick<Runtime, 'table' | 'uids'>,
  workload: WorkloadId,
  { isPrefetch, manifest: { kind }, principal }: Arrival,
): Promise<void> {
  const { group, kinds, network, rights, room, survivors } = context
  const from = principal.nodeId
  if (kinds.find(kind)?.capabilities.trustedOnly) rights.requireTrustedSender(principal, `workloads of the kind ${kind}`)
  rights.require(principal, 'send')
  context.jobs.requireNotOverruled(workload, from)
  await group?.recovered
  await requireAllowed(context, workload, context.options.id)
  await context.requireNoSecrets(workload, from)
  if (!context.table.has(workload)) await context.uids.untilUnpinned(workload, context.closing)
  if (!isPrefetch) room.admit(workload, from, kind)
  if (survivors.outlivesNode(workload)) await survivors.save()
  network.links.use(from, 'state')
}

async function openRelayFor(context: NodeContext, codec: StateCodec): Promise<Relay | undefined> {
  const { clock, network, options, own } = context
  if (options.libvirtSockets === undefined) return undefined
  const admitDomain = async (from: Principal): Promise<void> => {
    context.rights.requireTrustedSender(from, 'domains of libvirt')
    context.rights.require(from, 'send')
    network.links.use(from.nodeId)
  }
  return own(await openRelay({ directory: options.libvirtSockets, transport: network.transport, codec, admit: admitDomain, clock }))
}

function asHosted(workload: Workload): HostedWorkload {
  const isHosted = (each: Workload): each is HostedWorkload => 'finished' in each && 'close' in each && 'stats' in each
  if (isHosted(workload)) return workload
  throw new TypeError(`the driver of ${workload.id} has started a workload without finished, close or stats`)
}

async function openCodec({ clock, isV1, logger, network: { advisor, links }, options, own }: NodeContext): Promise<{
  readonly codec: PageCodec
  readonly rateOf: (peer: NodeId) => number | undefined
  readonly usesPipe: (peer: NodeId, isWayBack?: boolean, hasReplica?: boolean) => boolean
}> {
  const { baselineBytes = DEFAULT_BASELINE_BYTES, baselineStoreBytes = DEFAULT_BASELINE_STORE_BYTES, encodingChoice } = options
  const keepableBytes = Math.max(baselineBytes, baselineStoreBytes)
  const sharedBaselines = options.sharedBaselines ?? 0
  const { outrunsDeltas, ...byRate } = linkEncoding({ advisor, clock, keepableBytes, links })
  const byClass = { profile: (link: LinkId | undefined) => links.mode(link ?? '') }
  const encoding = encodingChoice === 'profile' ? byClass : byRate
  const store = await openBaselines(options, logger)
  if (store !== undefined) own(store)
  const codec = own(
    createCodec({
      ...withoutUndefined({ store, baselineBytes: options.baselineBytes }),
      ...encoding,
      profile: (link, imageBytes) => (isV1('compression') ? 'v1' : encoding.profile(link, imageBytes)),
      sharedBaselines,
      logger,
    }),
  )
  // Only an encoder finds pages in the baselines of other workloads, so whoever asks for that gets it wherever shadow copies are kept.
  const pipes: typeof outrunsDeltas =
    sharedBaselines > 0 || encodingChoice === 'profile' ? (peer: NodeId) => encoding.profile(peer, 0) === 'datacenter' : outrunsDeltas
  return {
    codec,
    rateOf: byRate.shareBytesPerSecond,
    usesPipe: (...asked) => !isV1('compression') && !isV1('transport') && pipes(...asked),
  }
}

/** Opens the store of baselines. They only save bytes, so a node runs without them if the store cannot be opened. */
async function openBaselines(
  { dataDirectory, baselineStoreBytes = DEFAULT_BASELINE_STORE_BYTES }: NodeOptions,
  logger: Logger,
): Promise<BaselineStore | undefined> {
  if (baselineStoreBytes === 0) return undefined
  try {
    return await openDiskStore(join(dataDirectory, 'baselines'), { bytes: baselineStoreBytes })
  } catch (error) {
    if (error instanceof RangeError) throw error
    logger.warn({ error }, 'the store of baselines could not be opened; this node keeps none on disk')
    return undefined
  }
}

/** Adopts the workloads that have outlived an earlier process, and settles what else that process has left open. */
function settlePreviousRun(
  context: NodeContext,
  { crashRecovery, migrator, ownership, table }: Pick<Runtime, 'crashRecovery' | 'migrator' | 'ownership' | 'table'>,
  journal: Journal,
): Promise<unknown> {
  const { changes, clock, closing, group, logger, network, options, own, room, survivors } = context
  const report = (workload: WorkloadId | undefined, error: unknown): void => {
    if (!closing.aborted) logger.error({ workload, error }, 'a workload of an earlier process could not be settled; it is left as it is')
  }
  const adopting = new Map<WorkloadId, Promise<void>>()
  for (const { workload, needs } of survivors.take()) {
    room.restore(workload.id, needs)
    table.add(workload)
    // The replicator decides what becomes of it.
    if (group !== undefined && workload.replica !== undefined) continue
    adopting.set(
      workload.id,
      migrator.recover(workload).catch((error: unknown) => report(workload.id, error)),
    )
  }
  const hasCopy = (workload: WorkloadId): boolean => migrator.phase(workload) !== undefined
  const copies = own(openPausedCopies(network.transport, hasCopy))
  // A source that has restarted has forgotten its moves, which would hold their names here until they time out.
  const cancelIfForgotten = async (workload: WorkloadId, from: NodeId): Promise<void> => {
    const arrival = migrator.arrival(workload)
    using over = new LinkedAbort(closing)
    void arrival?.then(() => over.abort())
    if (await copies.isKept(from, workload, over.signal)) return
    // This brings a grant that the group has given already, after which the arrival is not cancelled.
    await ownership.current(workload)
    if (migrator.arrival(workload) === arrival)
      migrator.cancelArrivals(new DwcpError('ERR_MIGRATION_CANCELLED', `${from} no longer sends it`), { workload, from })
  }
  network.greetings.follow((peer) => {
    // Best effort: the arrival also ends when nothing has come for a while.
    for (const workload of migrator.arriving(peer)) cancelIfForgotten(workload, peer).catch(() => undefined)
  })
  crashRecovery?.settle(copies, async (workload) => {
    if (!adopting.has(workload)) return false
    await adopting.get(workload)
    return closing.aborted || (table.has(workload) && ownership.known(workload)?.active === true)
  })
  if (group === undefined) {
    const needsPeer = (workload: WorkloadId): boolean => ['offered', 'moved'].includes(journal.get(workload)?.state ?? '')
    return Promise.all([...adopting].flatMap(([workload, adopted]) => (needsPeer(workload) ? [] : [adopted])))
  }
  const isPaused = async (workload: WorkloadId): Promise<boolean> => {
    const others = membersOf(group.group).filter((member) => member !== options.id)
    if (hasCopy(workload) || migrator.arrival(workload) !== undefined) return true
    return (await askEach(others, (member) => copies.isKept(member, workload, closing))).includes(true)
  }
  const onChange = (workload: WorkloadId): void => changes.send({ kind: 'workload', workload })
  if (adopting.size > 0)
    group.recovered
      .then(() => endAbandonedHandovers({ self: options.id, ownership, isKept: isPaused, onChange, closing, clock }))
      .catch((error: unknown) => report(undefined, error))
  return Promise.resolve()
}
