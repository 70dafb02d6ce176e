/**
 * One member of a fleet as a pure state machine: SWIM (Das, Gupta and Motivala 2002) with Lifeguard (arXiv 1707.00788).
 * docs/internals/decisions/012-membership.md says where it departs from them, and why.
 */
import { GRACE_MS, type Stopwatch, seededRandom } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { Budgets } from './budgets.js'
import { Contacts } from './contacts.js'
import type { SwimContext, SwimOutput } from './context.js'
import { digestsOf, rumoursFor, versionsFor } from './exchange.js'
import { ExchangePace } from './exchange-pace.js'
import { MemberTable } from './member-table.js'
import { type Accusation, type Claim, COUNT_MAX, NO_BYTES, type Rumour, type SwimMessage } from './messages.js'
import { OwnClaim, type Profile } from './own-claim.js'
import { Probes } from './probes.js'
import { Suspicions } from './suspicions.js'
import { SMALL_FLEET, type SwimTuning } from './tuning.js'

export interface SwimOptions {
  readonly profile: Profile
  /** The first incarnation. If it is above those of former processes, as the time of day is, a restart is believed at once. */
  readonly incarnation: number
  /** 32 bits that differ with each start. */
  readonly seed: number
  readonly tuning: SwimTuning
  /** The driver sets its ticks through this, so that it learns of stalls. */
  readonly time: SwimContext['time']
}

const HELD_MAX = 4096
/** In a large fleet, the claims of members that join or change are passed on at most so often in an interval, so that they share messages. */
const PLAIN_SPREADS_PER_INTERVAL = 2
function heldBy(peer: NodeId, rumour: Rumour): string {
  const detail = rumour.kind === 'claim' ? rumour.instance : `${rumour.isWitness} ${rumour.accuser.length} ${rumour.accuser}`
  return `${rumour.incarnation} ${detail} ${peer.length} ${peer}${rumour.id}`
}

/** A driver passes each message through `admit`, drops the rumours whose signatures fail, and gives the rest to `receive`. */
export class Swim {
  readonly #context: SwimContext
  readonly #own: OwnClaim
  readonly #table: MemberTable
  readonly #probes: Probes
  readonly #suspicions: Suspicions
  readonly #contacts: Contacts
  readonly #exchanges: ExchangePace
  readonly #excluded = new Set<NodeId>()
  /** The rumours to pass on, each with the peer that it came from. */
  readonly #fresh = new Map<Rumour, NodeId>()
  /** The rumours that peers have sent in this interval, and so need not get back. Each neighbour passes one on at about the same time. */
  readonly #held = new Set<string>()
  /** The peers that have sent a rumour against this member, and get its refutation even if they are no neighbours. */
  readonly #doubters = new Set<NodeId>()
  /** Each peer has one budget for probes, and one for the rumours that it makes this member verify or send. */
  readonly #probeBudgets: Budgets
  readonly #rumourBudgets: Budgets
  /** The neighbours that this member would have accused if hosts were not busy, each with the time since then. */
  readonly #spared = new Map<NodeId, Stopwatch>()
  readonly #startMs: number
  #nextIntervalMs = 0
  #maySpread = true
  #spreadAtMs = -Infinity
  /** Whether a fresh rumour bears on the question if a member lives. */
  #isPressing = false

  constructor(self: NodeId, { profile, incarnation, seed, tuning, time }: SwimOptions) {
    const outputs: SwimOutput[] = []
    const send = (to: NodeId, message: SwimMessage): void => void outputs.push({ kind: 'send', to, message })
    const context = { self, tuning, time, outputs, send, random: seededRandom(seed), nowMs: 0 }
    this.#context = context
    this.#startMs = time.monotonicMs()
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
    this.#exchanges = new ExchangePace(context, this.#table)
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
    // A greeting begins a full exchange, and makes the peer a guest that gets all rumours. A live member of a large fleet needs neither.
    else if (this.#table.get(peer) && (this.#table.liveCount <= SMALL_FLEET || !this.#table.isLive(peer))) this.#probes.ping(peer, true)
  }

  /** Lets the driver leave out ticks while nothing is awaited. @returns how long the next one can wait, or undefined if it is needed. */
  rest(): number | undefined {
    const isBusy = !this.#maySpread || this.#fresh.size > 0 || this.#own.isRenewing || this.#probes.isWaiting || this.#suspicions.isWaiting
    return isBusy ? undefined : Math.max(0, this.#nextIntervalMs - this.#context.nowMs)
  }

  /** For how long a member has been in doubt, be it accused or spared. It is 0 for any other. */
  doubtedMs(id: NodeId): number {
    return (this.#suspicions.silenceOf(id) ?? this.#spared.get(id))?.wholeMs ?? 0
  }

  tick(): void {
    this.advance()
    this.#maySpread = true
    for (const claim of this.#probes.tick()) this.#accuse(claim, true)
    this.#suspicions.tick(() => this.#probes.roundTripMs)
    if (this.#context.nowMs < this.#nextIntervalMs) return
    this.#nextIntervalMs += this.#context.tuning.probeIntervalMs
    this.#held.clear()
    for (const id of this.#spared.keys()) if (!this.neighbours.includes(id)) this.#spared.delete(id)
    this.#probes.probeNext()
    this.#contacts.unlistGone()
    for (const peer of this.#contacts.due()) this.#probes.ping(peer, true)
  }

  /** Charges a message to its sender's budget, and removes the rumours that are known. @returns undefined if it is to be dropped. */
  admit(from: NodeId, message: SwimMessage): SwimMessage | undefined {
    if (this.#excluded.has(from)) return undefined
    if (message.kind === 'rumours' && this.#held.size < HELD_MAX) for (const rumour of message.rumours) this.#held.add(heldBy(from, rumour))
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

  receive(from: NodeId, message: SwimMessage): void {
    this.advance()
    const { send, random, nowMs } = this.#context
    switch (message.kind) {
      case 'ping':
      case 'ack': {
        // An overdue probe is repeated reliably too.
        const isGreeting = message.isReliable && !this.#probes.hasHeard(from)
        this.#probes.heard(from)
        if (message.kind === 'ack' && this.#spared.delete(from)) this.#suspicions.noteFalseAlarm()
        const digest = this.#table.digest(this.claim)
        if (message.kind === 'ping') send(from, { ...message, kind: 'ack', digest })
        else this.#probes.acknowledged(from, message.sequence)
        if (digest !== message.digest && this.#exchanges.begin(from, isGreeting)) send(from, digestsOf(this.#table, this.claim))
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
        this.#exchanges.answered(from)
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

  /** Reads the time. A driver that lets this member rest calls it before anything else. */
  advance(): void {
    this.#context.nowMs = this.#context.time.monotonicMs() - this.#startMs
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
      const isPressing = rumour.hasLeft || this.#suspicions.isAccused(rumour.id)
      this.#suspicions.refute(rumour)
      if (this.#table.put(rumour)) this.#passOn(rumour, from, isPressing)
    } else if (this.#suspicions.add(rumour, this.#spared.get(rumour.id))) {
      this.#passOn(rumour, from, true)
      this.#probes.probe(rumour.id)
    }
  }

  #accuse({ id, incarnation }: Claim, isWitness: boolean): void {
    if (this.#table.get(id)?.claim.incarnation !== incarnation) return
    const { self, time } = this.#context
    const silence = this.#spared.get(id) ?? time.stopwatch()
    // An outage of the network causes false alarms too, and must not delay the next verdict.
    const areHostsBusy = this.#suspicions.hasFalseAlarms && this.#probes.areAnswersLate
    const isLikelyWrong = this.#table.liveCount > SMALL_FLEET && areHostsBusy && silence.elapsedMs < GRACE_MS
    // The answer may only wait to be read, and each member would have to verify the accusation and its refutation. That load would make
    // more answers late. To confirm what another member has found costs no further refutation.
    if ((!silence.mayJudge || isLikelyWrong) && !this.#suspicions.isAccused(id)) return void this.#spared.set(id, silence)
    this.#spared.delete(id)
    const accusation: Accusation = { kind: 'accusation', id, incarnation, accuser: self, isWitness, signature: NO_BYTES }
    if (this.#suspicions.add(accusation, silence)) this.#passOn(accusation, self, true)
    if (isWitness) this.#table.bypass(id)
    this.#tell(id, [accusation])
  }

  #passOn(rumour: Rumour, from: NodeId, isPressing: boolean): void {
    this.#fresh.set(rumour, from)
    this.#isPressing ||= isPressing
  }

  /** Passes fresh rumours on to the neighbours, at most once between two ticks. The full exchange repairs what gets lost. */
  #spread(): void {
    if (!this.#maySpread) return
    if (this.#own.renew()) this.#passOn(this.claim, this.#context.self, true)
    if (!this.#own.isRenewing && this.#doubters.size > 0) {
      for (const peer of this.#doubters) this.#tell(peer, [this.claim])
      this.#doubters.clear()
    }
    const { nowMs, tuning } = this.#context
    const mayWait = !this.#isPressing && this.#table.liveCount > SMALL_FLEET
    if (this.#fresh.size === 0 || (mayWait && nowMs - this.#spreadAtMs < tuning.probeIntervalMs / PLAIN_SPREADS_PER_INTERVAL)) return
    this.#maySpread = this.#isPressing = false
    this.#spreadAtMs = nowMs
    this.#exchanges.rumoursSpread()
    // Only a member's latest claim goes on, so that its flood of claims does not use up the budgets of those who relay them.
    const current = [...this.#fresh.keys()].filter(
      (rumour) => rumour === this.claim || rumour.incarnation === this.#table.get(rumour.id)?.claim.incarnation,
    )
    for (const peer of this.#probes.audience()) {
      const rumours = current.filter((rumour) => this.#fresh.get(rumour) !== peer && !this.#held.has(heldBy(peer, rumour)))
      this.#tell(peer, rumours)
    }
    this.#fresh.clear()
  }

  #tell(peer: NodeId, rumours: readonly Rumour[]): void {
    for (let first = 0; first < rumours.length; first += COUNT_MAX.rumours)
      this.#context.send(peer, { kind: 'rumours', rumours: rumours.slice(first, first + COUNT_MAX.rumours) })
  }
}
