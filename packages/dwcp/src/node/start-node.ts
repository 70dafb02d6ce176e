import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { disposable, withoutUndefined } from '@dwcp/base'
import { silentLogger, systemClock } from '@dwcp/interface'
import { openJournal } from '@dwcp/migration'
import { createReputation } from '@dwcp/security/reputation'
import { createBroadcast } from '../broadcast.js'
import { requireOwnershipRecords } from '../durable/stored-cluster.js'
import { type FlaggedComponent, usesV3 } from '../flags/flags.js'
import { type FlagsStatus, watchFlags } from '../flags/flags-file.js'
import { startGossip } from '../fleet/gossip.js'
import { Room } from '../fleet/room.js'
import { openAddressBook } from '../links/address-book.js'
import { openNetwork } from '../links/network.js'
import { membersOf } from '../membership/group-members.js'
import { nodeSigner } from '../membership/node-signer.js'
import { keepMembership } from '../membership/sync-membership.js'
import { Owned } from '../owned.js'
import { openNodeState } from '../state/node-state.js'
import { nodesIn } from '../workloads/crash-recovery.js'
import { shareMemberAddresses } from './member-addresses.js'
import { createNode } from './node.js'
import { type FleetParts, fleetNameOf, metadataOf, openFleet } from './node-fleet.js'
import { openNodeGroup, reportEvidence } from './node-group.js'
import type { DwcpNode, NodeChange, NodeOptions } from './node-options.js'
import { openRuntime } from './runtime.js'

/** How many of the nodes that it knew a restarted node dials, to find its fleet again. */
const FORMER_CONTACTS = 8

/**
 * Starts a node: opens its journal, listens, and records the end of what an earlier process of this node ran. What only a peer knows
 * about that is asked in the background until the peer answers. Durable workloads go on from the disk, also in the background.
 *
 * @example
 * ```ts
 * import { startNode } from '@dwcp/core'
 * await using a = await startNode({ id: 'a', dataDirectory: '/tmp/dwcp-a', plaintext: true })
 * await using b = await startNode({ id: 'b', dataDirectory: '/tmp/dwcp-b', plaintext: true })
 * await a.run(await loadWorkload('hash-chain'), { id: 'chain' })
 * const report = await a.migrate('chain', b.address)
 * console.log(`paused for ${report.pausedMs.toFixed(1)} ms`)
 * ```
 * @throws `ERR_MIGRATION_JOURNAL_LOCKED`, `ERR_MIGRATION_JOURNAL_CORRUPT`, `ERR_CORE_FLAGS`, `ERR_AMST_PLAINTEXT_REFUSED`.
 */
export async function startNode(options: NodeOptions): Promise<DwcpNode> {
  const owned = new Owned()
  try {
    return await openParts(options, owned)
  } catch (error) {
    await owned.close()
    throw error
  }
}

async function openParts(options: NodeOptions, owned: Owned): Promise<DwcpNode> {
  const { clock = systemClock, logger = silentLogger, capacity, dataDirectory, id, labels, tls, trust, plaintext } = options
  const { own } = owned
  /** Empty until all parts are open. The first ones answer their peers before that. */
  const late: { fleet?: FleetParts } = {}
  const name = fleetNameOf(options)
  const room = new Room({ self: id, capacity, labels, clock, isPresent: (workload) => late.fleet?.isPresent(workload) ?? false })
  const changes = createBroadcast<NodeChange>()
  own(disposable(() => changes.close()))
  const report = (change: NodeChange): void => {
    changes.send(change)
    late.fleet?.publisher.publishSoon()
  }

  await mkdir(dataDirectory, { recursive: true })
  await requireOwnershipRecords(dataDirectory, options.group)
  // The journal is opened in a group too, since it locks the directory against other processes.
  const ownershipDirectory = join(dataDirectory, 'ownership')
  const journal = own(await openJournal(ownershipDirectory))
  const flagsChanged = (status: FlagsStatus): void => {
    if (late.fleet !== undefined) network.links.applyModes()
    report({ kind: 'flags', status })
  }
  const flags = own(await watchFlags(options.flags, flagsChanged, logger))
  const isV1 = (component: FlaggedComponent): boolean => !usesV3(flags.status.flags, component, id)

  const addresses = own(await openAddressBook(ownershipDirectory, logger))
  const network = await openNetwork(options, {
    fleet: name,
    security: { ...withoutUndefined({ tls, trust, plaintext }), ...(options.group && !trust ? { domainOf: () => 'trusted' } : {}) },
    addresses,
    isV1,
    onLinkChange: (peer) => report({ kind: 'link', peer }),
    own,
    clock,
    logger,
  })
  const { peers, transport } = network
  if (options.membership !== undefined) own(await keepMembership({ directory: options.membership, transport, clock, logger }))
  const group = options.group && own(await openNodeGroup(options.group, { dataDirectory, tls, transport, clock, logger }))
  const formerContacts = addresses.formerNodes.slice(-FORMER_CONTACTS)
  addresses.saveFrom(peers, [...(group ? membersOf(group.group) : nodesIn(journal)), ...formerContacts], transport.address)
  if (group) own(shareMemberAddresses(group.group, network, logger))

  const context = { options, network, group, room, isV1, own, clock, logger }
  const reputation = createReputation({ clock })
  const gossip = { signer: nodeSigner(options), region: room.labels['region'] ?? '', reputation, clock, logger }
  const membership = startGossip({ ...gossip, network, metadata: metadataOf(context), own })
  if (group) void reportEvidence(group.group, reputation)
  const shared = own(
    await openNodeState({
      ...gossip,
      dataDirectory,
      transport,
      roster: membership,
      fleet: name,
      group: group?.group,
      formerFleet: options.group?.recoverFromCluster ?? options.group?.successorOf,
      isV1: () => isV1('stateSync'),
    }),
  )

  const runtime = await openRuntime(context, journal, {
    onChange: (workload) => report({ kind: 'workload', workload }),
    isOutdated: (workload, owner) =>
      late.fleet !== undefined && !late.fleet.view.isAlive(owner) && late.fleet.view.holders(workload).some(({ node }) => node !== owner),
    keeperCandidates: (workload) => late.fleet?.scheduler.keeperCandidates(workload) ?? [],
    isReachable: (peer) => network.isConnected(peer) && (membership.member(peer)?.state ?? 'alive') === 'alive',
    search: async (workload) => late.fleet?.locate(workload),
  })
  const fleet = openFleet(context, runtime, { membership, reputation, shared: shared.system.ownedMap('fleet'), node: () => node })
  late.fleet = fleet
  runtime.durable.start()
  const node: DwcpNode = createNode(context, { runtime, fleet, state: shared.state, flags, changes, owned })
  network.links.watchSessions(transport)
  await fleet.join(formerContacts)
  return node
}
