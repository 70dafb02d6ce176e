// A bitmap marks a trim as a write, so only the image's own tables tell how much room the writes since a state take.
import { randomUUID } from 'node:crypto'
import { exportDisk, openExport } from '../own-server.js'
import type { QemuProcess } from '../qemu-process.js'
import { hasData } from '../stream/nbd-client.js'
import { COUNT_PREFIX, type DiskStatus, firstPassBytes, granularityFor } from './disk-bitmaps.js'

/** Reading or reserving a shorter part costs less than asking whether it holds data. */
export const TRIMMED_BYTES: number = 256 << 10
/** Less than this is not worth counting closely. */
const SMALL_BYTES = 8 << 20

/** How much data the disks hold where they were written since a state. */
export async function dataBytesSince(qemu: QemuProcess, disks: readonly DiskStatus[], state: string): Promise<number> {
  let bytes = 0
  for (const disk of disks) {
    const mostBytes = firstPassBytes([disk], state)
    bytes += mostBytes < SMALL_BYTES ? mostBytes : Math.min(mostBytes, await count(qemu, disk, state))
  }
  return bytes
}

async function count(qemu: QemuProcess, { node, sizeBytes }: DiskStatus, state: string): Promise<number> {
  const { qmp } = qemu
  // QEMU exports only a bitmap that does not record.
  const name = `${COUNT_PREFIX}${randomUUID()}`
  await qmp.call('block-dirty-bitmap-add', { node, name, granularity: granularityFor(sizeBytes), disabled: true })
  try {
    await qmp.call('block-dirty-bitmap-merge', { node, target: name, bitmaps: [state] })
    await using _export = await exportDisk(qemu, { id: name, node, bitmaps: [name] })
    using written = await openExport(qemu, name, qmp.closed, `qemu:dirty-bitmap:${name}`)
    using allocation = await openExport(qemu, name, qmp.closed)
    let bytes = 0
    for await (const part of written.parts({ offsetBytes: 0, lengthBytes: sizeBytes }, true)) {
      if ((part.flags & 1) === 0) continue
      if (part.lengthBytes < TRIMMED_BYTES) bytes += part.lengthBytes
      else for await (const { flags, lengthBytes } of allocation.parts(part)) if (hasData(flags)) bytes += lengthBytes
    }
    return bytes
  } finally {
    await qmp.call('block-dirty-bitmap-remove', { node, name })
  }
}
