// An order and a spec each stop a program, and each lifts only its own stop. The same holds for machines.
import { unlessAborted } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { StoppedBy } from '@dwcp/migration/durable'
import { stoppedByOf } from '../workloads/stopped.js'
import type { OperationContext } from './operation.js'

/** Whether the workload's spec says `stopped`. This asks the group, since what this member has heard may be out of date. */
export async function isDeclaredStopped(workload: WorkloadId, { context: { rules }, signal }: OperationContext): Promise<boolean> {
  await rules.sync(signal)
  return rules.declaredOf(workload)?.stopped === true
}

/** It asks the group only if this member has heard of such a spec, so other starts need no majority. @throws `ERR_CORE_STOPPED` */
export async function requireNotDeclaredStopped(workload: WorkloadId, context: OperationContext): Promise<void> {
  const { role, runtime, tenant } = context
  // A tenant learns nothing about the specs of others.
  if (role !== undefined && tenant !== undefined && !workload.startsWith(`${tenant}/`)) return
  const mayBe = context.context.rules.declaredOf(workload)?.stopped || stoppedByOf(runtime.table.find(workload)) === 'spec'
  if (!mayBe || !(await isDeclaredStopped(workload, context))) return
  const message = `the spec of ${workload} says "stopped": take that key out, and apply the spec`
  throw new DwcpError('ERR_CORE_STOPPED', message, { details: { workload } })
}

/**
 * Stops or starts a durable program of this node, and resolves when all its keepers know of it.
 *
 * @param decide - Is told who has stopped the program, and says who has from now on.
 * @returns whether it was stopped before.
 */
export async function setStopped(
  workload: WorkloadId,
  decide: (now: StoppedBy | undefined) => StoppedBy | undefined,
  context: OperationContext,
): Promise<boolean> {
  const { fleet, runtime, signal } = context
  let wasStopped = false
  const changed = (await runtime.durable.open()).setStopped(workload, (now) => {
    const next = decide(now)
    wasStopped = now !== undefined
    if (next !== now) requireSettled(workload, context)
    if (next !== undefined && !wasStopped) requireNewerKeepers(workload, context)
    return next
  })
  await unlessAborted(signal, changed)
  fleet.publisher.publish()
  return wasStopped
}

function requireSettled(workload: WorkloadId, { runtime: { durable, migrator } }: OperationContext): void {
  if (migrator.phase(workload) === undefined && !durable.current?.holds.has(workload)) return
  const options = { details: { workload }, retryable: true }
  throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is moving: try again when that is over`, options)
}

/** An older keeper would refuse the checkpoint, which would cost its copy. */
function requireNewerKeepers(workload: WorkloadId, { fleet: { view }, node, runtime }: OperationContext): void {
  const keepers = runtime.ownership.known(workload)?.keepers ?? []
  const older = keepers.find((one) => one !== node.id && view.isAlive(one) && !view.supports(one, 'stopped-programs'))
  if (older === undefined) return
  const message = `${older} keeps a copy of ${workload}, and its older version cannot keep a stopped program: upgrade it. Nothing was done`
  throw new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { node: older, workload } })
}
