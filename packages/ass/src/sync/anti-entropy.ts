import type { NodeId } from '@dwcp/interface'
import { type Item, KeyedSet } from '../reconcile/keyed-set.js'
import { answerQuery, type Query } from '../reconcile/queries.js'
import { type Difference, reconcile } from '../reconcile/reconcile.js'
import { COSTS } from './budget.js'
import type { Inbox } from './inbox.js'
import { MAX_LIST } from './messages.js'
import { shortIdOf } from './record-index.js'
import type { SyncContext } from './sync-context.js'

/** Pulls that nobody waits for start only while fewer than this many are running. */
const MAX_BACKGROUND_PULLS = 3
/** The callers that may wait for the next pull from one peer. */
const MAX_WAITING = 256
const MAX_SERVED_SESSIONS = 32
const SESSION_IDLE_MS = 20_000
/** A large state arrives faster than its author's budget allows. Waiting a little is cheaper than fetching it again. */
const PATIENCE_ROUNDS = 5

type Done = (isComplete: boolean) => void

/** Compares this node's records with a peer's and fetches the missing ones, one bounded piece at a time. */
export class AntiEntropy {
  readonly #context: SyncContext
  readonly #inbox: Inbox
  /** Has an entry for each running pull, with the callers that wait for the one after it. */
  readonly #pulls = new Map<NodeId, Done[]>()
  readonly #queued = new Set<NodeId>()
  readonly #pushes = new Set<NodeId>()
  /** A peer is answered from the set as it was when its session began. */
  readonly #served = new Map<NodeId, { readonly seed: string; readonly set: KeyedSet; readonly usedAtMs: number }>()

  constructor(context: SyncContext, inbox: Inbox) {
    this.#context = context
    this.#inbox = inbox
  }

  /** `done` learns whether this node now has all that the peer had at the call. A pull that began earlier cannot tell that. */
  pull(peer: NodeId, done?: Done): void {
    const waiting = this.#pulls.get(peer)
    if (waiting === undefined) this.#start(peer, done === undefined ? [] : [done])
    else if (waiting.length === MAX_WAITING) done?.(false)
    else if (done !== undefined) waiting.push(done)
  }

  pullSoon(peer: NodeId): void {
    this.#queued.add(peer)
    this.#startQueued()
  }

  /** Sends every record, whatever the peer has, as v1 did. */
  pushEverything(peer: NodeId): void {
    const { host, index, links } = this.#context
    if (this.#pushes.has(peer)) return
    this.#pushes.add(peer)
    const records = index.records()
    const pushFrom = (from: number): void => {
      if (from === records.length || !host.pushesEverything()) return void this.#pushes.delete(peer)
      const { parcels, served } = index.pack(records.slice(from, from + MAX_LIST))
      links.ask(peer, { kind: 'push', parcels }, (reply) => pushFrom(reply === undefined ? records.length : from + served))
    }
    pushFrom(0)
  }

  onQuery(peer: NodeId, id: number, seed: Uint8Array, query: Query): void {
    const { host, index, links } = this.#context
    const session = this.#served.get(peer)
    const isKnown = session?.seed === seed.join()
    // This tells the peer that its session is forgotten. Answers from another set would look like lies.
    if (!isKnown && query.kind !== 'compare') return links.reply(peer, { kind: 'done', id })
    const set = isKnown ? session.set : new KeyedSet(host.sharesWith(peer) ? index.items() : [], seed)
    const answer = answerQuery(set, query)
    this.#served.delete(peer)
    if (isKnown || answer.kind === 'summary') this.#served.set(peer, { seed: seed.join(), set, usedAtMs: host.monotonicMs() })
    const [oldest] = this.#served.keys()
    if (oldest !== undefined && this.#served.size > MAX_SERVED_SESSIONS) this.#served.delete(oldest)
    links.budget.charge(peer, set.items.length * (query.kind === 'items' ? 1 : COSTS.comparedItem))
    links.reply(peer, { kind: 'answer', id, answer })
  }

  expire(): void {
    const nowMs = this.#context.host.monotonicMs()
    for (const [peer, { usedAtMs }] of this.#served) if (nowMs - usedAtMs > SESSION_IDLE_MS) this.#served.delete(peer)
  }

  #startQueued(): void {
    for (const peer of this.#queued) {
      if (this.#pulls.size >= MAX_BACKGROUND_PULLS) return
      if (!this.#context.view.isPresent(peer)) this.#queued.delete(peer)
      else this.pull(peer)
    }
  }

  #start(peer: NodeId, callers: readonly Done[]): void {
    const waiting: Done[] = []
    this.#pulls.set(peer, waiting)
    this.#queued.delete(peer)
    const finish: Done = (isComplete) => {
      this.#pulls.delete(peer)
      if (waiting.length > 0) this.#start(peer, waiting)
      for (const done of callers) done(isComplete)
      this.#startQueued()
    }
    this.#compare(peer, (difference) => (difference === undefined ? finish(false) : this.#fetch(peer, difference.onlyTheirs, finish)))
  }

  #compare(peer: NodeId, done: (difference: Difference | undefined) => void): void {
    const { host, index, links } = this.#context
    const seed = new Uint8Array(Uint32Array.of(host.random.uint32(), host.random.uint32()).buffer)
    const session = reconcile(index.items(), seed)
    const advance = (step: IteratorResult<Query, Difference | undefined>): void => {
      if (step.done !== true)
        return links.ask(peer, { kind: 'query', seed, query: step.value }, (reply) =>
          reply?.kind === 'answer' ? advance(session.next(reply.answer)) : done(undefined),
        )
      if (step.value === undefined) links.suspect(peer, 'Its answers about the records that it has contradict each other')
      else this.#offer(peer, step.value.onlyOurs)
      done(step.value)
    }
    advance(session.next())
  }

  /** Names the first records that a peer lacks. It finds the others by a pull of its own. */
  #offer(peer: NodeId, items: readonly Item[]): void {
    const shortIds = items.slice(0, MAX_LIST).map(shortIdOf)
    if (shortIds.length > 0) this.#context.links.send(peer, { kind: 'have', shortIds })
  }

  #fetch(peer: NodeId, wanted: readonly Item[], done: Done): void {
    const { index, links } = this.#context
    const isMissing = (item: Item): boolean => index.get(item) === undefined && !this.#inbox.isUnverifiable(peer, item)
    let cursor = 0
    const fetchNext = (unserved: readonly Item[], isComplete: boolean): void => {
      const items = unserved.filter(isMissing)
      for (; cursor < wanted.length && items.length < MAX_LIST; cursor++) {
        const item = wanted[cursor]
        if (item !== undefined && isMissing(item)) items.push(item)
      }
      if (items.length === 0) return done(isComplete)
      links.ask(peer, { kind: 'fetch', items }, (reply) => {
        if (reply?.kind !== 'fetched' || reply.served === 0) return done(false)
        const { parcels, served } = reply
        const goOn: Done = (isSettled) => fetchNext(items.slice(served), isComplete && isSettled && parcels.length === served)
        this.#inbox.deliver(peer, parcels, goOn, PATIENCE_ROUNDS)
      })
    }
    fetchNext([], true)
  }
}
