import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/**
 * Kills the QEMUs whose machines lie in a test's own folder. Call it when their nodes have ended. A file `pid` would miss a QEMU that is
 * still starting, and one whose directory has been renamed or deleted.
 */
export function killQemusIn(folder: string): void {
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    try {
      // A node gives each QEMU the directory of its machine as this descriptor.
      const isInside = readlinkSync(`/proc/${pid}/fd/3`).startsWith(`${folder}/`)
      if (isInside && readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('qemu')) process.kill(pid, 'SIGKILL')
    } catch {
      // It has ended, or has no such descriptor.
    }
  }
}
