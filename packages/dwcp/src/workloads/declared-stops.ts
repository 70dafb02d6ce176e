import { sleepUntilAborted } from '@dwcp/base'
import { type Clock, DwcpError, type Logger, type WorkloadId } from '@dwcp/interface'
import type { Rulebook } from '../rulebook.js'
import type { WorkloadTable } from './workload-table.js'

interface FollowerParts {
  readonly table: WorkloadTable
  readonly rules: Rulebook
  /** Calls the operation of that name for a workload's spec. */
  readonly give: (order: 'stop' | 'start', workload: WorkloadId) => Promise<unknown>
  readonly closing: AbortSignal
  readonly clock: Clock
  readonly logger: Logger
}

const FIRST_RETRY_MS = 250
const LONGEST_RETRY_MS = 30_000

/**
 * Stops the workloads of this node whose specs say `stopped`, and starts the programs that were stopped only for that.
 *
 * @returns what to call when a workload has changed, since it may have just come to this node.
 */
export function followDeclaredStops({ clock, closing, give, logger, rules, table }: FollowerParts): (workload: WorkloadId) => void {
  const working = new Set<WorkloadId>()
  const orderFor = (workload: WorkloadId): 'stop' | 'start' | undefined => {
    const declared = rules.declaredOf(workload)
    const here = table.find(workload)
    if (declared === undefined || here === undefined || closing.aborted) return undefined
    if (!declared.stopped) return here.stoppedBy === 'spec' ? 'start' : undefined
    return table.stopOf(workload) !== undefined && here.stoppedBy === undefined ? 'stop' : undefined
  }
  const review = async (workload: WorkloadId): Promise<void> => {
    if (working.has(workload)) return
    working.add(workload)
    for (let order = orderFor(workload), waitMs = FIRST_RETRY_MS; order !== undefined; order = orderFor(workload)) {
      await give(order, workload).catch((error: unknown) => {
        if (orderFor(workload) === order) logger.warn({ workload, error }, `the workload did not ${order} as its spec says; trying again`)
      })
      if (orderFor(workload) !== order) continue
      await sleepUntilAborted(clock, waitMs, closing)
      waitMs = Math.min(2 * waitMs, LONGEST_RETRY_MS)
    }
    working.delete(workload)
  }
  const follow = async (): Promise<void> => {
    for await (const _ of rules.changes(closing)) for (const workload of table.names()) void review(workload)
  }
  follow().catch((error: unknown) => {
    if (!closing.aborted) logger.error({ error }, 'this node no longer hears of specs that say "stopped"')
  })
  return (workload) => void review(workload)
}

/** Whether the workload's spec says `stopped`. This asks the group, since what this member has heard may be out of date. */
export async function isDeclaredStopped(rules: Rulebook, workload: WorkloadId, signal: AbortSignal): Promise<boolean> {
  await rules.sync(signal)
  return rules.declaredOf(workload)?.stopped === true
}

/** It asks the group only if there is a sign of such a spec, so that other starts need no majority. @throws `ERR_CORE_STOPPED` */
export async function requireNotDeclaredStopped(
  rules: Rulebook,
  workload: WorkloadId,
  signal: AbortSignal,
  isStoppedBySpec = false,
): Promise<void> {
  if (!(isStoppedBySpec || rules.declaredOf(workload)?.stopped) || !(await isDeclaredStopped(rules, workload, signal))) return
  const message = `the spec of ${workload} says "stopped": take that key out, and apply the spec`
  throw new DwcpError('ERR_CORE_STOPPED', message, { details: { workload } })
}
