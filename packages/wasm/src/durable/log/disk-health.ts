import { codeOf, isSystemError, messageOf } from '@dwcp/base'
import { type DwcpError, isDwcpError } from '@dwcp/interface'
import { WORKLOAD_ERROR_CODES, type WorkloadErrorCode, wasmError } from '../../errors.js'

/** Translates the errors of one node's disk, and remembers a failed write: a later sync could report success for data that is lost. */
export class DiskHealth {
  readonly #directory: string
  readonly #onFailed: (error: DwcpError<WorkloadErrorCode>) => void
  #failure: DwcpError<WorkloadErrorCode> | undefined

  constructor(directory: string, onFailed: (error: DwcpError<WorkloadErrorCode>) => void) {
    this.#directory = directory
    this.#onFailed = onFailed
  }

  get failure(): DwcpError<WorkloadErrorCode> | undefined {
    return this.#failure
  }

  /** @throws `ERR_WORKLOAD_DISK_FULL`, `ERR_WORKLOAD_DISK_FAILED`, and errors of `write` that do not come from the disk. */
  async guard<Result>(write: () => Promise<Result>): Promise<Result> {
    if (this.#failure !== undefined) throw this.#failure
    try {
      return await write()
    } catch (cause) {
      if (isSystemError(cause, 'ENOSPC', 'EDQUOT', 'ERR_ACP_WAL_FULL')) {
        throw wasmError('ERR_WORKLOAD_DISK_FULL', `the disk of ${this.#directory} is full; free some space`, {}, cause)
      }
      if (!isSystemError(cause, 'EIO', 'EROFS', 'ERR_ACP_WAL_STOPPED')) throw cause
      this.#failure = wasmError(
        'ERR_WORKLOAD_DISK_FAILED',
        `a write to ${this.#directory} failed; check the disk and restart the node`,
        {},
        cause,
      )
      this.#onFailed(this.#failure)
      throw this.#failure
    }
  }
}

/** The error of a workload whose disk cannot be used. It keeps the code of `cause` if that is one of a workload. */
export function asDiskFailure(cause: unknown): DwcpError<WorkloadErrorCode> {
  return wasmError(WORKLOAD_ERROR_CODES.find((known) => known === codeOf(cause)) ?? 'ERR_WORKLOAD_DISK_FAILED', messageOf(cause), {}, cause)
}

export const isDiskFull = (error: unknown): boolean => isSystemError(error, 'ERR_WORKLOAD_DISK_FULL')

/** Whether an error of reading says that the files are not as they were written. */
export function isDamage(error: unknown): boolean {
  return isSystemError(
    error,
    'ENOENT',
    'EIO',
    'ERR_ACP_DAMAGED',
    'ERR_MIGRATION_STATE_INVALID',
    'ERR_MIGRATION_PROTOCOL',
    'ERR_WORKLOAD_DAMAGED',
  )
}

/** What is wrong, without the advice that an error of damage adds. */
export const reasonOf = (error: unknown): string => messageOf((isDwcpError(error) && error.details['reason']) || error)

export function damaged(workload: string, cause: unknown): DwcpError<WorkloadErrorCode> {
  const reason = reasonOf(cause)
  const message = `the copy of "${workload}" on this disk cannot be used: ${reason}; put its files back and restart the node, or use another copy or a backup`
  return wasmError('ERR_WORKLOAD_DAMAGED', message, { workload, reason }, cause)
}
