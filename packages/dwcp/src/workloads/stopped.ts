import { DwcpError, type HostedWorkload, type WorkloadId } from '@dwcp/interface'
import type { DurableWorkload, StoppedBy } from '@dwcp/migration/durable'

const isDurableProgram = (workload: HostedWorkload): workload is HostedWorkload & DurableWorkload => 'setStopped' in workload

/** Undefined unless the workload is a program that is stopped. */
export function stoppedByOf(workload: HostedWorkload | undefined): StoppedBy | undefined {
  return workload !== undefined && isDurableProgram(workload) ? workload.stoppedBy : undefined
}

/** What a call or an order gets that would run the code of a stopped program. */
export function stoppedError(workload: WorkloadId, stoppedBy: StoppedBy): DwcpError {
  const remedy = stoppedBy === 'spec' ? 'take "stopped" out of its spec' : `dwcp start ${workload.replace(/~\d+$/, '')} lets it go on`
  return new DwcpError('ERR_CORE_STOPPED', `${workload} is stopped, and its state is kept: ${remedy}`, { details: { workload } })
}

/** @throws `ERR_CORE_STOPPED` */
export function requireNotStopped(workload: HostedWorkload | undefined): void {
  const stoppedBy = stoppedByOf(workload)
  if (workload !== undefined && stoppedBy !== undefined) throw stoppedError(workload.id, stoppedBy)
}
