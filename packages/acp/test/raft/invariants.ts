import type { Configuration, ConfigurationState } from '../../src/raft/configuration.ts'
import type { Entry, Term } from '../../src/raft/entry.ts'
import type { Message } from '../../src/raft/message.ts'
import type { Raft } from '../../src/raft/raft.ts'
import type { Write } from '../../src/raft/ready-builder.ts'
import type { Command, Kept, MemberNode } from './member-types.ts'
import type { Software } from './software.ts'

/** An entry as its leader created it, and what came before it. Index and term together identify the whole log up to there. */
interface Origin {
  readonly payload: Entry['payload'] | undefined
  readonly previousTerm: Term
  readonly configuration: ConfigurationState
  readonly configurationIndex: number
}

interface Seen {
  readonly raft: Raft
  readonly isLeader: boolean
  readonly term: Term
  readonly commitIndex: number
  readonly configuration: ConfigurationState
  readonly adopted: Configuration
}

const keyOf = (index: number, term: Term): string => `${term} ${index}`

const isSame = ({ learners, voters }: Configuration, state: ConfigurationState): boolean =>
  areSame([...voters.incoming], state.incoming) && areSame([...voters.outgoing], state.outgoing) && areSame([...learners], state.learners)

const areSame = (some: readonly string[], others: readonly string[]): boolean => some.join() === others.join()

/**
 * Checks whenever a member acts what must hold for the whole group (Ongaro's thesis, figure 3.2, § 3.8, 4.1, 4.3 and 6.4). It sees all
 * disks. It counts majorities with code of its own, so that it does not share a bug with the sources.
 */
export class Invariants {
  readonly #nodes = new Map<string, MemberNode>()
  readonly #seen = new Map<string, Seen>()
  readonly #leaders = new Map<Term, string>()
  /** The candidates that members voted for, by member and term. */
  readonly #votes = new Map<string, string>()
  /** The highest index that each member acknowledged in its latest term. */
  readonly #acknowledged = new Map<string, { readonly term: Term; readonly index: number }>()
  /** Members that lost their disks, and their votes from before. Others may still count on them. */
  readonly #lost = { members: new Set<string>(), votes: new Set<string>() }
  /** The highest index that each member ever acknowledged, by member and term. */
  readonly #heard = new Map<string, number>()
  readonly #origins = new Map<string, Origin>()
  /** The term of each entry that a leader committed, by index. */
  readonly #committed: Term[] = [0]
  /** The term in which each entry was committed, by index. */
  readonly #committedIn: Term[] = [0]
  readonly #applied: Entry[] = []
  /** The application's states, by index. */
  readonly #states = new Map<number, string>()
  readonly #software: Software | undefined

  /** @param index - The last entry of the previous epoch. */
  constructor(first: ConfigurationState, software?: Software, index = 0) {
    this.#software = software
    for (const at of [0, index])
      this.#origins.set(keyOf(at, 0), { payload: undefined, previousTerm: 0, configuration: first, configurationIndex: at })
    for (let at = 1; at <= index; at += 1) {
      this.#committed.push(0)
      this.#committedIn.push(0)
    }
  }

  get leaders(): number {
    return this.#leaders.size
  }

  get entries(): number {
    return this.#applied.length
  }

  /** The highest index that any leader has committed. A read that begins now must see it. */
  get committedIndex(): number {
    return this.#committed.length - 1
  }

  /** Called when a member starts. The log on its disk must be one that really existed. */
  joined(node: MemberNode, raft: Raft): void {
    this.#nodes.set(node.id, node)
    for (let index = raft.lastIndex; raft.termAt(index - 1) !== undefined; index -= 1)
      if (this.#origin(raft, index).previousTerm !== raft.termAt(index - 1))
        throw new Error(`${raft.id} finds a log that breaks at ${index}`)
  }

  /** Called when a member has lost its disk, or a part of its data. */
  lost(member: string): void {
    this.#acknowledged.delete(member)
    this.#lost.members.add(member)
    for (const [vote, candidate] of this.#votes) {
      if (!vote.startsWith(`${member} `)) continue
      this.#lost.votes.add(`${vote} ${candidate}`)
      this.#votes.delete(vote)
    }
  }

  /** Called after each event on a member, before its results take effect. */
  acted(raft: Raft, write: Write | undefined): void {
    const before = this.#seen.get(raft.id)
    const last = before?.raft === raft ? before : undefined
    const wasLeader = last?.isLeader === true && last.term === raft.term
    if (last && raft.term < last.term) throw new Error(`${raft.id} goes back from term ${last.term} to ${raft.term}`)
    const { index: acknowledged = 0, term: inTerm } = this.#acknowledged.get(raft.id) ?? {}
    if (inTerm === raft.term && raft.lastIndex < acknowledged)
      throw new Error(`${raft.id} takes back entry ${acknowledged}, which it acknowledged`)
    if (raft.commitIndex > (last?.commitIndex ?? 0)) {
      // The member may no longer lead, because the last change that it committed has removed it.
      if (wasLeader) this.#commits(raft, last)
      else this.#hearsOfCommits(raft)
    } else if (last && raft.commitIndex < last.commitIndex) throw new Error(`${raft.id} forgets commits behind ${raft.commitIndex}`)
    for (const entry of write?.entries ?? []) this.#writes(raft, entry)
    if (raft.role === 'leader' && !wasLeader) this.#leads(raft)
    const { configuration } = this.#origin(raft, raft.lastIndex)
    const { commitIndex, configuration: adopted, term } = raft
    const isNew = last?.adopted !== adopted || last.configuration !== configuration
    // A new member knows no group until it gets a membership change or a snapshot.
    if (isNew && adopted.voters.incoming.size > 0 && !isSame(adopted, configuration))
      throw new Error(`${raft.id} takes others for members than its log says`)
    this.#seen.set(raft.id, { raft, term, commitIndex, configuration, adopted, isLeader: raft.role === 'leader' })
  }

  /** State machine safety: no two members apply different entries at the same index, and none applies an entry that is not on its disk. */
  applied(member: string, entry: Entry): void {
    const known = this.#applied[entry.index]
    this.#applied[entry.index] ??= entry
    if (known && (known.term !== entry.term || known.payload !== entry.payload))
      throw new Error(`${member} applies another entry ${entry.index}, of term ${entry.term}, than was applied in term ${known.term}`)
    if (!this.#isOnDisk(member, entry.index, entry.term)) throw new Error(`${member} applies entry ${entry.index} before it is on its disk`)
  }

  /** Checks that all snapshots at one index have the same state. */
  kept(member: string, { mark: { index }, values, version }: Kept): void {
    const state = JSON.stringify([version, [...values].sort(([one], [other]) => (one < other ? -1 : 1))])
    const known = this.#states.get(index) ?? state
    if (known !== state) throw new Error(`${member} has another state at ${index}: ${state}, and not ${known}`)
    this.#states.set(index, state)
  }

  /** Called after a write. The disk must have exactly the expected log. */
  written(node: MemberNode, { lastIndex, lastTerm }: Write): void {
    const records = node.disk.records()
    const last = records.at(-1)
    const end = node.disk.start + records.length
    if (end !== lastIndex || (last?.state === 'intact' && last.entry.term !== lastTerm))
      throw new Error(`the disk of ${node.id} has a log to ${end}, and not to ${lastIndex} of term ${lastTerm}`)
  }

  /** Checks that each acknowledged write was applied exactly once, in this epoch or the next. */
  done(values: readonly string[], after?: Invariants): void {
    const times = new Map<string, number>()
    for (const entry of [...this.#applied, ...(after ? after.#applied : [])]) {
      if (entry?.payload.kind !== 'command') continue
      const { value } = JSON.parse(new TextDecoder().decode(entry.payload.command))
      times.set(value, (times.get(value) ?? 0) + 1)
    }
    for (const value of values)
      if (times.get(value) !== 1) throw new Error(`${value} was acknowledged and done ${times.get(value) ?? 0} times`)
  }

  /** Checks that votes and acknowledgements are on disk before they are sent. */
  sent({ from, to, ...message }: Message): void {
    const candidate = message.kind === 'vote' ? from : to
    if ((message.kind === 'vote' && !message.isPreVote) || (message.kind === 'vote-reply' && !message.isPreVote && message.isGranted)) {
      const key = `${from} ${message.term}`
      const known = this.#votes.get(key) ?? candidate
      if (known !== candidate) throw new Error(`${from} votes for ${known} and for ${candidate} in term ${message.term}`)
      this.#votes.set(key, candidate)
      const hardState = this.#nodes.get(from)?.disk.value('hardState')
      if (!hardState || hardState.term < message.term || (hardState.term === message.term && hardState.vote !== candidate))
        throw new Error(`${from} votes for ${candidate} in term ${message.term}, which is not on its disk`)
    }
    const raft = this.#seen.get(from)?.raft
    if (message.kind !== 'append-reply' || !raft || raft.term !== message.term || message.index > raft.lastIndex) return
    const before = this.#acknowledged.get(from)
    // A repeated acknowledgement may name a lower index.
    const index = before?.term === message.term ? Math.max(before.index, message.index) : message.index
    this.#acknowledged.set(from, { index, term: message.term })
    const key = `${from} ${message.term}`
    this.#heard.set(key, Math.max(index, this.#heard.get(key) ?? 0))
    const term = raft.termAt(message.index)
    const leader = this.#seen.get(to)?.raft
    // The entry was acknowledged before, and a snapshot has replaced it since.
    if (term === undefined) return
    const isLed = leader?.role === 'leader' && leader.term === message.term
    // The term is undefined if the leader has already replaced the entry by a snapshot.
    if (isLed && (message.index > leader.lastIndex || (leader.termAt(message.index) ?? term) !== term))
      throw new Error(`${from} acknowledges entry ${message.index} of term ${term}, which is not in the leader's log`)
    if (!this.#isOnDisk(from, message.index, term)) throw new Error(`${from} acknowledges entry ${message.index}, which is not on its disk`)
  }

  /** Log matching: an entry is the same in all logs, and so are all entries before it. */
  #writes(raft: Raft, { index, payload, term }: Entry): void {
    const previousTerm = raft.termAt(index - 1)
    const known = this.#origins.get(keyOf(index, term))
    // The log has moved on meanwhile, and no longer has the entry before.
    if (previousTerm === undefined) return
    if (known) {
      if (known.payload !== payload || known.previousTerm !== previousTerm)
        throw new Error(`${raft.id} has another log up to entry ${index} of term ${term} than others`)
      return
    }
    const { configuration, configurationIndex } = this.#origin(raft, index - 1)
    if (payload.kind !== 'configuration')
      return void this.#origins.set(keyOf(index, term), { payload, previousTerm, configuration, configurationIndex })
    const problem = this.#problemOf(configuration, payload.configuration)
    if (problem) throw new Error(`${raft.id} changes the members by entry ${index}: ${problem}`)
    if (configurationIndex > this.committedIndex || !this.#committed.includes(term))
      throw new Error(
        `${raft.id} changes the members by entry ${index} before ${configurationIndex}, or an entry of term ${term}, is committed`,
      )
    this.#origins.set(keyOf(index, term), { payload, previousTerm, configuration: payload.configuration, configurationIndex: index })
  }

  /** Any majority before a membership change must share a member with any majority after it. */
  #problemOf(before: ConfigurationState, after: ConfigurationState): string | undefined {
    const gone = before.incoming.filter((member) => !after.incoming.includes(member)).length
    const come = after.incoming.filter((member) => !before.incoming.includes(member)).length
    if (before.outgoing.length > 0) return gone + come + after.outgoing.length > 0 ? 'a joint configuration leads elsewhere' : undefined
    if (after.outgoing.length > 0) return areSame(after.outgoing, before.incoming) ? undefined : 'the old voters have no say'
    return gone + come > 1 ? `${gone + come} voters at once` : undefined
  }

  /** A leader may commit only up to an entry of its own term that a majority has on disk. */
  #commits(raft: Raft, { configuration }: Seen): void {
    const { commitIndex, id, term } = raft
    if (raft.termAt(commitIndex) !== term)
      throw new Error(`${id} commits entry ${commitIndex} of term ${raft.termAt(commitIndex)} in term ${term}`)
    for (const half of [configuration.incoming, configuration.outgoing]) {
      const having = half.filter(
        (member) =>
          this.#isOnDisk(member, commitIndex, term) ||
          (this.#lost.members.has(member) && (this.#heard.get(`${member} ${term}`) ?? 0) >= commitIndex),
      )
      if (half.length > 0 && having.length * 2 <= half.length)
        throw new Error(`${id} commits entry ${commitIndex}, which only ${having.join()} of ${half.join()} have on disk`)
    }
    for (let index = this.#committed.length; index <= commitIndex; index += 1) {
      this.#committed.push(raft.termAt(index) ?? 0)
      this.#committedIn.push(term)
      if (this.#software) this.#canApply(this.#origin(raft, index), this.#software)
    }
  }

  /** All members must be able to apply each committed command. */
  #canApply({ configuration, payload }: Origin, software: Software): void {
    if (payload?.kind !== 'command') return
    const { kind, version }: Command = JSON.parse(new TextDecoder().decode(payload.command))
    for (const member of [...configuration.incoming, ...configuration.outgoing, ...configuration.learners])
      if (software.of(member) < version)
        throw new Error(`"${kind}" of version ${version} is committed, and ${member} can apply ${software.of(member)}`)
  }

  #hearsOfCommits(raft: Raft): void {
    const { commitIndex, id } = raft
    if (raft.termAt(commitIndex) !== this.#committed[commitIndex])
      throw new Error(`${id} takes entry ${commitIndex} of term ${raft.termAt(commitIndex)} for committed, which it is not`)
  }

  /** Election safety and leader completeness. */
  #leads(raft: Raft): void {
    const known = this.#leaders.get(raft.term)
    if (known !== undefined) throw new Error(`${known} and ${raft.id} both lead in term ${raft.term}`)
    this.#leaders.set(raft.term, raft.id)
    const { configuration } = this.#origin(raft, raft.lastIndex)
    for (const half of [configuration.incoming, configuration.outgoing]) {
      const voters = half.filter((member) => {
        const key = `${member} ${raft.term}`
        return member === raft.id || this.#votes.get(key) === raft.id || this.#lost.votes.has(`${key} ${raft.id}`)
      })
      if (half.length > 0 && voters.length * 2 <= half.length)
        throw new Error(`${raft.id} leads in term ${raft.term} by the votes of ${voters.join()} among ${half.join()}`)
    }
    for (const [index, committed] of this.#committed.entries()) {
      // The member may have won its election long ago and only learn of it now.
      if ((this.#committedIn[index] ?? 0) >= raft.term) break
      const term = raft.termAt(index)
      if (term !== undefined ? term !== committed : index > raft.commitIndex)
        throw new Error(`${raft.id} leads in term ${raft.term} without entry ${index}, which was committed`)
    }
  }

  #origin(raft: Raft, index: number): Origin {
    const origin = this.#origins.get(keyOf(index, raft.termAt(index) ?? 0))
    if (!origin) throw new Error(`${raft.id} has an entry ${index} of term ${raft.termAt(index)}, which no leader made`)
    return origin
  }

  #isOnDisk(member: string, index: number, term: Term): boolean {
    const disk = this.#nodes.get(member)?.disk
    if (!disk) return false
    if (index <= (disk.value('kept')?.mark.index ?? 0)) return true
    const record = disk.records()[index - disk.start - 1]
    return record?.state === 'intact' && record.entry.term === term
  }
}
