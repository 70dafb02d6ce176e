import type { MemberChanges } from '@dwcp/acp'
import { unlessAborted, writeAddress } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { ASKED_AT_ONCE } from '../fleet/ask-each.js'
import { checkDeparture, requireKnown, snapshotEffects } from './departure-check.js'
import { ADMINISTER, type OperationContext, type Operations, operation, operationError, VIEW } from './entry/operation.js'
import { Base64, Count, Described, Flag, NoArguments, NoResult, Text } from './entry/schemas.js'
import { contactOf, groupHealthOf, HEALTH_FIELDS, healthOf } from './health.js'
import { bury } from './jobs/bury.js'
import { isLinked, linkLive } from './links-on-demand.js'
import { type Fate, fatesOf, keepNewestCopies, surveyMembers } from './member-survey.js'

const LINK_MS = 5000
const AGAINST_FLAGS = 'the flags keep this node’s consensus at v1, which has only Raft; a switch to PBFT is made all the same'

const Names = v.optional(v.array(Text), [])
const Changes = v.object({ add: Names, learn: Names, remove: Names })
const Signing = v.object({ toSign: Flag, signature: v.optional(Base64) })
const Order = v.object({ order: v.optional(Base64) })

/** The operations on the members of a node's group. */
export const GROUP_OPERATIONS: Operations = {
  'group.status': operation({
    summary: 'Describes the group as this member sees it, with all fields of `GroupStatus`.',
    ...VIEW,
    args: NoArguments,
    result: v.object({
      id: Text,
      leader: v.optional(Text),
      term: Count,
      members: Described('ConfigurationState'),
      contact: Text,
      hasMajority: v.boolean(),
      answering: v.array(Text),
      problems: HEALTH_FIELDS.problems,
    }),
    async handle(_args, context) {
      const { node } = context
      const { hasMajority, answering } = await groupHealthOf(context)
      const { problems } = await healthOf(context, 'node')
      return { id: node.id, ...node.group.status(), contact: await contactOf(node), hasMajority, answering, problems }
    },
  }),

  'group.reconfigure': operation({
    summary:
      'Changes the members. With `toSign`, a change that needs an operator’s `signature` only returns the command to sign. `force` removes a member whose workloads would be stranded or lost.',
    ...ADMINISTER,
    args: v.object({ ...Changes.entries, force: Flag, ...Signing.entries }),
    result: Order,
    async preview({ add, learn, remove, force }, context) {
      const { node, signal } = context
      await requireKnown(remove, context)
      const { incoming, learners } = node.group.status().members
      if (remove.length > 0 && !force) await checkDeparture('remove', remove, await unlessAborted(signal, node.ownership.grants()), context)
      const voters = new Set([...incoming, ...add].filter((name) => !remove.includes(name) && !learn.includes(name)))
      return [
        ...add.map((name) => `${name} would become a voter`),
        ...learn.map((name) => `${name} would become a learner`),
        ...remove.map((name) => ([...incoming, ...learners].includes(name) ? `${name} would be removed` : `${name} is no member`)),
        ...snapshotEffects(remove, context),
        `the voters would be ${[...voters].join(', ') || 'none, which the group refuses'}`,
      ]
    },
    async handle({ add, learn, remove, force, ...signing }, context) {
      const { node, signal } = context
      await requireKnown(remove, context)
      const { leader, protocol } = node.group.status()
      const mayChange = leader !== undefined || protocol === 'pbft'
      if (remove.length > 0 && !force)
        await checkDeparture(
          'remove',
          remove,
          mayChange ? await unlessAborted(signal, node.ownership.grants()) : node.ownership.allKnown(),
          context,
        )
      return changeMembers({ add, learn, remove }, signing, context)
    },
  }),

  'group.switch': operation({
    summary: 'Changes the protocol. It is signed like `group.reconfigure`.',
    ...ADMINISTER,
    args: v.object({ protocol: v.picklist(['raft', 'pbft']), ...Signing.entries }),
    result: v.object({ ...Order.entries, warning: v.optional(Text) }),
    async handle({ protocol, ...signing }, context) {
      const { isV1, logger } = context.context
      const warning = protocol === 'pbft' && isV1('consensus') ? AGAINST_FLAGS : undefined
      if (warning !== undefined) logger.warn({}, warning)
      return { ...(await reconfigure({ protocol }, signing, context)), warning }
    },
  }),

  'group.bury': operation({
    summary: 'Declares a node dead. `force` gives up the only copies that it has, and its machines.',
    ...ADMINISTER,
    args: v.object({ node: Text, force: Flag }),
    result: NoResult,
    async preview({ node: name, force }, context) {
      await checkBurial(name, force, context)
      const { node, signal } = context
      if (name === node.id) throw new RangeError(`"${name}" is this node, which is not dead`)
      const live = (await unlessAborted(signal, node.ownership.grants())).filter(({ ended }) => ended === undefined)
      const stale = await staleCopiesWithout(name, context)
      const effects = live.flatMap(({ active, keepers, owner, workload }) => {
        if (keepers === undefined)
          return owner === name ? `${workload} would end${active ? '' : ', unless its former owner takes it back'}` : []
        if (!keepers.includes(name)) return []
        const older = stale.find(({ id }) => id === workload)
        if (older !== undefined) return `${workload} would resume from an older copy on ${older.node}`
        return keepers.every((keeper) => keeper === name || !membersOf(node.group).includes(keeper))
          ? `${workload} would end, and its only copy would be given up`
          : `${workload} would lose its copy on ${name}`
      })
      return [`${name} would be declared dead`, ...effects, ...snapshotEffects([name], context)]
    },
    async handle({ node: name, force }, context) {
      await checkBurial(name, force, context)
      // The end of a workload would delete a copy that is no longer listed, although that is the only one left.
      if (force) await keepNewestCopies(await staleCopiesWithout(name, context), context)
      await bury(name, context)
      return null
    },
  }),
}

/** The call with which a member has its leader change the members. */
export const GROUP_PEER_OPERATIONS: Operations = {
  reconfigure: operation({
    summary: 'Changes the members of a Raft group that this node leads, for another member. Under Raft, members trust each other.',
    right: 'deploy',
    args: Changes,
    result: Order,
    async handle({ add, learn, remove }, context) {
      if (context.node.group.status().protocol !== 'raft')
        throw operationError('only under Raft does a member change the group for another')
      await waitForLinks([...add, ...learn], context)
      await context.node.group.reconfigure({ add, addLearners: learn, remove }, { signal: context.signal })
      return {}
    },
  }),
}

/** Changes the members. Under Raft that is left to the leader, unless its version takes no such call. */
export async function changeMembers(
  changes: Readonly<Record<'add' | 'learn' | 'remove', readonly string[]>>,
  signing: { readonly toSign?: boolean | undefined; readonly signature?: string | undefined },
  context: OperationContext,
): Promise<{ readonly order?: string | undefined }> {
  const { fleet, node, signal } = context
  const { add, learn, remove } = changes
  const { leader, protocol, role } = node.group.status()
  if (role === 'leader' || protocol === 'pbft') await waitForLinks([...add, ...learn], context)
  else if (leader !== undefined) {
    await fleet.calls.call(leader, { kind: 'reconfigure', ...changes }, signal)
    // The caller's next command should find the change here. A member that was removed hears no more of the group.
    if (!remove.includes(node.id)) await unlessAborted(signal, node.ownership.grants())
    return {}
  }
  return reconfigure({ add, addLearners: learn, remove }, signing, context)
}

/** The workloads of which only a copy is left that the group no longer lists, once a node is buried. */
async function staleCopiesWithout(name: string, context: OperationContext): Promise<readonly Fate[]> {
  const grants = await unlessAborted(context.signal, context.node.ownership.grants())
  const fates = fatesOf(grants, await surveyMembers(context, { except: [name] }), [name], context)
  return fates.filter(({ id, fate }) => fate === 'stale' && context.node.ownership.known(id)?.keepers?.includes(name))
}

/** @throws `ERR_CORE_NODE_RUNNING`, and without `force` `ERR_CORE_DATA_AT_RISK` */
async function checkBurial(name: string, force: boolean | undefined, context: OperationContext): Promise<void> {
  const { node, signal } = context
  await requireKnown([name], context)
  await linkLive([name], context)
  if (isLinked(name, context))
    throw new DwcpError(
      'ERR_CORE_NODE_RUNNING',
      `${name} is linked to ${node.id}, so it is not dead: end its process, and wait until the link is down`,
    )
  if (!force && name !== node.id) await checkDeparture('bury', [name], await unlessAborted(signal, node.ownership.grants()), context)
}

/** An operator's key stays in the caller's process, which asks for the same change again with the order's signature. */
async function reconfigure(
  changes: MemberChanges,
  { signature, toSign }: v.InferOutput<typeof Signing>,
  { node, signal }: OperationContext,
): Promise<v.InferOutput<typeof Order>> {
  let order: string | undefined
  const sign = (bytes: Uint8Array): Uint8Array => {
    if (signature !== undefined) return Buffer.from(signature, 'base64')
    order = Buffer.from(bytes).toString('base64')
    throw operationError('the command is not signed yet')
  }
  try {
    await node.group.reconfigure(changes, { signal, sign: toSign || signature !== undefined ? sign : undefined })
  } catch (error) {
    if (order === undefined) throw error
  }
  return { order }
}

/**
 * Waits until new members that were just started are connected. An unreachable member would count in every majority and could block the
 * group.
 */
async function waitForLinks(names: readonly string[], context: OperationContext): Promise<void> {
  for (let from = 0; from < names.length; from += ASKED_AT_ONCE) await waitForBatch(names.slice(from, from + ASKED_AT_ONCE), context)
}

async function waitForBatch(names: readonly string[], context: OperationContext): Promise<void> {
  const { fleet, node, signal } = context
  const missing = (): readonly string[] => names.filter((name) => !isLinked(name, context))
  await linkLive(names, context)
  const late = AbortSignal.timeout(LINK_MS)
  try {
    if (missing().length === 0) return
    for await (const _ of node.changes({ signal: AbortSignal.any([signal, late]) })) if (missing().length === 0) return
  } catch (error) {
    if (!late.aborted) throw error
    const { members, protocol } = node.group.status()
    const address = writeAddress(node.fleet.nodes(node.id)[0]?.address ?? node.address)
    const how =
      protocol === 'pbft'
        ? `--group ${members.incoming.join(',')} --protocol pbft --join ${address}`
        : `--group - --peer ${node.id}=${address}`
    const absent = missing().filter((name) => !fleet.view.isAlive(name))
    const remedy =
      absent.length > 0 ? `start it with dwcp node ${how}` : 'it is listed as alive, so check its load and its link, and try again'
    const named = absent.length > 0 ? absent : missing()
    throw new DwcpError('ERR_CORE_UNREACHABLE', `${named.join(', ')} cannot be reached from ${node.id}: ${remedy}`)
  }
}
