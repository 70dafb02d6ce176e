import type { HostedWorkload, Logger, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'

const Lines = v.array(v.string())

/** Returns the function to call with each workload of this node. It passes on the lines of those that have the order `log.read`. */
export function logFollower(
  onLine: (workload: WorkloadId, text: string) => void,
  { closing, logger }: { readonly closing: AbortSignal; readonly logger: Logger },
): (workload: HostedWorkload | undefined) => void {
  const followed = new WeakSet<HostedWorkload>()
  return (workload) => {
    const read = workload?.orders?.['log.read']
    if (workload === undefined || read === undefined || followed.has(workload)) return
    followed.add(workload)
    const follow = async (): Promise<void> => {
      const next = async (): Promise<readonly string[]> => v.parse(Lines, await read({}, closing))
      for (let lines = await next(); lines.length > 0; lines = await next()) for (const text of lines) onLine(workload.id, text)
    }
    follow().catch((error: unknown) => logger.warn({ workload: workload.id, error }, 'the output of a workload cannot be read any more'))
  }
}
