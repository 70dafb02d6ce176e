// What a member does with the entries, heartbeats and snapshots of a leader (thesis, § 3.5 and 5.3).

import type { Entry, SnapshotMark, Term } from './entry.js'
import type { EntryLog } from './entry-log.js'
import type { MemberState } from './member-state.js'
import type { Message } from './message.js'
import { type Index, isVoter, type MemberId, votersOf } from './quorum.js'

/** @returns the answer for a leader. */
export function receiveEntries(
  state: MemberState,
  { from, previousIndex, previousTerm, entries, commitIndex }: Message & { readonly kind: 'append' },
): Message {
  const { bootstrapId, id, log, ready, recoveryNumber, term } = state
  checkCommittedTerm(log, state.commitIndex, from, previousIndex, previousTerm)
  for (const entry of entries) checkCommittedTerm(log, state.commitIndex, from, entry.index, entry.term)
  // All entries up to the commit index are here already.
  if (previousIndex < state.commitIndex) return acknowledgement(state, from, state.commitIndex)
  if (log.termAt(previousIndex) !== previousTerm) {
    const hintIndex = log.findConflictByTerm(previousIndex, previousTerm)
    const hintTerm = log.termAt(hintIndex) ?? 0
    return { from: id, to: from, term, kind: 'append-rejected', previousIndex, hintIndex, hintTerm }
  }
  for (const entry of entries) {
    const known = log.termAt(entry.index)
    if (known === entry.term) continue
    if (known !== undefined) {
      if (!state.isNewcomer) checkHadOtherVoters(log, id, from)
      ready.truncate(entry.index)
    }
    log.append(entry)
  }
  if (recoveryNumber !== undefined && recoveryNumber === bootstrapId) checkStartState(log, entries, bootstrapId)
  // A member with an old copy does not wait until its admission is committed, since the group may have no majority without it.
  if (state.hasGoneBack && entries.some(({ payload }) => payload.kind === 'admission' && payload.admissionNumber === recoveryNumber))
    state.finishRecovery()
  const index = previousIndex + entries.length
  state.commit(Math.min(commitIndex, index))
  return acknowledgement(state, from, index)
}

export function answerHeartbeat(state: MemberState, { from, commitIndex, round }: Message & { readonly kind: 'heartbeat' }): void {
  const { id, log, ready, term } = state
  // A leader sends a commit index only up to what the member has acknowledged.
  if (state.admissionNumber === undefined && commitIndex > log.lastIndex && !state.goBack())
    throw new Error(`${from} has this member's word for entry ${commitIndex}, and its log ends at ${log.lastIndex}: its disk went back`)
  const { admissionNumber } = state
  // An old copy may end with entries that were replaced later.
  if (!state.hasGoneBack) state.commit(Math.min(commitIndex, log.lastIndex))
  // The leader must learn that this member is recovering. Round 0 keeps reads from relying on its answer.
  if (admissionNumber !== undefined) ready.send(acknowledgement(state, from, state.commitIndex))
  if (round > 0) ready.send({ from: id, to: from, term, kind: 'heartbeat-reply', round: admissionNumber === undefined ? round : 0 })
}

/** @returns the answer for a leader. */
export function receiveSnapshot(state: MemberState, from: MemberId, snapshot: SnapshotMark): Message {
  const { id, log, ready } = state
  checkCommittedTerm(log, state.commitIndex, from, snapshot.index, snapshot.term)
  if (snapshot.index > state.commitIndex) {
    // If the log has the snapshot's last entry, the entries behind it stay: a majority may rely on them.
    if (log.termAt(snapshot.index) !== snapshot.term) {
      if (!state.isNewcomer) checkHadOtherVoters(log, id, from)
      ready.restore(snapshot)
    }
    state.commit(snapshot.index)
  }
  return acknowledgement(state, from, state.commitIndex)
}

/** Tells the leader that this log equals its own up to `index`. It is sent once those entries are on disk. */
function acknowledgement({ admissionNumber, id, term }: MemberState, to: MemberId, index: Index): Message {
  return { from: id, to, term, kind: 'append-reply', index, admissionNumber }
}

/** Thrown when this member started the epoch from another state than the others. It must join the epoch again, with their state. */
export class DivergedStartState extends Error {}

/** Thrown when a leader has the name of this member's group, and another history. */
export class DifferentGroups extends Error {}

/** Committed entries are the same in all logs of a group. If they differ, the sender is of another group, and this member must stop. */
function checkCommittedTerm(log: EntryLog, commitIndex: Index, from: MemberId, index: Index, term: Term): void {
  const known = index <= commitIndex ? log.termAt(index) : undefined
  if (known !== undefined && known !== term)
    throw new DifferentGroups(
      `entry ${index} is committed in term ${known}, and ${from} has it of term ${term}: they are of different groups`,
    )
}

/** While a member is the only voter, all that it wrote is committed. Throws if a leader wants to replace entries of such a log. */
function checkHadOtherVoters(log: EntryLog, self: MemberId, from: MemberId): void {
  const configurations = log.configurationsFrom(log.snapshot.index)
  if (configurations.every(({ voters }) => isVoter(voters, self) && votersOf(voters).length === 1))
    throw new DifferentGroups(`${from} has another log than this member, which had no other voter beside it: they are of different groups`)
}

/** The first entry of an epoch admits the members that began with the majority's state. Throws if this member began with another one. */
function checkStartState(log: EntryLog, entries: readonly Entry[], bootstrapId: number | undefined): void {
  // A snapshot from a leader has a term above 0, and is the majority's state.
  if (log.snapshot.term > 0) return
  const first = entries.find(({ index }) => index === log.snapshot.index + 1)
  if (first?.payload.kind === 'admission' && first.payload.admissionNumber !== bootstrapId)
    throw new DivergedStartState(
      `at the end of the epoch before, entry ${first.index - 1}, the state of this member was not that of the others`,
    )
}
