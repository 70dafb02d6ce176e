import { withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

const CODES = [
  'ERR_MIGRATION_UNSUPPORTED',
  'ERR_MIGRATION_STATE_INVALID',
  'ERR_WORKLOAD_BUSY',
  'ERR_WORKLOAD_CRASHED',
  'ERR_WORKLOAD_FINISHED',
  'ERR_WORKLOAD_LIMIT',
  'ERR_WORKLOAD_MOVED',
  'ERR_WORKLOAD_STALE_REQUEST',
  'ERR_WORKLOAD_STATE',
  'ERR_WORKLOAD_STOPPED',
  'ERR_WORKLOAD_TRAPPED',
  'ERR_WORKLOAD_UNRESPONSIVE',
] as const

/**
 * What goes wrong with a WebAssembly workload; causes and remedies are in this package's README.
 *
 * @public
 */
export type WasmErrorCode = (typeof CODES)[number]

const DURABLE_CODES = ['ERR_WORKLOAD_DAMAGED', 'ERR_WORKLOAD_DISK_FAILED', 'ERR_WORKLOAD_DISK_FULL', 'ERR_WORKLOAD_DIVERGED'] as const

/** What goes wrong with durable workloads only. It is a type of its own, because programs may handle every {@link WasmErrorCode}. */
export type DurableErrorCode = (typeof DURABLE_CODES)[number]
export type WorkloadErrorCode = WasmErrorCode | DurableErrorCode | 'ERR_WORKLOAD_VERSION'
export const WORKLOAD_ERROR_CODES: readonly WorkloadErrorCode[] = [...CODES, ...DURABLE_CODES, 'ERR_WORKLOAD_VERSION']

const RETRYABLE: ReadonlySet<WorkloadErrorCode> = new Set([
  'ERR_WORKLOAD_BUSY',
  'ERR_WORKLOAD_DISK_FAILED',
  'ERR_WORKLOAD_DISK_FULL',
  'ERR_WORKLOAD_MOVED',
  'ERR_WORKLOAD_STOPPED',
  'ERR_WORKLOAD_UNRESPONSIVE',
])

/** Whether a code is retryable is a property of the code, so it is decided here and nowhere else. */
export function wasmError<Code extends WorkloadErrorCode>(
  code: Code,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
  cause?: unknown,
): DwcpError<Code> {
  return new DwcpError(code, message, { retryable: RETRYABLE.has(code), details, ...withoutUndefined({ cause }) })
}

/** The error with which a workload's run ends. A failure of its disk is a crash with that `cause`. */
export function endingError(error: DwcpError<WorkloadErrorCode>): DwcpError<WasmErrorCode> {
  const code = CODES.find((each) => each === error.code)
  return wasmError(code ?? 'ERR_WORKLOAD_CRASHED', error.message, error.details, code === undefined ? error : error.cause)
}

/** `reason` completes "this workload cannot be carried: …". */
export function unsupported(reason: string, details: Readonly<Record<string, unknown>> = {}): DwcpError<WasmErrorCode> {
  return wasmError('ERR_MIGRATION_UNSUPPORTED', `this workload cannot be carried: ${reason}`, { reason, ...details })
}

/** `reason` says which part of the arriving state broke which rule. */
export function invalidState(reason: string): DwcpError<WasmErrorCode> {
  return wasmError('ERR_MIGRATION_STATE_INVALID', `the arriving state is refused: ${reason}; export it again`, { reason })
}
