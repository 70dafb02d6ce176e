import { disposable, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Border } from '../border.js'
import type { Parts } from '../parts.js'
import { type Attempt, type Message, sendMessage, stepLimit } from './messages.js'

const POLL_MS = 500
/** How long an open offer is left alone after a poll has found it. Another node may still be making it, and a question would end that. */
const GRACE_MS = 1500

/** Learns from other clusters whether they have taken what this one has offered, and records the answer. */
export class Offers {
  readonly #parts: Parts
  readonly #border: Border
  readonly #underWay = new Set<string>()

  constructor(parts: Parts, border: Border) {
    this.#parts = parts
    this.#border = border
  }

  /** Keeps {@link run} away from an attempt of this node, until the result is disposed. */
  begin({ id }: Attempt): Disposable {
    this.#underWay.add(id)
    return disposable(() => void this.#underWay.delete(id))
  }

  /** Settles the offers that any member of this cluster has left open, until the federation closes. */
  async run(): Promise<void> {
    const { clock, closing, control, logger, tickClock } = this.#parts
    let found = new Map<string, { readonly atMs: number; hasWarned: boolean }>()
    while (!closing.aborted) {
      await sleepUntilAborted(tickClock, POLL_MS, closing)
      const offers = [...control.handOvers.offered()].filter(([, { id }]) => !this.#underWay.has(id))
      const nowMs = clock.monotonicMs()
      found = new Map(offers.map(([, { id }]) => [id, found.get(id) ?? { atMs: nowMs, hasWarned: false }]))
      const settle = async ([workload, attempt]: readonly [WorkloadId, Attempt]): Promise<void> => {
        const offer = found.get(attempt.id)
        if (offer === undefined || nowMs - offer.atMs < GRACE_MS) return
        await this.settle(workload, attempt).catch((error: unknown) => {
          if (!offer.hasWarned) logger.warn({ workload, error }, `it stays paused until the cluster ${attempt.cluster} answers`)
          offer.hasWarned = true
        })
      }
      await Promise.all(offers.map(settle))
    }
  }

  /** Records what the target has decided, and acts on it. @returns whether it has taken the workload. */
  async settle(workload: WorkloadId, attempt: Attempt, isKnownToBeTaken = false): Promise<boolean> {
    const { control, node } = this.#parts
    const isTaken = isKnownToBeTaken || (await this.ask(workload, attempt, this.#border.linked(attempt.cluster)))
    await control.handOvers.conclude(workload, attempt, isTaken)
    // Best effort: the owner cleans up or resumes anyway.
    using limit = stepLimit(this.#parts)
    await unlessAborted(limit.signal, isTaken ? control.handOvers.tidy(workload) : node.handOvers.review(workload)).catch(() => undefined)
    return isTaken
  }

  /** Asks whether the target has taken the workload. The answer is final, since the target records a refusal before it says so. */
  async ask(workload: WorkloadId, attempt: Attempt, nodes: readonly NodeId[]): Promise<boolean> {
    const question: Message = { kind: 'ask', attempt: attempt.id, workload }
    let failure: unknown = new Error('there is no link to it')
    for (const to of nodes) {
      using limit = stepLimit(this.#parts)
      try {
        await sendMessage(this.#border.transport, to, [question], { signal: limit.signal })
        return true
      } catch (error) {
        if (isDwcpError(error) && error.details['peerCode'] === 'ERR_FEDERATION_NOT_TAKEN') return false
        failure = error
      }
    }
    throw failure
  }
}
