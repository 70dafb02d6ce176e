import { open } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { type FileExtent, fileSource } from '@dwcp/native-rdma/pipe'
import { invalidState } from '../wasm/errors.js'
import { PAGE_BYTES } from '../wasm/page-lists.js'
import type { WasmLimits } from '../wasm/worker/worker-limits.js'
import { type CheckpointPart, decodePart, maxPartBytes, peekPages } from './checkpoint-format.js'
import { checkpointRefusal, PIPED_PAGES, pipedParts } from './piped-pages.js'

const LENGTH_BYTES = 4
/** Has the length of a part, and all that precedes the content of its pages. */
const HEAD_BYTES = 2048

/**
 * Reads the parts of a whole checkpoint from a file, and leaves long ranges of pages there for a pipe. The checksums of those parts are not
 * computed, so the reader must verify the digest of the memory.
 *
 * @throws `ERR_MIGRATION_STATE_INVALID`
 */
export async function* partsOfFile(path: string, limits: WasmLimits): AsyncGenerator<CheckpointPart> {
  await using file = await open(path, 'r')
  const { size } = await file.stat()
  const read = async (atBytes: number, lengthBytes: number): Promise<Buffer> => {
    const bytes = Buffer.allocUnsafe(lengthBytes)
    return bytes.subarray(0, await readInto(file, atBytes, bytes))
  }
  const extents: FileExtent[] = []
  const gathered: number[] = []
  const flush = (): Iterable<CheckpointPart> =>
    pipedParts(fileSource(file.fd, extents.splice(0), checkpointRefusal), Uint32Array.from(gathered.splice(0)))
  for (let at = 0; at < size; ) {
    const head = await read(at, HEAD_BYTES)
    const lengthBytes = head.length < LENGTH_BYTES ? size : head.readUInt32BE()
    const startBytes = at + LENGTH_BYTES
    at = startBytes + lengthBytes
    if (at > size || lengthBytes > maxPartBytes(limits)) throw invalidState('a part of a checkpoint is cut short or too long')
    const { pages = [], atBytes = 0 } = peekPages(head.subarray(LENGTH_BYTES, LENGTH_BYTES + lengthBytes), limits.maxMemoryBytes) ?? {}
    const firstPage = pages[0] ?? 0
    const isRange = pages.at(-1) === firstPage + pages.length - 1 && lengthBytes === atBytes + pages.length * PAGE_BYTES
    if (!isRange || firstPage <= (gathered.at(-1) ?? -1) || gathered.length >= PIPED_PAGES) yield* flush()
    if (isRange) {
      extents.push({ firstPage, offsetBytes: startBytes + atBytes })
      gathered.push(...pages)
    } else yield decodePart(await read(startBytes, lengthBytes), limits.maxMemoryBytes)
  }
  yield* flush()
}
