// Why a guest or its export has ended, in words.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '@dwcp/base'
import { type HostedWorkload, isDwcpError } from '@dwcp/interface'
import { machineError } from '../errors.js'
import type { MachineFiles } from '../machine-files.js'
import { lastWordsOf } from '../qemu-process.js'
import type { Qmp } from '../qmp.js'

/** Why an export has failed. A socket that ends says little, but QEMU knows why, or has ended itself. */
export async function causeOf({ finished, id }: Pick<HostedWorkload, 'finished' | 'id'>, qmp: Qmp, error: unknown): Promise<unknown> {
  const reason = await qmp.call('query-migrate').then(
    (answer) => (typeof answer === 'object' && answer !== null && 'error-desc' in answer ? answer['error-desc'] : undefined),
    () => undefined,
  )
  if (qmp.closed.aborted) {
    const end = await finished
    const why = end.kind === 'exited' ? end.reason : end.kind === 'failed' ? end.error.message : 'it was ended'
    return machineError('ERR_MACHINE_QEMU', `${id} has ended while it was moving: ${why}`, error)
  }
  if (isDwcpError(error)) return error
  return machineError(
    'ERR_MACHINE_QEMU',
    `${id} could not be read, and runs on here: ${typeof reason === 'string' ? reason : messageOf(error)}`,
    error,
  )
}

export function shutdownText({ guest, reason }: Readonly<Record<string, unknown>>): string {
  if (reason === 'guest-panic') return 'the kernel of the guest has panicked'
  return guest === true ? 'the guest has shut down' : 'QEMU was told to end'
}

/** QEMU deletes its pid file when it ends, unless it is killed or loses its power. A host that shuts down sends it a signal, which it logs. */
export const wasCutOff = (files: MachineFiles): boolean =>
  existsSync(join(files.directory, 'pid')) || lastWordsOf(files).includes('terminating on signal')
