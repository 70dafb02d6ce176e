import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { isUnrelated } from '../fleet/disk-records.js'
import type { FleetMember } from '../fleet/fleet-types.js'
import { ADMINISTER, type OperationParts, type Operations, operation, requireFollower, VIEW } from './entry/operation.js'
import { Amount, Count, Described, Flag, NoArguments, NoResult, StatusName, Text } from './entry/schemas.js'
import { HEALTH_FIELDS, healthOf } from './health.js'
import { confirmRecords, ownRecordsIn } from './records/confirm-records.js'
import { pageOf } from './records/fleet-page.js'
import { changesBetween, changesFor, isOwnOf, NO_RECORDS, type Records, recordsFor } from './records/record-changes.js'
import { SharedView } from './records/shared-view.js'

type Seen = Awaited<ReturnType<typeof viewOf>>

/** The most nodes, and the most workloads, that one call may name. */
const NAMES_MAX = 100

const Resources = v.object({ cpuMilli: Amount, memoryBytes: Amount })
const Tally = v.object({
  count: Count,
  state: Text,
  isDraining: v.boolean(),
  isHidden: Flag,
  disk: v.optional(Text),
  domain: v.optional(Text),
  version: v.optional(Text),
  capacity: v.optional(Resources),
  free: v.optional(Resources),
})
const View = v.object({
  name: Text,
  self: Text,
  nodes: v.array(Described('FleetMember')),
  workloads: v.array(Described('FleetWorkload')),
  off: v.array(Described('OffWorkloadStatus')),
  unloaded: v.optional(v.array(v.object({ id: Text, uid: v.optional(Text), node: Text, status: StatusName }))),
  unrelatedDisks: v.array(v.object({ id: Text, node: Text, sizeBytes: Count })),
  links: v.array(Described('FleetLinkStatus')),
  relayed: v.optional(v.array(Described('RelayedLink'))),
  unreachable: v.optional(v.array(Described('UnreachablePair'))),
  ...HEALTH_FIELDS,
  counts: v.optional(v.object({ nodes: v.array(Tally), workloads: v.record(v.string(), Count) })),
  isPage: Flag,
})

const Watched: v.GenericSchema<unknown, object> = View

const Names = v.pipe(v.array(v.string()), v.maxLength(NAMES_MAX))
const Page = v.object({ limit: v.optional(Count), match: v.optional(v.pipe(v.string(), v.maxLength(256))), names: v.optional(Names) })
const RECORDS = {
  nodes: v.array(Described('FleetMember')),
  workloads: v.array(Described('WorkloadInfo')),
  problems: HEALTH_FIELDS.problems,
}
const Changes: v.GenericSchema<unknown, object> = v.object({
  isWhole: Flag,
  tenant: v.optional(Text),
  isCutOff: Flag,
  ...RECORDS,
  removedNodes: v.array(Text),
  removedWorkloads: v.array(Text),
  solvedProblems: HEALTH_FIELDS.problems,
})

const sharedViews = new WeakMap<OperationParts['fleet'], SharedView<Seen>>()
const recordsByView = new WeakMap<Seen, Records>()

/** The operations on a node's fleet. */
export const FLEET_OPERATIONS: Operations = {
  fleet: operation({
    summary:
      'Describes the fleet as this node sees it, and what is wrong with it. `unloaded` has the workloads that have an owner and are in no other list. With `limit`, it adds `counts`, and of a fleet with more than 200 nodes it lists only a page and sets `isPage`. A page has so many nodes and workloads of each state, so many more that have each word of `match`, and those with these `names`.',
    ...VIEW,
    args: Page,
    result: View,
    handle: async (page, context) => pageOf(await viewOf(context), page),
  }),

  'fleet-watch': operation({
    summary: 'Sends the result of `fleet` as an event, at once and after each change.',
    ...VIEW,
    args: Page,
    result: NoResult,
    events: Watched,
    handle: (page, context) => sharedViewOf(context).follow(context, (view) => context.send(pageOf(view, page))),
  }),

  'fleet.records': operation({
    summary:
      'Gives one record for each node and each workload, and the problems. With `workloads` or `nodes`, it gives only those, and has each confirmed by its node or by the group. A name is unsure if that has failed. A tenant gets only its own workloads.',
    ...VIEW,
    tenants: 'confined',
    args: v.object({ workloads: v.optional(Names), nodes: v.optional(Names) }),
    result: v.object({ ...RECORDS, unsureNodes: v.array(Text), unsureWorkloads: v.array(Text) }),
    async handle({ nodes, workloads }, context) {
      const { tenant } = context
      const look = async (): Promise<Records> => recordsOf(await sharedViewOf(context).fresh())
      const asked = { nodes: (tenant === undefined && nodes) || [], workloads: (workloads ?? []).filter((id) => isOwnOf(tenant, id)) }
      const found = (nodes ?? workloads) ? await confirmRecords(context, look, asked) : await look()
      return { unsureNodes: [], unsureWorkloads: [], ...found, ...recordsFor(tenant, found) }
    },
  }),

  'fleet.changes': operation({
    summary:
      'Sends all of `fleet.records` in an event with `isWhole`, and then only what has changed. These are the news of this node, which may be late: have a removal confirmed by `fleet.records`. Events have `isCutOff` while it reaches no majority of its group.',
    ...VIEW,
    tenants: 'confined',
    args: NoArguments,
    result: NoResult,
    events: Changes,
    handle(_args, context) {
      const { send, tenant } = context
      requireFollower('fleet.changes', context)
      return sharedViewOf(context).follow(context, async (view, told) => {
        const changes = changesFor(tenant, changesBetween(told === undefined ? NO_RECORDS : await recordsOf(told), await recordsOf(view)))
        const hasMajority = view.group?.hasMajority
        const event = { ...changes, ...(hasMajority === false && { isCutOff: true }) }
        if (told === undefined) await send({ isWhole: true, tenant, ...event })
        else if (hasMajority !== told.group?.hasMajority || Object.values(changes).some(({ length }) => length > 0)) await send(event)
      })
    },
  }),

  'link-mode': operation({
    summary:
      'Sets the class of the link from this node to a `peer`, until this node closes. With `auto` it is measured. `status` shows it.',
    ...ADMINISTER,
    audited: ['peer', 'mode'],
    args: v.object({ peer: Text, mode: v.picklist(['auto', 'datacenter', 'hybrid', 'internet']) }),
    result: NoResult,
    async handle({ mode, peer }, { fleet: { scheduler, view }, node }) {
      if (view.member(peer) === undefined) throw scheduler.unknownNode(peer)
      node.setLinkMode(peer, mode)
      return null
    },
  }),
}

/** What other nodes ask of this one about itself. */
export const FLEET_PEER_OPERATIONS: Operations = {
  records: operation({
    summary: 'Gives the record of this node, and those of the named workloads that it has.',
    right: 'view',
    args: v.object({ workloads: Names }),
    result: v.object({ node: v.optional(Described('FleetMember')), workloads: RECORDS.workloads }),
    handle: async ({ workloads }, context) =>
      ownRecordsIn(await recordsOf(await sharedViewOf(context).fresh()), context.node.id, workloads),
  }),
}

function sharedViewOf({ context, fleet, node, programs, runtime }: OperationParts): SharedView<Seen> {
  const shared = sharedViews.get(fleet) ?? new SharedView({ context, fleet, node, programs, runtime }, viewOf)
  sharedViews.set(fleet, shared)
  return shared
}

async function recordsOf(view: Seen): Promise<Records> {
  // The client makes the same records of what a node of 3.4.0 sends. An idle node does not load it.
  const { workloadsOf } = await import('@dwcp/client/internal/transport')
  const records = recordsByView.get(view) ?? { nodes: view.nodes, workloads: workloadsOf(view), problems: view.problems }
  recordsByView.set(view, records)
  return records
}

/** Whether a node is gone and the group no longer counts on it, as after a replacement. Gossip still knows it for an hour. */
function hasLeft({ id, state }: FleetMember, { context: { group }, fleet }: OperationParts): boolean {
  return state === 'gone' && group !== undefined && fleet.view.metadata(id)?.isInGroup === true && !membersOf(group.group).includes(id)
}

async function viewOf(parts: OperationParts) {
  const { fleet, id } = parts.node
  const { group, down, problems } = await healthOf(parts, 'fleet')
  const { disks } = parts.fleet
  const newest = disks.newest()
  const unrelated = disks.known().filter((one) => one.sizeBytes > 0 && isUnrelated(one, newest))
  // A node that was given up cannot withdraw what it has published.
  const ownerless = new Set(parts.fleet.statuses.lost())
  const workloads = fleet.workloads().filter((one) => !ownerless.has(one.id))
  const downIds = new Set(down.map((one) => one.id))
  const lost = new Set(down.flatMap((one) => (one.status === 'lost' ? [one.id] : [])))
  // These have an owner that has not loaded them, or of which gossip has no news. Outside a group, such a one may have ended.
  const listed = new Set(workloads.map((one) => one.id))
  const unloaded = parts.runtime.ownership
    .allKnown()
    .filter(({ ended, workload }) => ended === undefined && !listed.has(workload) && !downIds.has(workload))
    .flatMap(({ workload }) => parts.node.workloads(workload))
    .filter((one) => one.state !== 'ended' && (one.status !== 'unknown' || group !== undefined))
    .map((one) => ({ id: one.id, ...withoutUndefined({ uid: one.uid }), node: one.owner ?? id, status: one.status }))
  return {
    name: fleet.name,
    self: id,
    nodes: fleet.nodes().filter((one) => !hasLeft(one, parts) || down.some(({ node }) => node === one.id)),
    workloads,
    unloaded,
    off: fleet.off().filter((one) => !lost.has(one.id)),
    unrelatedDisks: unrelated.map((one) => ({ id: one.id, node: one.node, sizeBytes: one.sizeBytes })),
    links: fleet.links(),
    relayed: fleet.relayed(),
    unreachable: fleet.unreachable(),
    group,
    down,
    problems,
  }
}
