import { DwcpError, type HostedWorkload, type StoppedBy, type WorkloadId } from '@dwcp/interface'
import { statusInWords, type WorkloadStatusName } from './workload-status.js'

/** What an order gets that has to wait until the workload has another status. */
export function notNowError(code: string, workload: WorkloadId, status: WorkloadStatusName): DwcpError {
  const message = `${workload} ${statusInWords(status)}: try again when that is over`
  return new DwcpError(code, message, { details: { workload, status }, retryable: true })
}

/** What a call or an order gets that would run the code of a stopped program. */
export function stoppedError(workload: WorkloadId, stoppedBy: StoppedBy): DwcpError {
  const remedy = stoppedBy === 'spec' ? 'take "stopped" out of its spec' : `dwcp start ${workload.replace(/~\d+$/, '')} resumes it`
  return new DwcpError('ERR_CORE_STOPPED', `${workload} is stopped, and its state is kept: ${remedy}`, {
    details: { workload, status: 'stopped' },
  })
}

/** @throws `ERR_CORE_STOPPED` */
export function requireNotStopped(workload: HostedWorkload | undefined): void {
  if (workload?.stoppedBy !== undefined) throw stoppedError(workload.id, workload.stoppedBy)
}
