import { mkdir, readdir } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { checkBoolean, checkNumber, checkObject, checkString, makeDirectory } from '@dwcp/base'
import { openSyncWriter } from '@dwcp/native-rdma/file'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import { type Disk, DiskThread } from './disk.js'
import { FileWal } from './file-wal.js'
import { type LastBatch, MOST_SEGMENT_BYTES, readSegments, segmentName } from './segment-files.js'
import { LEAST_SEGMENT_BYTES, SegmentWriter } from './segment-writer.js'
import { SnapshotFiles, snapshotName } from './snapshot-file.js'
import type { Wal, WalErrorCode } from './wal.js'

/** Options of a write-ahead log in files. */
export interface WalOptions {
  /** The size of a segment, which is allocated at once: at least 4,096 bytes. @defaultValue 16 MiB */
  readonly segmentBytes?: number
  /**
   * Saves 12 bytes for each write of a single entry. Versions that lack this option cannot read such a log, so leave it off where a
   * roll-back would open the directory. @defaultValue false
   */
  readonly shortRecords?: boolean
  /** Makes all changes to files. Tests replace it to let them fail. @defaultValue two threads */
  readonly disk?: Disk
}

const SEGMENT_BYTES = 16 << 20
const LOCKED: WalErrorCode = 'ERR_ACP_WAL_LOCKED'

/**
 * Opens the write-ahead log of many groups, in files of `directory`. The format is in docs/internals/wire/wal.md. Everything that waits
 * while one batch is written goes into the next one, with one fsync for all. An open log keeps the process alive.
 *
 * @throws `ERR_ACP_WAL_LOCKED`, and errors of the file system
 */
export async function openWal(directory: string, options: WalOptions = {}): Promise<Wal> {
  checkString('directory', directory)
  checkObject('options', options)
  const { segmentBytes = SEGMENT_BYTES, shortRecords = false, disk } = options
  checkBoolean('shortRecords', shortRecords)
  checkNumber('segmentBytes', segmentBytes, { min: LEAST_SEGMENT_BYTES, max: MOST_SEGMENT_BYTES })
  const created = await mkdir(directory, { recursive: true, mode: 0o700 })
  const lock = await lockDirectory(directory, LOCKED)
  // A second thread writes states and new segments, so that commits do not wait for megabytes of them.
  const [thread, aside] = disk ? [disk, disk] : [new DiskThread(openSyncWriter()), new DiskThread()]
  try {
    if (created !== undefined) await thread.run(parentsOf(resolve(directory), resolve(created)).map((parent) => ['syncDirectory', parent]))
    const names = await readdir(directory)
    const segments = numbersOf(names, '.wal')
    // The process that has made the directory may have been killed before that sync.
    if (created === undefined && segments.length === 0) await makeDirectory(directory)
    const { former, lastBatch, replay } = await readSegments(directory, segments)
    if (lastBatch) await settleEnd(join(directory, segmentName(former.number)), lastBatch, thread)
    const used = new Set([...replay.logs.values()].flatMap(({ snapshot }) => snapshot?.file ?? []))
    const files = numbersOf(names, '.snapshot')
    const unused = [...names.filter((name) => name.endsWith('.new')), ...files.filter((file) => !used.has(file)).map(snapshotName)]
    await thread.run(unused.map((name) => ['remove', join(directory, name)]))
    const writer = new SegmentWriter({ thread, aside }, directory, Math.ceil(segmentBytes), former)
    const { lastLog, logs, mayLackLogs } = replay
    const snapshots = new SnapshotFiles(aside, directory, Math.max(0, ...files, ...used))
    const found = { directory, logs, lastLog, mayLackLogs, firstSegment: segments[0] ?? 1, shortRecords }
    const wal = new FileWal({ thread, aside }, writer, snapshots, found, lock)
    await wal.begin()
    return wal
  } catch (error) {
    await Promise.all([thread.close(), aside.close()])
    await lock[Symbol.asyncDispose]()
    throw error
  }
}

/** The parents of all new directories from `first` to `last`. They must be synced, or a power loss can remove the new ones. */
function parentsOf(last: string, first: string): readonly string[] {
  const parents = [dirname(last)]
  for (let directory = last; directory !== first && directory !== dirname(directory); directory = dirname(directory)) {
    parents.push(dirname(dirname(directory)))
  }
  return parents
}

function numbersOf(names: readonly string[], ending: string): readonly number[] {
  return names.flatMap((name) => (/^\d{12}\./.test(name) && name.endsWith(ending) ? Number.parseInt(name, 10) : [])).sort((a, b) => a - b)
}

/**
 * Writes the last batch again and cuts off an incomplete one behind it. The last batch may exist only in the system's cache. After a failed
 * sync, the next sync would not write it to the disk.
 */
async function settleEnd(path: string, { atBytes, bytes }: LastBatch, disk: Disk): Promise<void> {
  const file = await disk.run([['open', path]])
  await disk.run([
    // This comes first, since it frees the space that the write needs on a file system that copies on write.
    ['truncate', file, atBytes + bytes.length],
    ['write', file, new Uint8Array(bytes), atBytes],
    ['sync', file],
    ['close', file],
  ])
}
