import { setTimeout as delay } from 'node:timers/promises'
import { SerialQueue } from '@dwcp/base'
import type { WorkloadClient } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import type { Conversation, Proof } from './demo-options.js'
import { Tally } from './tally.js'
import type { Ask, OnProgress, WorkloadTester } from './testers.js'

/** The pause between an answer and the next request. It leaves time on two cores for the migrations while three clients run. */
const PAUSE_MS = 1
const ANSWER_TIMEOUT_MS = 30_000

/** A client that sends requests to one workload without pause, one after the other. */
export interface DemoClient {
  /** Prepares the workload's state, then starts to send requests. */
  begin(onProgress: OnProgress): Promise<void>
  readonly answered: number
  /** Returns the statistics since the last call, and starts new ones. */
  turn(): Conversation
  /** Resolves after this many further answers, or after `maxMs`. */
  settle(answers: number, maxMs: number): Promise<void>
  verify(onProgress: OnProgress): Promise<Proof>
  /** Stops sending requests, and resolves to the statistics of the whole time. */
  end(): Promise<Tally>
}

/** @param gone - Aborts the client at once, even during a request, because the demo has ended. */
export function createDemoClient(client: WorkloadClient, workload: string, tester: WorkloadTester, gone: AbortSignal): DemoClient {
  const stop = new AbortController()
  const total = new Tally()
  // Answers to open requests may come in any order, and a tester would take an overtaken one for a state that went back.
  const turns = new SerialQueue()
  let sinceLastTurn = new Tally()
  let requesting: Promise<void> = Promise.resolve()
  let lastMs: number | undefined
  let onAnswer = (): void => undefined
  const ask: Ask = async (payload) => (await client.request(workload, payload, { timeoutMs: ANSWER_TIMEOUT_MS, signal: gone })).payload

  const requestOnce = async (): Promise<void> => {
    try {
      const answer = await client.request(workload, tester.next(), { timeoutMs: ANSWER_TIMEOUT_MS, signal: gone })
      const nowMs = performance.now()
      const gapMs = lastMs === undefined ? undefined : nowMs - lastMs
      lastMs = nowMs
      const judgement = tester.judge(answer.payload)
      for (const tally of [total, sinceLastTurn]) {
        tally.answer(answer.ms, gapMs)
        tally.resent += answer.sends - 1
        if (judgement !== 'right') tally[judgement]++
      }
      onAnswer()
    } catch (error) {
      if (!isDwcpError(error, 'ERR_CORE_NO_ANSWER')) throw error
      for (const tally of [total, sinceLastTurn]) tally.lost++
    }
  }
  const requestUntilStopped = async (): Promise<void> => {
    while (!stop.signal.aborted && !gone.aborted) {
      await turns.run(requestOnce)
      await delay(PAUSE_MS)
    }
  }

  return {
    async begin(onProgress) {
      await tester.prepare(ask, onProgress)
      requesting = requestUntilStopped()
      // An error is reported by `end` and `settle`, which await this promise.
      requesting.catch(() => undefined)
    },
    get answered() {
      return total.answered
    },
    turn() {
      const report = sinceLastTurn.report()
      sinceLastTurn = new Tally()
      return report
    },
    async settle(answers, maxMs) {
      const until = total.answered + answers
      const enough = Promise.withResolvers<void>()
      onAnswer = () => total.answered >= until && enough.resolve()
      await Promise.race([enough.promise, requesting, delay(maxMs, undefined, { ref: false })])
    },
    verify: (onProgress) =>
      turns.run(() => {
        // This pause is the client's own, and counts as no gap.
        lastMs = undefined
        return tester.verify(ask, onProgress)
      }),
    async end() {
      stop.abort()
      await requesting
      return total
    },
  }
}
