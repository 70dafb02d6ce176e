import type { NodeId, RosterEntry } from '@dwcp/interface'
import type { Item } from '../reconcile/keyed-set.js'
import type { HeldRecord } from '../replica/replica-types.js'
import { AntiEntropy } from './anti-entropy.js'
import { Gossip } from './gossip.js'
import { Heartbeats } from './heartbeats.js'
import { Inbox } from './inbox.js'
import { type Message, type Parcel } from './messages.js'
import { PeerLinks } from './peer-links.js'
import { PeerView } from './peer-view.js'
import { PeerWait } from './peer-wait.js'
import { RecordIndex } from './record-index.js'
import type { SyncContext } from './sync-context.js'
import type { SyncedReplica, SyncHost } from './sync-host.js'
import type { SyncStats, SyncTuning } from './tuning.js'

export interface SyncCoreOptions {
  readonly self: NodeId
  readonly fleet: string
  readonly region: string
  readonly tuning: SyncTuning
}

/** After this many rounds of anti-entropy, records whose endorsement failed are tried again. */
const RECONSIDER_ROUNDS = 60
/** So many members are all among a node's neighbours and drawn peers. */
const ALL_IN_VIEW = 8
/**
 * In a large fleet, a node whose records have stayed the same compares less often. If it has missed one, its neighbours are not quiet,
 * and each of them compares with it within so many rounds.
 */
const QUIET = { afterRounds: 8, stride: 6 }

/**
 * The protocol by which replicas become equal (docs/internals/wire/state-sync.md). Time, randomness, the network and the disk come from the
 * host.
 */
export class SyncCore implements Disposable {
  readonly heartbeats: Heartbeats
  readonly #self: NodeId
  readonly #replica: SyncedReplica
  readonly #context: SyncContext
  readonly #inbox: Inbox
  readonly #gossip: Gossip
  readonly #antiEntropy: AntiEntropy
  readonly #subscriptions: readonly Disposable[]
  /** The id of the last batch of each of this node's chains. A peer that has it has the whole chain. */
  readonly #heads = new Map<string, string>()
  /** What this node's own batches have added and replaced. Peers are offered the former records until the new ones are on disk. */
  readonly #unsaved = new Set<{ readonly record: HeldRecord; readonly isHeld: boolean }>()
  /** The peers whose news has led to a pull in this round. Nodes that cannot use each other's records would otherwise never stop. */
  readonly #prompted = new Set<NodeId>()
  /** Callers that wait for the same batches at the same peer share a request. */
  readonly #confirmations = new Map<string, ((isStored: boolean) => void)[]>()
  #isSigning = false
  /** In a large fleet a node pulls once at its start, and leaves later members to the rounds. */
  #hasMet = false
  #rounds = 0
  #changedAtRound = 0

  constructor(replica: SyncedReplica, host: SyncHost, { self, fleet, region, tuning }: SyncCoreOptions) {
    this.#self = self
    this.#replica = replica
    const links = new PeerLinks(host, fleet, tuning)
    this.#context = { host, tuning, links, index: new RecordIndex(replica), view: new PeerView(host.random, () => host.neighbours()) }
    this.#inbox = new Inbox(this.#context, replica)
    this.#gossip = new Gossip(this.#context)
    this.#antiEntropy = new AntiEntropy(this.#context, this.#inbox)
    this.heartbeats = new Heartbeats(this.#context, region)
    for (const record of replica.records()) this.#offer(record, true)
    this.#subscriptions = [
      replica.onRecord((record, isHeld) => {
        if (this.#isSigning) return void this.#unsaved.add({ record, isHeld })
        this.#offer(record, isHeld)
        // What a newcomer fetches first is no news to anybody.
        if (isHeld && (this.#rounds > 0 || !this.#context.view.isLarge)) this.#gossip.spread(record)
      }),
      replica.onExcluded(() => this.changeMembers([], [...replica.excluded().keys()])),
    ]
    this.#scheduleRound()
  }

  /** Takes the whole roster. */
  setMembers(members: readonly RosterEntry[]): void {
    const ids = new Set(members.map(({ id }) => id))
    this.changeMembers(
      members,
      [...this.#context.view.listed()].filter((id) => !ids.has(id)),
    )
  }

  /** Takes the members that have changed, and the names of those that are no longer listed. */
  changeMembers(changed: readonly RosterEntry[], unlisted: readonly NodeId[]): void {
    const { host, links, tuning, view } = this.#context
    const excluded = this.#replica.excluded()
    const appeared = view.update(
      changed.filter(({ id }) => id !== this.#self && !excluded.has(id)),
      unlisted,
    )
    if (appeared.length > 0) this.#inbox.reconsider()
    links.askAgain(appeared)
    if (!view.peers.some((id) => appeared.includes(id))) return
    this.#changedAtRound = this.#rounds
    // A node learns of a fleet in pieces, and each piece gives it other peers. Only those that last are worth a connection.
    if (host.neighbours() === undefined || view.present.length <= ALL_IN_VIEW) return this.#meet(view.peers, appeared)
    if (view.isLarge && this.#hasMet) return
    this.#hasMet = view.isLarge
    host.after(tuning.retryMs, () => (view.isLarge ? this.#meet(view.peers.slice(0, 1), view.peers) : this.#meet(view.peers, appeared)))
  }

  /** A member that is gone is still heard, because its last batches may arrive after its notice. */
  hears(peer: NodeId): boolean {
    return this.#context.view.member(peer) !== undefined
  }

  receive(peer: NodeId, bytes: Uint8Array): void {
    const message = this.hears(peer) ? this.#context.links.decode(peer, bytes) : undefined
    if (message !== undefined) this.#dispatch(peer, message)
  }

  /** Runs `sign`, which seals or compacts the replica. Call the result once the replica is on disk; no peer gets the batches before. */
  stage(sign: () => unknown): () => void {
    this.#isSigning = true
    try {
      sign()
    } finally {
      this.#isSigning = false
    }
    const staged = [...this.#unsaved]
    return () => {
      const changes = staged.filter((change) => this.#unsaved.delete(change))
      for (const { record, isHeld } of changes) this.#offer(record, isHeld)
      this.#gossip.publish(changes.flatMap(({ record }) => this.#context.index.get(record.id) ?? []))
    }
  }

  /** Waits until this node's published batches are on the disks of `copies` members, or of all that it can reach if those are fewer. */
  confirm(copies: number, onDone: (copies: number) => void, isUnreachable?: (peer: NodeId) => boolean): Disposable {
    const { view } = this.#context
    const reachable = (peers: readonly NodeId[]): readonly NodeId[] => this.#sharing(peers).filter((peer) => !isUnreachable?.(peer))
    return new PeerWait(this.#context, {
      candidates() {
        const near = reachable(view.peers)
        return copies < near.length ? near : reachable(view.present)
      },
      count: copies,
      attempt: (peer, done) => this.#askToStoreHeads(peer, done),
      onDone,
    })
  }

  /** Waits until this node has all that each of the peers has now. */
  catchUp(peers: readonly NodeId[], onDone: () => void): Disposable {
    return new PeerWait(this.#context, {
      candidates: () => peers.filter((peer) => peer !== this.#self && !this.#replica.excluded().has(peer)),
      count: Infinity,
      attempt: (peer, done) => this.#antiEntropy.pull(peer, done),
      onDone,
    })
  }

  /** Waits until every member that is not gone has on disk all that this node has now, and this node has all that they had by then. */
  stabilize(onDone: () => void): Disposable {
    return new PeerWait(this.#context, {
      candidates: () => this.#sharing(this.#context.view.present),
      count: Infinity,
      attempt: (peer, done) => this.#askToStore(peer, [], (isStored) => (isStored ? this.#antiEntropy.pull(peer, done) : done(false))),
      onDone,
    })
  }

  stats(): SyncStats {
    const { index, links, view } = this.#context
    return { ...links.counts, records: index.items().length, orphans: this.#inbox.orphans.size, peers: [...view.peers] }
  }

  /** Stops listening to the replica. The host ends its timers. */
  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]()
  }

  #sharing(peers: readonly NodeId[]): readonly NodeId[] {
    return peers.filter((peer) => this.#context.host.sharesWith(peer) !== false)
  }

  #meet(peers: readonly NodeId[], appeared: readonly NodeId[]): void {
    const { host, tuning } = this.#context
    for (const peer of peers.filter((id) => appeared.includes(id)).slice(0, tuning.fanout)) {
      if (host.pushesEverything()) this.#antiEntropy.pushEverything(peer)
      else this.#antiEntropy.pullSoon(peer)
    }
  }

  #offer(record: HeldRecord, isHeld: boolean): void {
    this.#changedAtRound = this.#rounds
    if (isHeld) this.#context.index.add(record)
    else this.#context.index.drop(record.id)
    if (isHeld && record.node === this.#self) this.#heads.set(record.author, record.id)
    else if (this.#heads.get(record.author) === record.id) this.#heads.delete(record.author)
  }

  #dispatch(peer: NodeId, message: Message): void {
    const { index, links } = this.#context
    switch (message.kind) {
      case 'have':
        return this.#gossip.onHave(peer, message.shortIds)
      case 'want':
      case 'want-again':
        return this.#gossip.onWant(peer, message.shortIds, message.kind === 'want-again')
      case 'news':
        return this.#onNews(peer, message.parcels, message.hasMore)
      case 'heartbeat':
        return this.heartbeats.receive(peer, message.bytes)
      case 'query':
        return this.#antiEntropy.onQuery(peer, message.id, message.seed, message.query)
      case 'fetch':
        return links.reply(peer, { kind: 'fetched', id: message.id, ...index.pack(message.items.map((item) => index.get(item))) })
      case 'push':
        return this.#inbox.deliver(peer, message.parcels, () => links.reply(peer, { kind: 'done', id: message.id }))
      case 'store':
        return this.#onStore(peer, message.id, message.items)
      default:
        // On a slow link, records arrive after their request was given up.
        if (message.kind === 'fetched' && !links.isOpen(peer, message.id)) this.#onNews(peer, message.parcels, false)
        else links.settle(peer, message.id, message)
    }
  }

  #onNews(peer: NodeId, parcels: readonly Parcel[], hasMore: boolean): void {
    this.#inbox.deliver(peer, parcels, (isComplete) => {
      if ((isComplete && !hasMore) || this.#prompted.has(peer)) return
      this.#prompted.add(peer)
      this.#antiEntropy.pullSoon(peer)
    })
  }

  #askToStoreHeads(peer: NodeId, done: (isStored: boolean) => void): void {
    const heads = [...this.#heads.values()]
    const key = [...heads, peer].join()
    const callers = this.#confirmations.get(key) ?? []
    if (callers.push(done) > 1) return
    this.#confirmations.set(key, callers)
    this.#askToStore(peer, heads, (isStored) => {
      this.#confirmations.delete(key)
      for (const caller of callers) caller(isStored)
    })
  }

  #askToStore(peer: NodeId, items: readonly Item[], done: (isStored: boolean) => void): void {
    this.#context.links.ask(peer, { kind: 'store', items }, (reply) => done(reply?.kind === 'done'))
  }

  #onStore(peer: NodeId, id: number, items: readonly Item[]): void {
    const { host, index, links, view } = this.#context
    const hasItems = (): boolean => items.length > 0 && items.every((item) => index.get(item) !== undefined)
    const acknowledge = (): void => host.save(() => links.reply(peer, { kind: 'done', id }))
    if (hasItems()) return acknowledge()
    this.#antiEntropy.pull(peer, (isComplete) => {
      // A complete pull has brought the items or the checkpoint that replaced them, unless their author is gone and unverifiable.
      if (hasItems() || (isComplete && view.member(peer)?.state === 'alive')) acknowledge()
    })
  }

  #scheduleRound(): void {
    const { host, tuning } = this.#context
    host.after(tuning.antiEntropyMs * (0.5 + host.random.uint32() / 2 ** 32), () => this.#round())
  }

  #round(): void {
    const { host, links, view } = this.#context
    this.#scheduleRound()
    for (const part of [links, this.#inbox, this.#antiEntropy]) part.expire()
    this.#prompted.clear()
    if (++this.#rounds % RECONSIDER_ROUNDS === 0) this.#inbox.reconsider()
    this.heartbeats.round()
    view.rotate()
    const stride = view.isLarge && this.#rounds - this.#changedAtRound > QUIET.afterRounds && !host.pushesEverything() ? QUIET.stride : 1
    const peer = this.#rounds % stride === 0 ? view.partner(this.#rounds, stride) : undefined
    if (peer === undefined) return
    if (host.pushesEverything()) this.#antiEntropy.pushEverything(peer)
    else this.#antiEntropy.pull(peer)
  }
}
