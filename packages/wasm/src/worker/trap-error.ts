import { messageOf } from '@dwcp/base'
import type { DwcpError } from '@dwcp/interface'
import { wasmError } from '../errors.js'

/** The program has called `fail`. */
export class Failure extends Error {}

interface Trap {
  readonly isClass: boolean
  readonly slice: number
  /** The export that has trapped, unless that was a slice. */
  readonly where: string | undefined
  readonly note: string | undefined
}

/** Gives the `ERR_WORKLOAD_TRAPPED` for what a program has thrown. */
export function trapError(cause: unknown, { isClass, note, slice, where }: Trap): DwcpError {
  // The author of a class knows nothing of slices, `leave` and `enter`.
  const isOwnWords = isClass && cause instanceof Failure
  const beginning = isOwnWords ? (where ? 'the upgrade has failed: ' : '') : `the program trapped in ${where ?? `slice ${slice}`}: `
  return wasmError('ERR_WORKLOAD_TRAPPED', beginning + messageOf(cause), { slice, ...(note !== undefined && { note }) }, cause)
}

/** Whichever command has met a damaged file, the workload is loaded again. That verifies its checkpoint, and else a keeper takes over. */
export function endThread(error: Error): void {
  queueMicrotask(() => {
    throw error
  })
}
