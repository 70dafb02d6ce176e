import { isDeepStrictEqual } from 'node:util'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import { membersOf } from '../certificates/group-members.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { setBounded } from '../links/bounded-map.js'
import type { NodeContext, Runtime } from './runtime.js'

/** A message on it is the name of a workload for which a call waits: docs/internals/wire/keepers.md. */
const CHANNEL = 'dwcp.called.1'
/** A client repeats its question ten times a second. The replicas of a workload are told at most once in this time. */
const TELL_EVERY_MS = 1_000

/**
 * Reports to the replicator what it would otherwise have to poll for, so that sleeping workloads need no heartbeats.
 *
 * @returns what to call when a client that has got no answer looks for a workload.
 */
export function watchSleepers(
  { clock, closing, diskWatch, group, logger, network, own, rules }: NodeContext,
  { durable, table }: Runtime,
  view: FleetView,
): (workload: WorkloadId) => void {
  const { transport } = network
  const review = (): void => durable.current?.keepers?.review()
  if (group !== undefined) {
    const followMembers = async (): Promise<void> => {
      let previous = ''
      for await (const _ of group.group.changes()) {
        const members = membersOf(group.group).join()
        if (members !== previous) review()
        previous = members
      }
    }
    const followRules = async (): Promise<void> => {
      for await (const _ of rules.changes(closing)) review()
    }
    Promise.all([followMembers(), followRules()]).catch(
      (error: unknown) => closing.aborted || logger.warn({ error }, 'the replicas of sleeping workloads follow changes late'),
    )
    const known = new Map<NodeId, object>()
    view.changes.follow(({ kind, node }) => {
      if (kind !== 'nodes') return
      // Each start changes a node's free capacity, which matters only to a workload that lacks a replica, and that one is not idle.
      const now = { ...view.metadata(node), free: undefined, isAlive: view.isAlive(node), isMember: view.isMember(node) }
      if (!isDeepStrictEqual(now, known.get(node))) review()
      setBounded(known, node, now, network.peers.listed)
    })
    diskWatch.changes.follow(review)
    network.keepSessions((peer) => durable.current?.keepers?.sharesCopiesWith(peer) === true)
  }
  own(transport.receive(CHANNEL, (_from, name) => durable.current?.keepers?.called(Buffer.from(name).toString())))

  let told = { sinceMs: Number.NEGATIVE_INFINITY, workloads: new Set<WorkloadId>() }
  return (workload) => {
    if (table.find(workload) !== undefined) return
    durable.current?.keepers?.called(workload)
    // The client may know no replica.
    const nowMs = clock.monotonicMs()
    if (nowMs >= told.sinceMs + TELL_EVERY_MS) told = { sinceMs: nowMs, workloads: new Set() }
    if (told.workloads.has(workload)) return
    const [published] = view.publishedAs(workload).toSorted((one, other) => other.epoch - one.epoch)
    const { keepers = [], owner } = group?.ownership.known(workload) ?? { keepers: published?.durable?.keepers, owner: published?.node }
    // An owner may have died before it has published that the workload sleeps.
    if (owner === undefined || owner === transport.self || (view.isAlive(owner) && published?.durable?.isAsleep !== true)) return
    told.workloads.add(workload)
    for (const node of keepers)
      if (node !== owner && node !== transport.self) transport.send(node, CHANNEL, Buffer.from(workload), { class: 'sync' })
  }
}
