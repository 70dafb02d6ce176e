// Whether a catch-up can build on the disks of a copy, and what takes their place if it cannot.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { createDisks, growDisks } from '../../disks/disk-images.js'
import { type Lineage, readLineage } from '../../disks/lineage.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { hasBase } from '../../qemu/durable-definition.js'
import { isSameStamp, stampOf } from '../../qemu/file-content.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { sizeOfDisk } from '../../qemu/recorded-settings.js'
import { type CopyRecord, writeCopyRecord } from '../primary/copy-record.js'

/** Whether the files are untouched since their own QEMU has flushed them and handed its guest over as `state`. */
export async function isAsLeft(files: MachineFiles, state: string | undefined): Promise<boolean> {
  const [mark, paths] = await Promise.all([files.readMark(), files.definedDisks()])
  if (state === undefined || mark?.state !== state || mark.stamps?.length !== paths.length) return false
  const stamps = await Promise.all(paths.map((path) => stampOf(path).catch(() => undefined)))
  return stamps.every((stamp, index) => isSameStamp(stamp, mark.stamps?.[index]))
}

/** Whether the files are the disks of this very machine, with the sizes of its definition. */
export async function hasLayoutOf(files: MachineFiles, definition: MachineDefinition, { identity }: Lineage): Promise<boolean> {
  const paths = files.disksOf(definition)
  const [sizes, defined, lineage] = await Promise.all([Promise.all(paths.map(sizeOfDisk)), files.definedDisks(), readLineage(files)])
  return String(defined) === String(paths) && definition.disks.every(({ size }, at) => size === sizes[at]) && lineage?.identity === identity
}

/** Makes a copy that is not whole, with disks of the right sizes. No process may have the files open. */
export async function beginEmptyCopy(files: MachineFiles, record: CopyRecord, definition: MachineDefinition): Promise<void> {
  const paths = files.disksOf(definition)
  await files.create()
  await writeCopyRecord(files, record)
  await files.writeMark({ disks: 'copy', isArriving: true })
  await rm(join(files.directory, 'kept.journal'), { force: true })
  // Other disks stay, since each block that they have right spares its bytes.
  for (const path of files.presentDisks())
    if ((await sizeOfDisk(path)) > (definition.disks[paths.indexOf(path)]?.size ?? 0) || (await hasBase(path))) await files.removeDisk(path)
  await createDisks(files, definition, true)
  await growDisks(files, definition)
}
