import { isDeepStrictEqual } from 'node:util'
import { LinkedAbort, sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { isUnrelated } from '../fleet/disk-records.js'
import type { FleetMember } from '../fleet/fleet-types.js'
import { membersOf } from '../membership/group-members.js'
import { ADMINISTER, type OperationParts, type Operations, operation, VIEW } from './entry/operation.js'
import { Count, Described, NoArguments, NoResult, StatusName, Text } from './entry/schemas.js'
import { HEALTH_FIELDS, healthOf } from './health.js'

/** Changes often come in bursts, for which one view is sent. */
const COLLECT_MS = 50
/** A view costs time for each node and workload, so a large fleet waits longer between two, up to this. */
const COLLECT_MAX_MS = 5000
const COLLECT_ENTRY_MS = 1
/** The health of a group can change without a change of the fleet, so it is compared this often. */
const COMPARE_MS = 1000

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
})

const Watched: v.GenericSchema<unknown, object> = View

/** The operations on a node's fleet. */
export const FLEET_OPERATIONS: Operations = {
  fleet: operation({
    summary:
      'Describes the fleet as this node sees it, and what is wrong with it. `unloaded` has the workloads that have an owner and are in no other list.',
    ...VIEW,
    args: NoArguments,
    result: View,
    handle: (_args, context) => viewOf(context),
  }),

  'fleet-watch': operation({
    summary: 'Sends the result of `fleet` as an event, at once and after each change.',
    ...VIEW,
    args: NoArguments,
    result: NoResult,
    events: Watched,
    async handle(_args, context) {
      const { clock } = context.context
      const { view } = context.fleet
      using ended = new LinkedAbort(context.signal, context.context.closing)
      let sent: object | undefined
      // Ends when the caller cancels or the node closes.
      for (;;) {
        const { version } = view
        const next = await viewOf(context)
        if (!isDeepStrictEqual(next, sent)) await context.send(next)
        sent = next
        await unlessAborted(
          ended.signal,
          view.until(() => ended.signal.aborted || view.version !== version, COMPARE_MS),
        )
        const bySizeMs = COLLECT_ENTRY_MS * (next.nodes.length + next.workloads.length)
        await sleep(clock, Math.min(COLLECT_MAX_MS, Math.max(COLLECT_MS, bySizeMs)), ended.signal)
      }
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
  const listed = new Set([...workloads, ...down].map((one) => one.id))
  const lost = new Set(down.flatMap((one) => (one.status === 'lost' ? [one.id] : [])))
  // These have an owner that has not loaded them, or of which gossip has no news.
  const unloaded = parts.node
    .workloads()
    .filter((one) => one.state !== 'ended' && one.status !== 'unknown' && !listed.has(one.id))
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
