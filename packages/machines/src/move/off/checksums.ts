// The checksums of a durable machine's disks while it is off. They are in a file of their own, which older versions ignore.
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { isSystemError, replaceFile } from '@dwcp/base'
import type { CopyCheck, CopyVerdict, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { digestOfBytes, digestOfContent } from '../../disks/disk-digests.js'
import { readLineage } from '../../disks/lineage.js'
import { machineError } from '../../errors.js'
import { type FileStamp, isSameStamp, stampOf } from '../../qemu/file-content.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { MachineSite } from '../../qemu/machine-site.js'
import { readCopyRecord } from '../../replication/primary/copy-record.js'
import { whyCorrupt } from '../../replication/primary/disk-check.js'

interface Sums {
  readonly stamp: FileStamp
  readonly bytes: string
  readonly content?: string | undefined
}

interface Checksums {
  /** Names the period in which the machine is off, and for which these checksums hold. */
  readonly rest: string
  /** The checksums of each disk, as it was when it was last found sound. */
  readonly disks: readonly Sums[]
  readonly damage?: string | undefined
}

const FILE = 'checksums.json'
const DiskSums = v.object({
  stamp: v.object({ written: v.string(), inode: v.string() }),
  bytes: v.string(),
  content: v.optional(v.string()),
})
const Content = v.object({ rest: v.string(), disks: v.array(DiskSums), damage: v.optional(v.string()) })
const Stored = v.pipe(v.string(), v.parseJson(), Content)

/** Returns undefined unless the file is about the period in which the machine is off now. */
export async function readChecksums(files: MachineFiles): Promise<Checksums | undefined> {
  const text = await files.readText(FILE).catch((error: unknown) => (isSystemError(error, 'ENOENT') ? undefined : Promise.reject(error)))
  const stored = v.safeParse(Stored, text)
  return stored.success && stored.output.rest === (await offPeriodOf(files)) ? stored.output : undefined
}

/** One digest of the content of all disks, by which copies are compared. */
export function contentOf({ disks }: Checksums): string | undefined {
  const digests = disks.map(({ content }) => content)
  return digests.length === 0 || digests.includes(undefined) ? undefined : hash('sha256', digests.join(), 'hex').slice(0, 32)
}

/** Checks disks against their checksums, or takes the first ones. @throws `ERR_MACHINE_STATE` if the disks are in use */
export async function verifyWhileOff(site: MachineSite, id: WorkloadId, check: CopyCheck): Promise<CopyVerdict> {
  const files = site.filesOf(id)
  const scan = async () => {
    const paths = await files.definedDisks()
    const stamps = await Promise.all(
      paths.map((path) => stampOf(path).catch((error: unknown) => (isSystemError(error, 'ENOENT') ? undefined : Promise.reject(error)))),
    )
    const rest = (await readCopyRecord(files)) === undefined ? await offPeriodOf(files) : undefined
    if (rest === undefined || site.isInUse(id)) throw machineError('ERR_MACHINE_STATE', 'its disks are in use, or their record is gone')
    return { paths, stamps, rest }
  }
  // A start is refused if its check fails, so it is not checked unless the disks have changed or were found bad.
  if (check.depth === 'files' && check.isOrdered && !(await isTouched(files))) return {}
  const before = await scan()
  const previous = await readChecksums(files)
  // Only a reading of all bytes can say that damage is over.
  if (check.depth === 'files' && !check.isOrdered && previous?.damage !== undefined) return { fault: previous.damage }
  const disks: Sums[] = []
  let damage: string | undefined
  for (const [index, path] of before.paths.entries()) {
    const stamp = before.stamps[index]
    // The store reports a missing file by itself, for as long as it is missing.
    if (stamp === undefined) return { fault: `${path} is gone` }
    const sums = previous?.disks[index]
    const found =
      check.depth === 'bytes' || previous?.damage !== undefined
        ? await verifyDisk(path, stamp, sums, check)
        : await scanDisk(path, stamp, sums, check)
    if (typeof found === 'string') damage ??= found
    else if (found !== undefined) disks.push(found)
  }
  if (!isDeepStrictEqual(before, await scan())) throw machineError('ERR_MACHINE_STATE', 'its disks have changed while they were read')
  const isWhole = damage === undefined && disks.length === before.paths.length
  const next = { rest: before.rest, disks: isWhole ? disks : (previous?.disks ?? []), ...(damage !== undefined && { damage }) }
  if ((isWhole || damage !== undefined) && JSON.stringify(next) !== JSON.stringify(previous))
    await replaceFile(join(files.directory, FILE), (file) => file.writeFile(JSON.stringify(next)))
  return { fault: damage, verifiedMs: isWhole && check.depth === 'bytes' ? Date.now() : undefined }
}

/** Whether the disks have checksums, and have been found bad or have changed since. */
async function isTouched(files: MachineFiles): Promise<boolean> {
  const previous = await readChecksums(files)
  if (previous === undefined) return false
  const stamps = await Promise.all((await files.definedDisks()).map((path) => stampOf(path).catch(() => undefined)))
  const isSame = ({ stamp }: Sums, index: number): boolean => stamps[index] !== undefined && isSameStamp(stamp, stamps[index])
  return previous.damage !== undefined || !previous.disks.every(isSame)
}

/**
 * Names one period in which the machine is off. In each version, a boot changes the run, and a move or a restore changes the lineage or the
 * run.
 */
async function offPeriodOf(files: MachineFiles): Promise<string | undefined> {
  const [record, lineage, mark] = await Promise.all([files.readRecord().catch(() => undefined), readLineage(files), files.readMark()])
  if (record === undefined || mark?.isArriving) return undefined
  return JSON.stringify([record.run, lineage?.identity, lineage?.generation, mark?.disks, mark?.state])
}

/** Reads only a file that somebody has touched: all of it before a start, and otherwise the tables of one that has become shorter. */
async function scanDisk(path: string, stamp: FileStamp, sums: Sums | undefined, check: CopyCheck): Promise<Sums | string | undefined> {
  if (sums === undefined || isSameStamp(sums.stamp, stamp)) return sums
  if (check.isOrdered) return verifyDisk(path, stamp, sums, check)
  const sizeOf = ({ written }: FileStamp): number => Number.parseInt(written, 10)
  return (sizeOf(stamp) < sizeOf(sums.stamp) ? await whyCorrupt(path) : undefined) ?? sums
}

/** @returns the checksums of a disk that is right, or else what is wrong with it */
async function verifyDisk(path: string, stamp: FileStamp, sums: Sums | undefined, check: CopyCheck): Promise<Sums | string> {
  try {
    const bytes = await digestOfBytes(path, check)
    if (bytes === sums?.bytes) return { ...sums, stamp }
    const changed = `${path} has changed while the machine was off`
    if (stamp.written === sums?.stamp.written) return changed
    const corrupt = await whyCorrupt(path)
    if (corrupt !== undefined) return corrupt
    // A snapshot, a bitmap or a larger size changes the file, and not what the guest reads.
    const content = await digestOfContent(path, check)
    if (content === null) return `${path} cannot be opened as an image`
    const isChanged = content !== undefined && sums?.content !== undefined && content !== sums.content
    return isChanged ? changed : { stamp, bytes, content }
  } catch (error) {
    if (isSystemError(error, 'EIO')) return `${path} cannot be read`
    throw error
  }
}
