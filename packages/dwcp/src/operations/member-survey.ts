// Asks the members of a group what they have, and says what becomes of each workload without some of them. It needs no majority.
import { withoutUndefined } from '@dwcp/base'
import type { Grant, NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { doubtCopies } from '../durable/doubt-copies.js'
import { clusterOf } from '../durable/stored-cluster.js'
import { askEach } from '../fleet/ask-each.js'
import type { OffWorkloadStatus } from '../fleet/disk-records.js'
import type { OperationContext } from './entry/operation.js'
import { Amount, Count, Text } from './entry/schemas.js'
import { groupHealthOf } from './health.js'
import { linkLive } from './links-on-demand.js'

interface Position {
  readonly term: number
  readonly index: number
}

/** What one member says of itself. */
export interface Holdings {
  readonly id: NodeId
  readonly cluster: string
  readonly epoch: number
  /** Absent if the group cannot go on from its log. */
  readonly logEnd?: Position | undefined
  readonly hasMajority: boolean
  /** Whether it has begun a recovery that is not finished. */
  readonly isRecovering: boolean
  readonly linked: readonly NodeId[]
  readonly runs: readonly WorkloadId[]
  /** `ageMs` says how long ago a copy was last known to have every answer. */
  readonly copies: readonly (Position & { readonly id: WorkloadId; readonly ageMs?: number | undefined })[]
}

/** What becomes of a workload. */
export interface Fate {
  readonly id: WorkloadId
  /**
   * - `runs`: it runs on `node`.
   * - `resumes`: it goes on from the newest copy, which `node` has.
   * - `stale`: the same, but that copy was no longer kept up to date.
   * - `waits`: it depends on `node`, which does not answer and is not given up.
   * - `lost`: no copy is left of it. `node` has older disks, if it is present.
   * - `ends`: it is not durable, and ran on a lost node.
   */
  readonly fate: 'runs' | 'resumes' | 'stale' | 'waits' | 'lost' | 'ends'
  readonly node?: NodeId | undefined
  /** Set if it `resumes` only after a command, since `node` owns it already and has failed to load it. */
  readonly hasFailed?: boolean | undefined
  /** The newest backup that has it, if it is `lost` or `stale`. A member that was restarted without a majority knows of none. */
  readonly backup?: { readonly place: string; readonly time: string; readonly node: NodeId } | undefined
}

/** How long a member has to connect, if it may just have been started. */
const CONNECT_MS = 2_000
/** How long gossip may take to tell the version of a member that has connected. */
const GOSSIP_MS = 5_000

const End = v.object({ term: Count, index: Count })
export const HoldingsSchema: v.GenericSchema<unknown, Holdings> = v.object({
  id: Text,
  cluster: Text,
  epoch: Count,
  logEnd: v.optional(End),
  hasMajority: v.boolean(),
  isRecovering: v.boolean(),
  linked: v.array(Text),
  runs: v.array(Text),
  copies: v.array(v.object({ id: Text, ...End.entries, ageMs: v.optional(Amount) })),
})
export const FateSchema: v.GenericSchema<unknown, Fate> = v.object({
  id: Text,
  fate: v.picklist(['runs', 'resumes', 'stale', 'waits', 'lost', 'ends']),
  node: v.optional(Text),
  hasFailed: v.optional(v.boolean()),
  backup: v.optional(v.object({ place: v.string(), time: Text, node: Text })),
})

/** Positive if the first log ends later than the second. */
export const lead = (one: Position | undefined, other: Position | undefined): number =>
  (one?.term ?? -1) - (other?.term ?? -1) || (one?.index ?? -1) - (other?.index ?? -1)

/** Describes this member. */
export async function holdingsOf(context: OperationContext): Promise<Holdings> {
  const { node, runtime } = context
  const { options, recoveries } = context.context
  const { hasMajority } = await groupHealthOf(context)
  const { epoch, members } = node.group.status()
  const logEnd = node.group.logEnd?.()
  // The only voter is a majority even before it has elected itself.
  const isAlone = logEnd !== undefined && [...members.incoming, ...members.outgoing].every((id) => id === node.id)
  const durable = runtime.durable.current
  const { last } = recoveries
  const checked = durable?.checks.list() ?? []
  const ages = new Map(checked.map(({ ageMs, workload }) => [workload, ageMs === undefined ? {} : { ageMs: Math.ceil(ageMs) }]))
  const bad = new Set(checked.flatMap(({ state, workload }) => (state === 'bad' ? [workload] : [])))
  return {
    id: node.id,
    cluster: clusterOf(options.group),
    epoch,
    ...withoutUndefined({ logEnd }),
    hasMajority: hasMajority || isAlone,
    isRecovering: last?.voters !== undefined && epoch >= last.epoch,
    linked: node.links().flatMap(({ peer, up }) => (up ? [peer] : [])),
    runs: runtime.table.names(),
    copies: (durable?.stores.list() ?? []).flatMap(({ id, content }) => {
      const end = content?.ends.at(-1)
      return end === undefined || bad.has(id) ? [] : [{ id, term: Math.max(0, end.term), index: Math.max(0, end.index), ...ages.get(id) }]
    }),
  }
}

/**
 * Asks the members. Those that do not answer, or whose version cannot, are missing from the result.
 *
 * @param options - `connects` also waits a moment for members that gossip does not count as alive.
 */
export async function surveyMembers(
  context: OperationContext,
  { connects = false, except = [] }: { readonly connects?: boolean; readonly except?: readonly NodeId[] },
): Promise<readonly Holdings[]> {
  const { fleet, node, signal } = context
  const { network } = context.context
  // A member that has just come to the next epoch knows its leader before it knows the members.
  const { leader = node.id } = node.group.status()
  const others = [...new Set([...membersOf(node.group), leader])].filter((id) => id !== node.id && !except.includes(id))
  const isAsked = (id: NodeId): boolean => network.isConnected(id) && fleet.view.knows(id)
  const reach = async (id: NodeId): Promise<boolean> => {
    signal.throwIfAborted()
    if (connects) {
      network.greetings.dial(id)
      await fleet.view.until(() => isAsked(id), CONNECT_MS)
    }
    await linkLive([id], context)
    await fleet.view.until(() => !network.isConnected(id) || fleet.view.knows(id), GOSSIP_MS)
    return isAsked(id)
  }
  // In a large group, the first sessions may have closed as idle before the last one is open.
  const wasReached = await askEach(others, reach)
  const reached = others.filter((id, at) => isAsked(id) || (wasReached[at] && fleet.view.isAlive(id)))
  const ask = async (id: NodeId): Promise<readonly Holdings[]> => {
    const answer = v.safeParse(HoldingsSchema, await fleet.calls.call(id, { kind: 'holdings' }, signal).catch(() => undefined))
    return answer.success && answer.output.id === id ? [answer.output] : []
  }
  const answers = await askEach(reached, ask)
  signal.throwIfAborted()
  const own = except.includes(node.id) ? [] : [await holdingsOf(context)]
  return [...own, ...answers.flat()].toSorted((one, other) => (one.id < other.id ? -1 : 1))
}

/** Says what becomes of each workload once the `lost` nodes are given up. */
export function fatesOf(
  grants: readonly Grant[],
  survivors: readonly Holdings[],
  lost: readonly NodeId[],
  { context: { rules }, fleet: { disks, statuses, view }, node: { group } }: OperationContext,
): readonly Fate[] {
  const members = membersOf(group)
  const isSilent = (node: NodeId): boolean => members.includes(node) && !lost.includes(node) && !survivors.some(({ id }) => id === node)
  const running = new Map(survivors.map(({ id, runs }) => [id, new Set(runs)]))
  const copies = new Map<WorkloadId, readonly (Position & { readonly node: NodeId })[]>()
  for (const { id: node, copies: own } of survivors)
    for (const copy of own) copies.set(copy.id, [...(copies.get(copy.id) ?? []), { ...copy, node }])
  const lostOne = (id: WorkloadId): Fate => {
    const older = disks.known().filter((one) => one.id === id && one.sizeBytes > 0 && !lost.includes(one.node))
    return { id, fate: 'lost', ...withoutUndefined({ node: older.toSorted((one, other) => other.generation - one.generation)[0]?.node }) }
  }
  const ofDurable = (id: WorkloadId, keepers: readonly NodeId[] | undefined): Fate => {
    const isListed = ({ node }: { readonly node: NodeId }): boolean => keepers?.includes(node) ?? true
    const all = (copies.get(id) ?? []).toSorted((one, other) => lead(other, one) || Number(isListed(other)) - Number(isListed(one)))
    const [newest] = all
    if (newest !== undefined && all.some(isListed)) return { id, fate: 'resumes', node: newest.node }
    const silent = keepers?.find(isSilent)
    if (silent !== undefined) return { id, fate: 'waits', node: silent }
    return newest === undefined ? lostOne(id) : { id, fate: 'stale', node: newest.node }
  }
  const ofGrant = ({ ended, keepers, owner, workload: id }: Grant): readonly Fate[] => {
    if (ended !== undefined) return []
    if (running.get(owner)?.has(id)) return [{ id, fate: 'runs', node: owner }]
    if (keepers === undefined) return lost.includes(owner) ? [{ id, fate: 'ends' }] : []
    const found = ofDurable(id, keepers)
    const hasFailed = found.fate === 'resumes' && found.node === owner && statuses.known(id)[0]?.status === 'failed'
    return [{ ...found, ...(hasFailed && { hasFailed }) }]
  }
  // A member that was restarted without a majority has not applied its log. It still has its copies, and what the others had published.
  const recorded = new Set(grants.map(({ workload }) => workload))
  const away = view.durableAway().filter((id) => view.publishedAs(id).some(({ node }) => lost.includes(node)))
  const unrecorded = [...new Set([...copies.keys(), ...away])].filter((id) => !recorded.has(id))
  const known = [...grants.flatMap(ofGrant), ...unrecorded.map((id) => ofDurable(id, undefined))]
  const off = disks.off().filter(({ id, node, sizeBytes }) => lost.includes(node) && sizeBytes > 0 && !known.some((one) => one.id === id))
  const ofOff = ({ copies: equal, id }: OffWorkloadStatus): Fate => {
    const node = equal?.keepers.find((keeper) => !lost.includes(keeper))
    return node === undefined ? lostOne(id) : { id, fate: 'resumes', node }
  }
  const withBackup = (one: Fate): Fate =>
    one.fate === 'lost' || one.fate === 'stale' || one.fate === 'ends'
      ? { ...one, ...withoutUndefined({ backup: rules.lastBackupOf(one.id) }) }
      : one
  return [...known, ...off.map(ofOff)].map(withBackup).toSorted((one, other) => (one.id < other.id ? -1 : 1))
}

/** What the lost members may have done that no survivor knows of. */
export interface Unseen {
  /** The durable workloads that go on, and may lack answers. */
  readonly workloads: readonly WorkloadId[]
  /** The time of day until which all of them are known to have every answer. */
  readonly sinceMs?: number | undefined
}

/** Undefined if each majority has a survivor in it. Nothing can then have been decided without one, not even to drop a replica. */
export function unseenBy(survivors: readonly Holdings[], fates: readonly Fate[], { context, node }: OperationContext): Unseen | undefined {
  const { incoming, outgoing } = node.group.status().members
  const isWitness = (voter: NodeId): boolean => survivors.some(({ id, logEnd }) => id === voter && logEnd !== undefined)
  const isWitnessed = (voters: readonly NodeId[]): boolean => 2 * voters.filter(isWitness).length >= voters.length
  // Once a recovery has begun, the former voters are no longer known.
  if (isWitnessed(incoming) && isWitnessed(outgoing) && !survivors.some(({ isRecovering }) => isRecovering)) return undefined
  const copies = new Map(survivors.map((one) => [one.id, new Map(one.copies.map((copy) => [copy.id, copy]))]))
  const atRisk = fates.flatMap(({ fate, id, node: holder = '' }) => {
    // Only a keeper can take a workload over.
    const isSafe = node.ownership.known(id)?.keepers?.every((keeper) => copies.has(keeper))
    return ((fate === 'runs' || fate === 'resumes') && !isSafe && copies.get(holder)?.get(id)) || []
  })
  const ageMs = atRisk.reduce((oldestMs, copy) => Math.max(oldestMs, copy.ageMs ?? Number.POSITIVE_INFINITY), Number.NEGATIVE_INFINITY)
  return { workloads: atRisk.map(({ id }) => id), ...(Number.isFinite(ageMs) && { sinceMs: context.clock.nowMs() - ageMs }) }
}

/** Tells a member that its copies may lack the answers of the `lost` nodes. */
export async function doubtCopiesOn(
  member: NodeId,
  { lost, workloads }: { readonly lost: readonly NodeId[]; readonly workloads: readonly WorkloadId[] },
  { fleet, node, runtime, signal }: OperationContext,
): Promise<void> {
  if (member === node.id) await (runtime.durable.current && doubtCopies(runtime.durable.current, workloads, lost))
  else await fleet.calls.call(member, { kind: 'doubt-copies', lost, workloads }, signal)
}

/** Makes the node with the newest copy the keeper of each workload, where the group does not list it. */
export async function keepNewestCopies(fates: readonly Fate[], context: OperationContext): Promise<void> {
  const { ownership } = context.node
  for (const { id, fate, node } of fates) {
    if (fate === 'stale' && node !== undefined) await doubtCopiesOn(node, { lost: [], workloads: [id] }, context)
    const grant = ownership.known(id)
    if (
      (fate === 'resumes' || fate === 'stale') &&
      node !== undefined &&
      grant?.ended === undefined &&
      grant?.keepers?.includes(node) === false
    )
      await ownership.nameKeeper?.(grant, node)
  }
}
