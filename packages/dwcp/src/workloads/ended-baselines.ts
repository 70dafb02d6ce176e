import { disposable } from '@dwcp/base'
import type { PageCodec } from '@dwcp/hde'
import type { Clock, Grant, Logger } from '@dwcp/interface'

const LOOK_MS = 2000

/** Deletes this node's baselines of each workload that it knows to have ended, since they hold that workload's data. */
export function deleteEndedBaselines(
  codec: Pick<PageCodec, 'forget'>,
  grants: () => readonly Grant[],
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Disposable {
  let done = new Map<string, number>()
  const look = (): void => {
    timer = clock.after(LOOK_MS, look)
    const ended = grants().filter((grant) => grant.ended !== undefined)
    const due = ended.flatMap(({ epoch, workload }) => (done.get(workload) === epoch ? [] : [workload]))
    if (due.length === 0) return
    done = new Map(ended.map(({ epoch, workload }) => [workload, epoch]))
    codec.forget(due).catch((error: unknown) => logger.warn({ error }, 'the baselines of ended workloads could not be deleted'))
  }
  let timer = clock.after(LOOK_MS, look)
  return disposable(() => timer[Symbol.dispose]())
}
