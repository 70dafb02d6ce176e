// Restored disks are written beside a machine's directory, and take the place of its disks only when they are whole. A mark is the one
// durable step: before it the former disks count, and from then on nothing boots until all restored files are in place.
import { readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '@dwcp/base'
import { MachineFiles } from '../machine-files.js'

/** What the name of the directory ends with in which a machine is restored in place. */
export const RESTORING = '.restoring'
/** These describe the former disks. */
const OUTDATED = ['bases.json', 'kept.json', 'kept.journal']

/** Where the disks are written that are to replace those of `files`. */
export const stageOf = (files: MachineFiles): MachineFiles => new MachineFiles(files.directory + RESTORING)

/** Gives a machine the files of its stage, which must be whole and synced. */
export async function swapDisks(files: MachineFiles): Promise<void> {
  await files.create()
  await files.writeMark({ disks: 'copy', isRestored: true })
  await settleSwap(files)
}

/** Finishes a swap that has begun, and deletes the stage. After a crash it goes on where it was. */
export async function settleSwap(files: MachineFiles): Promise<void> {
  const stage = stageOf(files)
  if ((await files.readMark())?.isRestored) {
    const names = await readdir(stage.directory)
    // A disk that the machine has got since the backup would be of another moment. The former record says which those are.
    if (names.includes('machine.json')) {
      const restored = files.disksOf((await stage.readRecord()).definition)
      for (const path of await files.definedDisks()) if (!restored.includes(path)) await rm(path, { force: true })
    }
    for (const name of OUTDATED) await rm(join(files.directory, name), { force: true })
    await syncDirectory(files.directory)
    for (const name of names) await rename(join(stage.directory, name), join(files.directory, name))
    for (const { directory } of [files, stage]) await syncDirectory(directory)
    await files.removeMark()
  }
  await rm(stage.directory, { recursive: true, force: true })
}
