import type { ElectionTimer } from './election-timer.js'
import type { MemberState } from './member-state.js'
import type { Message } from './message.js'
import { countVotes, isVoter, type MemberId, type Vote, type Voters, votersOf } from './quorum.js'
import { bootstrapIdOf, countsAsVote, FIRST_TERM_RANGE } from './voting-status.js'

export interface ElectionEvents {
  readonly won: () => void
  readonly lost: () => void
}

/** Campaigns for leadership, and answers other members that do (thesis, § 3.4, 3.6 and 9.6). */
export class Elections {
  readonly #state: MemberState
  readonly #timer: ElectionTimer
  readonly #events: ElectionEvents
  #election = new Election()

  constructor(state: MemberState, timer: ElectionTimer, events: ElectionEvents) {
    this.#state = state
    this.#timer = timer
    this.#events = events
  }

  /**
   * Whether this member may campaign. Voters may, and so may a voter whose removal is not known to be committed: it may be the only member
   * with that entry. The others then need its vote, which it refuses them because its log is longer (thesis, § 4.2.2).
   */
  get #mayLead(): boolean {
    const { commitIndex, id, log } = this.#state
    return log.configurationsFrom(commitIndex).some(({ voters }) => isVoter(voters, id))
  }

  campaign(isPreVote: boolean, isTransfer: boolean): void {
    this.#timer.reset()
    const state = this.#state
    const isBeginning = state.isBootstrapping
    // A learner must not go on naming a leader that has died, or has removed it.
    if (state.role === 'follower' && !this.#mayLead && state.recoveryNumber === undefined) state.leaderId = undefined
    if (state.role === 'leader' || !this.#mayLead || (state.isNewcomer && !isBeginning)) return
    if (isBeginning && !isPreVote) {
      const { bootstrapId } = this.#election
      // This member helped to begin a group with other numbers, so a voter has lost its disk since. That group's log must be kept.
      if ((state.bootstrapId ?? bootstrapId) !== bootstrapId) return this.#events.lost()
      if (state.bootstrapId === undefined) state.term += bootstrapId % FIRST_TERM_RANGE
      state.bootstrapId = bootstrapId
    }
    state.role = isPreVote ? 'asking' : 'candidate'
    state.leaderId = undefined
    this.#election = new Election()
    if (!isPreVote) {
      state.term += 1
      state.vote = state.id
    }
    const { configuration, lastIndex, lastTerm } = state.log
    const term = isPreVote ? state.term + 1 : state.term
    const bootstrapId = isBeginning && !isPreVote ? state.bootstrapId : undefined
    for (const to of votersOf(configuration.voters))
      if (to !== state.id)
        state.ready.send({ from: state.id, to, term, kind: 'vote', lastIndex, lastTerm, isPreVote, isTransfer, bootstrapId })
    if (isPreVote) this.recordVote(state.id, true, isBeginning ? state.recoveryNumber : state.admissionNumber)
  }

  answerVote({ from, term, bootstrapId, lastIndex, lastTerm, isPreVote }: Message & { readonly kind: 'vote' }): void {
    const state = this.#state
    const { log, vote } = state
    const isComplete = lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex)
    const isFree = isPreVote ? term > state.term : vote === from || (vote === undefined && state.leaderId === undefined)
    const isGranted = isComplete && isFree && (bootstrapId ?? state.bootstrapId) === (state.bootstrapId ?? bootstrapId)
    if (isGranted && !isPreVote) {
      state.vote = from
      state.bootstrapId ??= bootstrapId
      this.#timer.reset()
    }
    // A granted vote names the term it was asked for. A refusal names this member's own.
    const answered = isGranted ? term : state.term
    // A candidate that would begin the group needs each member's own recovery number: the group's bootstrap id is computed from them.
    const admissionNumber = isPreVote && lastIndex === 0 ? state.recoveryNumber : state.admissionNumber
    state.ready.send({ from: state.id, to: from, term: answered, kind: 'vote-reply', isPreVote, isGranted, admissionNumber })
  }

  countVote({ from, isPreVote, isGranted, admissionNumber }: Message & { readonly kind: 'vote-reply' }): void {
    if (this.#state.role === (isPreVote ? 'asking' : 'candidate')) this.recordVote(from, isGranted, admissionNumber)
  }

  recordVote(from: MemberId, isGranted: boolean, admissionNumber: number | undefined): void {
    const { bootstrapId, isBootstrapping, log, role } = this.#state
    const { voters } = log.configuration
    this.#election.take(from, isGranted, admissionNumber)
    const result = isBootstrapping ? this.#election.unanimity(voters) : this.#election.majority(voters, bootstrapId)
    if (result === 'lost') this.#events.lost()
    else if (result === 'won') {
      if (role === 'asking') this.campaign(false, false)
      else this.#events.won()
    }
  }
}

/** Counts the votes that one candidate gets. */
class Election {
  readonly #granted = new Map<MemberId, boolean>()
  /** The admission numbers that came with the votes of members that are not admitted yet. */
  readonly #admissionNumbers = new Map<MemberId, number>()

  /** Records a vote. Only the first one of each member counts. */
  take(member: MemberId, isGranted: boolean, admissionNumber: number | undefined): void {
    if (this.#granted.has(member)) return
    this.#granted.set(member, isGranted)
    if (admissionNumber !== undefined) this.#admissionNumbers.set(member, admissionNumber)
  }

  /** The result in a group that has begun. @param bootstrapId - The candidate's own. */
  majority(voters: Voters, bootstrapId: number | undefined): Vote {
    return countVotes(voters, (member) => {
      const isGranted = this.#granted.get(member)
      return isGranted && countsAsVote(this.#admissionNumbers.get(member), bootstrapId)
    })
  }

  /** The result in a group that has not begun. All voters must agree, and none may have been admitted before. */
  unanimity(voters: Voters): Vote {
    const all = votersOf(voters)
    if (all.some((member) => this.#granted.has(member) && !(this.#granted.get(member) && this.#admissionNumbers.has(member)))) return 'lost'
    return all.every((member) => this.#granted.has(member)) ? 'won' : 'pending'
  }

  /** The id of the group that these voters would begin. */
  get bootstrapId(): number {
    return bootstrapIdOf([...this.#admissionNumbers.values()])
  }
}
