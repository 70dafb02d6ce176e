import type { Entry, Payload } from '../../../src/raft/entry.ts'
import type { Message } from '../../../src/raft/message.ts'
import type { Raft } from '../../../src/raft/raft.ts'
import { Stage } from '../stage.ts'

/** Messages that b and others send to a. */
export const vote = (
  term: number,
  last: readonly [index: number, term: number],
  more: Partial<Message & { readonly kind: 'vote' }> = {},
): Message => ({
  from: 'b',
  to: 'a',
  term,
  kind: 'vote',
  lastIndex: last[0],
  lastTerm: last[1],
  isPreVote: false,
  isTransfer: false,
  ...more,
})

export const voted = (term: number, from: string, isGranted = true, isPreVote = false): Message => ({
  from,
  to: 'a',
  term,
  kind: 'vote-reply',
  isGranted,
  isPreVote,
})

interface Append {
  readonly term: number
  /** The entry that the new ones follow. @defaultValue the start of the log */
  readonly previous?: { readonly index: number; readonly term: number }
  /** The term of each new entry. */
  readonly entryTerms?: readonly number[]
  readonly commitIndex?: number
  /** What each new entry holds. */
  readonly payload?: Payload
}

/** An append from the leader b to the member a. */
export const append = ({
  term,
  previous = { index: 0, term: 0 },
  entryTerms = [],
  commitIndex = 0,
  payload = { kind: 'empty' },
}: Append): Message => {
  const entries = entryTerms.map((of, index): Entry => ({ index: previous.index + index + 1, term: of, payload }))
  return { from: 'b', to: 'a', term, kind: 'append', previousIndex: previous.index, previousTerm: previous.term, entries, commitIndex }
}

/** @param admissionNumber - Set for a member that is not admitted yet. */
export const appended = (term: number, from: string, index: number, admissionNumber?: number): Message => ({
  from,
  to: 'a',
  term,
  kind: 'append-reply',
  index,
  admissionNumber,
})

export const heard = (term: number, from: string, round: number): Message => ({ from, to: 'a', term, kind: 'heartbeat-reply', round })

export const command = (word: string): Uint8Array => new TextEncoder().encode(word)

/** Member a of a group whose other members, b, c and perhaps more, do not run. Its messages to them stay on the stage. */
export const alone = (log: readonly number[] = [], others: readonly string[] = ['b', 'c'], options = {}): Stage => {
  const stage = new Stage()
  stage.add('a', { voters: ['a', ...others], log, options })
  return stage
}

/** The same, with a as the leader in the term after its log's last one. The others have not acknowledged anything yet. */
export const leading = (log: readonly number[] = [], others: readonly string[] = ['b', 'c'], options = {}): Stage => {
  const stage = alone(log, others, options)
  const term = (log.at(-1) ?? 0) + 1
  stage.pass('a', 0)
  stage.pass('a', 2000)
  for (const isPreVote of [true, false]) for (const from of others) stage.tell(voted(term, from, true, isPreVote))
  stage.messages = []
  return stage
}

export const termsOf = (raft: Raft): readonly (number | undefined)[] =>
  Array.from({ length: raft.lastIndex }, (_, index) => raft.termAt(index + 1))
