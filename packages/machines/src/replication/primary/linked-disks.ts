// A machine that moves to its replica opens the very files of that copy, through hard links in its own directory. Its QEMU leaves them alone
// until the guest starts, so the copy remains a replica as any other, and an arrival that fails only has links to remove.
import { createHash } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { MachineFiles } from '../../qemu/machine-files.js'
import { readCopyRecord } from './copy-record.js'

/** The copy of a replica, as a machine that arrives uses it. */
export interface ReplicaDisks {
  /** Whether the owner keeps this copy current, by one of the links that its manifest lists. */
  isCurrent(links: string): Promise<boolean>
  /** Puts all writes so far into the files. */
  settle(): Promise<void>
  /** Does the same as `settle`, once the copy has each write of the guest that has stopped in the move with the digest `state`. */
  finish(state: string, signal: AbortSignal): Promise<void>
  /** Resolves when only the machine's QEMU has the files open. */
  close(): Promise<void>
}

/** The directory beside a machine's own, to which another owner writes. */
export const asideOf = ({ directory }: MachineFiles): MachineFiles => new MachineFiles(`${directory}.kept`)

/** Names a link between an owner and a replica, without giving its token away. */
export const linkName = (token: string): string => createHash('sha256').update(token).digest('hex').slice(0, 16)

/** Removes a machine's directory if its disks are only such links. No QEMU may have them open. @returns whether it has */
export async function removeLinks(files: MachineFiles): Promise<boolean> {
  const aside = asideOf(files)
  const inodesOf = (each: MachineFiles): Promise<bigint[]> =>
    Promise.all(each.presentDisks().map(async (path) => (await stat(path, { bigint: true })).ino))
  if ((await readCopyRecord(aside)) === undefined || (await readCopyRecord(files)) !== undefined) return false
  const [own, kept] = await Promise.all([inodesOf(files), inodesOf(aside)])
  if (own.length === 0 || !own.every((inode) => kept.includes(inode))) return false
  await files.remove()
  return true
}
