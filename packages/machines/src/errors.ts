import { isSystemError } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'

/** What goes wrong with a virtual machine; causes and remedies are in this package's README. */
export type MachineErrorCode =
  | 'ERR_MACHINE_DEFINITION'
  | 'ERR_MACHINE_DIFFERS'
  | 'ERR_MACHINE_DISKS'
  | 'ERR_MACHINE_HOST'
  | 'ERR_MACHINE_IMAGE'
  | 'ERR_MACHINE_NO_ROOM'
  | 'ERR_MACHINE_QEMU'
  | 'ERR_MACHINE_SNAPSHOT'
  | 'ERR_MACHINE_STATE'
  | 'ERR_MACHINE_UNHEALTHY'

export function machineError(code: MachineErrorCode, message: string, cause?: unknown): DwcpError<MachineErrorCode> {
  return new DwcpError(code, message, cause === undefined ? {} : { cause })
}

/** The errors of the system and of QEMU name neither the machine nor the place. */
export function namingFullDisk(error: unknown, id: string, folder: string): unknown {
  if (!isSystemError(error, 'ENOSPC', 'EDQUOT') && !(isDwcpError(error) && error.details['isDiskFull'])) return error
  return machineError('ERR_MACHINE_NO_ROOM', `there is no room for ${id}, since the disk of ${folder} is full: make room`, error)
}

/** The error for a port that a machine cannot have. */
export function portError(message: string, isInUse: boolean, cause?: unknown): DwcpError<MachineErrorCode> {
  return new DwcpError('ERR_MACHINE_HOST', message, { cause, details: isInUse ? { reason: 'port-in-use' } : {} })
}

export function snapshotError(reason: 'name-taken' | 'too-many' | 'missing' | 'damaged', message: string): DwcpError<MachineErrorCode> {
  return new DwcpError('ERR_MACHINE_SNAPSHOT', message, { details: { reason } })
}

/** The error for a definition that says another thing here than on the source. `what` ends in its verb or a colon. */
export function differs(file: string, what: string, here: string | undefined, there: string | undefined): DwcpError<MachineErrorCode> {
  return machineError('ERR_MACHINE_DIFFERS', `${file} differs from the source's: ${what} ${here} on the target, and ${there} on the source`)
}

/** Writes a size exactly, in the largest unit that it is a multiple of. */
export function sizeText(bytes: number): string {
  const power = [4, 3, 2, 1].find((each) => bytes > 0 && bytes % 1024 ** each === 0) ?? 0
  return `${bytes / 1024 ** power} ${['bytes', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`
}
