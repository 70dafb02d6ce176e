import { disposable, LinkedAbort, sleep } from '@dwcp/base'
import { DwcpError, type NodeId, type Workload } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import type { PipeSender } from './pipe-sender.js'
import type { StateSender } from './state-sender.js'

interface WatchedMigration {
  readonly to: NodeId
  readonly migration: string
  readonly workload: Workload
  readonly sender: StateSender
  readonly pipe: PipeSender | undefined
  readonly abort: AbortController
  /** Until this resolves, the limit on preparing applies instead. */
  readonly prepared: Promise<unknown>
}

/** How often the progress is polled within one `stallTimeoutMs`. */
const POLLS = 4
/** The largest `patience` that applies to a pipe, so that the migration begins again before its target gives up. */
const PIPE_PATIENCE = 2

/**
 * Aborts a migration whose target makes no progress. Once the workload is stopped, nothing else would end the wait. Acknowledged bytes
 * count as progress, and so do frames that the target has taken: with a baseline, a few bytes can stand for gigabytes of its work.
 */
export function watchForStall(context: MigrationContext, watched: WatchedMigration): Disposable {
  const { abort, migration, pipe, prepared, sender, to, workload } = watched
  const { clock, limits, requestClient } = context
  const ending = new LinkedAbort(abort.signal)
  const { signal } = ending
  const pollMs = limits.stallTimeoutMs / POLLS
  let idlePolls = 0
  let takenFrames = 0
  let openQuestions = 0
  const askTarget = async (): Promise<void> => {
    openQuestions++
    const taken = await requestClient.request(to, { question: 'taken', migration }, { timeoutMs: limits.stallTimeoutMs, signal })
    openQuestions = 0
    if (typeof taken !== 'number' || taken <= takenFrames) return
    takenFrames = taken
    idlePolls = 0
  }
  const watch = async (): Promise<void> => {
    // Ends when the migration is over or has stalled.
    for (let ackedBefore = -1; ; await sleep(clock, pollMs, signal)) {
      const { ackedBytes, wireBytes } = sender.progress
      idlePolls = ackedBytes === ackedBefore && sender.isWaiting ? idlePolls + 1 : 0
      ackedBefore = ackedBytes
      const patience = sender.stopped ? 1 : (workload.timing?.patience ?? 1)
      if (pipe?.isSending && openQuestions === 0 && idlePolls > POLLS * Math.min(patience, PIPE_PATIENCE))
        throw new DwcpError('ERR_MIGRATION_PIPE', `${to} answers, but has taken no pages from its lanes for ${(idlePolls - 1) * pollMs} ms`)
      // Older versions do not know the question.
      if (idlePolls > 0) askTarget().catch(() => undefined)
      if (idlePolls <= POLLS * patience) continue
      const underWay = wireBytes > ackedBytes ? `${wireBytes - ackedBytes} bytes` : 'pages'
      const message = `${to} has accepted no data for ${(idlePolls - 1) * pollMs} ms, with ${underWay} on their way to it`
      throw new DwcpError('ERR_MIGRATION_STALLED', message, { retryable: true, details: { workload: workload.id, to } })
    }
  }
  prepared.then(watch).catch((error: unknown) => signal.aborted || abort.abort(error))
  return disposable(() => {
    ending.abort()
    ending[Symbol.dispose]()
  })
}
