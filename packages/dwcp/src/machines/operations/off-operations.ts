import { messageOf, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { isRevoked } from '../../certificates/revoked.js'
import { giveUpState } from '../../durable/give-up-state.js'
import { isUnrelated, keyOfDisks, type NodeDisks, NodeDisksSchema } from '../../fleet/disk-records.js'
import type { MachineOptions, MachineSpec } from '../../kinds/run-spec.js'
import { Name } from '../../links/message-parser.js'
import { DEPLOY, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Count, Text } from '../../operations/entry/schemas.js'
import { callAsTenant } from '../../rulebook.js'
import type { RunOptions, StartedWorkload } from '../../scheduling/run-options.js'
import { requireExpected } from '../../workload-uids.js'
import { requireNotDeclaredStopped } from '../../workloads/declared-stops.js'
import { isEqualCopy } from '../off-copies.js'
import { belongsTo } from '../snapshot-custody.js'
import { deleteSnapshots, previewSnapshotDeletion } from './snapshot-operations.js'

type MachineStart = Pick<MachineSpec, 'machine' | 'useDisks'> &
  Pick<RunOptions, 'id' | 'on' | 'demand' | 'nodeLabels' | 'domain' | 'durable'>

interface Chosen {
  readonly disks: NodeDisks
  readonly isNewest: boolean
  readonly isUnrelated: boolean
  readonly isEqual?: boolean
  /** Whether they are those of another machine of that name, and their node was not named. They stay. */
  readonly isForeign: boolean
  readonly isSilent: boolean
  /** Whether their node is silent, and is not expected back. */
  readonly isAbandoned: boolean
}

const SILENT = 'its node does not answer'
const FOREIGN = 'they belong to another machine of that name, and need --on'
/** A replica whose copy was deleted by itself never lists one. */
const REPLICA_WAIT_MS = 10_000
const DISKS = { node: Text, isNewest: v.boolean(), isUnrelated: v.boolean(), isEqual: v.optional(v.boolean()), sizeBytes: Count }

/** The operation that deletes disks, on all nodes that have some. */
export const DISK_OPERATIONS: Operations = {
  'delete-disks': operation({
    summary:
      'Deletes the disks of a virtual machine that is off, with their old copies and its snapshots, or only the disks `on` one node.',
    ...DEPLOY,
    tenants: 'confined',
    args: v.object({ workload: Text, on: v.optional(Text) }),
    expects: 'by itself',
    result: v.object({
      deleted: v.array(v.object({ ...DISKS, isGivenUp: v.optional(v.boolean()) })),
      kept: v.array(v.object({ ...DISKS, reason: Text })),
      snapshots: v.optional(v.array(v.object({ name: Text, node: Text, reason: v.optional(Text) }))),
    }),
    async preview({ workload, on }, context) {
      const disks = (await chooseDisks(workload, on, context)).map(({ disks: { node, sizeBytes }, isNewest, isSilent, ...one }) => {
        const which = isNewest
          ? 'the newest disks'
          : one.isUnrelated
            ? 'unrelated disks'
            : one.isEqual
              ? 'a copy with all writes'
              : 'an old copy'
        const warning = one.isUnrelated ? ', which may hold data that the newest lack' : ''
        const what = `${which} of ${workload} on ${node} (${Math.ceil(sizeBytes / 2 ** 20)} MiB${warning})`
        if (one.isForeign) return `${what} would stay, since ${FOREIGN}`
        if (one.isAbandoned) return `${what} would be given up with that host`
        return isSilent ? `${what} would stay, since ${SILENT}` : `${what} would be deleted`
      })
      return [...disks, ...(on === undefined ? await previewSnapshotDeletion(workload, context) : [])]
    },
    handle: ({ workload, on }, context) => deleteDisks(workload, on, context),
  }),
}

/** The calls with which nodes look after disks together, by their names on the wire. */
export const DISK_PEER_OPERATIONS: Operations = {
  disks: operation({
    summary: 'Says which disks of a workload this node has, and what it has heard of those of others.',
    right: 'view',
    args: v.object({ workload: Name }),
    result: v.array(NodeDisksSchema),
    handle: ({ workload }, { fleet }) => fleet.disks.reportDisks(workload),
  }),

  rest: operation({
    summary: 'Gives up the ownership of a workload that has arrived while it was off, since its source knows the outcome.',
    right: 'send',
    args: v.object({ workload: Name }),
    result: v.void(),
    handle: ({ workload }, { fleet }) => fleet.disks.local.releaseIfOff(workload),
  }),

  'delete-disks': operation({
    summary: "Deletes this node's disks of a workload, unless they are another generation than the caller has seen.",
    right: 'deploy',
    args: v.object({ workload: Name, identity: Name, generation: Count }),
    result: v.void(),
    handle: ({ workload, ...seen }, { fleet }) => fleet.disks.local.delete(workload, seen),
  }),
}

/**
 * Starts a machine. Without an `id`, `machine` may also be the name of one that is off or declared, which then gets its own definition.
 * A declared one gets the needs of its spec, unless the order names others. A tenant can only start its declared machines, as declared.
 */
export async function startMachine(
  { machine, useDisks, ...given }: MachineStart,
  context: OperationContext,
  changes: MachineOptions = {},
): Promise<StartedWorkload> {
  const { fleet, node, principal, role, tenant } = context
  const { rules } = context.context
  const id = given.id ?? machine
  const isConfined = role !== undefined && tenant !== undefined
  await rules.refresh(id, context.signal)
  // A tenant learns nothing about the specs of others.
  if (!isConfined || id.startsWith(`${tenant}/`)) await requireNotDeclaredStopped(rules, id, context.signal)
  const { machine: declared, ...needs } = rules.machineOf(id) ?? {}
  const start = (definition: string, options: RunOptions): Promise<StartedWorkload> =>
    node.run(
      { machine: definition, ...changes, ...withoutUndefined({ useDisks, expectedUid: context.expected?.uid }) },
      {
        ...needs,
        ...options,
        ...withoutUndefined({ id, onBehalfOf: principal }),
      },
    )
  if (!isConfined) {
    const former = fleet.disks.known().find((one) => one.id === id && (one.standing === 'own' || one.finalEpoch !== undefined))?.fields[
      'machine'
    ]
    // Only the disks of an image know its definition.
    const known = rules.declaredOf(id)?.isImage ? former : (declared ?? former)
    return start(given.id === undefined ? (known ?? machine) : machine, given)
  }
  if (declared === undefined || !id.startsWith(`${tenant}/`))
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${id}`, { details: { workload: id, reason: 'missing' } })
  const { placement: _placement, ...status } = await start(declared, { on: 'auto' }).catch((error: unknown) => {
    // This error and the placement tell how full the nodes are.
    throw isDwcpError(error, 'ERR_CORE_NO_ROOM') ? new DwcpError(error.code, `there is no place for ${id}`, { retryable: true }) : error
  })
  return status
}

/** Lists the disks that an order would delete. The newest come last, so that they are still there if anything fails before. */
function chooseDisks(
  workload: WorkloadId,
  on: NodeId | undefined,
  { context, expected, fleet, role, tenant }: OperationContext,
): Promise<readonly Chosen[]> {
  return callAsTenant(role && tenant, workload, async () => {
    const survey = await fleet.disks.survey(workload)
    const { all, answered, grant, newest } = survey
    const isLost = fleet.statuses.lost(workload).length > 0
    const mayRunOn = grant?.ended === undefined ? grant?.owner : undefined
    const chosen = all
      .filter(({ node }) => node === (on ?? node))
      .map((disks) => ({
        disks,
        isNewest: newest.includes(disks),
        isUnrelated: isUnrelated(disks, newest),
        ...(isEqualCopy(disks, survey) && { isEqual: true }),
        isForeign: on === undefined && newest.some((one) => !belongsTo({ workload, identity: disks.identity }, one)),
        isSilent: !answered.has(disks.node),
        isAbandoned: !answered.has(disks.node) && disks.node !== mayRunOn && (isLost || isRevoked(disks.node, context.options)),
      }))
    const options = { details: { workload } }
    const missing = { details: { workload, reason: 'missing' } }
    if (chosen.length === 0) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${on ?? 'the fleet'} has no disks of ${workload}`, missing)
    if (on === undefined && newest.length > 1) {
      const message = `${newest.map(({ node }) => node).join(' and ')} have unrelated disks of ${workload}: say with --on which to delete`
      throw new DwcpError('ERR_CORE_DISKS', message, { details: { workload, reason: 'ambiguous' } })
    }
    for (const { disks, isAbandoned, isNewest, isSilent } of chosen) {
      if (isNewest || !chosen.some((one) => one.isNewest)) requireExpected(expected, { node: disks.node, uid: uidOfDisks(disks) })
      // Without the newest disks, their copies are all that is left.
      if (isNewest && isSilent && !isAbandoned) throw silentError(disks)
      if (!disks.isOff && !isSilent) throw new DwcpError('ERR_CORE_DISKS', `${workload} runs on ${disks.node}: stop it first`, options)
    }
    return chosen.sort(
      (one, other) => Number(one.isNewest) - Number(other.isNewest) || Number(one.isEqual ?? 0) - Number(other.isEqual ?? 0),
    )
  })
}

/** A replica lists its copy only a moment after the machine has stopped. If it were missed, it would pass for the newest disks. */
async function chooseWithReplicas(workload: WorkloadId, on: NodeId | undefined, context: OperationContext): Promise<readonly Chosen[]> {
  const { disks, view } = context.fleet
  const chosen = await chooseDisks(workload, on, context)
  const keepers = on === undefined ? (context.runtime.ownership.known(workload)?.keepers ?? []) : []
  const late = keepers.filter((node) => (node === context.node.id || view.isAlive(node)) && !chosen.some((one) => one.disks.node === node))
  if (late.length === 0) return chosen
  await view.until(() => late.every((node) => disks.heardOf(workload).all.some((one) => one.node === node)), REPLICA_WAIT_MS)
  return chooseDisks(workload, on, context)
}

const silentError = ({ id, node }: NodeDisks): DwcpError =>
  new DwcpError('ERR_CORE_DISKS', `the newest disks of ${id} are on ${node}, which does not answer`, { details: { workload: id } })

/** Has the group note the chosen disks of silent nodes. This comes first, so that a crash never leaves an old copy as the newest. */
async function giveUpSilent(workload: WorkloadId, silent: readonly Chosen[], { context }: OperationContext): Promise<boolean> {
  const keys = silent.map(({ disks }) => keyOfDisks(disks))
  const newest = silent.find(({ isNewest }) => isNewest)
  const noting = keys.length > 0 ? context.rules.giveUpDisks(workload, keys) : Promise.resolve(false)
  // A silent node with only an old copy holds up no deletion, even if the group cannot note it.
  const isNoted = await (newest === undefined ? noting.catch(() => false) : noting)
  if (newest !== undefined && !isNoted) throw silentError(newest.disks)
  return isNoted
}

async function deleteDisks(workload: WorkloadId, on: NodeId | undefined, context: OperationContext) {
  const { fleet, node: self, principal, runtime, signal } = context
  const remove = async ({ generation, identity, node }: NodeDisks): Promise<void> => {
    signal.throwIfAborted()
    if (node === self.id) return fleet.disks.local.delete(workload, { identity, generation })
    const request = { kind: 'delete-disks', workload, identity, generation, ...withoutUndefined({ onBehalfOf: principal }) } as const
    await fleet.calls.call(node, request, signal)
  }
  const outcomes: { node: NodeId; isNewest: boolean; isUnrelated: boolean; sizeBytes: number; reason: string | undefined }[] = []
  const chosen = await chooseWithReplicas(workload, on, context)
  const silent = chosen.filter(({ isAbandoned, isForeign, isSilent }) => (on === undefined ? isSilent && !isForeign : isAbandoned))
  const isNoted = await giveUpSilent(workload, silent, context)
  for (const { disks, isAbandoned, isForeign, isSilent, ...which } of chosen) {
    const isGivenUp = isAbandoned && isNoted && !isForeign
    const whyKept = isForeign ? FOREIGN : isSilent ? SILENT : undefined
    const reason = isGivenUp ? undefined : (whyKept ?? (await remove(disks).then(() => undefined, messageOf)))
    outcomes.push({ node: disks.node, ...which, sizeBytes: disks.sizeBytes, ...(isGivenUp && { isGivenUp }), reason })
  }
  const hasNoDisks = async (): Promise<boolean> => {
    const { all, answered } = await fleet.disks.survey(workload)
    return all.every(({ node }) => on === undefined && !answered.has(node))
  }
  const { ended, keepers, owner } = runtime.ownership.known(workload) ?? {}
  // Without this, the group could not tell disks that were deleted from disks that were lost.
  if (await hasNoDisks()) {
    const wasOnSilent = isNoted && silent.some(({ disks }) => disks.node === owner)
    if (ended !== undefined && (keepers !== undefined || wasOnSilent))
      await giveUpState(runtime.ownership, { workload, ending: ended }, context.context)
    await context.context.rules.forgetDisks(workload)
  }
  // They go last, so that they are still there if the disks are.
  const isGone = on === undefined && outcomes.every(({ isNewest, reason }) => !isNewest || reason === undefined)
  const homes = chosen.flatMap(({ disks, isNewest, isSilent }) => (isNewest && !isSilent ? [disks.node] : []))
  const snapshots = isGone ? await deleteSnapshots(workload, homes, context) : []
  return {
    ...(snapshots.length > 0 && { snapshots }),
    deleted: outcomes.flatMap(({ reason, ...one }) => (reason === undefined ? [one] : [])),
    kept: outcomes.flatMap(({ reason, ...one }) => (reason === undefined ? [] : [{ ...one, reason }])),
  }
}
