import type { PageCodec } from '@dwcp/hde'
import type { Grant, Logger } from '@dwcp/interface'
import type { Activity } from '../activity.js'

const LOOK_MS = 2000

/** Deletes this node's baselines of each workload of `grants`, which has ended or may not be here, since they hold that workload's data. */
export async function deleteEndedBaselines(
  codec: Pick<PageCodec, 'forget'>,
  grants: () => readonly Grant[],
  { activity, closing, logger }: { readonly activity: Activity; readonly closing: AbortSignal; readonly logger: Logger },
): Promise<void> {
  let done = new Map<string, number>()
  const pause = activity.pauses(LOOK_MS, closing)
  for (await pause(true); !closing.aborted; await pause(false)) {
    const ended = grants()
    const due = ended.flatMap(({ epoch, workload }) => (done.get(workload) === epoch ? [] : [workload]))
    done = new Map(ended.map(({ epoch, workload }) => [workload, epoch]))
    if (due.length === 0) continue
    codec
      .forget(due)
      .catch((error: unknown) => logger.warn({ error }, 'the baselines of ended or forbidden workloads could not be deleted'))
  }
}
