import { PAGE_BYTES } from '@dwcp/base/moves'
import { type ArchiveReader, type Batch, PIECE_BYTES, type Piece } from './archive-format.js'
import { type Extent, readExtent, type SnapshotContent } from './snapshot-content.js'

const ZEROS = Buffer.alloc(PIECE_BYTES)

/**
 * Yields what the disks of an archive have that differs from a snapshot, and verifies the archive. That is whole, or has the changes since
 * this very snapshot. So a node that no longer knows what its guest has written sends all, and only the changes are stored.
 *
 * @param parent - Is used up.
 */
export async function* changesOver(parent: SnapshotContent, archive: ArchiveReader): AsyncGenerator<Batch, void, undefined> {
  const { disks, since } = archive.head
  for await (const { disk, piece } of archive.diskPieces()) {
    const { base, name = '' } = disks[disk] ?? {}
    const pieces: Piece[] = []
    for (const former of parent.within(name, piece)) {
      const { lengthBytes, offsetBytes } = former
      const bytes = piece.bytes?.subarray(offsetBytes - piece.offsetBytes).subarray(0, lengthBytes)
      const part = { offsetBytes, lengthBytes, ...(bytes && { bytes }) }
      // A later pass over a running guest's disk may take back what an earlier one has stored.
      const isUnknown = former.isSettled === true || (former.isUnwritten === true && base !== undefined)
      pieces.push(...(isUnknown ? [part] : await differing(part, former)))
    }
    parent.put(name, { offsetBytes: piece.offsetBytes, lengthBytes: piece.lengthBytes, isSettled: true })
    yield { disk, pieces }
  }
  await archive.finish()
  if (since !== undefined) return
  for (const { disk, extents } of parent.extents(disks, ({ isSettled, isUnwritten }) => !isSettled && !isUnwritten))
    yield { disk, pieces: extents.map(({ lengthBytes, offsetBytes }) => ({ offsetBytes, lengthBytes, isUnwritten: true })) }
}

/** The runs of pages in which a piece differs from the extent in its place. */
async function differing(piece: Piece, former: Extent): Promise<readonly Piece[]> {
  const { bytes, lengthBytes, offsetBytes } = piece
  if (bytes === undefined) return former.file === undefined ? [] : [piece]
  const old = (await readExtent(former)).bytes ?? ZEROS
  const isSameAt = (at: number): boolean => {
    const end = Math.min(lengthBytes, at + PAGE_BYTES)
    return Buffer.compare(bytes.subarray(at, end), old.subarray(at, end)) === 0
  }
  const runs: Piece[] = []
  for (let first = 0, end = 0; first < lengthBytes; first = end + PAGE_BYTES) {
    for (end = first; end < lengthBytes && !isSameAt(end);) end += PAGE_BYTES
    const run = bytes.subarray(first, end)
    if (run.length > 0) runs.push({ offsetBytes: offsetBytes + first, lengthBytes: run.length, bytes: run })
  }
  return runs
}
