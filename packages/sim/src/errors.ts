import { DwcpError, type DwcpErrorOptions } from '@dwcp/interface'

/** The codes of the simulator's own errors. The README explains the cause of each and what to do. */
export const SIM_ERROR_CODES = ['ERR_SIM_EDIT', 'ERR_SIM_RUN', 'ERR_SIM_SEARCH_LIMIT'] as const

export type SimErrorCode = (typeof SIM_ERROR_CODES)[number]

export function simError(code: SimErrorCode, message: string, options?: DwcpErrorOptions): DwcpError<SimErrorCode> {
  return new DwcpError(code, message, options)
}
