import { DwcpError } from '@dwcp/interface'

/** The error codes of this package. Its README gives the cause and the remedy of each. */
export type ControlErrorCode =
  | 'ERR_CONTROL_SPEC'
  | 'ERR_CONTROL_QUOTA'
  | 'ERR_CONTROL_UNKNOWN'
  | 'ERR_CONTROL_PROGRAM'
  | 'ERR_CONTROL_NO_STORE'
  | 'ERR_CONTROL_FAILED'
  | 'ERR_CONTROL_REPLACED'
  | 'ERR_CONTROL_HAND_OVER'
  | 'ERR_CONTROL_ROLLOUT'
  | 'ERR_CONTROL_BACKUP'
  | 'ERR_CONTROL_BACKUP_DAMAGED'

export function controlError(
  code: ControlErrorCode,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
): DwcpError<ControlErrorCode> {
  return new DwcpError(code, message, { retryable: code === 'ERR_CONTROL_NO_STORE', details })
}

export const backupError = (message: string): Error => controlError('ERR_CONTROL_BACKUP', message)
