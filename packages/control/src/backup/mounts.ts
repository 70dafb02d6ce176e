// A directory whose disk is not mounted can still be written to, on the disk underneath. So a node notes which mount each place was on.
import { hash } from 'node:crypto'
import { mkdir, rm, stat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { ignoring, readFileLimited, replaceFile } from '@dwcp/base'
import { backupError } from '../errors.js'

/**
 * Refuses a directory without backups if it has lost the mount that it had at this node's last backup there. One that was emptied, or whose
 * disk was exchanged, is still on a mount.
 *
 * @param work - The directory of the node in which the notes are kept.
 * @throws `ERR_CONTROL_BACKUP`
 */
export async function requireMounted(directory: string, work: string): Promise<void> {
  const { former, mount, note } = await mountsOf(directory, work)
  if (mount.length < former.length)
    throw backupError(
      `${former} is no longer mounted, so ${directory} has none of its backups: mount it. To write underneath it, delete ${note}`,
    )
}

/** Notes the mount of a directory that is about to get a backup. */
export async function noteMount(directory: string, work: string): Promise<void> {
  const { former, mount, note } = await mountsOf(directory, work)
  if (mount === former) return
  // Best effort: a backup is most wanted when the disk of its node is full.
  await (mount === ''
    ? rm(note)
    : mkdir(work, { recursive: true, mode: 0o700 }).then(() => replaceFile(note, (file) => file.writeFile(mount)))
  ).catch(() => undefined)
}

async function mountsOf(directory: string, work: string): Promise<Readonly<Record<'former' | 'mount' | 'note', string>>> {
  const note = join(work, `mount-${hash('sha256', directory).slice(0, 16)}`)
  const former = String((await readFileLimited(note, { maxBytes: 4096 }).catch(ignoring('ENOENT'))) ?? '')
  return { former, mount: await mountOf(resolve(directory)), note }
}

/** The longest beginning of the path that is on another device than its parent. It is empty on the root's device. */
async function mountOf(path: string): Promise<string> {
  const deviceOf = async (one: string): Promise<number | undefined> => (await stat(one).catch(() => undefined))?.dev
  for (let one = path; one !== dirname(one); one = dirname(one)) {
    const device = await deviceOf(one)
    if (device !== undefined && device !== (await deviceOf(dirname(one)))) return one
  }
  return ''
}
