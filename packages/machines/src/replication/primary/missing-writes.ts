import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import { disposable } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import type { PageSource, PeerPipe } from '@dwcp/interface'
import { loadBlake3 } from '@dwcp/native-rdma/hash'
import { nbdSource } from '@dwcp/native-rdma/internal/pipe'
import { openChangedDisks } from '../../disks/changed-ranges.js'
import type { DiskStatus } from '../../disks/disk-bitmaps.js'
import { Hints } from '../../move/reuse/hints.js'
import { BLOCK_BYTES, joined } from '../../move/reuse/seed-image.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { exportDisk, openExport, openExportForPipe } from '../../qemu/own-server.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import { type DiskRange, diskRefusal, type NbdClient } from '../../qemu/stream/nbd-client.js'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import { type DiskWrite, MAX_WRITE_BYTES } from './changes.js'
import { BLOCK_HASH_BYTES, BLOCKS_AT_ONCE, type BlockHashes, type BlocksQuestion, dataRangesOf, readRange } from './disk-blocks.js'

/** Begins the names of the bitmaps and exports with which a replica catches up. */
export const CATCH_UP_PREFIX = 'dwcp-catch-up-'

/** Pages that a pipe is to read and send before the next read begins. */
interface PipedRead {
  readonly pipe: PeerPipe
  readonly disk: number
  readonly source: PageSource
  readonly pages: Uint32Array
}

type Reads = AsyncGenerator<readonly DiskWrite[] | PipedRead, void, undefined>

export interface MissingParts {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  readonly disks: readonly DiskStatus[]
  /** A bitmap that has all places in which the replica's copy may differ. Without one, the copies are compared. */
  readonly since: string | undefined
  readonly askHashes: (question: BlocksQuestion) => Promise<BlockHashes>
  /** Gives the pipe to the replica, if there can be one. */
  readonly pipe: () => Promise<PeerPipe | undefined>
  readonly signal: AbortSignal
}

const ZEROS = Buffer.alloc(BLOCK_BYTES)
/** A replica's QEMU takes less than 2 GiB in one request. */
const MAX_ZEROS_BYTES = 1 << 30
/** The guest's writes are held while a pipe reads, so it gets only 8 MiB at a time. */
const PIPED_PAGES = 2048

/**
 * Reads from a running guest's disks what a replica lacks, and yields the result of each read before it begins the next. The result mixes
 * moments. It becomes one moment if all writes of the guest from before the first read on are put between and after the reads.
 */
export async function* missingWrites(parts: MissingParts): Reads {
  for (const [index, disk] of parts.disks.entries()) {
    if (parts.since === undefined) yield* compared(parts, index, disk)
    else if (disk.writtenBytes.get(parts.since) !== 0) yield* written(parts, index, disk)
  }
}

async function* written({ qemu, signal, since }: MissingParts, disk: number, status: DiskStatus): Reads {
  await using opened = await openChangedDisks(qemu, [status], { since, name: `${CATCH_UP_PREFIX}${randomUUID()}`, signal })
  for (const { client, ranges } of opened)
    for await (const { isZero: isTrimmed, ...range } of ranges()) {
      // The zeros are one read, so none of the guest's writes may come between their pieces.
      if (isTrimmed) yield [...cut(range, MAX_ZEROS_BYTES)].map((piece) => ({ disk, ...piece }))
      else for (const piece of cut(range, MAX_WRITE_BYTES)) yield blocksOf(disk, piece, await readRange(client, piece)).map(thinned)
    }
}

function* cut({ lengthBytes, offsetBytes }: DiskRange, mostBytes: number): Generator<DiskRange> {
  for (let at = 0; at < lengthBytes; at += mostBytes)
    yield { offsetBytes: offsetBytes + at, lengthBytes: Math.min(mostBytes, lengthBytes - at) }
}

async function* compared(
  { askHashes, files, pipe: openPipe, qemu, signal }: MissingParts,
  disk: number,
  { node, sizeBytes }: DiskStatus,
): Reads {
  const name = `${CATCH_UP_PREFIX}${randomUUID()}`
  await using _export = await exportDisk(qemu, { id: name, node })
  using client = await openExport(qemu, name, signal)
  const sockets: Socket[] = []
  using _sockets = disposable(() => {
    for (const socket of sockets) socket.destroy()
  })
  const gathered: number[] = []
  const piped = async (pipe: PeerPipe): Promise<PipedRead> => {
    if (sockets.length === 0) sockets.push(...(await openExportForPipe(qemu, name, signal, pipe.threads)))
    return { pipe, disk, source: nbdSource(sockets, diskRefusal), pages: Uint32Array.from(gathered.splice(0)) }
  }
  for (let fromBytes = 0; fromBytes < sizeBytes;) {
    const data = await nextData(client, fromBytes, sizeBytes)
    const { endBytes, hashes, offsets, takesRuns } = await askHashes({ disk, fromBytes, data })
    const blake3 = await loadBlake3()
    const isOutside = (offset: number): boolean => offset < fromBytes || offset >= endBytes || offset % BLOCK_BYTES !== 0
    if (endBytes <= fromBytes || endBytes > sizeBytes || offsets.some(isOutside)) throw protocolError('a replica describes other blocks')
    const theirs = new Map(
      offsets.map((offset, index) => [offset, hashes.subarray(index * BLOCK_HASH_BYTES, (index + 1) * BLOCK_HASH_BYTES)]),
    )
    const differing = async (range: DiskRange): Promise<readonly DiskWrite[]> => {
      const bytes = await readRange(client, range)
      await Hints.of(files, disk).recordBytes(range.offsetBytes, bytes)
      return blocksOf(disk, range, bytes).flatMap((block) => {
        const their = theirs.get(block.offsetBytes)
        theirs.delete(block.offsetBytes)
        const isSame = their === undefined ? isZero(block.bytes) : Buffer.compare(their, blake3.digest(block.bytes)) === 0
        return isSame ? [] : [thinned(block)]
      })
    }
    const isLacking = ({ lengthBytes, offsetBytes }: DiskRange): boolean => {
      for (let at = 0; at < lengthBytes; at += BLOCK_BYTES) if (theirs.has(offsetBytes + at)) return false
      return lengthBytes % PAGE_BYTES === 0
    }
    const pipe = takesRuns ? await openPipe() : undefined
    for await (const range of dataRangesOf(client, fromBytes, endBytes)) {
      if (pipe === undefined || !isLacking(range)) yield await differing(range)
      else for (let at = 0; at < range.lengthBytes; at += PAGE_BYTES) gathered.push((range.offsetBytes + at) / PAGE_BYTES)
      if (pipe !== undefined && gathered.length >= PIPED_PAGES) yield await piped(pipe)
    }
    if (pipe !== undefined && gathered.length > 0) yield await piped(pipe)
    // These held no data here a moment ago, but the guest may have written to them since.
    for (const offsetBytes of [...theirs.keys()])
      yield await differing({ offsetBytes, lengthBytes: Math.min(BLOCK_BYTES, sizeBytes - offsetBytes) })
    fromBytes = endBytes
  }
}

/** The parts with data from a place on, as many as one answer can describe. */
async function nextData(client: NbdClient, fromBytes: number, sizeBytes: number): Promise<readonly DiskRange[]> {
  const ranges: DiskRange[] = []
  let dataBytes = 0
  for await (const range of dataRangesOf(client, fromBytes, sizeBytes)) {
    dataBytes += range.lengthBytes
    if (dataBytes > BLOCKS_AT_ONCE * BLOCK_BYTES) break
    ranges.push(range)
  }
  return joined(ranges)
}

function blocksOf(disk: number, { offsetBytes }: DiskRange, all: Buffer): readonly Required<DiskWrite>[] {
  return Array.from({ length: Math.ceil(all.length / BLOCK_BYTES) }, (_, index) => {
    const bytes = all.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES)
    return { disk, offsetBytes: offsetBytes + index * BLOCK_BYTES, lengthBytes: bytes.length, bytes }
  })
}

const isZero = (bytes: Uint8Array): boolean => ZEROS.subarray(0, bytes.length).equals(bytes)
const thinned = ({ bytes, ...range }: Required<DiskWrite>): DiskWrite => (isZero(bytes) ? range : { ...range, bytes })
