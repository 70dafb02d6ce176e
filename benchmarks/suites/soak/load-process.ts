import { setTimeout as sleep } from 'node:timers/promises'
import { connectClient } from '@dwcp/core'
import { answerParent } from '../../harness/process.js'
import { ownCounter } from '../durable/oracle.js'

export interface SiteLoad {
  readonly site: string
  readonly nodes: readonly string[]
  readonly workloads: readonly string[]
  readonly pauseMs: number
}

/** What the callers of one site have seen so far. */
export interface LoadReport {
  readonly answers: number
  /** Answered writes that were gone or doubled later, and requests that got no answer at all. */
  readonly faults: readonly string[]
  /** The time of all callers together, and the part that they spent in waits of more than a second. */
  readonly callerMs: number
  readonly stalledMs: number
  /** Each caller has the answer to a request that it has sent at this time of day or later. */
  readonly answeredSinceMs: number
}

const STALL_MS = 1000
const faults: string[] = []
const lastSentMs: number[] = []
const totals = { answers: 0, callerMs: 0, stalledMs: 0 }

answerParent({
  async start({ nodes, pauseMs, site, workloads }: SiteLoad) {
    const client = await connectClient({ nodes, plaintext: 'trusted-network' })
    const keepAsking = async (workload: string, at: number): Promise<void> => {
      const probe = ownCounter(client, workload, site)
      lastSentMs[at] = 0
      // Ends with the process, or at the first fault.
      for (let isFirst = true; ; isFirst = false) {
        const sentMs = Date.now()
        await probe()
        const waitMs = isFirst ? 0 : Date.now() - sentMs
        lastSentMs[at] = sentMs
        totals.answers++
        if (waitMs > STALL_MS) totals.stalledMs += waitMs
        totals.callerMs += waitMs + pauseMs
        await sleep(pauseMs)
      }
    }
    for (const [at, workload] of workloads.entries())
      keepAsking(workload, at).catch((error: unknown) => faults.push(`${workload}, asked from site ${site}: ${String(error)}`))
  },
  report: async (): Promise<LoadReport> => ({ ...totals, faults, answeredSinceMs: Math.min(...lastSentMs) }),
})
