import { join } from 'node:path'
import type { Group, GroupOptions, GroupOwnership, GroupOwnershipOptions, Kv, MemberLimits } from '@dwcp/acp'
import { credentialsOf, unlessAborted, untilAnswered } from '@dwcp/base'
import {
  type Clock,
  type CredentialSource,
  DwcpError,
  type EvidenceSink,
  isDwcpError,
  type Logger,
  type MessageTransport,
  type NodeId,
  type TlsCredentials,
  type WorkloadId,
} from '@dwcp/interface'
import { knowsOfBeginning, knowsOfGrowth, noteBeginning, noteGrowth } from '../certificates/group-growth.js'
import { membersOf } from '../certificates/group-members.js'
import { clusterOf } from '../durable/stored-cluster.js'
import { OLDEST_COMMAND_VERSIONS } from '../fleet/features.js'
import { RETRY_MS } from '../limits.js'
import { endLostWorkloads } from '../workloads/group-recovery.js'

/**
 * The group that a node is a member of. `members` are the first voters, which are the same for each of them; a node that the others add
 * later has none. They are names of nodes, and `peers` says where these listen.
 */
export interface NodeGroupOptions
  extends Omit<GroupOptions, 'transport' | 'storage' | 'checkOf' | 'learnerVersions' | 'isGone' | 'isHidden' | 'clock' | 'logger'> {
  /**
   * The public keys or certificates, in PEM, whose signed commands a PBFT group follows. Only those count that all members name.
   * @defaultValue the authorities of `tls`; none without TLS
   */
  readonly operators?: readonly string[]
  /** How long this node waits for the group's decisions about ownership, and what it does when it is cut off from the group. */
  readonly ownership?: Omit<GroupOwnershipOptions, 'name' | 'clock'>
}

/** A node's membership in a group, with the group's store and its ownership records. */
export interface NodeGroup extends AsyncDisposable {
  readonly group: Group
  readonly ownership: GroupOwnership
  /**
   * Resolves when the group knows that the workloads of an earlier process of this node are lost, for which it needs a majority. No
   * workload may start here before that: the group would count it among the lost ones.
   */
  readonly recovered: Promise<void>
  /** What the earlier process has owned. It is complete with `recovered`. */
  readonly previousWorkloads: ReadonlySet<WorkloadId>
  /**
   * Checks that `node` is a member. Workloads move only between members, because only members learn who owns a workload.
   *
   * @throws `ERR_CORE_NO_MEMBER`
   */
  requireMember(node: NodeId): void
  /** The group's store. Resolves when this member has caught up, for which it needs a majority. */
  readonly kv: Promise<Kv>
}

interface GroupPlace {
  readonly dataDirectory: string
  /** The directory of the identity, if the node keeps one. */
  readonly membership: string | undefined
  readonly tls: TlsCredentials | CredentialSource | undefined
  readonly transport: MessageTransport
  /** The workloads that have outlived an earlier process of this node. */
  readonly survivors: readonly WorkloadId[]
  readonly isHidden: () => boolean
  readonly isGone: (member: NodeId) => boolean
  readonly clock: Clock
  readonly logger: Logger
}

/** A file of authorities may have hundreds, and the members' messages name all operators. */
const AUTHORITIES_MAX = 8
const WAITS_FOR_OTHERS =
  'this node has lost the data of its group, and waits for the other members. If all of them have lost theirs, start each with a new name in --cluster, and restore a backup'

/** Joins the group over the node's own transport. The write-ahead log is in `consensus` of the data directory. */
export async function openNodeGroup(
  {
    ownership: ownershipOptions,
    limitsOf,
    ...options
  }: NodeGroupOptions & { readonly limitsOf: (member: NodeId) => MemberLimits | undefined },
  place: GroupPlace,
): Promise<NodeGroup> {
  // The package is loaded only by nodes that are in a group.
  const { joinGroup, openKv, openWal, ownershipOf, whyBeyondLimits } = await import('@dwcp/acp')
  const { dataDirectory, membership: directory, tls, survivors: _, ...environment } = place
  const { logger } = place
  const cluster = clusterOf(options)
  const hasGrown = directory !== undefined && knowsOfGrowth(directory, cluster, options.members)
  const hasBegun = directory !== undefined && knowsOfBeginning(directory, cluster)
  const isAlone = !hasGrown && options.members.length === 1 && options.members[0] === place.transport.self
  const waitsForOthers = hasGrown || (hasBegun && !isAlone)
  const storage = await openWal(join(dataDirectory, 'consensus'))
  try {
    if (hasBegun && isAlone && !storage.logs().some((log) => log.cluster === cluster)) throw lostGroupError(cluster, dataDirectory)
    // A survivor that waits to be added only brings its workloads along. If it began a log too, there would be two groups of one name.
    const { recoverFromCluster: _previous, ...waiting } = options
    const group = await joinGroup({
      hasGrown: waitsForOthers,
      ...(options.members.length === 0 ? waiting : options),
      operators: options.operators ?? authoritiesOf(tls),
      learnerVersions: OLDEST_COMMAND_VERSIONS,
      checkOf(member) {
        const limits = limitsOf(member)
        return limits && ((proposal) => whyBeyondLimits(member, limits, proposal))
      },
      ...environment,
      storage,
    })
    // Both are opened at once, even if this node does not use them. Otherwise commands of other members for them would block all later
    // ones.
    const kv = openKv(group, { clock: place.clock })
    const ownership = ownershipOf(group, group.id, { ...ownershipOptions, clock: place.clock })
    const opened = kv.catch(() => undefined)
    const closing = new AbortController()
    if (waitsForOthers && membersOf(group).length === 0) logger.warn({ cluster, dataDirectory }, WAITS_FOR_OTHERS)
    const growth = { cluster, firstMembers: options.members, logger, signal: closing.signal }
    const recorded = directory === undefined || hasGrown ? undefined : noteGrowth(group, { ...growth, directory })
    const previousWorkloads = new Set<WorkloadId>()
    const recovered = reportRestart(ownership, place, { previousWorkloads, signal: closing.signal })
    recovered.catch(() => undefined)
    const isFirst = directory !== undefined && !hasBegun && options.members.includes(group.id)
    const begun = isFirst ? noteBeginning(recovered, { ...growth, directory }) : undefined
    const requireMember = (node: NodeId): void => {
      if (membersOf(group).includes(node)) return
      const message = `only members of one group exchange workloads and commands, and "${node}" is not in that of "${group.id}": use a member, or add it first`
      throw new DwcpError('ERR_CORE_NO_MEMBER', message, { details: { node } })
    }
    return {
      group,
      ownership,
      recovered,
      previousWorkloads,
      requireMember,
      kv,
      async [Symbol.asyncDispose]() {
        closing.abort(new DwcpError('ERR_CORE_CLOSED', 'this node is closing'))
        // The group is closed first, so that calls that still wait for the store are rejected.
        await group.close()
        await Promise.all([recorded, begun])
        await (await opened)?.close()
        await storage.close()
      },
    }
  } catch (error) {
    await storage.close()
    throw error
  }
}

/** Reports each proof against another member once, also those that an earlier process has stored. Resolves when this member leaves. */
export async function reportEvidence(group: Group, sink: EvidenceSink): Promise<void> {
  const reported = new Set<string>()
  for await (const { evidence = [] } of group.changes()) {
    for (const { key, kind, member } of evidence) {
      if (member === group.id || reported.has(key)) continue
      reported.add(key)
      // The proof itself travels and is stored with the group.
      sink.report({ accused: member, kind: `pbft-${kind}`, items: [] })
    }
  }
}

function lostGroupError(cluster: string, dataDirectory: string): DwcpError {
  const message = `this node was the only member of the group "${cluster}", whose data is not in ${dataDirectory}: put that directory back. Or begin an empty group with a new name in --cluster, and restore a backup`
  return new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { cluster } })
}

function authoritiesOf(tls: GroupPlace['tls']): readonly string[] {
  const certificates = String(tls && credentialsOf(tls).ca).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
  return certificates.slice(0, AUTHORITIES_MAX)
}

async function reportRestart(
  ownership: GroupOwnership,
  { clock, logger, survivors, transport }: GroupPlace,
  { previousWorkloads, signal }: { readonly previousWorkloads: Set<WorkloadId>; readonly signal: AbortSignal },
): Promise<void> {
  const report = async (): Promise<unknown> => {
    for (const { ended, owner, workload } of await unlessAborted(signal, ownership.grants()))
      if (owner === transport.self && ended === undefined) previousWorkloads.add(workload)
    return survivors.length === 0
      ? ownership.endFormerRun({ signal })
      : unlessAborted(signal, endLostWorkloads(transport.self, ownership, survivors))
  }
  await untilAnswered(report, {
    clock,
    pauseMs: RETRY_MS,
    signal,
    mayPass: (error) => !signal.aborted && isDwcpError(error),
    onRetry: (error) => logger.warn({ error }, 'the group does not know yet that this node was restarted; trying again'),
  })
}
