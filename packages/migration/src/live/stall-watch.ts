import { disposable, LinkedAbort, sleep } from '@dwcp/base'
import { DwcpError, type NodeId, type Workload } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import type { StateSender } from './state-sender.js'

interface WatchedMigration {
  readonly to: NodeId
  readonly migration: string
  readonly workload: Workload
  readonly sender: StateSender
  readonly abort: AbortController
}

/** How often the progress is looked at within one `stallTimeoutMs`. */
const LOOKS = 4

/**
 * Aborts a migration whose target makes no progress. Once the workload is stopped, nothing else would end the wait. Acknowledged bytes
 * count as progress, and so do frames that the target has taken: with a baseline, a few bytes can stand for gigabytes of its work.
 */
export function watchForStall(context: MigrationContext, { abort, migration, sender, to, workload }: WatchedMigration): Disposable {
  const { clock, limits, requestClient } = context
  const ending = new LinkedAbort(abort.signal)
  const { signal } = ending
  const lookMs = limits.stallTimeoutMs / LOOKS
  let idleLooks = 0
  let takenFrames = 0
  const askTarget = async (): Promise<void> => {
    const taken = await requestClient.request(to, { question: 'taken', migration }, { timeoutMs: limits.stallTimeoutMs, signal })
    if (typeof taken !== 'number' || taken <= takenFrames) return
    takenFrames = taken
    idleLooks = 0
  }
  const watch = async (): Promise<void> => {
    // Ends when the migration is over or has stalled.
    for (let ackedBefore = -1; ; await sleep(clock, lookMs, signal)) {
      const { ackedBytes, wireBytes } = sender.progress
      idleLooks = ackedBytes === ackedBefore && sender.isWaiting ? idleLooks + 1 : 0
      ackedBefore = ackedBytes
      // Older versions do not know the question.
      if (idleLooks > 0) askTarget().catch(() => undefined)
      if (idleLooks <= LOOKS * (sender.stopped ? 1 : (workload.timing?.patience ?? 1))) continue
      const underWay = wireBytes > ackedBytes ? `${wireBytes - ackedBytes} bytes` : 'pages'
      const message = `${to} has accepted no data for ${(idleLooks - 1) * lookMs} ms, with ${underWay} on their way to it`
      throw new DwcpError('ERR_MIGRATION_STALLED', message, { retryable: true, details: { workload: workload.id, to } })
    }
  }
  watch().catch((error: unknown) => signal.aborted || abort.abort(error))
  return disposable(() => {
    ending.abort()
    ending[Symbol.dispose]()
  })
}
