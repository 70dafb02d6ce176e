/**
 * One member of a fleet as a pure state machine: SWIM (Das, Gupta and Motivala 2002) with Lifeguard (arXiv 1707.00788).
 * docs/decisions/012-membership.md says where it departs from them, and why.
 */
import { seededRandom } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { Budgets } from './budgets.js'
import { Contacts } from './contacts.js'
import type { SwimContext, SwimOutput } from './context.js'
import { digestsOf, rumoursFor, versionsFor } from './exchange.js'
import { MemberTable } from './member-table.js'
import { type Accusation, type Claim, COUNT_MAX, NO_BYTES, type Rumour, type SwimMessage } from './messages.js'
import { OwnClaim, type Profile } from './own-claim.js'
import { Probes } from './probes.js'
import { Suspicions } from './suspicions.js'
import { type SwimTuning, TICKS_PER_INTERVAL } from './tuning.js'

export interface SwimOptions {
  readonly profile: Profile
  /** The first incarnation. If it is above those of former processes, as the time of day is, a restart is believed at once. */
  readonly incarnation: number
  /** 32 bits that differ with each start. */
  readonly seed: number
  readonly tuning: SwimTuning
}

/** A driver passes each message through `admit`, drops the rumours whose signatures fail, and gives the rest to `receive`. */
export class Swim {
  readonly #context: SwimContext
  readonly #own: OwnClaim
  readonly #table: MemberTable
  readonly #probes: Probes
  readonly #suspicions: Suspicions
  readonly #contacts: Contacts
  readonly #excluded = new Set<NodeId>()
  /** The rumours to pass on, each with the peer that it came from. */
  readonly #fresh = new Map<Rumour, NodeId>()
  /** The peers that have sent a rumour against this member, and get its refutation even if they are no neighbours. */
  readonly #doubters = new Set<NodeId>()
  /** Each peer has one budget for probes, and one for the rumours that it makes this member verify or send. */
  readonly #probeBudgets: Budgets
  readonly #rumourBudgets: Budgets
  #clockMs: number | undefined
  #nextIntervalMs = 0
  #maySpread = true

  constructor(self: NodeId, { profile, incarnation, seed, tuning }: SwimOptions) {
    const outputs: SwimOutput[] = []
    const send = (to: NodeId, message: SwimMessage): void => void outputs.push({ kind: 'send', to, message })
    const context = { self, tuning, outputs, send, random: seededRandom(seed), nowMs: 0 }
    this.#context = context
    this.#own = new OwnClaim(context, {
      kind: 'claim',
      id: self,
      incarnation,
      instance: seed,
      hasLeft: false,
      ...profile,
      signature: NO_BYTES,
    })
    this.#table = new MemberTable(context)
    this.#probes = new Probes(context, this.#table, () => this.#table.digest(this.claim))
    this.#suspicions = new Suspicions(context, this.#table)
    this.#contacts = new Contacts(context, this.#table)
    this.#probeBudgets = new Budgets(256, tuning.probeIntervalMs / 32)
    this.#rumourBudgets = new Budgets(4096, tuning.probeIntervalMs / 512)
  }

  get claim(): Claim {
    return this.#own.current
  }

  get neighbours(): readonly NodeId[] {
    return this.#table.neighbours()
  }

  /** Returns what has to be carried out since the last call. */
  drain(): SwimOutput[] {
    this.#spread()
    return this.#context.outputs.splice(0)
  }

  join(peer: NodeId): void {
    if (peer === this.#context.self || this.#excluded.has(peer)) return
    this.#contacts.add(peer)
    this.#probes.ping(peer, true)
  }

  update(profile: Partial<Profile>): void {
    this.#own.change(profile)
  }

  /** Gives notice to the neighbours and to the members among `peers`. Only `drain` may be called afterwards. */
  leave(peers: Iterable<NodeId>): void {
    const notice = this.#own.change({ hasLeft: true })
    for (const peer of new Set([...this.#probes.audience(), ...peers])) if (this.#table.get(peer)) this.#tell(peer, [notice])
    this.#maySpread = false
  }

  exclude(id: NodeId): void {
    if (id === this.#context.self) return
    this.#excluded.add(id)
    this.#contacts.delete(id)
    this.#table.remove(id)
  }

  /** Looks at a member at once because its session has opened or ended. */
  linkChanged(peer: NodeId, isUp: boolean): void {
    if (!isUp) this.#probes.probe(peer)
    else if (this.#table.get(peer)) this.#probes.ping(peer, true)
  }

  tick(clockMs: number): void {
    this.#advance(clockMs)
    this.#maySpread = true
    for (const claim of this.#probes.tick()) this.#accuse(claim, true)
    this.#suspicions.tick(() => this.#probes.roundTripMs)
    if (this.#context.nowMs < this.#nextIntervalMs) return
    this.#nextIntervalMs += this.#context.tuning.probeIntervalMs
    this.#probes.probeNext()
    this.#contacts.unlistGone()
    for (const peer of this.#contacts.due()) this.#probes.ping(peer, true)
  }

  /** Charges a message to its sender's budget, and removes the rumours that are known. @returns undefined if it is to be dropped. */
  admit(from: NodeId, message: SwimMessage): SwimMessage | undefined {
    if (this.#excluded.has(from)) return undefined
    const rumours = message.kind === 'rumours' ? this.newsIn(message.rumours) : undefined
    if (rumours?.length === 0) return undefined
    const budgets = rumours ? this.#rumourBudgets : this.#probeBudgets
    if (budgets.take(from, this.#context.nowMs, rumours?.length)) return rumours ? { kind: 'rumours', rumours } : message
    this.#context.outputs.push({ kind: 'flood', peer: from })
    return undefined
  }

  /** Removes the rumours that are known by now. */
  newsIn(rumours: readonly Rumour[]): Rumour[] {
    return rumours.filter((rumour) => this.#mayBeNews(rumour))
  }

  receive(from: NodeId, message: SwimMessage, clockMs: number): void {
    this.#advance(clockMs)
    const { send, random, nowMs } = this.#context
    switch (message.kind) {
      case 'ping':
      case 'ack': {
        this.#probes.heard(from)
        const digest = this.#table.digest(this.claim)
        if (message.kind === 'ping') send(from, { ...message, kind: 'ack', digest })
        else this.#probes.acknowledged(from, message.sequence)
        if (digest !== message.digest) send(from, digestsOf(this.#table, this.claim))
        return
      }
      case 'ping-request':
        return this.#probes.relay(from, message.sequence, message.target)
      case 'relaying':
      case 'relayed-ack': {
        const unheard = this.#probes.relayAnswered(from, message.sequence, message.kind === 'relayed-ack')
        return unheard && this.#accuse(unheard, false)
      }
      case 'digests':
        return send(from, versionsFor(this.#table, this.claim, message.digests, random()))
      case 'versions': {
        const rumours = rumoursFor(this.#table, this.claim, message)
        // The key differs from that of `admit`, so that a peer which has fetched a long list is still heard.
        if (this.#rumourBudgets.take(`\0${from}`, nowMs, rumours.length)) this.#tell(from, rumours)
        return
      }
      case 'rumours':
        for (const rumour of message.rumours) this.#hear(from, rumour)
        return
      case 'refusal':
        return this.#contacts.delete(from)
    }
  }

  #advance(clockMs: number): void {
    const { probeIntervalMs } = this.#context.tuning
    const elapsedMs = Math.max(0, clockMs - (this.#clockMs ?? clockMs))
    this.#clockMs = clockMs
    if (elapsedMs > probeIntervalMs / 2) this.#probes.doubtSelf()
    this.#context.nowMs += Math.min(elapsedMs, (2 * probeIntervalMs) / TICKS_PER_INTERVAL)
  }

  #mayBeNews(rumour: Rumour): boolean {
    if (this.#excluded.has(rumour.id)) return false
    if (rumour.id === this.#context.self) return rumour.kind === 'accusation' || this.#own.isContradictedBy(rumour)
    // An accusation may follow the claim that it is about in the same message.
    const isNewer = rumour.incarnation > (this.#table.get(rumour.id)?.claim.incarnation ?? -1)
    return isNewer || (rumour.kind === 'accusation' && this.#suspicions.isNews(rumour))
  }

  #hear(from: NodeId, rumour: Rumour): void {
    if (!this.#mayBeNews(rumour)) return
    if (rumour.id === this.#context.self) {
      if (!this.#own.isRenewing && this.#own.isContradictedBy(rumour)) this.#probes.doubtSelf()
      this.#own.refute(rumour)
      this.#doubters.add(from)
    } else if (rumour.kind === 'claim') {
      this.#suspicions.refute(rumour)
      if (this.#table.put(rumour)) this.#fresh.set(rumour, from)
    } else if (this.#suspicions.add(rumour)) {
      this.#fresh.set(rumour, from)
      this.#probes.probe(rumour.id)
    }
  }

  #accuse({ id, incarnation }: Claim, isWitness: boolean): void {
    if (this.#table.get(id)?.claim.incarnation !== incarnation) return
    const { self } = this.#context
    const accusation: Accusation = { kind: 'accusation', id, incarnation, accuser: self, isWitness, signature: NO_BYTES }
    if (this.#suspicions.add(accusation)) this.#fresh.set(accusation, self)
    if (isWitness) this.#table.bypass(id)
    this.#tell(id, [accusation])
  }

  /** Passes fresh rumours on to the neighbours, at most once between two ticks. The full exchange repairs what gets lost. */
  #spread(): void {
    if (!this.#maySpread) return
    if (this.#own.renew()) this.#fresh.set(this.claim, this.#context.self)
    if (!this.#own.isRenewing && this.#doubters.size > 0) {
      for (const peer of this.#doubters) this.#tell(peer, [this.claim])
      this.#doubters.clear()
    }
    if (this.#fresh.size === 0) return
    this.#maySpread = false
    // Only a member's latest claim goes on, so that its flood of claims does not use up the budgets of those who relay them.
    const current = [...this.#fresh.keys()].filter(
      (rumour) => rumour === this.claim || rumour.incarnation === this.#table.get(rumour.id)?.claim.incarnation,
    )
    for (const peer of this.#probes.audience()) {
      const rumours = current.filter((rumour) => this.#fresh.get(rumour) !== peer)
      this.#tell(peer, rumours)
    }
    this.#fresh.clear()
  }

  #tell(peer: NodeId, rumours: readonly Rumour[]): void {
    for (let first = 0; first < rumours.length; first += COUNT_MAX.rumours)
      this.#context.send(peer, { kind: 'rumours', rumours: rumours.slice(first, first + COUNT_MAX.rumours) })
  }
}
