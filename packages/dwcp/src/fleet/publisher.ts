import { isDeepStrictEqual } from 'node:util'
import { crowdDelayMs, withoutUndefined } from '@dwcp/base'
import type { Logger, WorkloadId } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import { type Activity, REST_MS } from '../activity.js'
import type { Network } from '../links/network.js'
import type { DirectNews, Giver } from './direct-news.js'
import { WRITTEN_KEY } from './early-records.js'
import type { FleetRecord, NodeMetadata } from './fleet-messages.js'
import type { FleetRecords, FleetView, FleetViewParts } from './fleet-view.js'
import { delayOfMetadata, delayOfRecord, ROUTINE_MS, SMALL_FLEET } from './news-delays.js'
import { OverloadNews } from './overload-news.js'

/** How long changes are collected. */
const COLLECT_MS = 200
/** News waits this long for a migration. Most over fast links end by then, and don't share the processor with their own news. */
const MIGRATION_WAIT_MS = 1_500
/** Rates change without an event, so they are compared this often, unless the node rests. */
const COMPARE_MS = 2_000
/** A rate is published again when it differs by this factor. */
const RATE_CHANGE_RATIO = 1.25
const FORECAST_MS = 10_000

interface PublisherParts extends FleetViewParts {
  readonly activity: Pick<Activity, 'isResting' | 'stirs'>
  readonly view: FleetView
  readonly direct: DirectNews
  readonly logger: Logger
  /** Whether a workload is migrating from or to this node. */
  readonly isMigrating: () => boolean
}

/** Tells the fleet of this node's room, workloads and links. It writes and sends nothing while they stay the same, or nobody listens. */
export class Publisher implements Disposable {
  readonly #parts: PublisherParts
  /** Undefined at first, since the metadata may have changed after gossip began. */
  #metadata: NodeMetadata | undefined
  /** All records as the node has last given them, and those of them that are news for the fleet. */
  #own: FleetRecords = new Map()
  #records: FleetRecords = new Map()
  /** The records as they were last written to the shared state. */
  #written: FleetRecords = new Map()
  /** When the changes that are held back must go out. */
  readonly #dueMs = { metadata: Infinity, records: Infinity }
  /** The keys of this node's entries in the shared state, including those of its former processes. */
  readonly #stored = new Set<string>()
  /** The keys whose entries have changed since they were last compared. Reading an entry decodes it. */
  readonly #touched = new Set<string>()
  readonly #overload: OverloadNews
  readonly #listeners: readonly Disposable[]
  #timer: Disposable | undefined
  #isCollecting = false
  #isResting = false
  #hasWritten = false
  #isClosed = false
  /** Since when each due publication has found a migration in progress. */
  #migratingSinceMs: number | undefined

  constructor(parts: PublisherParts) {
    this.#parts = parts
    const { self } = parts.network.transport
    this.#overload = new OverloadNews(parts.clock)
    for (const { owner, key } of parts.shared.entries()) if (owner === self) this.#stored.add(key)
    this.#listeners = [
      parts.shared.onChange(({ owner, key, value }) => {
        if (owner === self) this.#touched.add(key)
        if (owner === self && value !== undefined) this.#stored.add(key)
      }),
      // Nothing is written before there is a member to read it.
      parts.membership.onChange(() => this.#hasWritten || this.publishSoon()),
    ]
    parts.activity.stirs.follow(() => this.#isResting && this.#schedule(COMPARE_MS))
    this.publish()
  }

  /** Whether the fleet was last told that this node has a workload of that name that would outlive it. */
  listsAsOutliving(workload: WorkloadId): boolean {
    const record = this.#records.get(`workloads/${workload}`)
    return record !== undefined && 'workload' in record && record.workload.outlivesNode === true
  }

  publishSoon(): void {
    if (this.#isCollecting) return
    this.#isCollecting = true
    this.#schedule(COLLECT_MS + crowdDelayMs(this.#records.size))
  }

  /** Publishes when the work at hand is done, such as telling a source that its workload runs here. */
  publishNext(): void {
    this.#isCollecting = true
    this.#schedule(0, () => this.publish())
  }

  /** Publishes the result of an order. In a large group only its giver and the leader hear of it at once. */
  publishFor(giver: Giver): void {
    this.publish(this.#parts.direct.isOn, giver)
  }

  /** The same for an order that has changed only a workload and its shards. So a release does not make all records for each upgrade. */
  publishOneFor(giver: Giver): void {
    if (this.#isClosed) return
    const { direct, ownRecords } = this.#parts
    this.publishSoon()
    this.#tell(new Map([...this.#own, ...ownRecords('workloads', giver.workload)]), direct.isOn, giver)
  }

  /** @param mayDelay - Whether a large fleet may hear later of records that are no bad news. */
  publish(mayDelay = false, giver?: Giver): void {
    if (this.#isClosed) return
    this.#isCollecting = false
    this.#schedule(COMPARE_MS)
    this.#tell(this.#parts.ownRecords(), mayDelay, giver)
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    for (const each of [this.#timer, ...this.#listeners]) each?.[Symbol.dispose]()
  }

  #tell(own: FleetRecords, mayDelay: boolean, giver: Giver | undefined): void {
    const { activity, direct, logger, membership, network, ownMetadata, view } = this.#parts
    const { self } = network.transport
    const former = this.#records
    const { length: members } = membership.members()
    const all = { metadata: ownMetadata(), records: own }
    const { metadata, records } = this.#overload.choose(all, former, { members, starved: view.starved().length })
    if (this.#isDue('metadata', isDeepStrictEqual(metadata, this.#metadata) ? [] : [delayOfMetadata(this.#metadata, metadata)])) {
      this.#metadata = metadata
      membership.update({ metadata: encode(metadata) })
      view.report('nodes', self)
    }
    this.#records = new Map([...records].map(([key, record]) => [key, keepIfAlike(former.get(key), record)]))
    // The next comparison finds a record that has stayed by its identity.
    this.#own = new Map([...own].map(([key, record]) => [key, (key.startsWith('workloads/') && this.#records.get(key)) || record]))
    for (const key of changedKeys(former, this.#records)) view.report(key, self)
    const changes = changedKeys(this.#written, this.#records)
      .map((key) => [this.#written.get(key), this.#records.get(key)] as const)
      .filter(([told, next]) => !isDeepStrictEqual(told, next))
    const isDirect = mayDelay && (changes.length > 0 || direct.isAhead) && direct.isOn
    const delaysMs = changes.map(([told, next]) => (mayDelay ? delayOfRecord(told, next, isDirect) : 0))
    // Whoever was told of a change must also learn that it was undone.
    if (isDirect && direct.isAhead) delaysMs.push(ROUTINE_MS)
    // Without a change, the write still corrects what a former process has left.
    if (!this.#isDue('records', delaysMs) && delaysMs.length > 0)
      return isDirect ? direct.tell(this.#records, this.#written, giver) : undefined
    try {
      if (members > 0) this.#write()
      if (this.#dueMs.metadata === Infinity && activity.isResting && !this.#overload.isWaiting) this.#rest()
    } catch (error) {
      logger.warn({ error }, 'the workloads and links of this node could not be published; trying again')
    }
  }

  #rest(): void {
    if (this.#isCollecting) return
    this.#schedule(REST_MS)
    this.#isResting = true
  }

  #schedule(delayMs: number, task = (): void => this.#publishWhenDue()): void {
    this.#isResting = false
    this.#timer?.[Symbol.dispose]()
    if (!this.#isClosed) this.#timer = this.#parts.clock.after(delayMs, task)
  }

  #publishWhenDue(): void {
    const nowMs = this.#parts.clock.monotonicMs()
    this.#migratingSinceMs = this.#parts.isMigrating() ? (this.#migratingSinceMs ?? nowMs) : undefined
    if (nowMs - (this.#migratingSinceMs ?? Number.NEGATIVE_INFINITY) < MIGRATION_WAIT_MS) this.#schedule(COLLECT_MS)
    else this.publish(true)
  }

  /** Whether changes that may wait so long go out now. One that is undone in time is never published. */
  #isDue(part: 'metadata' | 'records', delaysMs: readonly number[]): boolean {
    const { clock, membership } = this.#parts
    const nowMs = clock.monotonicMs()
    const dueMs = delaysMs.reduce((soonest, delayMs) => Math.min(soonest, nowMs + delayMs), this.#dueMs[part])
    const isHeld = delaysMs.length > 0 && nowMs < dueMs && membership.members().length > SMALL_FLEET
    this.#dueMs[part] = isHeld ? dueMs : Infinity
    return delaysMs.length > 0 && !isHeld
  }

  #write(): void {
    const { direct, network, shared } = this.#parts
    this.#hasWritten = true
    for (const key of this.#stored) {
      if (this.#records.has(key) || key === WRITTEN_KEY) continue
      shared.delete(key)
      this.#stored.delete(key)
    }
    const due = [...this.#records].filter(([key, record]) => this.#written.get(key) !== record || this.#touched.has(key))
    for (const [key, record] of due) if (!isDeepStrictEqual(shared.get(network.transport.self, key), record)) shared.set(key, record)
    this.#touched.clear()
    this.#written = this.#records
    direct.noteWrite(this.#records)
  }
}

/** The records of a node's measured links. */
export function linkRecords(network: Network): FleetRecords {
  const { advisor, greetings, links } = network
  const records = new Map<string, FleetRecord>()
  for (const [id, fleet] of greetings.fleets) {
    const [link] = links.isUsed(id) ? links.status(id) : []
    if (!link?.up || fleet !== network.fleet) continue
    const { mode, rttMs, bytesPerSecond } = link
    const { p10, p50, p90 } = advisor.forecast(id, { horizonMs: FORECAST_MS }).capacityBytesPerSecond
    const forecastBytesPerSecond = p50 > 0 ? { p10, p50, p90 } : undefined
    records.set(`links/${id}`, { link: { to: id, mode, ...withoutUndefined({ rttMs, bytesPerSecond, forecastBytesPerSecond }) } })
  }
  return records
}

function changedKeys(former: FleetRecords, next: FleetRecords): readonly string[] {
  const keys: string[] = []
  for (const [key, record] of former) if (next.get(key) !== record) keys.push(key)
  for (const key of next.keys()) if (!former.has(key)) keys.push(key)
  return keys
}

/** Returns the former record unless the next one is news. */
function keepIfAlike(former: FleetRecord | undefined, next: FleetRecord): FleetRecord {
  if (former === undefined || former === next) return next
  if (!('link' in former && 'link' in next)) return isDeepStrictEqual(former, next) ? former : next
  const one = former.link
  const other = next.link
  const isAlike =
    one.mode === other.mode &&
    (one.rttMs === undefined) === (other.rttMs === undefined) &&
    isNear(one.bytesPerSecond, other.bytesPerSecond) &&
    isNear(one.forecastBytesPerSecond?.p50, other.forecastBytesPerSecond?.p50)
  return isAlike ? former : next
}

const isNear = (one = 0, other = 0): boolean => Math.max(one, other) <= RATE_CHANGE_RATIO * Math.min(one, other)
