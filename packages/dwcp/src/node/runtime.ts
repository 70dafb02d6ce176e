import { join } from 'node:path'
import { withoutUndefined } from '@dwcp/base'
import { type BaselineStore, createCodec, openDiskStore } from '@dwcp/hde'
import type { Clock, LinkId, Logger, NodeId, OwnershipLedger, StateCodec, WorkloadId } from '@dwcp/interface'
import {
  createJournalOwnership,
  createMigrator,
  createWasmDriver,
  type Journal,
  type MigrationProgress,
  type Migrator,
  type WasmDriver,
} from '@dwcp/migration'
import { LazyDurable } from '../durable/lazy-durable.js'
import type { FlaggedComponent } from '../flags/flags.js'
import type { Room } from '../fleet/room.js'
import type { Network } from '../links/network.js'
import { membersOf } from '../membership/group-members.js'
import type { Own } from '../owned.js'
import { type CrashRecovery, recoverFromCrash } from '../workloads/crash-recovery.js'
import { openPausedCopies } from '../workloads/paused-copies.js'
import { openRequestServer, type WorkloadLocation } from '../workloads/request-server.js'
import { WorkloadTable } from '../workloads/workload-table.js'
import type { NodeGroup } from './node-group.js'
import type { NodeOptions } from './node-options.js'

/** What all parts of a node are started with. */
export interface NodeContext {
  readonly options: NodeOptions
  readonly network: Network
  readonly group: NodeGroup | undefined
  readonly room: Room
  readonly isV1: (component: FlaggedComponent) => boolean
  readonly own: Own
  readonly clock: Clock
  readonly logger: Logger
}

/** The parts of a node that run and move its workloads. */
export interface Runtime {
  readonly ownership: OwnershipLedger
  readonly table: WorkloadTable
  readonly durable: LazyDurable
  readonly driver: WasmDriver
  readonly migrator: Migrator
  readonly crashRecovery: CrashRecovery | undefined
  /** The node from which each workload has come. */
  readonly sources: WeakMap<object, NodeId>
  /** How far the migration of each workload has come. */
  readonly progress: WeakMap<object, MigrationProgress>
}

interface RuntimeHooks {
  readonly onChange: (workload: WorkloadId) => void
  /** Whether the fleet knows better than this node's record, which says that a workload is on `owner`. */
  readonly isOutdated: (workload: WorkloadId, owner: NodeId) => boolean
  readonly keeperCandidates: (workload: WorkloadId) => readonly NodeId[]
  readonly isReachable: (node: NodeId) => boolean
  readonly search: (workload: WorkloadId) => Promise<WorkloadLocation | undefined>
}

const DEFAULT_BASELINE_STORE_BYTES = 4 * 1024 ** 3
/**
 * How long a first migration waits until its link is classified. On a link that is not, the pages would be packed and an image kept,
 * which slows a fast link down.
 */
const CLASSIFY_TIMEOUT_MS = 200

/** Opens the runtime. It answers clients and accepts migrations from now on. */
export async function openRuntime(
  context: NodeContext,
  journal: Journal,
  { onChange, isOutdated, isReachable, keeperCandidates, search }: RuntimeHooks,
): Promise<Runtime> {
  const { clock, group, logger, network, options, own, room } = context
  const { advisor, links, peers, transport } = network
  const { id, dataDirectory, wasm } = options
  const ownership = group?.ownership ?? own(createJournalOwnership(id, { journal, transport, clock, logger }))
  const table: WorkloadTable = new WorkloadTable({
    self: id,
    ownership,
    address: (node) => peers.lookup(node)[0],
    phase: (workload) => migrator.phase(workload),
    describeDurable: (grant) =>
      durable.current?.owned(grant.workload) &&
      durable.current.loaded.describe({ ...grant, ...durable.current.keepers?.status(grant.workload) }),
    onChange,
    clock,
    logger,
  })
  const common = { self: id, journal, ownership, clock, logger, onChange }
  const durable: LazyDurable = own(
    new LazyDurable({
      ...common,
      dataDirectory,
      wasm,
      group,
      groupNames: options.group,
      transport,
      table,
      room,
      isReachable,
      candidates: keeperCandidates,
    }),
  )
  await durable.openIfStored()
  const crashRecovery = group ? undefined : own(await recoverFromCrash(common))
  const codec = await openCodec(context)
  const driver = own(createWasmDriver({ logger, ...wasm }))
  const sources = new WeakMap<object, NodeId>()
  const migrator = createMigrator({
    transport,
    codec,
    ownership,
    drivers: [driver],
    durableTarget: async (source) => (await durable.open()).target(source),
    onArrived: async ({ workload, grant, from }) => {
      sources.set(workload, from)
      if (grant.keepers === undefined) table.add(workload, grant)
      room.arrived(workload.id)
    },
    onPhase: (workload, phase) => {
      durable.current?.loaded.releaseIfLost(workload)
      if (phase === undefined) table.settle(workload)
      else onChange(workload)
      if (phase === undefined) durable.current?.review(workload)
      // Clients are told as soon as the workload runs on its new node. Those that were not are told when the migration is over.
      if (phase === undefined || phase === 'done') requestServer.notifyMoved(workload)
    },
    admit: async (workload, from) => {
      await group?.admit(from)
      room.admit(workload, from)
      links.use(from)
    },
    advisor,
    linkNamed: (peer) => links.classified(peer, CLASSIFY_TIMEOUT_MS),
    clock,
    logger,
    ...withoutUndefined({ limits: options.limits }),
  })
  const requestServer = own(
    openRequestServer({
      transport,
      find: (workload) => table.find(workload) ?? durable.unreadable(workload),
      location: (workload) => {
        const there = table.location(workload)
        return there && isOutdated(workload, there.owner) ? undefined : there
      },
      search,
      incoming: (workload) => migrator.arrival(workload),
      migratingTo: (workload) => migrator.destination(workload),
      address: (node) => peers.lookup(node)[0],
      standbys: (workload) => {
        if (durable.current?.owned(workload) === undefined) return undefined
        const connected = peers.nodes().filter((peer) => network.isConnected(peer))
        return [...(ownership.known(workload)?.keepers ?? []), ...(group ? membersOf(group.group) : []), ...connected]
      },
      ownership,
      isAgreed: group !== undefined,
    }),
  )
  const pausedCopies = own(openPausedCopies(transport, (workload) => migrator.phase(workload) !== undefined))
  // Migrations are settled first when the node closes. Then the workloads end that are still here.
  own({ [Symbol.asyncDispose]: () => table.close() })
  own(durable)
  own(migrator)
  crashRecovery?.settle(pausedCopies)
  return { ownership, table, durable, driver, migrator, crashRecovery, sources, progress: new WeakMap() }
}

async function openCodec({ isV1, logger, network: { advisor, links }, options, own }: NodeContext): Promise<StateCodec> {
  // Without a rate, nothing is encoded on a datacenter link. A rate that was measured in shared memory is only that of the nodes' own work.
  const shareBytesPerSecond = (link: LinkId | undefined): number | undefined =>
    link === undefined || (links.isInMemory(link) && links.mode(link) === 'datacenter')
      ? undefined
      : advisor.forecast(link, { horizonMs: 1_000, class: 'migration' }).shareBytesPerSecond.p50
  const store = await openBaselines(options, logger)
  if (store !== undefined) own(store)
  return own(
    createCodec({
      ...withoutUndefined({ store }),
      profile: (link) => (isV1('compression') ? 'v1' : links.mode(link ?? '')),
      ...(options.encodingChoice === 'profile' ? {} : { shareBytesPerSecond }),
      sharedBaselines: options.sharedBaselines ?? options.siblingBaselines ?? 0,
      logger,
    }),
  )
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
