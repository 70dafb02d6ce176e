// What the disks of a snapshot hold. Its archive has only what differs from its parent's, so the pieces of a chain are laid over each other.
import { createReadStream } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import type { StoredBytes } from '@dwcp/interface'
import type { DiskRange } from '../qemu/stream/nbd-client.js'
import { type ArchivedDisk, ArchiveReader, type Batch, PIECE_BYTES, type Piece, type PlacedPiece } from './archive-format.js'
import { invalid } from './archive-input.js'

/** A part of a disk. With a `file`, its bytes are there. */
export interface Extent extends PlacedPiece {
  readonly file?: FileHandle
  /** Set where the snapshot that is being taken has had its say. */
  readonly isSettled?: boolean
}

/** Whether an extent of a disk is to be read. */
type Filter = (extent: Extent, disk: ArchivedDisk) => boolean

export const bytesOfFile = (path: string): StoredBytes => ({
  filePath: path,
  [Symbol.asyncIterator]: () => createReadStream(path, { highWaterMark: PIECE_BYTES })[Symbol.asyncIterator](),
})

/** Knows where each part of a snapshot's disks is stored. It keeps the files of the chain open. */
export class SnapshotContent implements AsyncDisposable {
  readonly #files: FileHandle[] = []
  /** For each disk by its name, and each MiB of that, the extents in their order. So a change costs the same on a disk of any size. */
  readonly #disks = new Map<string, Map<number, readonly Extent[]>>()

  /** Verifies the next archive of the chain, and lays it over those before it. @throws `ERR_MIGRATION_STATE_INVALID` */
  async add(path: string, signal: AbortSignal): Promise<void> {
    const file = await open(path, 'r')
    this.#files.push(file)
    await using archive = await ArchiveReader.open(bytesOfFile(path))
    for await (const { disk, piece } of archive.placedPieces()) {
      signal.throwIfAborted()
      this.put(archive.head.disks[disk]?.name ?? '', piece.atBytes === undefined ? piece : { ...piece, file })
    }
    await archive.finish()
  }

  put(disk: string, extent: Extent): void {
    const blocks = this.#disks.get(disk) ?? new Map<number, readonly Extent[]>()
    this.#disks.set(disk, blocks)
    for (const [index, part] of byBlocks(extent)) {
      const former = blocks.get(index) ?? []
      const before = former.flatMap((one) => cut(one, 0, part.offsetBytes))
      blocks.set(index, [...before, part, ...former.flatMap((one) => cut(one, endOf(part), Number.POSITIVE_INFINITY))])
    }
  }

  /** Lists the extents that make up a range. What no archive has written counts as unwritten. */
  within(disk: string, range: DiskRange): readonly Extent[] {
    const found: Extent[] = []
    let offsetBytes = range.offsetBytes
    const fillTo = (endBytes: number): void => {
      if (endBytes > offsetBytes) found.push({ offsetBytes, lengthBytes: endBytes - offsetBytes, isUnwritten: true })
    }
    for (const [index] of byBlocks(range))
      for (const one of (this.#disks.get(disk)?.get(index) ?? []).flatMap((each) => cut(each, range.offsetBytes, endOf(range)))) {
        fillTo(one.offsetBytes)
        found.push(one)
        offsetBytes = endOf(one)
      }
    fillTo(endOf(range))
    return found
  }

  /** Yields the extents that pass a filter, a MiB of a disk at a time. */
  *extents(disks: readonly ArchivedDisk[], isWanted: Filter): Generator<{ readonly disk: number; readonly extents: readonly Extent[] }> {
    for (const [disk, archived] of disks.entries())
      for (const [, all] of [...(this.#disks.get(archived.name) ?? [])].sort(([one], [other]) => one - other))
        yield { disk, extents: all.filter((extent) => isWanted(extent, archived)) }
  }

  async *batches(disks: readonly ArchivedDisk[], isWanted: Filter, signal: AbortSignal): AsyncGenerator<Batch> {
    for (const { disk, extents } of this.extents(disks, isWanted)) {
      signal.throwIfAborted()
      yield { disk, pieces: await Promise.all(extents.map(readExtent)) }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#files.splice(0).map((file) => file.close()))
  }
}

export async function readExtent({ atBytes = 0, file, ...piece }: Extent): Promise<Piece> {
  if (file === undefined) return piece
  const bytes = Buffer.allocUnsafe(piece.lengthBytes)
  if ((await readInto(file, atBytes, bytes)) < bytes.length) throw invalid('it is cut short')
  return { ...piece, bytes }
}

const endOf = ({ lengthBytes, offsetBytes }: DiskRange): number => offsetBytes + lengthBytes

/** The part of an extent between two offsets, if it has one. */
function cut(extent: Extent, fromBytes: number, toBytes: number): readonly Extent[] {
  const offsetBytes = Math.max(extent.offsetBytes, fromBytes)
  const lengthBytes = Math.min(endOf(extent), toBytes) - offsetBytes
  if (lengthBytes <= 0) return []
  if (lengthBytes === extent.lengthBytes) return [extent]
  const { atBytes } = extent
  return [{ ...extent, offsetBytes, lengthBytes, ...(atBytes !== undefined && { atBytes: atBytes + offsetBytes - extent.offsetBytes }) }]
}

function* byBlocks(extent: Extent): Generator<readonly [index: number, part: Extent]> {
  for (let index = Math.floor(extent.offsetBytes / PIECE_BYTES); index * PIECE_BYTES < endOf(extent); index++)
    for (const part of cut(extent, index * PIECE_BYTES, (index + 1) * PIECE_BYTES)) yield [index, part]
}
