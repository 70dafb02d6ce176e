import type { Member, Membership } from '@dwcp/acp/swim'
import type { OwnedMap } from '@dwcp/ass'
import { Notifier, readAddress, SortedList, withoutUndefined } from '@dwcp/base'
import { type Clock, type MemberState, type NodeId, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import type { Reputation } from '@dwcp/security/reputation'
import * as v from 'valibot'
import { Broadcast } from '../broadcast.js'
import { bridgesIn } from '../kinds/kind-names.js'
import type { Network } from '../links/network.js'
import type { PeerDomains } from '../links/peer-domains.js'
import { deriveStatus, type WorkloadStatusName } from '../workloads/workload-status.js'
import type { NodeDisks } from './disk-records.js'
import type { EarlyRecords } from './early-records.js'
import { type Feature, supports } from './features.js'
import { type FleetRecord, type HeldSnapshots, type NodeMetadata, parseMetadata, RecordSchema, type Warning } from './fleet-messages.js'
import type { FleetChange, FleetLinkStatus, FleetMember, PublishedWorkload, RelayedLink, UnreachablePair } from './fleet-types.js'
import { MemberCensus } from './member-census.js'
import { diskInWords, WAITS_FOR_DISK } from './node-filter.js'
import { STARVED } from './starvation-watch.js'

/** A node's records by key. The key begins with the list that the record belongs to. */
export type FleetRecords = ReadonlyMap<string, FleetRecord>

export interface FleetViewParts {
  readonly network: Network
  readonly domains: PeerDomains
  readonly membership: Membership
  readonly reputation: Reputation
  readonly shared: OwnedMap<unknown>
  /** What this node would publish now. */
  readonly ownMetadata: () => NodeMetadata
  /** It may leave out those that are not in the list `only`, and the workloads other than `program` and its shards. */
  readonly ownRecords: (only?: string, program?: WorkloadId) => FleetRecords
  readonly clock: Clock
}

/** Puts together what membership and the shared state say of the fleet. */
export class FleetView implements Disposable {
  readonly changes: Broadcast<FleetChange> = new Broadcast()
  readonly census: MemberCensus = new MemberCensus()
  readonly #parts: FleetViewParts
  readonly #self: NodeId
  /** The records of the other nodes, by their lists. So a question about the nodes does not go through all workloads and links. */
  readonly #lists = new Map<string, Map<NodeId, Map<string, FleetRecord>>>()
  /** The nodes that have a record of each workload's key, so that a question about one workload does not go through all nodes. */
  readonly #publishers = new Map<string, Set<NodeId>>()
  readonly #nodes = new SortedList((node) => this.named(node))
  readonly #workloads = new SortedList((workload) => this.#listedAs(workload))
  /** The records of this node's workloads when the list was last read. */
  #ownWorkloads: FleetRecords = new Map()
  readonly #listeners: readonly Disposable[]
  readonly #changed = new Notifier()
  #isClosed = false
  /** Grows with each change. */
  version = 0

  constructor(parts: FleetViewParts, records: Pick<EarlyRecords, 'entries' | 'onChange'>) {
    this.#parts = parts
    this.#self = parts.network.transport.self
    for (const entry of records.entries()) this.#store(entry)
    for (const { id } of parts.membership.members()) this.#noteMember(id)
    this.#listeners = [
      records.onChange((entry) => this.#store(entry)),
      parts.membership.onChange(({ id }) => {
        this.#noteMember(id)
        this.report('nodes', id)
        // The records of a node count only while it is not gone.
        if ([...this.#lists.values()].some((list) => list.has(id))) for (const kind of ['workloads', 'links']) this.report(kind, id)
      }),
    ]
  }

  /** An entry stays the same object until something about its node changes. That of this node is new each time. */
  nodes(): readonly FleetMember[] {
    const { domains, network, reputation } = this.#parts
    // No event tells of these, and a suspicion fades with time.
    for (const { domain, id, isSelf, mode, reputation: score } of this.#nodes.all())
      if (!isSelf && (mode !== network.links.knownMode(id) || domain !== domains.of(id) || score !== reputation.score(id)))
        this.#nodes.mark(id)
    this.#nodes.mark(this.#self)
    return this.#nodes.all()
  }

  /** The entry of `nodes` for one node. */
  named(node: NodeId): readonly FleetMember[] {
    const member = node === this.#self ? this.#describeSelf() : this.member(node)
    return member === undefined ? [] : [{ ...member, ...withoutUndefined({ domain: this.#parts.domains.of(node) }) }]
  }

  /** How many of the other members are in a state, or are listed at all. */
  count(state?: MemberState): number {
    return this.census.count(state)
  }

  /** Another node that takes part in gossip. Unlike `nodes`, this does not ask for this node's records, so those may use it. */
  member(node: NodeId): FleetMember | undefined {
    const member = this.#parts.membership.member(node)
    return member && this.#describe(member)
  }

  /** An entry stays the same object until something about a workload of its name changes. Those of this node are new each time. */
  workloads(): readonly PublishedWorkload[] {
    const former = this.#ownWorkloads
    this.#ownWorkloads = this.#parts.ownRecords('workloads')
    for (const key of [...former.keys(), ...this.#ownWorkloads.keys()]) this.#markWorkload(key)
    return this.#workloads.all()
  }

  /** What the other nodes that are not gone have published. During a migration, two may list the same workload. */
  workloadsOfOthers(): readonly PublishedWorkload[] {
    return this.#published((node) => this.isMember(node))
  }

  /** What the nodes that are listed as gone have published last. */
  workloadsOfGone(): readonly PublishedWorkload[] {
    return this.#published((node) => this.#parts.membership.member(node)?.state === 'gone')
  }

  /** The disks that other nodes have published, whether these are gone or not. */
  disks(): readonly NodeDisks[] {
    return this.#ofOthers('disks').flatMap(([node, one]) => ('disks' in one ? [{ ...one.disks, node }] : []))
  }

  /** The other nodes that have said what their hosts offer to machines, whether these are gone or not. */
  machineHosts(): readonly NodeId[] {
    return this.#ofOthers('traits').map(([node]) => node)
  }

  /** The snapshots of this node, and those that the others have published, whether these are gone or not. */
  snapshots(): readonly (HeldSnapshots & { readonly node: NodeId })[] {
    const own = [...this.#parts.ownRecords('snapshots').values()].map((record) => [this.#self, record] as const)
    return [...own, ...this.#ofOthers('snapshots')].flatMap(([node, one]) => ('snapshots' in one ? [{ ...one.snapshots, node }] : []))
  }

  /** Whether a node stays although it may be drained. One that does not say why it drains counts as going down. */
  isStaying(node: NodeId): boolean {
    const { isDraining, isHostGoingDown = isDraining } = this.metadata(node) ?? {}
    return this.isAlive(node) && !isHostGoingDown
  }

  /** What the nodes that are not gone say is wrong with them. */
  warnings(): readonly (Warning & { readonly node: NodeId })[] {
    const told = this.#liveRecords('warnings').flatMap(([node, one]) =>
      'warnings' in one ? one.warnings.map((each) => ({ ...each, node })) : [],
    )
    const untold = [...this.census.faults]
      .filter(([node]) => this.isMember(node) && !told.some((one) => one.node === node && one.kind === 'disk'))
      .map(([node, fault]) => ({ kind: 'disk', node, message: `${diskInWords(fault)}; "dwcp ps" there says more` }))
    return [...told, ...untold, ...this.starved().map((node) => ({ ...STARVED, node }))]
  }

  /** The other members whose membership records say that they are starved. */
  starved(): readonly NodeId[] {
    return [...this.census.starved].filter((node) => this.isMember(node))
  }

  /** What another node says of a workload that it owns and has not loaded. An older one only warns of those that it cannot load. */
  unloadedOn(node: NodeId, workload: WorkloadId): WorkloadStatusName | undefined {
    const record = this.#record(node, 'warnings')
    if (record === undefined || !('warnings' in record)) return undefined
    if (record.unloaded) return record.unloaded.find(({ id }) => id === workload)?.status
    return record.warnings.some((one) => one.kind === 'workload' && one.workload === workload) ? 'failed' : undefined
  }

  /** The uid that another node has told of a workload that it owns and has not loaded. */
  uidOfUnloaded(node: NodeId, workload: WorkloadId): string | undefined {
    const record = this.#record(node, 'warnings')
    return record && 'warnings' in record ? record.unloaded?.find(({ id }) => id === workload)?.uid : undefined
  }

  /** The other nodes that are alive and say that they lead a group. */
  leaders(): readonly NodeId[] {
    return [...(this.#lists.get('members')?.keys() ?? [])].filter((node) => this.membersLedBy(node) !== undefined)
  }

  /** The members of the group that another node leads. Undefined unless it is alive and leads one. */
  membersLedBy(node: NodeId): readonly NodeId[] | undefined {
    const record = this.#record(node, 'members')
    return record && 'members' in record && this.isAlive(node) ? record.members : undefined
  }

  links(): readonly FleetLinkStatus[] {
    return this.#liveRecords('links').flatMap(([from, record]) => ('link' in record ? [{ from, ...record.link }] : []))
  }

  relayed(): readonly RelayedLink[] {
    const all = this.#liveRecords('links-relayed').flatMap(([from, one]) =>
      'relayed' in one ? one.relayed.map((link) => ({ from, ...link })) : [],
    )
    return oncePerPair(all.filter(({ to }) => to === this.#self || this.isMember(to)))
  }

  unreachable(): readonly UnreachablePair[] {
    const all = this.#liveRecords('links-unreachable').flatMap(([from, one]) =>
      'unreachable' in one ? one.unreachable.map((pair) => ({ from, ...pair })) : [],
    )
    // A node that does not answer is a problem of its own. Of its own sessions this node knows more than the records do.
    const holds = (one: NodeId, other: NodeId): boolean =>
      one === this.#self ? !this.#parts.network.isConnected(other) : this.isAlive(one)
    return oncePerPair(all.filter(({ from, to }) => holds(from, to) && holds(to, from)))
  }

  /** What other nodes have published under the name of a workload, whether these are gone or not. */
  publishedAs(workload: WorkloadId): readonly PublishedWorkload[] {
    return this.#corrected(this.#recordedAs(workload))
  }

  /** What the other nodes that are not gone have published under the name of a workload. */
  holders(workload: WorkloadId): readonly PublishedWorkload[] {
    return this.publishedAs(workload).filter(({ node }) => this.isMember(node))
  }

  /** The node, gone or not, that has published a workload of this name that would outlive it. */
  outlivingHolder(workload: WorkloadId): PublishedWorkload | undefined {
    return this.publishedAs(workload).find(({ outlivesNode }) => outlivesNode)
  }

  /** The durable workloads that only nodes which are not alive have published, also before this node's start. */
  durableAway(): readonly WorkloadId[] {
    const published = this.#published()
    const running = new Set(published.flatMap(({ id, node }) => (this.isAlive(node) ? [id] : [])))
    return published.flatMap(({ id, durable }) => (durable === undefined || running.has(id) ? [] : [id]))
  }

  /** The other members that are alive. */
  alive(): readonly NodeId[] {
    return this.#parts.membership.members().flatMap(({ id, state }) => (state === 'alive' ? [id] : []))
  }

  /** The other nodes that take part in gossip, also those that are still listed as gone. */
  members(): readonly NodeId[] {
    return this.#parts.membership.members().map(({ id }) => id)
  }

  isAlive(node: NodeId): boolean {
    return this.#parts.membership.member(node)?.state === 'alive'
  }

  /** Whether another node takes part in gossip and is not gone. */
  isMember(node: NodeId): boolean {
    return (this.#parts.membership.member(node)?.state ?? 'gone') !== 'gone'
  }

  doubtedMs(node: NodeId): number {
    return this.#parts.membership.doubtedMs?.(node) ?? 0
  }

  metadata(node: NodeId): NodeMetadata | undefined {
    const member = this.#parts.membership.member(node)
    return node === this.#self ? this.#parts.ownMetadata() : member && parseMetadata(member.metadata)
  }

  /** Whether gossip has told of a node, which may be gone by now. */
  knows(node: NodeId): boolean {
    return this.metadata(node) !== undefined
  }

  supports(node: NodeId, feature: Feature): boolean {
    return supports(this.metadata(node), feature)
  }

  /** Reports that the record of that key has changed. */
  report(key: string, node: NodeId): void {
    this.version++
    if (key.startsWith('workloads')) this.#forgetSource(key, node)
    this.changes.send({ kind: /^(workloads|disks)/.test(key) ? 'workloads' : key.startsWith('links') ? 'links' : 'nodes', node })
    this.wake()
  }

  /** Makes {@link FleetView.until} test its condition again. */
  wake(): void {
    this.#changed.notify()
  }

  /** Resolves when the condition holds, or after `withinMs`. */
  until(condition: () => boolean, withinMs: number): Promise<void> {
    return this.#changed.until(() => condition() || this.#isClosed, this.#parts.clock, withinMs)
  }

  [Symbol.dispose](): void {
    for (const listener of this.#listeners) listener[Symbol.dispose]()
    this.#isClosed = true
    this.wake()
    this.changes.close()
  }

  #store({ owner, key, value }: { readonly owner: NodeId; readonly key: string; readonly value?: unknown }): void {
    if (owner === this.#self) return
    const list = this.#lists.get(listOf(key)) ?? new Map<NodeId, Map<string, FleetRecord>>()
    const records = list.get(owner) ?? new Map<string, FleetRecord>()
    const result = v.safeParse(RecordSchema, value)
    if (result.success) records.set(key, this.#keepLosses(owner, result.output))
    else records.delete(key)
    if (records.size > 0) this.#lists.set(listOf(key), list.set(owner, records))
    else list.delete(owner)
    if (key.startsWith('workloads/')) {
      const publishers = this.#publishers.get(key) ?? new Set()
      if (result.success) this.#publishers.set(key, publishers.add(owner))
      else if (publishers.delete(owner) && publishers.size === 0) this.#publishers.delete(key)
    }
    if (key === 'traits') this.#nodes.mark(owner)
    this.#markWorkload(key)
    this.report(key, owner)
  }

  /** An owner that restarts looks for a lost copy again. The workload stays lost for the others until it has found something. */
  #keepLosses(owner: NodeId, record: FleetRecord): FleetRecord {
    if (!('warnings' in record) || record.unloaded === undefined) return record
    const unloaded = record.unloaded.map((one) =>
      one.status === 'recovering' && this.unloadedOn(owner, one.id) === 'lost' ? ({ ...one, status: 'lost' } as const) : one,
    )
    return { ...record, unloaded }
  }

  #noteMember(node: NodeId): void {
    const member = this.#parts.membership.member(node)
    this.census.note(node, member?.state, member && parseMetadata(member.metadata))
    this.#nodes.mark(node)
    for (const key of this.#lists.get('workloads')?.get(node)?.keys() ?? []) this.#markWorkload(key)
  }

  /** Marks the workload that the record of that key bears on, if there is one. */
  #markWorkload(key: string): void {
    const list = listOf(key)
    if (list === 'workloads' || list === 'disks') this.#workloads.mark(key.slice(list.length + 1))
  }

  /** The entries of `workloads` with one name. */
  #listedAs(workload: WorkloadId): readonly PublishedWorkload[] {
    const own = this.#workloadIn(this.#ownWorkloads.get(`workloads/${workload}`), this.#self)
    const all = [...own, ...this.#recordedAs(workload).filter(({ id, node }) => id === workload && this.isMember(node))]
    // The target of a migration may be heard before its source.
    return this.#corrected(all.filter(({ epoch, node }) => !all.some((other) => other.from === node && other.epoch >= epoch)))
  }

  #recordedAs(workload: WorkloadId): readonly PublishedWorkload[] {
    const key = `workloads/${workload}`
    return [...(this.#publishers.get(key) ?? [])].flatMap((node) => this.#workloadIn(this.#record(node, key), node))
  }

  /** Corrects what such nodes have published last: their durable workloads have been taken over, or answer nothing. */
  #corrected(all: readonly PublishedWorkload[]): readonly PublishedWorkload[] {
    if (this.census.faults.size === 0) return all
    return all.flatMap((one) => {
      const fault = this.census.faults.get(one.node)
      if (fault === undefined || one.durable === undefined) return [one]
      if (all.some(({ epoch, id }) => id === one.id && epoch > one.epoch)) return []
      if (fault === 'full') return [one]
      const durable = { ...one.durable, condition: 'held up', reason: WAITS_FOR_DISK } as const
      return [{ ...one, durable, status: deriveStatus({ ...one, durable, status: undefined }) }]
    })
  }

  /** A node that is stopped right after a migration may never tell that the workload has left. */
  #forgetSource(key: string, node: NodeId): void {
    if (!this.#publishers.has(key)) return
    const arrived = node === this.#self ? this.#parts.ownRecords('workloads').get(key) : this.#record(node, key)
    if (arrived === undefined || !('workload' in arrived)) return
    const source = this.#lists.get('workloads')?.get(arrived.workload.from ?? '')
    const left = source?.get(key)
    if (left !== undefined && 'workload' in left && left.workload.epoch < arrived.workload.epoch) source?.delete(key)
    this.#markWorkload(key)
  }

  /** The workloads that other nodes have published, whether these are gone or not. */
  #published(isWanted?: (node: NodeId) => boolean): readonly PublishedWorkload[] {
    return this.#ofOthers('workloads', isWanted).flatMap(([node, record]) => this.#workloadIn(record, node))
  }

  /** A node that has restarted is heard to be alive before it is heard to have lost its programs. */
  #workloadIn(record: FleetRecord | undefined, node: NodeId): readonly PublishedWorkload[] {
    if (record === undefined || !('workload' in record)) return []
    const { instance, workload } = record
    const isOfFormer = instance !== undefined && instance !== (this.#parts.membership.instanceOf?.(node) ?? instance)
    // A node of 3.4.0 tells the uid of a machine only with its disks.
    const stored = workload.uid === undefined && workload.kind !== undefined ? this.#record(node, `disks/${workload.id}`) : undefined
    const uid = stored && 'disks' in stored && !stored.disks.isOff && { uid: uidOfDisks(stored.disks) }
    return [{ ...workload, ...uid, node, ...(isOfFormer && { status: deriveStatus({ isOwnerSilent: true }) }) }]
  }

  #record(node: NodeId, key: string): FleetRecord | undefined {
    return this.#lists.get(listOf(key))?.get(node)?.get(key)
  }

  #ofOthers(list: string, isWanted = (_node: NodeId): boolean => true): readonly (readonly [NodeId, FleetRecord])[] {
    const nodes = [...(this.#lists.get(list) ?? [])].filter(([node]) => isWanted(node))
    return nodes.flatMap(([node, records]) => [...records.values()].map((record) => [node, record] as const))
  }

  #liveRecords(list: string): readonly (readonly [NodeId, FleetRecord])[] {
    const own = [...this.#parts.ownRecords(list).values()].map((record) => [this.#self, record] as const)
    return [...own, ...this.#ofOthers(list, (node) => this.isMember(node))]
  }

  #describeSelf(): FleetMember {
    const { network, ownMetadata, ownRecords } = this.#parts
    const metadata = ownMetadata()
    return {
      id: this.#self,
      address: network.advertised.address,
      state: 'alive',
      isSelf: true,
      gossips: true,
      ...profileOf(metadata),
      ...traitsIn(ownRecords('traits').get('traits'), metadata),
      reputation: 1,
    }
  }

  #describe({ id, address, state, metadata }: Member): FleetMember {
    const { network, reputation } = this.#parts
    return {
      id,
      ...withoutUndefined({ address: readAddress(address), mode: network.links.knownMode(id) }),
      state,
      isSelf: false,
      gossips: true,
      ...profileOf(parseMetadata(metadata)),
      ...traitsIn(this.#record(id, 'traits'), parseMetadata(metadata)),
      reputation: reputation.score(id),
    }
  }
}

const listOf = (key: string): string => key.split('/', 1)[0] ?? ''

function traitsIn(record: FleetRecord | undefined, metadata: NodeMetadata | undefined): Pick<FleetMember, 'bridges' | 'traits'> {
  const traits = record && 'traits' in record ? record.traits : undefined
  return withoutUndefined({ traits, bridges: supports(metadata, 'bridges') ? bridgesIn(traits) : [] })
}

function profileOf(
  metadata: NodeMetadata | undefined,
): Pick<FleetMember, 'capacity' | 'free' | 'labels' | 'kinds' | 'isDraining' | 'isHidden' | 'version' | 'disk'> {
  if (metadata === undefined) return { labels: {}, isDraining: false }
  const { capacity, free, labels, kinds, isDraining, isHidden, version, disk } = metadata
  return { capacity, free, labels, isDraining, ...withoutUndefined({ kinds, isHidden, version, disk }) }
}

/** Both ends may report a pair. Every node keeps the same report, and lists the pairs in the same order. */
function oncePerPair<Pair extends { readonly from: NodeId; readonly to: NodeId }>(pairs: readonly Pair[]): readonly Pair[] {
  const once = new Map<string, Pair>()
  for (const pair of pairs) {
    const key = JSON.stringify([pair.from, pair.to].sort())
    if (pair.from < pair.to || !once.has(key)) once.set(key, pair)
  }
  return [...once].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, pair]) => pair)
}
