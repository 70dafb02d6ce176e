import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { machineDirectory } from '@dwcp/core/internal/machines'

export const canReadSeeds: boolean = existsSync('/usr/bin/mtype')

export const seedDriveOf = (dataDirectory: string, machine: string): string =>
  join(machineDirectory(join(dataDirectory, 'machines'), machine), 'cloud-init.qcow2')

/** Returns what cloud-init would find on a machine's drive: the keys of its meta-data, and `userData`. */
export function readSeed(dataDirectory: string, machine: string): Record<string, string> {
  const raw = `${dataDirectory}.seed`
  execFileSync('qemu-img', ['convert', '-U', seedDriveOf(dataDirectory, machine), raw])
  const read = (file: string): string => String(execFileSync('mtype', ['-i', raw, `::${file}`]))
  return { ...JSON.parse(read('meta-data')), userData: read('user-data') }
}
