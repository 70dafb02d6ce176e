import { PAGE_BYTES } from '@dwcp/base/moves'
import { type ArchivedDisk, type Batch, PIECE_BYTES, type Piece } from './archive-format.js'

/** The records of so many pieces are written in one step. */
const MAX_PIECES = 4096

/**
 * Knows which MiB of each disk may hold data after the records of an archive so far. Only those need a record of zeros, so a guest that
 * trims all its free space adds nothing to an archive for the space that it has never used.
 */
export class FilledSpace {
  readonly #disks: readonly Uint8Array[]

  private constructor(disks: readonly Uint8Array[]) {
    this.#disks = disks
  }

  /** @param hasUnknown - Whether the archive builds on another, of which nothing is known. */
  static before(disks: readonly ArchivedDisk[], hasUnknown: boolean): FilledSpace {
    return new FilledSpace(
      disks.map(({ base, sizeBytes }) => new Uint8Array(Math.ceil(sizeBytes / PIECE_BYTES)).fill(Number(hasUnknown || base !== undefined))),
    )
  }

  copy(): FilledSpace {
    return new FilledSpace(this.#disks.map((filled) => filled.slice()))
  }

  /** Passes batches on in their order. Of zeros, which may have any length, it gives the pieces that change something. */
  async *sift(batches: AsyncIterable<Batch>): AsyncGenerator<Batch, void, undefined> {
    for await (const { disk, pieces } of batches) {
      const filled = this.#disks[disk] ?? new Uint8Array()
      if ('source' in pieces) {
        for (const page of pieces.pages) filled[Math.floor((page * PAGE_BYTES) / PIECE_BYTES)] = 1
        yield { disk, pieces }
        continue
      }
      const needed: Piece[] = []
      for (const piece of neededOf(pieces, filled)) if (needed.push(piece) === MAX_PIECES) yield { disk, pieces: needed.splice(0) }
      if (needed.length > 0) yield { disk, pieces: needed }
    }
  }
}

function* neededOf(pieces: readonly Piece[], filled: Uint8Array): Generator<Piece> {
  for (const piece of pieces) {
    const endBytes = piece.offsetBytes + piece.lengthBytes
    for (let index = Math.floor(piece.offsetBytes / PIECE_BYTES); index * PIECE_BYTES < endBytes; index++) {
      if (piece.bytes !== undefined) filled[index] = 1
      else if (filled[index] === 1) {
        const offsetBytes = Math.max(piece.offsetBytes, index * PIECE_BYTES)
        const lengthBytes = Math.min(endBytes, (index + 1) * PIECE_BYTES) - offsetBytes
        if (lengthBytes === PIECE_BYTES) filled[index] = 0
        yield { offsetBytes, lengthBytes }
      }
    }
    if (piece.bytes !== undefined) yield piece
  }
}
