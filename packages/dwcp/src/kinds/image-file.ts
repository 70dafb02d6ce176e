import type { Hash } from 'node:crypto'
import { type FileHandle, statfs } from 'node:fs/promises'
import { isZeros, writeAll } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

/** The largest disk image. A node without machines keeps images too, and so cannot ask a driver. */
export const MAX_DISK_IMAGE_BYTES: number = 2 * 2 ** 40
/** An image must not fill the file system, since that would pause each guest and stop the node's part in its group. */
const SPARE_BYTES = 64 << 20
const LOOK_BYTES = 16 << 20

/** Writes the next piece of an image into a file of `directory`, and leaves a hole for zeros. @throws `ERR_CORE_NO_ROOM` */
export async function appendPiece(file: FileHandle, piece: Uint8Array, offset: number, directory: string): Promise<void> {
  const end = offset + piece.length
  if (isZeros(piece)) return file.truncate(end)
  if (Math.floor(offset / LOOK_BYTES) !== Math.floor(end / LOOK_BYTES)) {
    const { bavail, bsize } = await statfs(directory)
    if (bavail * bsize < piece.length + SPARE_BYTES)
      throw new DwcpError('ERR_CORE_NO_ROOM', `there is no room for more than ${offset} bytes of the image in ${directory}`)
  }
  await writeAll(file, piece, offset)
}

/** Writes a whole image into an empty file. @returns its length */
export async function writePieces(file: FileHandle, pieces: AsyncIterable<Uint8Array>, directory: string, hash?: Hash): Promise<number> {
  let offset = 0
  for await (const piece of pieces) {
    hash?.update(piece)
    await appendPiece(file, piece, offset, directory)
    offset += piece.length
  }
  return offset
}
