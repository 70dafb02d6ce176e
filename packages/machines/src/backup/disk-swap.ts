// Restored disks are written beside a machine's directory, and take the place of its disks only when they are whole. A mark is the one
// durable step: before it the former disks count, and from then on nothing boots until all restored files are in place.
import { existsSync } from 'node:fs'
import { readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { syncDirectory } from '@dwcp/base'
import { MachineFiles } from '../qemu/machine-files.js'
import { hasSoleAdditions, saveDisk } from '../qemu/saved-disks.js'

/** What the name of the directory ends with in which a machine is restored in place. */
export const RESTORING = '.restoring'
/** These describe the former disks. */
const OUTDATED = ['bases.json', 'kept.json', 'kept.journal']

/** Where the disks are written that are to replace those of `files`. */
export const stageOf = (files: MachineFiles): MachineFiles => new MachineFiles(files.directory + RESTORING)

/** Gives a machine the files of its stage, which must be whole and synced. @returns what its user has to know */
export async function swapDisks(files: MachineFiles): Promise<readonly string[]> {
  await files.create()
  await files.writeMark({ disks: 'copy', isRestored: true })
  return settleSwap(files)
}

/** Finishes a swap that has begun, and deletes the stage. After a crash it goes on where it was. */
export async function settleSwap(files: MachineFiles): Promise<readonly string[]> {
  const notes: string[] = []
  const stage = stageOf(files)
  if ((await files.readMark())?.isRestored) {
    const names = await readdir(stage.directory)
    // A disk that the archive lacks would be of another moment, but its data may be older than the archive. So may those of snapshots that
    // QEMU has taken. The former record says which disks the machine has.
    if (names.includes('machine.json')) {
      const { definition, id } = await stage.readRecord()
      const restored = files.disksOf(definition)
      for (const path of await files.definedDisks())
        if (!restored.includes(path) && existsSync(path))
          notes.push(await saveDisk(path, id, `${id} was restored from a time without ${basename(path)}`))
    }
    for (const path of files.presentDisks())
      if (names.includes(basename(path)) && (await hasSoleAdditions(path)))
        notes.push(await saveDisk(path, '', `a restore has replaced ${basename(path)}, which has snapshots or bitmaps of QEMU`))
    for (const name of OUTDATED) await rm(join(files.directory, name), { force: true })
    await syncDirectory(files.directory)
    for (const name of names) await rename(join(stage.directory, name), join(files.directory, name))
    for (const { directory } of [files, stage]) await syncDirectory(directory)
    await files.removeMark()
  }
  await rm(stage.directory, { recursive: true, force: true })
  return notes
}
