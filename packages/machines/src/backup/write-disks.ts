import { PAGE_BYTES } from '@dwcp/base/moves'
import type { ArchiveRestoreOptions } from '@dwcp/interface'
import { hasFileHashes, nbdSink } from '@dwcp/native-rdma/internal/pipe'
import type { DiskRoom } from '../disks/disk-room.js'
import { type ServedImage, serveImage } from '../disks/image-server.js'
import { machineError } from '../errors.js'
import { type DiskRange, hasData, type NbdClient } from '../qemu/stream/nbd-client.js'
import { ARCHIVE_THREADS, copyPieces, type PipedPieces, pipeRefusal } from './archive-file.js'
import { type ArchivedDisk, type ArchiveHead, type ArchiveReader, PIECE_BYTES, type Piece } from './archive-format.js'

/** Writes the disks of an archive and flushes them. A trial reads each piece back. */
export async function writeDisks(
  archive: ArchiveReader,
  pathOf: (disk: ArchivedDisk) => string,
  room: DiskRoom,
  { isTrial = false, signal }: ArchiveRestoreOptions,
): Promise<ArchiveHead> {
  const images: ServedImage[] = []
  const writers: PieceWriter[] = []
  const isPiped = !isTrial && hasFileHashes()
  const writePiped = async (disk: number, pieces: PipedPieces): Promise<void> => {
    await writers[disk]?.settle()
    await room.take(pieces.pages.length * PAGE_BYTES)
    await copyPieces(pieces, nbdSink(images[disk]?.sockets ?? [], archive.head.disks[disk]?.sizeBytes ?? 0, pipeRefusal), signal)
  }
  try {
    for (const disk of archive.head.disks) {
      const image = await serveImage(pathOf(disk), 'write', { threads: isPiped ? ARCHIVE_THREADS : 0, signal })
      images.push(image)
      writers.push(new PieceWriter(image.client, disk.name, isTrial))
    }
    for await (const { disk, piece } of archive.diskPieces(isPiped ? writePiped : undefined)) {
      await room.take(piece.bytes?.length ?? 0)
      await writers[disk]?.write(piece)
    }
    await archive.finish()
    for (const writer of writers) await writer.settle()
    for (const { client } of images) await client.flush()
    return archive.head
  } finally {
    for (const image of images) await image[Symbol.asyncDispose]()
  }
}

/** Writes pieces to one disk. It joins neighbouring zeros, of which an archive has a record for each MiB. */
class PieceWriter {
  readonly #client: NbdClient
  readonly #name: string
  /** Where a trial reads back. */
  readonly #found: Buffer | undefined
  #zeros: DiskRange = { offsetBytes: 0, lengthBytes: 0 }

  constructor(client: NbdClient, name: string, isTrial: boolean) {
    this.#client = client
    this.#name = name
    this.#found = isTrial ? Buffer.allocUnsafeSlow(PIECE_BYTES) : undefined
  }

  async write(piece: Piece): Promise<void> {
    const { lengthBytes, offsetBytes } = this.#zeros
    if (piece.bytes === undefined && piece.offsetBytes === offsetBytes + lengthBytes) {
      this.#zeros = { offsetBytes, lengthBytes: lengthBytes + piece.lengthBytes }
      return
    }
    await this.settle()
    if (piece.bytes === undefined) this.#zeros = piece
    else await this.#client.write([piece]).then(() => this.#readBack(piece))
  }

  /** Writes the zeros that were held back. */
  async settle(): Promise<void> {
    const zeros = this.#zeros
    this.#zeros = { offsetBytes: 0, lengthBytes: 0 }
    await this.#client.clear(zeros)
    if (this.#found === undefined) return
    for await (const { flags, lengthBytes, offsetBytes } of this.#client.parts(zeros))
      for (let at = 0; at < lengthBytes && hasData(flags); at += PIECE_BYTES)
        await this.#readBack({ offsetBytes: offsetBytes + at, lengthBytes: Math.min(PIECE_BYTES, lengthBytes - at) })
  }

  async #readBack(piece: Piece): Promise<void> {
    if (this.#found === undefined) return
    await this.#client.read([piece], this.#found)
    if (!this.#found.subarray(0, piece.lengthBytes).equals(piece.bytes ?? Buffer.alloc(piece.lengthBytes)))
      throw machineError('ERR_MACHINE_DISKS', `the restored disk ${this.#name} has other bytes at ${piece.offsetBytes}`)
  }
}
