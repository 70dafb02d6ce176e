import { randomUUID } from 'node:crypto'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { openChangedDisks } from './changed-ranges.js'
import { COUNT_PREFIX, type DiskStatus, firstPassBytes } from './disk-bitmaps.js'

/** Less than this is not worth counting closely. */
const SMALL_BYTES = 8 << 20

/** How much data the disks hold where they were written since a state. What was trimmed takes no room. */
export async function dataBytesSince(qemu: QemuProcess, disks: readonly DiskStatus[], state: string): Promise<number> {
  let bytes = 0
  for (const disk of disks) {
    const mostBytes = firstPassBytes([disk], state)
    bytes += mostBytes < SMALL_BYTES ? mostBytes : Math.min(mostBytes, await count(qemu, disk, state))
  }
  return bytes
}

async function count(qemu: QemuProcess, disk: DiskStatus, since: string): Promise<number> {
  let bytes = 0
  await using opened = await openChangedDisks(qemu, [disk], { since, name: `${COUNT_PREFIX}${randomUUID()}`, signal: qemu.qmp.closed })
  for (const { ranges } of opened) for await (const { isZero, lengthBytes } of ranges()) if (!isZero) bytes += lengthBytes
  return bytes
}
