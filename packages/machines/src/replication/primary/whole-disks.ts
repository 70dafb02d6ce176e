// QEMU reads zeros beyond the end of a file, so a disk that was cut short, as by a copy that broke off, would pass for a whole one.
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { isDwcpError } from '@dwcp/interface'
import { mapImage } from '../../disks/image-map.js'
import { machineError } from '../../errors.js'
import { whyCorrupt } from './disk-check.js'

/**
 * Call this before the disks of a machine that is off are booted, moved or archived. They pass after a power cut, since QEMU flushes data
 * before the tables that name it.
 *
 * @throws `ERR_MACHINE_DISKS`
 */
export async function requireWholeDisks(paths: readonly string[]): Promise<void> {
  const faults = await Promise.all(paths.filter(existsSync).map(async (path) => (await whyCutShort(path)) ?? whyCorrupt(path)))
  const fault = faults.find((one) => one !== undefined)
  if (fault === undefined) return
  const advice = 'Put the whole file back, or restore a backup. To boot what is left, start the machine with --force-disks'
  throw machineError('ERR_MACHINE_DISKS', `${fault}. ${advice}`)
}

/** The map finds data that is missing, and only a check finds tables that are. */
async function whyCutShort(path: string): Promise<string | undefined> {
  const { size } = await stat(path)
  try {
    for await (const { fileOffsetBytes, lengthBytes } of mapImage(path, 'qcow2'))
      if (fileOffsetBytes !== undefined && fileOffsetBytes + lengthBytes > size) return `${path} is cut short`
  } catch (error) {
    // Whoever opens the image next fails too, and can name the cause, such as a missing base.
    if (!isDwcpError(error, 'ERR_MACHINE_DISKS')) throw error
  }
  return undefined
}
