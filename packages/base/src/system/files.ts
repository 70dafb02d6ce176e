import { mkdir, open, rename, symlink, writeFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { DwcpError } from '@dwcp/interface'
import { codeOf, ignoring, isSystemError } from '../error-text.js'
import { system } from './system.js'

/** The pauses between the attempts of a rename, about 1.3 s in all. Virus scanners and indexers hold a new file for less. */
export const RENAME_PAUSES_MS: readonly number[] = [10, 20, 40, 80, 160, 320, 640]
/** The codes with which Windows refuses a file that somebody has open. */
export const BUSY_CODES: readonly string[] = ['EPERM', 'EACCES', 'EBUSY']

/** Puts the names in a directory on stable storage. Only then does a new or renamed file survive a power failure under its name. */
export async function syncDirectory(path: string): Promise<void> {
  if (!system().syncsDirectories) return
  await requireSyncableFiles()
  const directory = await open(path, 'r')
  try {
    await directory.sync()
  } finally {
    await directory.close()
  }
}

/** The directories whose names this process has synced. Further ones are synced each time. */
const storedDirectories = new Set<string>()
const STORED_MAX = 1024

/**
 * Makes a directory and its missing parents, and puts their names on stable storage. Without that, a power failure may take all files in
 * them, however well those were synced. One that exists may be of a process that was killed before its sync, so each process syncs it once.
 *
 * @returns whether it is new
 */
export async function makeDirectory(path: string, mode = 0o777): Promise<boolean> {
  const first = await mkdir(path, { recursive: true, mode })
  for (let made = resolve(path); made !== dirname(made); made = dirname(made)) {
    const isNew = first !== undefined && made.length >= resolve(first).length
    if (!isNew && storedDirectories.has(made)) continue
    // A user may be allowed to write to a directory, and not to open it. One further up may be on a file system that has no syncs.
    await syncDirectory(dirname(made)).catch(ignoring('EACCES', 'EPERM', ...(isNew ? [] : ['EINVAL', 'ENOTSUP', 'EROFS'])))
    if (storedDirectories.size < STORED_MAX) storedDirectories.add(made)
  }
  return first !== undefined
}

/** Whether an error may only mean that somebody has the file open, or is deleting it. Windows reports both as a lack of permission. */
export function isFileBusy(error: unknown): boolean {
  return !system().replacesOpenFiles && isSystemError(error, ...BUSY_CODES)
}

/** Renames a file or a directory, and on Windows waits a moment for other processes to close it. The caller must have closed `to`. */
export async function renameOver(from: string, to: string): Promise<void> {
  for (const pauseMs of RENAME_PAUSES_MS) {
    try {
      return await rename(from, to)
    } catch (error) {
      if (!isFileBusy(error)) throw error
    }
    await setTimeout(pauseMs)
  }
  return rename(from, to)
}

/** Links to the absolute path of a directory. On Windows the link is a junction, which needs no privilege. */
export const linkDirectory = (target: string, path: string): Promise<void> => symlink(target, path, 'junction')

/** Makes `path` a command that runs a script of Node. On Windows that is a batch file, since scripts are not executable there. */
export function linkCommand(script: string, path: string): Promise<void> {
  return system().hasModes ? symlink(script, path) : writeFile(`${path}.cmd`, `@node "${script.replaceAll('%', '%%')}" %*\r\n`)
}

/** Yarn's Plug'n'Play puts its own file handles in the place of Node's, and those cannot sync. @throws `ERR_CORE_UNSUPPORTED` */
export async function requireSyncableFiles(): Promise<void> {
  if (process.versions['pnp'] === undefined) return
  const file = await open(process.execPath)
  try {
    await file.datasync()
  } catch (cause) {
    // An error of the system shows that the call has reached it.
    if (codeOf(cause) !== 'ERR_UNKNOWN') return
    const message = `files cannot be synced under Yarn's Plug'n'Play: put "nodeLinker: node-modules" into .yarnrc.yml, and install again`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { cause })
  } finally {
    await file.close()
  }
}
