import { X509Certificate } from 'node:crypto'
import { credentialsOf, entriesOf, unlessLate, withoutUndefined } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { isLargeGroup, membersOf } from '../certificates/group-members.js'
import { isRevoked } from '../certificates/revoked.js'
import type { Warning } from '../fleet/fleet-messages.js'
import type { FleetMember, FleetWorkload, UnreachablePair } from '../fleet/fleet-types.js'
import { whyNoBridge } from '../fleet/node-filter.js'
import { loneDisksProblems } from '../machines/off-copies.js'
import type { DwcpNode, NodeOptions } from '../node/node-options.js'
import type { DownWorkload, GroupHealth, Health, Problem } from '../workloads/health-types.js'
import { deriveStatus, statusInWords } from '../workloads/workload-status.js'
import { copyOn } from './copy-operations.js'
import type { OperationParts } from './entry/operation.js'
import { StatusName, Text } from './entry/schemas.js'

const Group = v.object({
  leader: v.optional(Text),
  hasMajority: v.boolean(),
  voters: v.array(Text),
  answering: v.array(Text),
})

/** The pairs grow with the square of the hidden nodes, and mostly have one cause. */
const PAIRS_LISTED_MAX = 16
/** Why a failover waits is asked for so many workloads, and for so long. */
const REPLICAS_ASKED = { workloads: 16, withinMs: 500 } as const
/** How long a member that has just started waits for its control plane, which may know of lost workloads. */
const RULES_MS = 1000

export const HEALTH_FIELDS: Readonly<Record<keyof Health, v.GenericSchema<unknown, object | undefined>>> = {
  group: v.optional(Group),
  down: v.array(v.object({ id: Text, uid: v.optional(Text), node: Text, status: v.optional(StatusName), isDurable: v.boolean() })),
  problems: v.array(v.object({ kind: Text, message: v.string(), node: v.optional(Text), workload: v.optional(Text) })),
}

/** Says what is wrong with the whole fleet, or only with this node and its group. */
export async function healthOf(parts: OperationParts, scope: 'node' | 'fleet'): Promise<Health> {
  const { node, context, fleet } = parts
  const group = context.group && (await groupHealthOf(parts))
  if (group?.hasMajority) await unlessLate(context.clock, RULES_MS, context.rules.refresh(''))
  const inScope = (id: NodeId): boolean => scope === 'fleet' || id === node.id
  const members = context.group === undefined ? [] : membersOf(context.group.group)
  const silent = group === undefined ? [] : [...new Set(members).difference(new Set(group.answering))]
  const running = node.fleet.workloads()
  const down = downWorkloads(parts, running, scope)
  const waiting = scope === 'fleet' ? down.filter(({ isDurable }) => isDurable).slice(0, REPLICAS_ASKED.workloads) : []
  const badReplicas = new Map(await Promise.all(waiting.map(async (one) => [one, await badReplicasOf(one, parts)] as const)))
  const missing = fleet.statuses.missing()
  const lost = [...fleet.statuses.lost(), ...missing].map((id) => {
    const grant = node.ownership.known(id)
    const isDurable = grant === undefined || grant.keepers !== undefined
    return { id, node: grant?.owner ?? node.id, status: deriveStatus({ isLost: true }), isDurable }
  })
  // The leader of the loop reports a loss too, for the members of older versions, and so does an owner that misses its copy.
  const isRepeated = ({ kind, workload }: Warning): boolean =>
    kind === 'spec' ? lost.some(({ id }) => id === workload) : kind === 'workload' && missing.includes(workload ?? '')
  // A node that was drained, revoked or taken out of the group is not missed.
  const isMissed = ({ id, isDraining, state }: FleetMember): boolean =>
    state !== 'alive' &&
    !isDraining &&
    !(group && fleet.view.metadata(id)?.isInGroup) &&
    !members.includes(id) &&
    !isRevoked(id, context.options)
  const problems: Problem[] = [
    ...(group === undefined ? [] : groupProblems(group, silent)),
    ...(scope === 'fleet' ? node.fleet.nodes().filter(isMissed).map(nodeProblem) : []),
    ...linkProblems(node.fleet.unreachable().filter(({ from, to }) => inScope(from) || inScope(to))),
    ...lost.map((one) => lossProblem(one, parts)),
    ...down.map((one) => downProblem(one, badReplicas.get(one))),
    ...running.filter((one) => inScope(one.node)).flatMap((one) => [...workloadProblems(one), ...bridgeProblems(one, parts)]),
    ...fleet.disks
      .problems()
      .filter((one) => inScope(one.node) && !(one.kind === 'workload' && lost.some(({ id }) => id === one.workload))),
    ...fleet.disks
      .newest()
      .filter((one) => inScope(one.node))
      .flatMap((one) => loneDisksProblems(one, context.group && node.ownership.known(one.id))),
    ...warningProblems(fleet.view.warnings().filter((one) => inScope(one.node) && !isRepeated(one))),
  ]
  const withUid = (one: DownWorkload): DownWorkload => {
    const told = fleet.view.publishedAs(one.id).find((each) => each.node === one.node)
    return { ...one, ...withoutUndefined({ uid: (group && fleet.statuses.known(one.id)[0]?.uid) ?? told?.uid }) }
  }
  return { ...withoutUndefined({ group }), down: [...lost, ...down].map(withUid), problems }
}

/** @throws `ERR_CORE_NO_GROUP` */
export async function groupHealthOf({ node, context: { network }, fleet: { view } }: OperationParts): Promise<GroupHealth> {
  const isInTouch = (await contactOf(node)) === 'in touch'
  const { feeder, hasFeeders, leader, members, protocol, role, silent } = node.group.status()
  const unheard = new Set(silent)
  const isAlive = (id: NodeId): boolean => view.isAlive(id) || view.member(id) === undefined
  // A link that drops all packets stays up for a while, and gossip goes around it.
  const answers = (id: NodeId): boolean => id === node.id || (network.isConnected(id) && isAlive(id) && !unheard.has(id))
  // A follower needs a link only to its leader or feeder, and hears of the others by gossip. So does a leader of learners behind feeders.
  const needsLink = (id: NodeId): boolean =>
    role === 'leader' && (!hasFeeders || members.incoming.includes(id) || members.outgoing.includes(id))
  const counts = (id: NodeId): boolean => (!needsLink(id) && view.isAlive(id) && !unheard.has(id)) || answers(id)
  const hasQuorum = (voters: readonly NodeId[]): boolean => {
    const liars = protocol === 'pbft' ? Math.floor((voters.length - 1) / 3) : 0
    return voters.length === 0 || 2 * voters.filter(counts).length > voters.length + liars
  }
  return {
    ...withoutUndefined({ leader }),
    hasMajority:
      isInTouch && leader !== undefined && answers(feeder ?? leader) && hasQuorum(members.incoming) && hasQuorum(members.outgoing),
    voters: [...new Set([...members.incoming, ...members.outgoing])],
    // The members of a large group keep no sessions with each other.
    answering: membersOf(node.group).filter(isLargeGroup(node.group) ? counts : answers),
  }
}

export async function contactOf(node: DwcpNode): Promise<'in touch' | 'cut off'> {
  for await (const contact of node.ownership.contact()) return contact
  return 'cut off'
}

/** When the node's certificate ends. Undefined without TLS, and for a certificate that cannot be read, which is among the problems. */
export function certificateEndOf({ tls }: NodeOptions): number | undefined {
  try {
    return tls && Date.parse(new X509Certificate(credentialsOf(tls).cert).validTo)
  } catch {
    return undefined
  }
}

/** A group knows the workloads of its members for good. Those of other nodes are known while these are listed as gone. */
function downWorkloads(
  { node, context: { group }, fleet: { view } }: OperationParts,
  running: readonly FleetWorkload[],
  scope: 'node' | 'fleet',
): readonly DownWorkload[] {
  const agreed = (group?.ownership.allKnown() ?? [])
    .filter(({ ended, owner }) => ended === undefined && owner !== node.id && !view.isMember(owner) && !node.links(owner)[0]?.up)
    .map(({ workload, owner, keepers }) => ({ id: workload, node: owner, isDurable: keepers !== undefined }))
  const published = (scope === 'fleet' ? view.workloadsOfGone() : [])
    .filter((one) => !(group && view.metadata(one.node)?.isInGroup))
    // A node that is stopped in an orderly way ends the workloads that cannot outlive it.
    .filter((one) => one.durable !== undefined || one.outlivesNode || !view.metadata(one.node)?.isDraining)
    .map((one) => ({ id: one.id, node: one.node, isDurable: one.durable !== undefined }))
  return [...agreed, ...published].flatMap((one) =>
    entriesOf(running, one.id).length > 0 ? [] : [{ ...one, status: deriveStatus({ isOwnerSilent: true }) }],
  )
}

function groupProblems({ answering, hasMajority, leader, voters }: GroupHealth, silentMembers: readonly NodeId[]): readonly Problem[] {
  const silent = silentMembers.map((id) => ({ kind: 'member', node: id, message: `member ${id} does not answer` }))
  if (hasMajority) return silent
  const count = `${voters.filter((id) => answering.includes(id)).length} of ${voters.length} voters answer`
  const isEnough = 2 * voters.filter((id) => answering.includes(id)).length > voters.length
  if (isEnough && leader === undefined) {
    const causes = 'an election is under way, voters have lost their data or have yet to meet for the first time, or this node was removed'
    return [{ kind: 'majority', message: `this node finds no majority of the group, although ${count}: ${causes}` }, ...silent]
  }
  const lack =
    leader === undefined ? ', and nobody leads' : isEnough ? ', but too late for a decision: is a host or a disk overloaded?' : ''
  const why = voters.length === 0 ? 'this node is not added yet, or has lost its data' : count + lack
  return [{ kind: 'majority', message: `the group has no majority: ${why}` }, ...silent]
}

function warningProblems(warnings: readonly (Warning & { readonly node: NodeId })[]): readonly Problem[] {
  const problems = warnings.map(({ isShared, node, ...one }) => (isShared ? one : { ...one, node, message: `${node}: ${one.message}` }))
  return [...new Map(problems.map((problem) => [`${problem.kind} ${problem.message}`, problem])).values()]
}

function nodeProblem({ id, state }: FleetMember): Problem {
  return { kind: 'node', node: id, message: `node ${id} ${state === 'gone' ? 'is gone' : 'does not answer'}` }
}

function linkProblems(pairs: readonly UnreachablePair[]): readonly Problem[] {
  const more = pairs.length - PAIRS_LISTED_MAX
  return [
    ...pairs
      .slice(0, PAIRS_LISTED_MAX)
      .map(({ from, to, reason }) => ({ kind: 'link', node: from, message: `${from} cannot reach ${to}: ${reason}` })),
    ...(more > 0 ? [{ kind: 'link', message: `there are ${more} more problems of the kind link` }] : []),
  ]
}

function lossProblem({ id, node: owner, status }: DownWorkload, { context, node }: OperationParts): Problem {
  const cause = node.ownership.known(id)?.ended ?? `its only copy is missing or damaged on ${owner}`
  const why = context.rules.describeLoss(id) ?? `${cause}; restore it, or give it up (dwcp end ${id})`
  return { kind: 'workload', workload: id, message: `${id} ${statusInWords(status)}: ${why}` }
}

function downProblem({ id, node, status }: DownWorkload, badReplicas: readonly string[] = []): Problem {
  const message = [`${id} ${statusInWords(status)}: it was on ${node}, which is gone`, ...badReplicas].join('; ')
  return { kind: 'workload', node, workload: id, message }
}

/** Only an owner reports its replicas. Without one, they are asked why they do not take over. */
async function badReplicasOf({ id }: DownWorkload, parts: OperationParts): Promise<readonly string[]> {
  const { context, fleet, node } = parts
  const keepers = (parts.runtime.ownership.known(id)?.keepers ?? []).filter((one) => one === node.id || fleet.view.isAlive(one))
  const ask = (keeper: NodeId) =>
    unlessLate(context.clock, REPLICAS_ASKED.withinMs, copyOn(keeper, id, { ...parts, signal: context.closing }))
  return (await Promise.all(keepers.map(ask))).flatMap((copy) =>
    copy?.state === 'bad' ? [`its replica on ${copy.node} is bad, and cannot take over${copy.reason ? ` (${copy.reason})` : ''}`] : [],
  )
}

function workloadProblems({ id, node, status, durable, migration, condition: guest }: FleetWorkload): readonly Problem[] {
  const problem = (why: string | undefined): readonly Problem[] => [
    { kind: 'workload', node, workload: id, message: `${id} on ${node} ${statusInWords(status)}${why === undefined ? '' : `: ${why}`}` },
  ]
  if (migration?.phase === 'settling') return problem(`it stands still until ${migration.to} says whether it has taken over`)
  if (guest?.problem !== undefined) return problem(`it ${guest.problem}`)
  if (durable === undefined || durable.condition === 'running' || status === 'stopping') return []
  const { condition, keepers, reason, wanted } = durable
  if (condition !== 'short of copies') return problem(reason)
  return problem(`it is short of copies: it has ${keepers.length} of ${wanted}${reason === undefined ? '' : ` (${reason})`}`)
}

/** A guest outlives its node's process and its tenant's spec, so it may be on a bridge that it would no longer get. */
function bridgeProblems({ bridge, id, node }: FleetWorkload, { context, fleet }: OperationParts): readonly Problem[] {
  if (bridge === undefined) return []
  const [host] = fleet.view.named(node)
  const why =
    context.rules.whyNoBridge(id, bridge.name) ?? (whyNoBridge(host, bridge.name) && `${node} lacks --allow-bridge ${bridge.name}`)
  const message = `${id} on ${node} is still on the bridge ${bridge.name}, and could not start there again: ${why}`
  return why === undefined ? [] : [{ kind: 'workload', node, workload: id, message }]
}

/** Whether the node's links have the default protection, which is TLS with its user's key. */
export const hasUserKey = ({ plaintext, tls }: NodeOptions): boolean => !tls && !plaintext
