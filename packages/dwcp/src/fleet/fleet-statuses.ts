import { changedIds, entriesOf, SortedList, withoutUndefined } from '@dwcp/base'
import { decodeEnding, type Grant, type NodeId, type OwnershipLedger, type WorkloadId } from '@dwcp/interface/internal'
import type { Migrator } from '@dwcp/migration'
import type { Rulebook } from '../rulebook.js'
import { deriveStatus, type StatusFacts, type WorkloadStatus, type WorkloadStatusName } from '../workloads/workload-status.js'
import type { WorkloadTable } from '../workloads/workload-table.js'
import type { OffWorkloadStatus } from './disk-records.js'
import type { FleetWorkload, PublishedWorkload } from './fleet-types.js'
import type { FleetView } from './fleet-view.js'

interface StatusParts {
  readonly self: NodeId
  readonly hasGroup: boolean
  readonly isConnected: (node: NodeId) => boolean
  /** Whether this node has a copy of a durable workload. */
  readonly hasCopy: (workload: WorkloadId) => boolean
  /** The life of that copy. */
  readonly lifeOf: (workload: WorkloadId) => string | undefined
  readonly off: () => readonly OffWorkloadStatus[]
  readonly migrator: Pick<Migrator, 'arrival' | 'isBusy'>
  readonly ownership: OwnershipLedger
  readonly rules: Pick<Rulebook, 'lost'>
  readonly table: WorkloadTable
  readonly view: FleetView
}

/**
 * Gives a workload the same status in the lists of this node and of its fleet. It gathers the facts about those that are elsewhere: a
 * group knows the owner first, and gossip, which may be late, tells how the workload does there.
 */
export class FleetStatuses {
  readonly #parts: StatusParts
  readonly #published = new SortedList((workload) => this.#publishedAs(workload))
  /** The view's list and the grants' count of changes when `published` was last called. */
  #seen: { readonly workloads: readonly PublishedWorkload[]; readonly changeCount?: number | undefined } = { workloads: [] }
  /** The names whose statuses also follow from what has no event here. Their entries are made again each time. */
  readonly #unsettled = new Set<WorkloadId>()

  constructor(parts: StatusParts) {
    this.#parts = parts
  }

  /** The workloads whose owner this node knows, or only one of them. */
  known(only?: WorkloadId): readonly WorkloadStatus[] {
    const all = this.#byOwnership(only).map((one) => ({ ...one, ...withoutUndefined({ uid: one.uid ?? this.#uidElsewhere(one) }) }))
    const lost = new Set(all.some(({ state }) => state === 'ended') ? this.lost(only) : [])
    return all.map((one) => (lost.has(one.id) ? { ...one, status: deriveStatus({ isLost: true }) } : one))
  }

  /** The durable workloads that have lost their state. The group's log shows a burial, and a control plane knows of further losses. */
  lost(only?: WorkloadId): readonly WorkloadId[] {
    const { hasGroup, off, ownership, rules, self, view } = this.#parts
    if (!hasGroup) return []
    const buried = (only === undefined ? ownership.allKnown() : [ownership.known(only)]).flatMap((grant) =>
      grant?.keepers && grant.ended !== undefined && decodeEnding(grant.ended).cause === 'node-dead' ? [grant.workload] : [],
    )
    // The disks of a machine count again when they are restored, or their node is back.
    const present = new Set(buried.length === 0 ? [] : off().flatMap(({ id, node }) => (node === self || view.isAlive(node) ? [id] : [])))
    return [...new Set([...buried.filter((id) => !present.has(id)), ...rules.lost(only)])]
  }

  /** The lost workloads that still have an owner. All their copies are missing or damaged. */
  missing(): readonly WorkloadId[] {
    const { hasGroup, ownership, self, table, view } = this.#parts
    return (hasGroup ? ownership.allKnown() : []).flatMap(({ ended, keepers, owner, workload }) => {
      if (ended !== undefined || keepers === undefined) return []
      const isUnloaded = owner === self ? table.find(workload) === undefined : view.unloadedOn(owner, workload) !== undefined
      return isUnloaded && this.#byOwnership(workload)[0]?.status === 'lost' ? [workload] : []
    })
  }

  /** This leaves losses out, since the control plane finds those by the lists that are made of it. */
  #byOwnership(only?: WorkloadId): readonly WorkloadStatus[] {
    const { ownership, table } = this.#parts
    const all = only === undefined ? table.statuses() : ownership.known(only) ? [table.status(only)] : []
    // A machine that is off has no owner, so ownership knows only the end of its last run.
    const off = new Map(all.some(({ state }) => state === 'ended') ? this.#parts.off().map((one) => [one.id, one]) : [])
    return all.map((one) => {
      const grant = one.status === 'unknown' ? ownership.known(one.id) : undefined
      if (grant !== undefined) return { ...one, status: deriveStatus(this.#factsElsewhere(grant)) }
      const { status, uid } = (one.state === 'ended' && off.get(one.id)) || one
      return { ...one, status, ...withoutUndefined({ uid }) }
    })
  }

  /** The workloads of all nodes that are not gone. An entry that no change has concerned is mostly the same object as before. */
  published(): readonly FleetWorkload[] {
    const { hasGroup, migrator, ownership, view } = this.#parts
    const former = this.#seen
    const workloads = view.workloads()
    const { changeCount } = ownership
    const due = changedIds(former.workloads, workloads).union(this.#unsettled)
    if (migrator.isBusy() || (hasGroup && (changeCount === undefined || changeCount !== former.changeCount)))
      for (const one of workloads) if (!this.#isUndisputed(one)) due.add(one.id)
    this.#seen = { workloads, changeCount }
    for (const id of due) this.#published.mark(id)
    return this.#published.all()
  }

  /** Whether neither the group nor a migration to this node says anything else about a workload than its node does. */
  #isUndisputed({ epoch, id, node }: PublishedWorkload): boolean {
    const { hasGroup, migrator, ownership } = this.#parts
    const grant = hasGroup ? ownership.known(id) : undefined
    const isAgreed = grant === undefined || (grant.owner === node && grant.epoch === epoch && grant.ended === undefined)
    return isAgreed && migrator.arrival(id) === undefined
  }

  /** A frozen owner cannot withdraw its record, so that is left out after a failover. */
  #publishedAs(workload: WorkloadId): readonly FleetWorkload[] {
    const { hasGroup, ownership, self, view } = this.#parts
    const all = entriesOf(this.#seen.workloads, workload)
    const isSettled = (one: PublishedWorkload): boolean =>
      one.node !== self && this.#isUndisputed(one) && view.publishedAs(workload).every(({ node }) => node === one.node)
    if (all.every(isSettled)) this.#unsettled.delete(workload)
    else this.#unsettled.add(workload)
    const grant = hasGroup ? ownership.known(workload) : undefined
    const isInGroup = (node: NodeId): boolean => view.metadata(node)?.isInGroup === true
    const current = all.filter(({ epoch }) => epoch === grant?.epoch)
    const isReplaced = ({ durable, epoch, node }: PublishedWorkload): boolean =>
      durable !== undefined && node !== self && current.some((one) => one.epoch > epoch) && isInGroup(node)
    // A former owner that restarts beside its guest lists that with the group's epoch, until it has ended it.
    const isDouble = (one: PublishedWorkload): boolean =>
      current.includes(one) && one.node !== grant?.owner && current.some(({ node }) => node === grant?.owner) && isInGroup(one.node)
    const listed = all.filter((one) => !isReplaced(one) && !isDouble(one)).map((one) => ({ ...one, status: this.#statusOf(one) }))
    // The group knows of an end before its node has withdrawn the record, as after a restart.
    return listed.filter(({ status }) => status !== 'ended')
  }

  /** The workloads that are off. One whose disks are moving is also among the published ones, which tell more. */
  off(): readonly OffWorkloadStatus[] {
    const { hasCopy, hasGroup, ownership } = this.#parts
    // The disks of a durable workload are not in use while its owner has yet to boot it, or cannot.
    const isOwned = (grant: Grant | undefined): boolean => hasGroup && grant?.keepers !== undefined && grant.ended === undefined
    const all = this.#parts.off().filter(({ id }) => !isOwned(ownership.known(id)))
    const opened = all.length === 0 ? [] : this.#parts.view.workloads().filter(({ migration }) => migration !== undefined)
    return all.map((one) => {
      // Until its group answers, a node does not know who owns such a copy.
      if (hasCopy(one.id) && ownership.known(one.id) === undefined)
        return { ...one, status: deriveStatus({ durable: { condition: 'recovering' } }) }
      // A node that is down cannot publish a stop that the group has taken for it.
      const { ended, owner = one.node } = ownership.known(one.id) ?? {}
      if (one.status === 'pending' && owner !== one.node && ended !== undefined && decodeEnding(ended).cause === 'stopped')
        return { ...one, status: deriveStatus({ off: {} }), isStopped: true }
      const moving = opened.find(({ id, node }) => id === one.id && node === one.node)
      return moving === undefined ? one : { ...one, status: this.#statusOf(moving) }
    })
  }

  #uidElsewhere({ cause, epoch, id, owner, state }: WorkloadStatus): string | undefined {
    const { hasGroup, lifeOf, view } = this.#parts
    const told = view.publishedAs(id).toSorted((one, other) => other.epoch - one.epoch)
    // Without a group, a namesake may have any epoch.
    const [current] = told.filter((one) => (one.node === owner ? one.epoch >= epoch : hasGroup && one.epoch === epoch))
    if (state !== 'ended') return current?.uid ?? (owner && view.uidOfUnloaded(owner, id)) ?? this.#uidBefore(told, epoch)
    return current?.uid ?? (cause === 'node-dead' ? lifeOf(id) : undefined)
  }

  /** The uid of a workload whose new owner has yet to publish it. That owner is the target of its move, or one of its keepers. */
  #uidBefore([last]: readonly PublishedWorkload[], epoch: number): string | undefined {
    const { lifeOf } = this.#parts
    return last?.epoch === epoch - 1 && (last.migration !== undefined || lifeOf(last.id) === last.uid) ? last.uid : undefined
  }

  #statusOf(published: PublishedWorkload): WorkloadStatusName {
    const { hasGroup, migrator, ownership, self, view } = this.#parts
    const { epoch, id, node } = published
    if (node === self) return deriveStatus(published)
    // Outside a group, two nodes may each have a workload of one name.
    const isAgreed = hasGroup && (ownership.known(id)?.epoch ?? -1) >= epoch && view.metadata(node)?.isInGroup
    const [agreed] = isAgreed ? this.#byOwnership(id) : []
    if (agreed !== undefined) return agreed.status
    return deriveStatus(migrator.arrival(id) ? { activity: 'migrating' } : this.#factsIn(published))
  }

  #factsElsewhere({ epoch, keepers, owner, workload }: Grant): StatusFacts {
    const { hasGroup, isConnected, view } = this.#parts
    const all = view.publishedAs(workload).toSorted((one, other) => other.epoch - one.epoch)
    const current = all.find((one) => one.epoch > epoch || (one.epoch === epoch && one.node === owner))
    if (current !== undefined) return this.#factsIn(current)
    // Without a group, nobody tells this node when the workload ends or moves on.
    if (!hasGroup) return { state: 'moved' }
    // A member of a version without gossip is known only by its link.
    if (view.metadata(owner) === undefined ? !isConnected(owner) : !view.isAlive(owner)) return { isOwnerSilent: true }
    const status = view.unloadedOn(owner, workload)
    const [former] = all
    if (status !== undefined || former === undefined) return { state: 'moved', status }
    if (former.node !== owner && view.isAlive(former.node)) return { activity: 'migrating' }
    return keepers === undefined ? { state: 'moved' } : { durable: { condition: 'recovering' } }
  }

  #factsIn(published: PublishedWorkload): StatusFacts {
    return { ...published, isOwnerSilent: !this.#parts.view.isAlive(published.node) }
  }
}
