import { sleepUntilAborted } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import { stoppedByOf } from '../workloads/stopped.js'
import type { WorkloadTable } from '../workloads/workload-table.js'
import type { NodeOperations } from './operation-types.js'
import type { NodeContext } from './runtime.js'

const FIRST_RETRY_MS = 250
const LONGEST_RETRY_MS = 30_000

/** Stops the workloads of this node whose specs say `stopped`, and starts the programs that were stopped only for that. */
export function followDeclaredStops(context: NodeContext, table: WorkloadTable, operations: Pick<NodeOperations, 'call'>): void {
  const { changes, clock, closing, logger, options, rules } = context
  const working = new Set<WorkloadId>()
  const orderFor = (workload: WorkloadId): 'stop' | 'start' | undefined => {
    const [declared, here] = [rules.declaredOf(workload), table.find(workload)]
    if (declared === undefined || here === undefined || closing.aborted) return undefined
    if (!declared.stopped) return stoppedByOf(here) === 'spec' ? 'start' : undefined
    const canStop = table.isDurable(workload) || here.orders?.['power-button'] !== undefined
    return canStop && stoppedByOf(here) === undefined ? 'stop' : undefined
  }
  const review = async (workload: WorkloadId): Promise<void> => {
    if (working.has(workload)) return
    working.add(workload)
    for (let order = orderFor(workload), waitMs = FIRST_RETRY_MS; order !== undefined; order = orderFor(workload)) {
      await operations
        .call(order, { workload, isDeclared: true }, { signal: closing, user: `node:${options.id}` })
        .catch((error: unknown) => {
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
  changes.follow((change) => change.kind === 'workload' && void review(change.workload))
  follow().catch((error: unknown) => {
    if (!closing.aborted) logger.error({ error }, 'this node no longer hears of specs that say "stopped"')
  })
}
