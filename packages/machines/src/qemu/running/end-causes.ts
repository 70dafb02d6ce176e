// Why a guest has ended, in words.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { MachineFiles } from '../machine-files.js'
import { lastWordsOf } from '../qemu-process.js'

export function shutdownText({ guest, reason }: Readonly<Record<string, unknown>>): string {
  if (reason === 'guest-panic') return 'the kernel of the guest has panicked'
  return guest === true ? 'the guest has shut down' : 'QEMU was told to end'
}

/** QEMU deletes its pid file when it ends, unless it is killed or loses its power. A host that shuts down sends it a signal, which it logs. */
export const wasCutOff = (files: MachineFiles): boolean =>
  existsSync(join(files.directory, 'pid')) || lastWordsOf(files).includes('terminating on signal')
