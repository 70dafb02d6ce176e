// The disks with which the QEMU of an arriving machine is started.
import { link, mkdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { syncDirectory } from '@dwcp/base'
import { createDisks } from '../../disks/disk-images.js'
import { type Lineage, readLineage, writeLineage } from '../../disks/lineage.js'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import { asideOf } from '../../replication/primary/linked-disks.js'
import { type SeedImage, seedImagesOf } from '../reuse/seed-image.js'

/** Where an old copy lies while disks begin from it. A node that starts deletes this directory. */
const oldCopyFolderOf = ({ directory }: MachineFiles): string => `${directory}.arriving`

/** Replaces what a directory holds of a machine by empty disks, or by links to those of this node's replica. */
export async function createForArrival(files: MachineFiles, record: MachineRecord, lineage?: Lineage, isLinked = false): Promise<void> {
  await files.remove()
  await files.create()
  // The marker file comes first, since a record without one says that its disks were lost.
  await files.writeMark({ disks: 'copy', isArriving: true })
  // After a failure the directory is removed, so no write may be under way then.
  const writes = await Promise.allSettled([files.writeRecord(record), ...(lineage ? [writeLineage(files, lineage)] : [])])
  for (const write of writes) if (write.status === 'rejected') throw write.reason
  if (!isLinked) return createDisks(files, record.definition, true)
  for (const path of files.disksOf(record.definition)) await link(join(asideOf(files).directory, basename(path)), path)
  await syncDirectory(files.directory)
}

/** Whether a directory has a copy of the disks that arrive. Those of another machine with that name are not its own. */
export async function hasCopyOf(files: MachineFiles, { identity }: Lineage): Promise<boolean> {
  return files.hasDisks && (await readLineage(files).catch(() => undefined))?.identity === identity
}

/** Moves an old copy out of the way, so that the disks which replace it can begin from it. */
export async function setOldCopyAside(files: MachineFiles): Promise<void> {
  await removeOldCopy(files)
  await mkdir(oldCopyFolderOf(files), { mode: 0o700 })
  for (const path of files.presentDisks())
    if (!(await files.isIrreplaceable(path))) await rename(path, join(oldCopyFolderOf(files), basename(path)))
}

export function removeOldCopy(files: MachineFiles): Promise<void> {
  return rm(oldCopyFolderOf(files), { recursive: true, force: true })
}

/** Lists the seed images of each disk. A replica that is behind is newer than an old copy. */
export async function seedImagesFor(
  files: MachineFiles,
  { definition }: MachineRecord,
  lineage: Lineage,
): Promise<(readonly SeedImage[])[]> {
  const aside = asideOf(files)
  const folders = [...((await hasCopyOf(aside, lineage)) ? [aside.directory] : []), oldCopyFolderOf(files)]
  const copiesOf = (path: string): string[] => folders.map((folder) => join(folder, basename(path)))
  return files.disksOf(definition).map((path, index) => seedImagesOf(definition, index, copiesOf(path)))
}
