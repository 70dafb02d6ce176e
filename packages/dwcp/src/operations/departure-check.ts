import { unlessLate } from '@dwcp/base'
import { DwcpError, type Grant, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { isRevoked } from '../certificates/revoked.js'
import { NO_CHECKS } from '../durable/copy-types.js'
import { whyNoBridge } from '../fleet/node-filter.js'
import { differenceOf, wholeOf } from '../machines/off-copies.js'
import { whyCannotRun } from '../scheduling/why-cannot-run.js'
import { verifyOn } from './copy-operations.js'
import type { OperationContext } from './entry/operation.js'
import { isLinked, linkLive } from './links-on-demand.js'
import { surveyMembers } from './member-survey.js'

const NAMED_MAX = 10
/** How many records of the audit log are searched for a former member, and for how long, since that needs a majority. */
const HISTORY = { records: 10_000, withinMs: 5000 }
const History = v.object({ records: v.array(v.unknown()) })
const Departure = v.object({
  what: v.picklist(['group.reconfigure', 'group.bury']),
  error: v.optional(v.undefined()),
  details: v.object({ remove: v.optional(v.array(v.string()), []), node: v.optional(v.string()) }),
})

/**
 * Refuses a name that no node is known to have had. A mistyped one would be reported as given up, while the dead member keeps its vote.
 * Former members count, so that a command can be repeated. A key does not, since clients have keys too.
 *
 * @throws `RangeError`
 */
export async function requireKnown(names: readonly NodeId[], { context, fleet, node, signal }: OperationContext): Promise<void> {
  const members = membersOf(node.group)
  const isKnown = (name: NodeId): boolean =>
    [...members, ...(context.recoveries.last?.lost ?? [])].includes(name) ||
    fleet.view.named(name).length > 0 ||
    context.network.peers.lookup(name).length > 0 ||
    node.ownership.allKnown().some(({ keepers, owner }) => owner === name || keepers?.includes(name))
  if (names.every(isKnown)) return
  const asked = node.ownership.grants().then(() => node.operations.call('audit.list', { limit: HISTORY.records }, { signal }))
  const history = await unlessLate(context.clock, HISTORY.withinMs, asked)
  const former = (v.is(History, history) ? history.records : []).flatMap((record) => {
    const { output, success } = v.safeParse(Departure, record)
    return success ? [output.details.node, ...output.details.remove] : []
  })
  const unknown = names.find((name) => !isKnown(name) && !former.includes(name))
  if (unknown !== undefined) throw new RangeError(`no node is called ${unknown}; the members are ${listOf(members)}`)
}

/**
 * Refuses to bury or remove nodes if that would lose a workload's state, or let a workload run twice.
 *
 * @throws `ERR_CORE_DATA_AT_RISK`
 */
export async function checkDeparture(
  step: 'bury' | 'remove',
  names: readonly NodeId[],
  grants: readonly Grant[],
  context: OperationContext,
): Promise<void> {
  const { fleet, node } = context
  const holders = [...grants.map(({ keepers = [] }) => keepers), ...fleet.disks.off().map(({ copies }) => copies?.keepers ?? [])]
  await linkLive([...names, ...holders.filter((keepers) => keepers.some((id) => names.includes(id))).flat()], context)
  // Gossip would take a dead node for alive for some seconds.
  const isUp = (id: NodeId): boolean => id === node.id || isLinked(id, context)
  const find = (test: (grant: Grant) => boolean): readonly WorkloadId[] =>
    grants.filter((grant) => grant.ended === undefined && test(grant)).map(({ workload }) => workload)
  const affected = grants.filter(({ ended, keepers }) => ended === undefined && keepers?.some((id) => names.includes(id)))
  const others = new Set(affected.flatMap(({ keepers = [] }) => keepers.filter((id) => !names.includes(id) && isUp(id))))
  const hasUsableCopy = await askForCopies(others, affected, context)
  const who = names.join(', ')
  const missing = fleet.statuses.missing()
  const lost = affected.flatMap(({ workload }) => (missing.includes(workload) ? [workload] : []))
  const stranded = find(({ owner, workload }) => step === 'remove' && names.includes(owner) && isUp(owner) && !lost.includes(workload))
  const onlyCopies = affected.flatMap(({ keepers = [], workload }) =>
    [...lost, ...stranded].includes(workload) || keepers.some((id) => hasUsableCopy(id, workload)) ? [] : [workload],
  )
  const machines = find(
    ({ owner, workload }) => step === 'bury' && names.includes(owner) && fleet.view.outlivingHolder(workload)?.node === owner,
  )
  const off = fleet.disks.off().flatMap(({ copies: { keepers = [] } = {}, id, node: there, sizeBytes }) => {
    const hasAnother = keepers.some((one) => !names.includes(one) && isUp(one))
    return [there, ...keepers].some((one) => names.includes(one)) && !hasAnother && sizeBytes > 0 ? [id] : []
  })
  const unproven = await findUnproven(names.filter(isUp), isUp, grants, [...lost, ...stranded, ...onlyCopies, ...machines, ...off], context)
  const risks = [
    [lost, `would stay lost even if the files of ${who} came back, so put those back, or use "backup restore --in-place" or "end" first`],
    [stranded, `would be stranded outside of the group, so drain ${who} first`],
    [onlyCopies, `could be lost for good, since no other running node has a copy that it can run, so start ${who} again`],
    [machines, `may still run, since a virtual machine outlives its node, and its disks are only on that host, so start ${who} again`],
    [off, `could not start again, since the newest disks are only on ${who}, so start and drain that first`],
    [unproven, `may have a sound copy only on ${who}, since the others are bad, differ or cannot be read, so see "dwcp copies --verify"`],
  ] as const
  const workloads = risks.flatMap(([atRisk]) => atRisk)
  if (workloads.length === 0) return
  const text = risks.flatMap(([atRisk, why]) => (atRisk.length === 0 ? [] : `${listOf(atRisk)} ${why}`)).join('; ')
  throw new DwcpError('ERR_CORE_DATA_AT_RISK', `${text}; or give --force to ${step} ${who} all the same`, { details: { workloads } })
}

/** The workloads with a copy on a `leaving` node that still runs, and whose other copies are not found sound when they are read now. */
async function findUnproven(
  leaving: readonly NodeId[],
  isUp: (node: NodeId) => boolean,
  grants: readonly Grant[],
  except: readonly WorkloadId[],
  context: OperationContext,
): Promise<readonly WorkloadId[]> {
  const { disks } = context.fleet
  const running = grants.flatMap(({ ended, keepers = [], workload }) => (ended === undefined ? [{ workload, keepers, isOff: false }] : []))
  const off = disks.off().map(({ copies, id }) => ({ workload: id, keepers: copies?.keepers ?? [], isOff: true }))
  const unproven: WorkloadId[] = []
  for (const { isOff, keepers, workload } of [...running, ...off]) {
    if (except.includes(workload) || !keepers.some((node) => leaving.includes(node))) continue
    // Disks at rest are compared by checksums, which each node takes for itself.
    const asked = keepers.filter((node) => isUp(node) && (isOff || !leaving.includes(node)))
    const found = await Promise.all(asked.map((node) => verifyOn(node, workload, [{ workload, node }], context)))
    const known = isOff ? await disks.survey(workload) : undefined
    const isOutvoted =
      known !== undefined && asked.some((node) => !leaving.includes(node) && !wholeOf(known).some((one) => one.node === node))
    const isInDoubt = found.flat().some(({ node, reason }) => !leaving.includes(node) && reason !== NO_CHECKS)
    if (isInDoubt || isOutvoted || (known && differenceOf(known))) unproven.push(workload)
  }
  return unproven
}

/** The snapshots of one machine that only one node has. */
export interface SoleSnapshots {
  readonly workload: WorkloadId
  readonly node: NodeId
  readonly names: readonly string[]
}

/** The snapshots that would go with some nodes. They refuse no step, since each host that dies may take some with it. */
export function snapshotsOnlyOn(leaving: readonly NodeId[], { context, fleet }: OperationContext): readonly SoleSnapshots[] {
  const all = fleet.view.snapshots()
  const others = all.filter(({ node }) => !leaving.includes(node) && !isRevoked(node, context.options))
  return all.flatMap(({ names, node, takenMs, workload }) => {
    const elsewhere = others.flatMap((one) => (one.workload === workload ? one.takenMs : []))
    const sole = names.filter((_, index) => !elsewhere.includes(takenMs[index] ?? 0))
    return leaving.includes(node) && sole.length > 0 ? [{ workload, node, names: sole }] : []
  })
}

/** Says that for a dry run. */
export const snapshotEffects = (leaving: readonly NodeId[], context: OperationContext): readonly string[] =>
  snapshotsOnlyOn(leaving, context).map(({ names, node, workload }) => `only ${node} has these snapshots of ${workload}: ${listOf(names)}`)

/** Finds out which copies these nodes have and could run. The group's log says only which they should have. */
async function askForCopies(
  nodes: ReadonlySet<NodeId>,
  grants: readonly Grant[],
  context: OperationContext,
): Promise<(node: NodeId, workload: WorkloadId) => boolean> {
  const { view } = context.fleet
  // A node that was removed may still run, and its copy gets no further answers.
  const members = membersOf(context.node.group)
  const answers = nodes.size === 0 ? [] : await surveyMembers(context, { except: members.filter((id) => !nodes.has(id)) })
  const held = new Map(answers.map(({ copies, id, runs }) => [id, new Set([...runs, ...copies.map((copy) => copy.id)])]))
  // A copy may have rotted while its host was off. Only a workload that runs from one shows without a check that it is good.
  const running = new Set(answers.flatMap(({ id, runs }) => (nodes.has(id) ? runs : [])))
  for (const { keepers = [], workload } of grants.filter((grant) => !running.has(grant.workload)))
    for (const node of keepers.filter((id) => nodes.has(id) && held.get(id)?.has(workload)))
      for (const finding of await verifyOn(node, workload, [], context))
        if (finding.outcome === 'bad') held.get(finding.node)?.delete(workload)
  return (node, workload) => {
    if (!nodes.has(node) || !members.includes(node) || !held.get(node)?.has(workload)) return false
    const { bridge, durable, kind } = view.publishedAs(workload).toSorted((one, other) => other.epoch - one.epoch)[0] ?? {}
    if (durable === undefined) return true
    return (whyCannotRun(view.metadata(node), { ...durable, kind }) ?? whyNoBridge(view.member(node), bridge?.name)) === undefined
  }
}

function listOf(names: readonly string[]): string {
  const more = names.length - NAMED_MAX
  return names.slice(0, NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}
