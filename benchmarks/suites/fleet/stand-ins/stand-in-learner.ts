import type { AmstTransport } from '@dwcp/amst'
import { STAND_IN } from './population.js'
import * as wire from './wire.js'

/** The learners with names from `first` to `last`. */
export type Range = Pick<wire.Share, 'first' | 'last'>

const GROUP = 'main'
/** What it gives as the end of its log before it has heard of any entry. */
const AHEAD = Number.MAX_SAFE_INTEGER
/** How long after a feed it counts as fed: an election timeout. */
const FED_MS = 1000

/**
 * A stand-in's part in the group. It says that it has all entries before those that it is sent, so it never fetches the beginning of the
 * log. As a feeder it answers for its share, and sends that nothing.
 */
export class StandInLearner {
  /** The highest index of the log that it has acknowledged. */
  index = 0
  /** The learners that it answers for. */
  range: Range
  readonly #id: string
  readonly #realNodes: () => readonly string[]
  /** Whether it shares its feeder or its share with a real learner. It then says that it is hidden, so that a real learner is the feeder. */
  #isHidden = false
  #deputy: string | undefined
  #fedMs = Number.NEGATIVE_INFINITY

  constructor(id: string, realNodes: () => readonly string[]) {
    this.#id = id
    this.#realNodes = realNodes
    this.range = { first: id, last: id }
  }

  follow(transport: AmstTransport): void {
    const batcher = wire.MessageBatcher.of(transport)
    for (const address of [GROUP, GROUP + wire.FEED])
      batcher.receive(address, ({ nodeId }, bytes) => {
        const { envelope, message } = wire.decodeRaft(bytes, nodeId, this.#id)
        for (const answer of this.#answer(message))
          batcher.send(nodeId, answer.kind === 'follow' ? GROUP + wire.FEED : GROUP, wire.encodeRaft(envelope, answer))
      })
  }

  #answer(message: wire.RaftMessage): readonly wire.RaftMessage[] {
    const head = { from: this.#id, to: message.from, term: message.term }
    if (message.kind === 'call') return [this.#report(message, 0)]
    if (message.kind === 'heartbeat') {
      const replies = message.round > 0 ? [{ ...head, kind: 'heartbeat-reply', round: message.round } as const] : []
      // Behind another stand-in it hears no feeder. The leader calls it if that one's answers are late, and would go on serving it.
      const isFed = performance.now() < this.#fedMs + FED_MS || (!this.#isHidden && message.commitIndex === 0)
      return isFed ? [...replies, this.#report(message, 0)] : replies
    }
    if (message.kind !== 'append' && message.kind !== 'feed') return []
    const index = message.previousIndex + message.entries.length
    const isFirst = this.index === 0
    // What a former leader has sent may come after the appends of the next one.
    this.index = Math.max(this.index, index)
    if (message.kind === 'append') return [{ ...head, kind: 'append-reply', index }]
    const { from, isAsking, leader, round, share } = message
    this.#fedMs = performance.now()
    const hasRealLearner = share !== undefined && share.first < STAND_IN
    this.#deputy = hasRealLearner
      ? this.#realNodes().find((id) => id >= share.first && id < STAND_IN && !share.feeders.includes(id))
      : undefined
    this.#isHidden = hasRealLearner || from !== leader
    this.range = share && !hasRealLearner ? share : { first: this.#id, last: this.#id }
    return isAsking || isFirst || hasRealLearner ? [this.#report(message, round)] : []
  }

  #report({ from: to, term }: wire.RaftMessage, round: number): wire.RaftMessage {
    const index = this.index || AHEAD
    const end = { commitIndex: index, lastIndex: index, lastTerm: term }
    const traits = { isFed: true, isServed: false, isHidden: this.#isHidden, deputy: this.#deputy }
    return { from: this.#id, to, term, kind: 'follow', round, ...end, ...traits, silent: [], admissionNumbers: [] }
  }
}
