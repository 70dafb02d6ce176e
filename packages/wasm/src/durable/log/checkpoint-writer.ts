import { type FileHandle, open } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { writeAll } from '@dwcp/base'
import { BATCH_PAGES, PAGE_BYTES, PIPED_PAGES, pageRange } from '@dwcp/base/moves'
import type { ReceiveRun } from '@dwcp/interface'
import { createFileHash, type FileExtent, fileSink } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'
import { type CheckpointPart, CRC_BYTES, decodeParts, encodePart, LENGTH_BYTES, lendPart } from './checkpoint-format.js'
import { checkpointRefusal } from './piped-pages.js'

/** A `pages` part whose content a pipe writes, at `offsetBytes`. */
interface PlannedPart extends FileExtent {
  /** All that lies before its content. */
  readonly head: Buffer
  readonly endBytes: number
}

/**
 * Writes a whole checkpoint to an empty file, with the bytes that `encodeParts` gives without a pipe. The piped parts must have all pages
 * from 0 on. It verifies no digest.
 *
 * @returns after each part, how many bytes of the file are final
 */
export async function* writeCheckpoint(path: string, parts: AsyncIterable<CheckpointPart>): AsyncGenerator<number> {
  await using file = await open(path, 'r+')
  let finalBytes = 0
  let nextPage = 0
  // A part from another node is repeated for each of its runs, and stays open until the last.
  let opened: { readonly firstPage: number; readonly endPage: number } | undefined
  for await (const part of parts) {
    if (part.kind !== 'piped') {
      if (opened !== undefined) throw outOfOrder()
      for (const piece of lendPart(part)) {
        await writeAll(file, piece, finalBytes)
        finalBytes += piece.length
      }
      yield finalBytes
      continue
    }
    opened ??= { firstPage: nextPage, endPage: part.lengthBytes / PAGE_BYTES }
    const { endPage, firstPage } = opened
    const extents = endPage * PAGE_BYTES === part.lengthBytes ? plan(firstPage, endPage, finalBytes) : []
    if (extents[0] === undefined) throw outOfOrder()
    const sink = fileSink(file.fd, { ...extents[0], extents, lengthBytes: (endPage - firstPage) * PAGE_BYTES }, checkpointRefusal)
    for await (const { pages } of part.carry(sink)) {
      nextPage += pages.length
      if (pages.at(-1) !== nextPage - 1) throw outOfOrder()
    }
    if (nextPage < endPage) continue
    // One after the other, so that the pool keeps threads for the logs of workloads.
    for (const planned of extents) finalBytes = await writeHead(file, planned)
    opened = undefined
    yield finalBytes
  }
}

/** Does the same with what `sendThrough` of another node gives. */
export function writeReceivedCheckpoint(path: string, stream: AsyncIterable<Uint8Array>, receive: ReceiveRun): AsyncGenerator<number> {
  return writeCheckpoint(path, decodeParts(stream, undefined, receive))
}

/** Returns no parts unless the pages are as many as a piped part may have. */
function plan(startPage: number, endPage: number, startBytes: number): readonly PlannedPart[] {
  const planned: PlannedPart[] = []
  if (!Number.isInteger(endPage) || endPage - startPage > PIPED_PAGES) return planned
  for (let firstPage = startPage; firstPage < endPage; firstPage += BATCH_PAGES) {
    const pages = pageRange(firstPage, Math.min(BATCH_PAGES, endPage - firstPage))
    const fields = encodePart({ kind: 'pages', pages, bytes: new Uint8Array(0) })
    const head = Buffer.concat([new Uint8Array(LENGTH_BYTES), fields])
    head.writeUInt32BE(fields.length + pages.length * PAGE_BYTES)
    const offsetBytes = (planned.at(-1)?.endBytes ?? startBytes) + head.length
    planned.push({ firstPage, offsetBytes, head, endBytes: offsetBytes + pages.length * PAGE_BYTES })
  }
  return planned
}

/** Completes a part whose content is written. @returns where it ends */
async function writeHead(file: FileHandle, { endBytes, head, offsetBytes }: PlannedPart): Promise<number> {
  const crc = crc32(head.subarray(LENGTH_BYTES + CRC_BYTES))
  const hash = createFileHash(file.fd, { algorithm: 'crc32', crc, offsetBytes, refusal: checkpointRefusal })
  await hash.readTo(endBytes)
  head.set(hash.digest(), LENGTH_BYTES)
  await writeAll(file, head, offsetBytes - head.length)
  return endBytes
}

const outOfOrder = (): Error => invalidState('the pages of a whole checkpoint have a gap, or are out of order')
