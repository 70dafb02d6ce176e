import { lstat, mkdir, readdir, realpath, rm, rmdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { disposeOnError, ignoring, system } from '@dwcp/base'
import { amstError } from '../errors.js'
import { openTransferJournal, type TransferJournal } from '../storage/transfer-journal.js'
import { FileLocks } from './file-locks.js'
import { STAGING_NAME, stagingNameOf } from './names.js'

/**
 * The folder of incomplete files, on the same file system as their target. It is deleted when it is closed, unless it still has files to
 * resume.
 */
export interface Staging extends AsyncDisposable {
  readonly directory: string
  readonly journal: TransferJournal
  readonly locks: FileLocks
  /** Returns a name for a file that cannot be resumed. */
  once(): string
}

const JOURNAL = 'journal'
const ONCE = 'once-'
/** The names of files that a later run may continue. */
const RESUMED = /^[0-9a-f]{40}/
const RETENTION_MS = 7 * 86_400_000
const OTHERS_MAY_WRITE = 0o022

/**
 * Opens `.dwcp/<name>` in a directory, for this process alone. If another user owns `.dwcp`, it opens `.dwcp-<user>/<name>`.
 *
 * @throws `ERR_AMST_LOCKED` if another process uses it; `ERR_AMST_PATH` if both folders belong to other users.
 */
export async function openStaging(root: string, name: string): Promise<Staging> {
  const above = await ownFolder(await realpath(root))
  const directory = join(above, name)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const journal = await openTransferJournal(join(directory, JOURNAL), { retentionMs: RETENTION_MS })
  await disposeOnError(journal, () => clear(directory))
  let count = 0
  return {
    directory,
    journal,
    locks: new FileLocks(),
    once() {
      count += 1
      return `${ONCE}${count}`
    },
    async [Symbol.asyncDispose]() {
      await journal[Symbol.asyncDispose]()
      if ((await readdir(directory)).some((left) => left !== JOURNAL)) return
      await rm(directory, { recursive: true, force: true })
      // This fails, as it should, if another process still uses its own folder there.
      await rmdir(above).catch(() => undefined)
    },
  }
}

/** Chooses the folder. Other users may have created either one in a shared directory, so it is used only if nobody else can write to it. */
async function ownFolder(root: string): Promise<string> {
  const shared = join(root, STAGING_NAME.toString())
  const own = join(root, stagingNameOf(process.geteuid?.() ?? 0))
  // If an interrupted run has used this user's own folder, it is used again to continue its files.
  const folders = (await isOurs(own)) ? [own] : [shared, own]
  for (const folder of folders) {
    await mkdir(folder, { mode: 0o700 }).catch(ignoring('EEXIST'))
    // Checked after it exists: nobody else can take it over from then on.
    if (await isOurs(folder)) return folder
  }
  throw amstError('ERR_AMST_PATH', `neither ${shared} nor ${own} is a directory of this user alone: remove one of them`)
}

async function isOurs(folder: string): Promise<boolean> {
  const found = await lstat(folder).catch(() => undefined)
  if (!found?.isDirectory()) return false
  // On Windows the folder has the access list of the served directory, which Node cannot read.
  return !system().hasModes || (found.uid === process.geteuid?.() && (found.mode & OTHERS_MAY_WRITE) === 0)
}

async function clear(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (name === JOURNAL) continue
    const path = join(directory, name)
    if (!RESUMED.test(name) || Date.now() - (await stat(path)).mtimeMs > RETENTION_MS) await rm(path, { force: true })
  }
}
