import { readdirSync, readFileSync } from 'node:fs'

/** The QEMUs of a test, which has its folder in their command lines. */
export function processesIn(home: string): readonly number[] {
  const commandOf = (pid: string): string => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
    } catch {
      return ''
    }
  }
  return readdirSync('/proc').flatMap((pid) =>
    /^\d+$/.test(pid) && /^[^\0]*qemu-system/.test(commandOf(pid)) && commandOf(pid).includes(home) ? [Number(pid)] : [],
  )
}
