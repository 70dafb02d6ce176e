import type { Stopwatch } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { Budgets } from './budgets.js'
import type { SwimContext } from './context.js'
import type { Entry, MemberTable } from './member-table.js'
import type { Accusation, Claim } from './messages.js'
import { BUSY_INTERVALS, SMALL_FLEET } from './tuning.js'

interface Suspicion {
  readonly entry: Entry
  readonly first: Accusation
  /** It runs from the first sign of the member's silence. */
  readonly silence: Stopwatch
  /** It does not age while this member is starved, since the refutation may only wait to be read. */
  ageMs: number
  agedAtMs: number
  /** The credible members whose own probes have failed. */
  readonly witnesses: Set<NodeId>
  timesTold: number
}

/** With this many witnesses the timeout is at its shortest. */
const WITNESSES = 3
/** How much longer a suspicion lasts that nobody confirms. */
const UNCONFIRMED_FACTOR = 5
/** In a large fleet about so many members tell the accused at each turn, since each has to open a session with it. */
const TELLERS = 2

/**
 * Decides when an accused member is gone. No message declares a death: each member waits for a refutation by its own timer, which gets
 * shorter with each witness (Lifeguard). An accusation that is not credible starts the longest timer, and makes nobody a suspect.
 */
export class Suspicions {
  readonly #context: SwimContext
  readonly #table: MemberTable
  readonly #open = new Map<NodeId, Suspicion>()
  /** A witness is credible until it has been refuted too often. */
  readonly #mistakes: Budgets
  /** Each accusation costs the fleet a refutation, so an accuser may make no more of them than it can make probes. */
  readonly #accusations: Budgets
  readonly #falseAlarms: Budgets
  #busyUntilMs = 0

  constructor(context: SwimContext, table: MemberTable) {
    this.#context = context
    this.#table = table
    this.#mistakes = new Budgets(4, 30 * context.tuning.probeIntervalMs)
    this.#falseAlarms = new Budgets(3, 10 * context.tuning.probeIntervalMs)
    this.#accusations = new Budgets(64, context.tuning.probeIntervalMs)
  }

  get isWaiting(): boolean {
    for (const { entry } of this.#open.values()) if (entry.state !== 'gone') return true
    return false
  }

  /** Whether several members that were taken for silent have answered lately. */
  get hasFalseAlarms(): boolean {
    return this.#context.nowMs < this.#busyUntilMs
  }

  noteFalseAlarm(): void {
    const { nowMs, tuning } = this.#context
    if (!this.#falseAlarms.take('', nowMs)) this.#busyUntilMs = nowMs + BUSY_INTERVALS * tuning.probeIntervalMs
  }

  isAccused(id: NodeId): boolean {
    return this.#open.has(id)
  }

  silenceOf(id: NodeId): Stopwatch | undefined {
    return this.#open.get(id)?.silence
  }

  isNews(accusation: Accusation): boolean {
    const { id, incarnation, accuser } = accusation
    const entry = this.#table.get(id)
    if (entry?.claim.incarnation !== incarnation || entry.state === 'gone') return false
    const witnesses = this.#open.get(id)?.witnesses
    return !witnesses || (witnesses.size < WITNESSES && !witnesses.has(accuser) && this.#isCredible(accusation))
  }

  /** @returns whether the accusation counts, and should be passed on. */
  add(accusation: Accusation, silence?: Stopwatch): boolean {
    const { id, accuser } = accusation
    const { nowMs, self, time } = this.#context
    const entry = this.#table.get(id)
    if (!entry || !this.isNews(accusation)) return false
    if (accuser !== self && !(this.#table.get(accuser) && this.#accusations.take(accuser, nowMs))) return false
    const suspicion = this.#open.get(id) ?? {
      entry,
      first: accusation,
      silence: silence ?? time.stopwatch(),
      ageMs: 0,
      agedAtMs: nowMs,
      witnesses: new Set(),
      timesTold: 0,
    }
    this.#open.set(id, suspicion)
    if (this.#isCredible(accusation)) suspicion.witnesses.add(accuser)
    if (suspicion.witnesses.size > 0 && entry.state === 'alive') this.#table.setState(entry, 'suspect')
    return true
  }

  /** Ends a suspicion because of a newer claim. The witnesses were wrong unless the member has restarted. */
  refute({ id, instance }: Claim): void {
    const suspicion = this.#open.get(id)
    this.#open.delete(id)
    if (suspicion?.entry.claim.instance !== instance) return
    this.noteFalseAlarm()
    for (const witness of suspicion.witnesses) this.#mistakes.take(witness, this.#context.nowMs)
  }

  tick(roundTripMs: () => number): void {
    const { nowMs, random, tuning, send } = this.#context
    const { liveCount } = this.#table
    let shortestMs: number | undefined
    for (const [id, suspicion] of this.#open) {
      // An expired suspicion is kept while its member is listed, so that a late refutation still counts against the witnesses.
      if (this.#table.get(id) !== suspicion.entry) this.#open.delete(id)
      if (suspicion.entry.state === 'gone') continue
      if (suspicion.silence.mayJudge) suspicion.ageMs += nowMs - suspicion.agedAtMs
      suspicion.agedAtMs = nowMs
      shortestMs ??= (tuning.suspicionIntervals * tuning.probeIntervalMs + 4 * roundTripMs()) * Math.max(1, Math.log2(liveCount) / 5)
      const periods = suspicion.ageMs / shortestMs
      if (periods >= this.#periodsFor(suspicion.witnesses.size)) this.#table.setState(suspicion.entry, 'gone')
      else if (periods >= 1 + suspicion.timesTold / 2 && suspicion.witnesses.size < 2) {
        // Its neighbours would have confirmed a death by now. The accusation may have been kept from it.
        suspicion.timesTold += 1
        if (liveCount <= SMALL_FLEET || random() * liveCount < TELLERS) send(id, { kind: 'rumours', rumours: [suspicion.first] })
      }
    }
  }

  #periodsFor(witnesses: number): number {
    if (witnesses === 0) return UNCONFIRMED_FACTOR
    const possible = Math.min(WITNESSES, this.#table.liveCount)
    return witnesses >= possible ? 1 : UNCONFIRMED_FACTOR - ((UNCONFIRMED_FACTOR - 1) * Math.log(witnesses)) / Math.log(possible)
  }

  #isCredible({ accuser, isWitness }: Accusation): boolean {
    const { self, nowMs } = this.#context
    return isWitness && (accuser === self || (this.#table.isLive(accuser) && this.#mistakes.has(accuser, nowMs)))
  }
}
