import type { Group } from '@dwcp/acp'
import { unlessLate } from '@dwcp/base'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { isLargeGroup } from '../certificates/group-members.js'
import { NEWS_WAIT_MS, RETRY_MS } from '../limits.js'
import { type EarlyRecords, WRITTEN_KEY } from './early-records.js'
import type { FleetCalls } from './fleet-calls.js'
import { type EarlyRecord, type FleetRecord, NEWS_PAGE, NewsPageSchema } from './fleet-messages.js'
import type { FleetRecords, FleetView, FleetViewParts } from './fleet-view.js'
import { isNews, SMALL_FLEET } from './news-delays.js'

/** What was told directly is written well within this time. */
const UNWRITTEN_MS = 3_600_000

interface DirectParts extends Pick<FleetViewParts, 'clock' | 'domains' | 'shared'> {
  readonly self: NodeId
  readonly group: Group | undefined
  readonly view: FleetView
  readonly early: EarlyRecords
  readonly calls: FleetCalls
}

/** A node that has given an order, and waits to see its result. */
export interface Giver {
  readonly node: NodeId
  readonly workload: WorkloadId
}

/** In a large group, takes the statuses that gossip holds back to the leader, and fetches them from there when a user asks. */
export class DirectNews {
  /** Whether a record was told that the shared state lacks. A former process may have told some. */
  isAhead: boolean
  readonly #parts: DirectParts
  #number: number
  /** What the leader of one term knows of this node. */
  #told: { readonly term: number; readonly records: Map<string, FleetRecord> } | undefined
  #heard: { readonly leader: NodeId; readonly position: number } | undefined
  #asked: { readonly atMs: number; readonly done: Promise<void>; isOver: boolean } | undefined

  constructor(parts: DirectParts) {
    this.#parts = parts
    const written = parts.early.writtenBy(parts.self) ?? 0
    // A former process has told higher numbers than it has written. If its clock was ahead, the time does not pass those.
    this.#number = written > parts.clock.nowMs() ? written + UNWRITTEN_MS : written
    this.isAhead = this.#number > 0
  }

  /** Whether statuses may be held back. The first write is not, since its number is how the next process knows of this one's. */
  get isOn(): boolean {
    return this.#number > 0 && this.#isLarge()
  }

  /** Call this at the end of each write to the shared state. */
  noteWrite(records: FleetRecords): void {
    this.#told = undefined
    const isFirst = (): boolean => this.#number === 0 && [...records.values()].some((one) => 'workload' in one) && this.#isLarge()
    if (this.isAhead || isFirst()) this.#parts.shared.set(WRITTEN_KEY, this.#nextNumber())
    this.isAhead = false
  }

  /** Tells the leader of the workloads whose records differ from those that are `written`, and the giver of an order of its workload. */
  tell(records: FleetRecords, written: FleetRecords, giver: Giver | undefined): void {
    const { leader, term = 0 } = this.#parts.group?.status() ?? {}
    const ordered = giver && records.get(`workloads/${giver.workload}`)
    if (giver && ordered && giver.node !== leader) this.#send(giver.node, [ordered]).catch(() => undefined)
    if (leader === undefined) return
    if (this.#told?.term !== term) this.#told = { term, records: new Map(written) }
    const told = this.#told.records
    const changed = [...records].filter(([key, record]) => 'workload' in record && isNews(told.get(key), record))
    for (const [key, record] of changed) told.set(key, record)
    while (changed.length > 0) {
      const page = changed.splice(0, NEWS_PAGE)
      const tellAgain = (): void => page.forEach(([key]) => void told.delete(key))
      this.#send(
        leader,
        page.map(([, record]) => record),
      ).catch(tellAgain)
    }
  }

  /** Asks the leader what gossip has yet to bring. It never rejects, and waits only a moment for a leader that is silent. */
  async refresh(): Promise<void> {
    const { clock, early, view } = this.#parts
    if (!early.isInUse || view.count() <= SMALL_FLEET) return
    const nowMs = clock.monotonicMs()
    if (this.#asked === undefined || (this.#asked.isOver && nowMs >= this.#asked.atMs + RETRY_MS)) {
      const end = (): void => void (asked.isOver = true)
      const asked = { atMs: nowMs, done: this.#ask().then(end, end), isOver: false }
      this.#asked = asked
    }
    const leftMs = this.#asked.atMs + NEWS_WAIT_MS - nowMs
    if (leftMs > 0) await unlessLate(clock, leftMs, this.#asked.done)
  }

  async #ask(): Promise<void> {
    const { calls, domains, early, group, view } = this.#parts
    const leader = group?.status().leader ?? view.leaders()[0]
    if (leader === undefined || !view.isAlive(leader)) return
    for (let count = NEWS_PAGE; count === NEWS_PAGE;) {
      const position = this.#heard?.leader === leader ? this.#heard.position : 0
      const page = v.parse(NewsPageSchema, await calls.call(leader, { kind: 'news-since', position }))
      // Any node can claim to lead, and this one speaks for others.
      if (domains.isUntrusted(leader)) return
      for (const { position: _, ...told } of page) early.take(told)
      this.#heard = { leader, position: page.at(-1)?.position ?? position }
      count = page.length
    }
  }

  async #send(to: NodeId, records: readonly FleetRecord[]): Promise<void> {
    const { calls, early, self } = this.#parts
    this.isAhead = true
    const number = this.#nextNumber()
    if (to !== self) await calls.call(to, { kind: 'news', number, records })
    else for (const record of records) early.take({ node: self, number, record } satisfies EarlyRecord)
  }

  /** The time makes it higher than those of a former process. */
  #nextNumber(): number {
    this.#number = Math.max(this.#number + 1, Math.floor(this.#parts.clock.nowMs()))
    return this.#number
  }

  #isLarge(): boolean {
    const { group, view } = this.#parts
    if (group === undefined || group.status().protocol !== 'raft' || !isLargeGroup(group)) return false
    return view.count() > SMALL_FLEET
  }
}
