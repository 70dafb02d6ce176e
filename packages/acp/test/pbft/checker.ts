import { decodeTimestamped } from '../../src/group/state/proposal.ts'
import type { Acceptance, PbftContent, Statement, Status, ViewChange } from '../../src/pbft/data/message.ts'
import type { PbftRecovered, PbftWrite } from '../../src/pbft/data/stored.ts'
import type { Pbft } from '../../src/pbft/pbft.ts'
import type { Entry } from '../../src/raft/entry.ts'
import type { Image } from './storage.ts'

/** No map of a core may grow past this, whatever it is sent. */
const MAP_ENTRIES_MAX = 800
/** What the docs allow a primary to be ahead, and what the members' clocks may differ before they are set. */
const TIME_AHEAD_MS = 2000
const CLOCK_SLACK_MS = 600

class Violation extends Error {}

export function ensure(isSo: boolean, what: () => string): asserts isSo {
  if (!isSo) throw new Violation(what())
}

export const MACHINE = 'machine'

/** What the checker reads of a member. */
interface Member {
  readonly id: string
  readonly core: Pbft
  readonly maps: readonly Map<unknown, unknown>[]
  readonly appliedIndex: number
}

export interface Cast {
  readonly members: readonly string[]
  readonly liars: readonly string[]
  /** The member that may lose or damage its disk. It does not lie, but counts among the faulty ones. */
  readonly unlucky: string | undefined
  /** Whether what members send is checked too, or only what they execute. */
  readonly checksVotes: boolean
}

/** What an honest member has promised by its messages, and what its disk has. */
interface Promises {
  view: number
  storedView: number
  /** The latest view in which it has proven each sequence number to itself. */
  readonly prepared: Map<number, number>
  /** The same for its votes. */
  readonly accepted: Map<number, number>
  readonly stored: Set<string>
}

/** Sees all that the honest members send, store and apply. It throws a {@link Violation} at the first broken promise. */
export class Checker {
  /** The last entry that any honest member has applied. */
  appliedIndex = 0
  /** The latest view that an honest member has begun. */
  view = 0
  restores = 0
  /** Whether only a liar may be deposed. That holds while the liars are the only fault. */
  isFair = false
  readonly statuses: Map<string, Status> = new Map()
  readonly #cast: Cast
  readonly #nowMs: () => number
  /** So many commits of sound members decide a batch, if the faulty ones join them. It is worked out here, not taken from the core. */
  readonly #enough: number
  readonly #states = new Map<number, string>()
  readonly #decided = new Map<number, string>()
  readonly #said = new Map<string, string>()
  readonly #senders = new Map<string, Set<string>>()
  readonly #locked = new Map<number, { readonly view: number; readonly digest: string }>()
  readonly #promises = new Map<string, Promises>()
  /** The commands of each start of each member, by the name that they begin with. */
  readonly #runs = new Map<string, { readonly author: string; readonly number: number; submitted: number; executed: number }>()
  readonly #latestRun = new Map<string, number>()
  #lastSent: PbftContent | undefined
  #logTimeMs = 0
  /** The latest time in a batch that an honest member has stored. A batch without commands moves the log's time too. */
  #batchTimeMs = 0
  /** How far honest clocks may be ahead of the true time, through jumps and through restarts from the log's time. */
  #aheadMs = 0

  constructor(cast: Cast, nowMs: () => number) {
    const { length } = cast.members
    const faults = Math.floor((length - 1) / 3)
    this.#cast = cast
    this.#nowMs = nowMs
    this.#enough = Math.floor((length + faults) / 2) + 1 - faults
  }

  get batches(): number {
    return this.#decided.size
  }

  /** @returns the name with which the commands of this start begin. */
  started(author: string, recovered: PbftRecovered): string {
    const number = this.#runs.size + 1
    this.#runs.set(`${author}/${number}`, { author, number, submitted: 0, executed: 0 })
    this.#aheadMs = Math.max(this.#aheadMs, this.#batchTimeMs - this.#nowMs())
    this.stored(author, recovered)
    return `${author}/${number}`
  }

  submitted(name: string, count: number): void {
    const run = this.#runs.get(name)
    if (run) run.submitted = count
  }

  clockJumped(byMs: number): void {
    this.#aheadMs += byMs
  }

  writing(id: string, { ballot, records }: PbftWrite): void {
    for (const [{ signer }] of ballot?.evidence ?? [])
      ensure(this.#cast.liars.includes(signer), () => `${id} has evidence against ${signer}, which is honest`)
    for (const record of records) {
      if (record.kind === 'batch') this.#batchTimeMs = Math.max(this.#batchTimeMs, record.batch.timeMs)
      if (record.kind !== 'decided') continue
      ensure(isSame(this.#decided, record.sequence, record.digest), () => `${id} decides another batch at ${record.sequence}`)
    }
  }

  stored(id: string, { ballot, records }: Omit<PbftWrite, 'snapshot'>): void {
    const promises = this.#promisesOf(id)
    const { accepted, prepared, stored } = promises
    promises.storedView = ballot?.view ?? promises.storedView
    if (ballot) stored.add(`request ${ballot.starts}`).add(`${ballot.change ? 'view-change' : 'new-view'} ${ballot.view}`)
    if (ballot?.newView) stored.add(`view-change ${ballot.view}`)
    for (const record of records) {
      if (record.kind === 'accepted') stored.add(`prepare ${record.view} ${record.sequence} ${record.digest}`)
      if (record.kind === 'accepted') accepted.set(record.sequence, record.view)
      if (record.kind === 'decided') stored.add(`decided ${record.sequence} ${record.digest}`)
      if (record.kind !== 'prepared') continue
      const { digest, sequence, view } = record.certificate
      stored.add(`commit ${view} ${sequence} ${digest}`)
      prepared.set(sequence, view)
    }
  }

  sent(member: Member, content: PbftContent): void {
    if (content === this.#lastSent) return
    this.#lastSent = content
    const { id } = member
    if (content.kind === 'status') return this.#status(member, content.status)
    if (!this.#cast.checksVotes || !member.core.hasKey) return
    if (content.kind === 'commit') this.#commit(id, content)
    if (content.kind === 'accept') this.#accept(id, content)
    if (content.kind === 'request') this.#signed(id, content.request.statement)
    if (content.kind === 'view-change') this.#change(id, content.change)
    if (content.kind === 'new-view') this.#signed(id, content.newView.statement)
    if ('statement' in content) this.#signed(id, content.statement)
  }

  applied({ appliedIndex, id }: Member, { index, payload }: Entry, state: string): void {
    ensure(index === appliedIndex + 1, () => `${id} applies entry ${index} after ${appliedIndex}`)
    ensure(isSame(this.#states, index, state), () => `${id} applies another entry at ${index}`)
    if (index <= this.appliedIndex) return
    this.appliedIndex = index
    ensure(payload.kind !== 'seal', () => 'the epoch ends, though neither an operator nor an honest member has asked for that')
    if (payload.kind !== 'command') return
    const { id: command, partition, timeMs } = decodeTimestamped(payload.command)
    ensure(partition === MACHINE, () => `entry ${index} is for "${partition}", which no honest member has mounted`)
    ensure(timeMs >= this.#logTimeMs, () => `the log's time goes back at entry ${index}`)
    ensure(timeMs <= this.#latestMs + TIME_AHEAD_MS, () => `entry ${index} has the time ${timeMs}, far ahead of all honest clocks`)
    this.#logTimeMs = timeMs
    const { author = '' } = payload
    if (this.#cast.liars.includes(author)) return
    const [name = '', count] = command.split(' ')
    const run = this.#runs.get(name)
    ensure(run?.author === author && Number(count) <= run.submitted, () => `${author} has never submitted "${command}"`)
    run.executed += 1
    const isNext = Number(count) === run.executed && run.number >= (this.#latestRun.get(author) ?? 0)
    ensure(isNext, () => `"${command}" is executed twice or out of order`)
    this.#latestRun.set(author, run.number)
  }

  /** A read is linearizable if it sees every entry that anyone had applied when it began, and no entry that does not exist yet. */
  read(id: string, leastIndex: number | undefined, index: number | undefined): void {
    ensure(leastIndex !== undefined, () => `${id} answers a read that is not open`)
    ensure(index !== undefined && index >= leastIndex, () => `${id} reads at ${index}, though ${leastIndex} was applied before`)
    ensure(index <= this.appliedIndex, () => `${id} reads at ${index}, which nobody has applied`)
  }

  restored(id: string, { mark, state }: Image): void {
    this.restores += 1
    ensure(state === (this.#states.get(mark.index) ?? ''), () => `${id} continues from a state that no honest member had`)
  }

  /** The most that an honest clock may show. Clocks run up to 1 % too fast. */
  get #latestMs(): number {
    return 1.01 * this.#nowMs() + this.#aheadMs + CLOCK_SLACK_MS
  }

  #promisesOf(id: string): Promises {
    const promises = this.#promises.get(id) ?? { view: 0, storedView: 0, prepared: new Map(), accepted: new Map(), stored: new Set() }
    this.#promises.set(id, promises)
    return promises
  }

  #status({ id, maps }: Member, status: Status): void {
    const { liars, members } = this.#cast
    const left = members[(status.view - 1) % members.length]
    ensure(!this.isFair || left === undefined || liars.includes(left), () => `${id} deposes ${left}, though only liars are against it`)
    ensure(status.timeMs <= this.#latestMs, () => `the clock of ${id} shows ${status.timeMs}, far ahead of the true time`)
    for (const { size } of maps) ensure(size <= MAP_ENTRIES_MAX, () => `${id} keeps ${size} things of one kind`)
    if (status.isActive) this.view = Math.max(this.view, status.view)
    this.statuses.set(id, status)
  }

  #signed(id: string, { digest, kind, sequence, signer, view }: Omit<Statement, 'signature'>): void {
    if (signer !== id) return
    const place = `${kind} ${view} ${sequence}`
    const isNew = !this.#said.has(`${id} ${place}`)
    ensure(isSame(this.#said, `${id} ${place}`, digest), () => `${id} signs two statements for ${place}`)
    if (!isNew || kind === 'checkpoint') return
    const promises = this.#promisesOf(id)
    // A member that has stored a later view never signs for this one again.
    const isLeft = kind !== 'request' && view < promises.storedView
    const isStored = isLeft || promises.stored.has(kind === 'prepare' ? `${place} ${digest}` : `${kind} ${view}`)
    ensure(isStored, () => `${id} sends ${place} before it is on its disk`)
    if (kind === 'request') return
    ensure(view >= promises.view, () => `${id} signs ${place} after it has left for view ${promises.view}`)
    promises.view = view
    const lock = kind === 'prepare' ? this.#locked.get(sequence) : undefined
    ensure(!lock || view <= lock.view || digest === lock.digest, () => `${id} votes at ${place} against a batch that may be executed`)
  }

  #accept(id: string, vote: Acceptance): void {
    const { liars, members, unlucky } = this.#cast
    this.#signed(id, { ...vote, kind: 'prepare', signer: id })
    this.#lockAt(members.length - liars.length - Number(unlucky !== undefined), id, 'accept', vote)
  }

  #commit(id: string, vote: Acceptance): void {
    const { digest, sequence, view } = vote
    const { stored } = this.#promisesOf(id)
    const place = `commit ${view} ${sequence} ${digest}`
    ensure(stored.has(place) || stored.has(`decided ${sequence} ${digest}`), () => `${id} sends ${place} without a proof on its disk`)
    this.#lockAt(this.#enough, id, 'commit', vote)
  }

  /** Notes that a batch may be decided once so many sound members have sent such a message. */
  #lockAt(enough: number, id: string, kind: string, { digest, sequence, view }: Acceptance): void {
    if (id === this.#cast.unlucky) return
    const place = `${kind} ${view} ${sequence} ${digest}`
    const senders = (this.#senders.get(place) ?? new Set<string>()).add(id)
    this.#senders.set(place, senders)
    if (senders.size < enough) return
    const lock = this.#locked.get(sequence) ?? { view, digest }
    ensure(lock.digest === digest, () => `two batches have enough votes at ${sequence}`)
    this.#locked.set(sequence, lock)
  }

  #change(id: string, change: ViewChange): void {
    const { stable, statement } = change
    this.#signed(id, statement)
    for (const part of ['prepared', 'accepted'] as const) {
      for (const [sequence, view] of this.#promisesOf(id)[part]) {
        if (sequence <= stable.sequence || view >= statement.view) continue
        const isShown = change[part].some((one) => one.sequence === sequence && one.view === view)
        ensure(isShown, () => `${id} leaves what it has ${part} at ${sequence} out of its change to view ${statement.view}`)
      }
    }
  }
}

/** Notes the first value for a key. @returns whether this one equals it. */
function isSame<Key>(firsts: Map<Key, string>, key: Key, value: string): boolean {
  if (!firsts.has(key)) firsts.set(key, value)
  return firsts.get(key) === value
}
