// Follows who sends the log to whom, in a group whose learners feed learners.
import type { RaftMessage } from './raft-rules.js'

/** The messages with which a member serves or feeds another. */
const OF_SOURCES = new Set(['append', 'heartbeat', 'snapshot', 'feed', 'feed-snapshot'])

export class FeedRules {
  readonly #fanOut: number
  /** When each member has last sent each other one such a message. */
  readonly #sentAtMs = new Map<string, Map<string, number>>()
  /** To whom each member has passed its last beat on. */
  readonly #beats = new Map<string, { readonly atMs: number; readonly receivers: Set<string> }>()

  constructor(fanOut: number) {
    this.#fanOut = fanOut
  }

  /** @returns the rule that is broken, in words */
  judge(from: string, { isBeat, kind, to }: RaftMessage, atMs: number): string | undefined {
    if (OF_SOURCES.has(kind)) this.#sentAtMs.getOrInsertComputed(from, () => new Map()).set(to, atMs)
    if (!isBeat) return undefined
    const last = this.#beats.get(from)
    const receivers = (last?.atMs === atMs && !last.receivers.has(to) ? last.receivers : new Set<string>()).add(to)
    this.#beats.set(from, { atMs, receivers })
    return receivers.size > this.#fanOut ? `feeds ${[...receivers].join(', ')}, and the fan-out is ${this.#fanOut}` : undefined
  }

  /** Without faults, each learner has one source, and the learners that a leader serves itself count towards its fan-out. */
  whyNoTree(learners: readonly string[], sinceMs: number): string | undefined {
    const links = [...this.#sentAtMs].flatMap(([from, sent]) =>
      learners.flatMap((to) => ((sent.get(to) ?? -1) >= sinceMs ? { from, to } : [])),
    )
    for (const learner of learners) {
      const sources = links.flatMap(({ from, to }) => (to === learner ? from : []))
      if (sources.length !== 1) return `${learner} gets the log from ${sources.join(' and ') || 'nobody'}`
    }
    const [from, busy] = [...Map.groupBy(links, (link) => link.from)].find(([, own]) => own.length > this.#fanOut) ?? []
    return busy && `${from} sends the log to ${busy.map(({ to }) => to).join(', ')}`
  }
}
