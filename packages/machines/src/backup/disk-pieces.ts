import type { Socket } from 'node:net'
import { PIPED_PAGES } from '@dwcp/base/moves'
import { nbdSource } from '@dwcp/native-rdma/internal/pipe'
import type { ChangedRange } from '../disks/changed-ranges.js'
import type { DiskRange, NbdClient } from '../qemu/stream/nbd-client.js'
import { addPages, PIECE_BYTES, type Piece, type Pieces } from './archive-format.js'

interface ReadOptions {
  /** Whether something lies below the pieces, so that zeros must be said too. */
  readonly keepsZeros: boolean
  /** The connections of a pipe. If they are given, whole pages are left to that. */
  readonly sockets?: readonly Socket[] | undefined
}

/** qcow2 takes room in clusters, so shorter runs of zeros are not worth telling apart. */
const ZEROS = Buffer.alloc(64 << 10)

/** Reads ranges of a disk in batches. Those of zeros come in pieces of any length. A batch is valid until the next one is asked for. */
export async function* readPieces(client: NbdClient, changed: AsyncIterable<ChangedRange>, options: ReadOptions): AsyncGenerator<Pieces> {
  const { keepsZeros, sockets } = options
  const buffer = Buffer.allocUnsafeSlow(PIECE_BYTES)
  let ranges: DiskRange[] = []
  let filledBytes = 0
  const pages: number[] = []
  const pipedBatch = (): Pieces => ({ source: nbdSource(sockets ?? []), pages: Uint32Array.from(pages.splice(0)), keepsZeros })
  const readBatch = async (): Promise<readonly Piece[]> => {
    await client.read(ranges, buffer)
    let at = 0
    const pieces = ranges.flatMap(({ lengthBytes, offsetBytes }) => {
      at += lengthBytes
      return splitAtZeros(offsetBytes, buffer.subarray(at - lengthBytes, at))
    })
    ranges = []
    filledBytes = 0
    return pieces.filter(({ bytes }) => keepsZeros || bytes !== undefined)
  }
  for await (const { isZero, ...part } of changed) {
    if (isZero && keepsZeros) yield [part]
    const end = part.offsetBytes + part.lengthBytes
    for (let position = part.offsetBytes; !isZero && position < end;) {
      // Pieces end at the same places in each archive, so that a delta finds them again.
      const lengthBytes = Math.min(end - position, PIECE_BYTES - (position % PIECE_BYTES))
      const range = { offsetBytes: position, lengthBytes }
      position += lengthBytes
      if (pages.length >= PIPED_PAGES) yield pipedBatch()
      if (sockets !== undefined && addPages(pages, range)) continue
      if (filledBytes + lengthBytes > PIECE_BYTES) yield await readBatch()
      ranges.push(range)
      filledBytes += lengthBytes
    }
  }
  if (pages.length > 0) yield pipedBatch()
  if (ranges.length > 0) yield await readBatch()
}

/** Cuts bytes into runs with content and runs of zeros. */
export function splitAtZeros(offsetBytes: number, bytes: Buffer): readonly Piece[] {
  const isZerosAt = (at: number): boolean => {
    const part = bytes.subarray(at, at + ZEROS.length)
    return part.equals(ZEROS.subarray(0, part.length))
  }
  const pieces: Piece[] = []
  for (let first = 0, end = 0; first < bytes.length; first = end) {
    const isZeros = isZerosAt(first)
    do end = Math.min(bytes.length, end + ZEROS.length)
    while (end < bytes.length && isZerosAt(end) === isZeros)
    pieces.push({ offsetBytes: offsetBytes + first, lengthBytes: end - first, ...(!isZeros && { bytes: bytes.subarray(first, end) }) })
  }
  return pieces
}
