// A copy changes between a machine's directory and the one beside it by a single rename.
import { existsSync } from 'node:fs'
import { readdir, rename, rmdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { codeOf, syncDirectory } from '@dwcp/base'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { removeCopyRecord } from '../primary/copy-record.js'

export async function spaceOf(files: MachineFiles): Promise<number> {
  return (await Promise.all(files.presentDisks().map((path) => stat(path)))).reduce((sum, { blocks }) => sum + blocks * 512, 0)
}

export async function remove(files: MachineFiles): Promise<void> {
  if (!existsSync(files.directory)) return
  await removeCopyRecord(files)
  await files.remove()
}

/** Gives a directory the name of another. The files that a user has put into that one stay under the name. */
export async function replace(old: MachineFiles, next: MachineFiles): Promise<void> {
  await remove(old)
  const left = await readdir(old.directory).catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)))
  for (const name of left ?? []) {
    const path = join(next.directory, name)
    await rename(join(old.directory, name), existsSync(path) ? `${path}.${Date.now()}` : path)
  }
  if (left !== undefined) await rmdir(old.directory)
  await rename(next.directory, old.directory)
  await syncDirectory(dirname(old.directory))
}
