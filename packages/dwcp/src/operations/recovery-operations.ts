import { disposable, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, type Grant, isDwcpError, type NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { clusterOf } from '../durable/stored-cluster.js'
import { requireKnown, type SoleSnapshots, snapshotEffects, snapshotsOnlyOn } from './departure-check.js'
import { ADMINISTER, INSPECT, type OperationContext, type Operations, operation } from './entry/operation.js'
import { NoArguments, Text } from './entry/schemas.js'
import { changeMembers } from './group-operations.js'
import { bury } from './jobs/bury.js'
import {
  doubtCopiesOn,
  type Fate,
  FateSchema,
  fatesOf,
  type Holdings,
  HoldingsSchema,
  holdingsOf,
  keepNewestCopies,
  lead,
  surveyMembers,
  type Unseen,
  unseenBy,
} from './member-survey.js'

/** What the members of a group have, and what becomes of its workloads without the `lost` ones. */
export interface Survey {
  readonly survivors: readonly Holdings[]
  readonly lost: readonly NodeId[]
  readonly workloads: readonly Fate[]
  /** The snapshots that only the lost members have. */
  readonly snapshots?: readonly SoleSnapshots[] | undefined
  /** The survivor from whose log a recovery goes on. */
  readonly source?: NodeId | undefined
  /** Whether that has entries which it has not applied, so that `workloads` may be incomplete. */
  readonly isPartial?: boolean | undefined
  /** Present if the lost members were a majority, and so may have gone on without the survivors. */
  readonly unseen?: Unseen | undefined
  /** The workloads that were lost before, and still wait for a command. */
  readonly alreadyLost?: readonly string[] | undefined
  /** Set if the last recovery is finished and all members answer, so that nothing is left to do. */
  readonly isRecovered?: boolean | undefined
  /** The directory of this node's identity. */
  readonly identity?: string | undefined
}

const Names = v.array(Text)
const SurveySchema: v.GenericSchema<unknown, Survey> = v.object({
  survivors: v.array(HoldingsSchema),
  lost: Names,
  workloads: v.array(FateSchema),
  snapshots: v.optional(v.array(v.object({ workload: Text, node: Text, names: Names }))),
  source: v.optional(Text),
  isPartial: v.optional(v.boolean()),
  unseen: v.optional(v.object({ workloads: Names, sinceMs: v.optional(v.number()) })),
  alreadyLost: v.optional(Names),
  isRecovered: v.optional(v.boolean()),
  identity: v.optional(Text),
})
const BY_HAND = 'begin another group with --successor-of, as docs/internals/consensus.md describes'
const ANEW =
  'if all have lost their data, start one node with --group and a new --cluster, add the others, and restore a backup (docs/operating/recover-a-cluster.md)'

/** The operations with which a group goes on without members that are lost. */
export const RECOVERY_OPERATIONS: Operations = {
  'group.survey': operation({
    summary:
      'Says what each member has, and what becomes of each workload `without` some nodes. If that is left out, it describes what `group.recover` would do, and refuses as that does.',
    ...INSPECT,
    args: v.object({ without: v.optional(Names) }),
    result: SurveySchema,
    async handle({ without }, context) {
      if (without === undefined) return recoverAtSource(undefined, context)
      await requireKnown(without, context)
      const survivors = await surveyMembers(context, { except: without })
      const workloads = fatesOf(context.node.ownership.allKnown(), survivors, without, context)
      return {
        survivors,
        lost: without,
        workloads,
        snapshots: snapshotsOnlyOn(without, context),
        alreadyLost: context.fleet.statuses.lost(),
        ...withoutUndefined({ identity: context.context.options.membership }),
      }
    },
  }),

  'group.recover': operation({
    summary:
      'Lets a Raft group that has lost its majority continue with all members that answer, or finishes an interrupted recovery. `lost` confirms that the nodes which `group.survey` has named are down for good.',
    ...ADMINISTER,
    audited: ['lost'],
    args: v.object({ lost: Names }),
    result: SurveySchema,
    async preview(_args, context) {
      const { lost, unseen, workloads } = await recoverAtSource(undefined, context)
      const losses = workloads.filter(({ fate }) => fate === 'lost' || fate === 'stale' || fate === 'ends')
      return [
        ...lost.map((id) => `${id} would be given up`),
        ...losses.map(({ id }) => `${id} would lose state`),
        ...snapshotEffects(lost, context),
        ...(unseen ? ['all that they have done without the survivors would be lost'] : []),
      ]
    },
    handle: ({ lost }, context) => recoverAtSource(lost, context),
  }),
}

/** The calls with which the survivors of a group recover it. */
export const RECOVERY_PEER_OPERATIONS: Operations = {
  holdings: operation({
    summary: 'Says where the logs of this member end, and what it runs.',
    right: 'view',
    args: NoArguments,
    result: HoldingsSchema,
    handle: (_args, context) => holdingsOf(context),
  }),

  'doubt-copies': operation({
    summary:
      'Gives new seeds and idempotency keys to the copies of some workloads on this member, which may lack the answers of `lost` nodes.',
    right: 'deploy',
    args: v.object({ lost: Names, workloads: Names }),
    result: NoArguments,
    async handle(args, context) {
      await doubtCopiesOn(context.node.id, args, context)
      return {}
    },
  }),

  recover: operation({
    summary:
      'Recovers the group from the log of this member, which checks for itself that no majority answers. Without `lost` it only plans.',
    right: 'deploy',
    args: v.object({ lost: v.optional(Names) }),
    result: SurveySchema,
    handle: async ({ lost }, context) => recoverHere(findSource(await askSurvivors(lost, context), context), lost, context),
  }),
}

/** Only plans the recovery unless the lost members are `confirmed`. */
async function recoverAtSource(confirmed: readonly NodeId[] | undefined, context: OperationContext): Promise<Survey> {
  const { fleet, node, signal } = context
  const survivors = await askSurvivors(confirmed, context)
  if (isRepeated(survivors, confirmed ?? [], context)) return { survivors, lost: [], workloads: [], isRecovered: true }
  const found = findSource(survivors, context)
  if (found.source.id === node.id) return recoverHere(found, confirmed, context)
  return v.parse(
    SurveySchema,
    await fleet.calls.call(found.source.id, { kind: 'recover', ...withoutUndefined({ lost: confirmed }) }, signal),
  )
}

interface Found {
  readonly survivors: readonly Holdings[]
  readonly source: Holdings
}

/** @throws `ERR_CORE_RECOVERY` if the group cannot be recovered in this way */
async function askSurvivors(confirmed: readonly NodeId[] | undefined, context: OperationContext): Promise<readonly Holdings[]> {
  if (context.node.group.status().protocol !== 'raft')
    throw refusal(
      `under PBFT no member is trusted to say what the others have, or that they are lost: replace lost members while a quorum runs, or else ${BY_HAND}`,
    )
  const survivors = await surveyMembers(context, { connects: confirmed === undefined })
  const stranger = survivors.find(({ cluster }) => cluster !== clusterOf(context.context.options.group))
  if (stranger !== undefined)
    throw refusal(`${stranger.id} is in the group of the cluster "${stranger.cluster}": join that, or stop ${stranger.id}`)
  return survivors
}

/** Whether the last recovery has done all that is asked. With a silent member, the caller means a new one. */
function isRepeated(survivors: readonly Holdings[], confirmed: readonly NodeId[], { context, node }: OperationContext): boolean {
  const { last } = context.recoveries
  if (last === undefined || node.group.status().epoch < last.epoch || !survivors.some(({ hasMajority }) => hasMajority)) return false
  const members = membersOf(node.group)
  return (
    members.every((id) => survivors.some((one) => one.id === id && !one.isRecovering)) &&
    confirmed.every((id) => last.lost.includes(id) && !members.includes(id))
  )
}

/** @throws `ERR_CORE_RECOVERY` if the group needs no recovery, or no survivor has a complete log */
function findSource(survivors: readonly Holdings[], context: OperationContext): Found {
  const { members } = context.node.group.status()
  const isVoter = ({ id }: Holdings): number => Number(members.incoming.includes(id))
  const [newest] = survivors
    .filter(({ logEnd }) => logEnd !== undefined)
    .toSorted((one, other) => other.epoch - one.epoch || lead(other.logEnd, one.logEnd) || isVoter(other) - isVoter(one))
  const unfinished = survivors.find(({ hasMajority, isRecovering }) => isRecovering && hasMajority)
  if (unfinished !== undefined) return { survivors, source: unfinished }
  const able = survivors.filter(({ logEnd }) => logEnd !== undefined).map(({ id }) => id)
  const isMajority = (voters: readonly NodeId[]): boolean => 2 * voters.filter((id) => able.includes(id)).length > voters.length
  const canElect = isMajority(members.incoming) && (members.outgoing.length === 0 || isMajority(members.outgoing))
  // A leader takes voters that have just come back empty for a majority, since they answer it.
  const emptied = survivors.filter((one) => isVoter(one) && one.logEnd === undefined)
  const isOutvoted = emptied.length > 0 && 2 * emptied.length >= members.incoming.length
  if (canElect || (!isOutvoted && survivors.some(({ hasMajority }) => hasMajority)))
    throw refusal('a majority of the voters answers, so the group needs no recovery: "dwcp cluster replace" replaces a lost member')
  if (newest === undefined) {
    const hasCopies = survivors.some(({ copies }) => copies.length > 0)
    throw refusal(`no member that answers has a complete log: give the command on one that has, or ${hasCopies ? BY_HAND : ANEW}`)
  }
  return { survivors, source: newest }
}

async function recoverHere(
  { source, survivors }: Found,
  confirmed: readonly NodeId[] | undefined,
  context: OperationContext,
): Promise<Survey> {
  const { node } = context
  if (source.id !== node.id) throw refusal(`${source.id} has a newer log than ${node.id}: give the command there`)
  const isBegun = source.isRecovering && source.hasMajority
  const members = membersOf(node.group)
  // The members that an interrupted recovery has left out are no longer in the group, and may not be buried yet.
  const named = new Set(node.ownership.allKnown().flatMap(({ ended, keepers, owner }) => (ended === undefined ? (keepers ?? owner) : [])))
  const leftOut = (context.context.recoveries.last?.lost ?? []).filter(
    (id) => !members.includes(id) && (source.isRecovering || named.has(id)),
  )
  const silent = isBegun ? [] : members.filter((id) => !survivors.some((one) => one.id === id))
  const lost = [...leftOut, ...silent].toSorted()
  for (const name of silent) {
    const witness = survivors.find(({ linked }) => linked.includes(name))
    if (witness === undefined) continue
    const remedy =
      'if its host has just gone off, try again in half a minute. Otherwise upgrade it if its version is older, fix its links, or end its process'
    throw new DwcpError('ERR_CORE_NODE_RUNNING', `${name} is linked to ${witness.id}, but does not tell ${node.id} what it has: ${remedy}`)
  }
  // A recovery changes the voters, and takes time, so this is found out before it.
  const unseen = unseenBy(survivors, fatesOf(node.ownership.allKnown(), survivors, lost, context), context)
  const alreadyLost = context.fleet.statuses.lost()
  const surveyOf = (grants: readonly Grant[]): Survey => ({
    survivors,
    lost,
    source: node.id,
    ...withoutUndefined({ unseen, alreadyLost }),
    workloads: fatesOf(grants, survivors, lost, context),
    snapshots: snapshotsOnlyOn(lost, context),
  })
  const isPartial = node.group.status().appliedIndex < (source.logEnd?.index ?? 0)
  if (confirmed === undefined) return { ...surveyOf(node.ownership.allKnown()), isPartial }
  if (lost.join() !== confirmed.toSorted().join())
    throw refusal(`the members that do not answer are now ${lost.join(', ') || 'none'}: nothing was changed, so give the command again`)
  // Once there is a majority, the workloads answer at once. Entries that are not applied may name other keepers for any of them.
  const doubted = new Set(unseen?.workloads)
  const doubt = async ({ copies, id: member }: Holdings): Promise<void> => {
    const workloads = copies.flatMap(({ id }) => (isPartial || doubted.has(id) ? [id] : []))
    if (workloads.length > 0) await doubtCopiesOn(member, { lost, workloads }, context)
  }
  // One that has come back without its log takes no order until it knows the members again.
  const newcomers: Holdings[] = []
  for (const one of unseen === undefined || isBegun ? [] : survivors)
    await doubt(one).catch((error: unknown) => (isDwcpError(error, 'ERR_CORE_NO_MEMBER') ? newcomers.push(one) : Promise.reject(error)))
  const { closing, recoveries } = context.context
  let survey: Survey
  {
    // The group must not work before it knows the newest copies, so the caller cannot cancel this part.
    using _held = holdOlderCopies(source, survivors, context)
    if (!isBegun) await beginAlone(source, survivors, lost, context)
    survey = surveyOf(await unlessAborted(closing, node.ownership.grants()))
    await keepNewestCopies(survey.workloads, context)
  }
  const { voters = [], ...note } = recoveries.last ?? { cluster: source.cluster, epoch: source.epoch, lost }
  await recoveries.write({ ...note, voters })
  const add = voters.filter((id) => node.group.status().members.learners.includes(id) && survivors.some((one) => one.id === id))
  if (add.length > 0) await changeMembers({ add, learn: [], remove: [] }, {}, context)
  for (const one of newcomers) await doubt(one)
  // This comes last, since it ends workloads, and so frees their names.
  for (const name of lost) await bury(name, context)
  await recoveries.write(note)
  return survey
}

/** Begins the next epoch with this member as its only voter. The note comes first, so that a repeated command finds what is left to do. */
async function beginAlone(
  source: Holdings,
  survivors: readonly Holdings[],
  lost: readonly NodeId[],
  context: OperationContext,
): Promise<void> {
  const { group } = context.node
  const { closing, recoveries } = context.context
  const names = survivors.map(({ id }) => id)
  const { incoming, outgoing } = group.status().members
  const { last } = recoveries
  await recoveries.write({
    cluster: source.cluster,
    epoch: source.epoch + 1,
    lost: [...new Set([...(last?.lost ?? []), ...lost])].filter((id) => !names.includes(id)),
    voters: names.filter((id) => [...incoming, ...outgoing, ...((source.isRecovering && last?.voters) || [])].includes(id)),
  })
  if (group.status().epoch !== source.epoch || lead(group.logEnd?.(), source.logEnd) !== 0)
    throw refusal('the log of the group has grown meanwhile, so somebody leads it: nothing was changed')
  await group.recover?.(names, { signal: closing })
}

/** Keeps this node from taking over with a copy while another survivor has a newer one. */
function holdOlderCopies(own: Holdings, survivors: readonly Holdings[], { runtime }: OperationContext): Disposable {
  const released = Promise.withResolvers<void>()
  const ends = new Map(own.copies.filter(({ id }) => !own.runs.includes(id)).map((copy) => [copy.id, copy]))
  for (const copy of survivors.flatMap(({ copies }) => copies))
    if (ends.has(copy.id) && lead(copy, ends.get(copy.id)) > 0)
      runtime.durable.current?.inTurn(copy.id, () => released.promise).catch(() => undefined)
  return disposable(() => released.resolve())
}

const refusal = (message: string): DwcpError => new DwcpError('ERR_CORE_RECOVERY', message)
