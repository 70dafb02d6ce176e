import type { NodeId } from '@dwcp/interface'
import { piecesOf } from '../reconcile/reconcile.js'
import type { HeldRecord } from '../replica/replica-types.js'
import { MAX_LIST } from './messages.js'
import { shortIdOf } from './record-index.js'
import type { SyncContext } from './sync-context.js'

/** News past these bounds is left to anti-entropy. */
const MAX_RUMORS = 8192
const MAX_WANTS_PER_PEER = 2048
/** How often a record is asked for. */
export const WANT_ATTEMPTS = 8
const DOUBLINGS_MAX = 3
/** How many holders a repeated attempt asks. One at a time would leave some nodes of a large, lossy fleet waiting for long. */
export const HOLDERS_PER_RETRY = 3
/** The first answer may be late because the link is full, so a repeated attempt gets only small answers. The peer pulls the rest. */
const MAX_REPEATED_BYTES = 8192
/** Distant peers guard against neighbours that withhold news, so they can hear of it up to so many rounds later. */
const DISTANT_ROUNDS = 100

interface Rumor {
  /** The turn at which every peer of the view has been told. */
  readonly lastTurn: number
  readonly holders: NodeId[]
}

/**
 * Spreads fresh records. An author sends them to a few peers. Each node that gets one names it once to each peer of its view, and those
 * who lack it ask for it. So a node usually receives the bytes of a record only once.
 */
export class Gossip {
  readonly #context: SyncContext
  readonly #rumors = new Map<number, Rumor>()
  /** The peers that have named each record that this node is asking for. */
  readonly #wants = new Map<number, NodeId[]>()
  readonly #wantCounts = new Map<NodeId, number>()
  /** What each distant peer is yet to be told. */
  readonly #postponed = new Map<NodeId, number[]>()
  #turn = 0
  #isRunning = false

  constructor(context: SyncContext) {
    this.#context = context
  }

  /** Sends this node's own records, always to the same peers, which therefore get them in order. */
  publish(records: readonly HeldRecord[]): void {
    const { host, index, links, tuning, view } = this.#context
    if (records.length === 0 || host.pushesEverything()) return
    const { parcels, served } = index.pack(records)
    for (const peer of view.peers.slice(0, tuning.fanout)) links.send(peer, { kind: 'news', parcels, hasMore: served < records.length })
    for (const record of records) this.spread(record)
  }

  spread({ id }: HeldRecord): void {
    const { host, view } = this.#context
    if (this.#rumors.size === MAX_RUMORS || view.peers.length === 0 || host.pushesEverything()) return
    const shortId = shortIdOf(id)
    this.#rumors.set(shortId, { lastTurn: this.#turn + view.peers.length, holders: this.#wants.get(shortId) ?? [] })
    if (!this.#isRunning) host.after(0, () => this.#round())
    this.#isRunning = true
  }

  onHave(peer: NodeId, shortIds: readonly number[]): void {
    const fresh: number[] = []
    const room = MAX_WANTS_PER_PEER - (this.#wantCounts.get(peer) ?? 0)
    for (const shortId of shortIds) {
      const holders = this.#wants.get(shortId) ?? this.#rumors.get(shortId)?.holders
      if (holders !== undefined) {
        if (!holders.includes(peer)) holders.push(peer)
      } else if (fresh.length < room && this.#context.index.getShort(shortId) === undefined) {
        this.#wants.set(shortId, [peer])
        fresh.push(shortId)
      }
    }
    if (fresh.length === 0) return
    this.#countWants(peer, fresh.length)
    this.#ask(peer, fresh, 0)
  }

  onWant(peer: NodeId, shortIds: readonly number[], isRepeated: boolean): void {
    const { index, links } = this.#context
    const { parcels, served } = index.pack(shortIds.map((shortId) => index.getShort(shortId)))
    if (isRepeated && parcels.reduce((sum, { bytes }) => sum + bytes.length, 0) > MAX_REPEATED_BYTES)
      links.reply(peer, { kind: 'news', parcels: [], hasMore: true })
    else if (parcels.length > 0) links.reply(peer, { kind: 'news', parcels, hasMore: served < shortIds.length })
  }

  /** Each attempt asks the next holders, so a peer that names records and withholds them only delays them. */
  #ask(first: NodeId, shortIds: readonly number[], attempt: number): void {
    const { host, index, links, tuning, view } = this.#context
    const missing: number[] = []
    const byHolder = new Map<NodeId, number[]>()
    for (const shortId of shortIds) {
      if (attempt === WANT_ATTEMPTS || index.getShort(shortId) !== undefined) {
        this.#wants.delete(shortId)
        this.#countWants(first, -1)
        continue
      }
      const holders = this.#wants.get(shortId) ?? []
      missing.push(shortId)
      // The holders that are asked go to the end of the list.
      for (const holder of holders.splice(0, HOLDERS_PER_RETRY)) {
        holders.push(holder)
        if (!byHolder.has(holder)) byHolder.set(holder, [])
        byHolder.get(holder)?.push(shortId)
      }
    }
    for (const [holder, wanted] of byHolder) links.send(holder, { kind: attempt === 0 ? 'want' : 'want-again', shortIds: wanted })
    // A late answer in a large fleet means busy holders more often than a lost message, and each repetition makes them busier.
    const waitMs = tuning.retryMs * (view.isLarge ? 2 ** Math.min(attempt + 1, DOUBLINGS_MAX) : 1)
    if (byHolder.size > 0) host.after(waitMs, () => this.#ask(first, missing, attempt + 1))
  }

  #countWants(peer: NodeId, change: number): void {
    const count = (this.#wantCounts.get(peer) ?? 0) + change
    if (count === 0) this.#wantCounts.delete(peer)
    else this.#wantCounts.set(peer, count)
  }

  #round(): void {
    const { host, tuning, view } = this.#context
    this.#isRunning = this.#rumors.size > 0
    if (!this.#isRunning) return
    for (let told = 0; told < tuning.fanout; told++) {
      const peer = view.peers[this.#turn++ % view.peers.length]
      const news: number[] = []
      for (const [shortId, { lastTurn, holders }] of this.#rumors) {
        if (peer !== undefined && !holders.includes(peer)) news.push(shortId)
        if (this.#turn >= lastTurn) this.#rumors.delete(shortId)
      }
      if (peer === undefined || news.length === 0) continue
      if (view.isDistant(peer)) this.#postpone(peer, news)
      else this.#name(peer, news)
    }
    host.after(tuning.gossipMs, () => this.#round())
  }

  #postpone(peer: NodeId, news: readonly number[]): void {
    const { host, index, tuning } = this.#context
    const waiting = this.#postponed.get(peer)
    this.#postponed.set(peer, [...(waiting ?? []), ...news].slice(-MAX_RUMORS))
    if (waiting !== undefined) return
    host.after((host.random.uint32() / 2 ** 32) * DISTANT_ROUNDS * tuning.gossipMs, () => {
      const held = (this.#postponed.get(peer) ?? []).filter((shortId) => index.getShort(shortId) !== undefined)
      this.#postponed.delete(peer)
      this.#name(peer, held)
    })
  }

  #name(peer: NodeId, news: readonly number[]): void {
    for (const shortIds of piecesOf(news, MAX_LIST)) this.#context.links.send(peer, { kind: 'have', shortIds })
  }
}
