// Whole checkpoints in the files of backups, whose pages are left to native threads.
import { type FileHandle, open, stat } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { fileRefusal, PAGE_BYTES, PIPED_PAGES } from '@dwcp/base/moves'
import type { FileHash } from '@dwcp/interface'
import { createFileHash, type FileExtent, fileSource, hasFileHashes } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'
import { frameBuffer } from '../../module/buffers.js'
import type { WasmLimits } from '../../worker/worker-limits.js'
import {
  type CheckpointPart,
  type CheckpointState,
  decodePart,
  LENGTH_BYTES,
  MAX_MEMORY_BYTES,
  maxPartBytes,
  peekPages,
} from './checkpoint-format.js'
import { checkpointRefusal, isWorthPiping, type PipedPages, pipedParts } from './piped-pages.js'

interface Frame {
  /** Its first bytes. */
  readonly head: Buffer
  readonly startBytes: number
  readonly lengthBytes: number
}

/** Has the length of a part, and all that precedes the content of its pages. */
const HEAD_BYTES = 2048

/** Returns the path if a pipe is to carry the pages of that file. */
export async function pipedPath(path: string | undefined): Promise<string | undefined> {
  const file = path === undefined ? undefined : await stat(path).catch(() => undefined)
  return isWorthPiping(file?.size ?? 0) ? path : undefined
}

/** Begins the SHA-256 of an open file. @returns undefined on a host without the addon */
export function sha256OfFile(descriptor: number, signal: AbortSignal): FileHash | undefined {
  return hasFileHashes() ? createFileHash(descriptor, { algorithm: 'sha256', refusal: fileRefusal, signal }) : undefined
}

/**
 * Reads the parts of a whole checkpoint from a file, and leaves long ranges of pages there for a pipe. The checksums of those parts are not
 * computed, so the reader must verify the digest of the memory.
 *
 * @throws `ERR_MIGRATION_STATE_INVALID`
 */
export async function* partsOfFile(
  path: string,
  limits?: WasmLimits,
  pipedPages: PipedPages = () => PIPED_PAGES,
): AsyncGenerator<CheckpointPart> {
  await using file = await open(path, 'r')
  const maxMemoryBytes = limits?.maxMemoryBytes ?? MAX_MEMORY_BYTES
  const allocate = frameBuffer()
  const extents: FileExtent[] = []
  const gathered: number[] = []
  const flush = (): Iterable<CheckpointPart> =>
    pipedParts(fileSource(file.fd, extents.splice(0), checkpointRefusal), Uint32Array.from(gathered.splice(0)), pipedPages())
  for await (const { head, lengthBytes, startBytes } of framesOf(file, limits)) {
    const { pages = [], atBytes = 0 } = peekPages(head, maxMemoryBytes) ?? {}
    const firstPage = pages[0] ?? 0
    const isRange = pages.at(-1) === firstPage + pages.length - 1 && lengthBytes === atBytes + pages.length * PAGE_BYTES && pipedPages() > 0
    if (!isRange || firstPage <= (gathered.at(-1) ?? -1) || gathered.length >= pipedPages()) yield* flush()
    if (isRange) {
      extents.push({ firstPage, offsetBytes: startBytes + atBytes })
      gathered.push(...pages)
    } else yield decodePart(await read(file, startBytes, allocate(lengthBytes)), maxMemoryBytes)
  }
  yield* flush()
}

/** Reads the state with which a checkpoint ends, and verifies nothing before it. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function stateOfFile(path: string, limits?: WasmLimits): Promise<CheckpointState> {
  await using file = await open(path, 'r')
  let last: Frame | undefined
  for await (const frame of framesOf(file, limits)) last = frame
  const part = last && decodePart(await read(file, last.startBytes, Buffer.allocUnsafe(last.lengthBytes)), limits?.maxMemoryBytes)
  if (part?.kind !== 'state') throw invalidState('a checkpoint ends early')
  return part.state
}

async function* framesOf(file: FileHandle, limits: WasmLimits | undefined): AsyncGenerator<Frame> {
  const { size } = await file.stat()
  const maxBytes = limits === undefined ? MAX_MEMORY_BYTES : maxPartBytes(limits)
  for (let at = 0; at < size;) {
    const head = await read(file, at, Buffer.allocUnsafe(HEAD_BYTES))
    const lengthBytes = head.length < LENGTH_BYTES ? size : head.readUInt32BE()
    const startBytes = at + LENGTH_BYTES
    at = startBytes + lengthBytes
    if (at > size || lengthBytes > maxBytes) throw invalidState('a part of a checkpoint is cut short or too long')
    yield { head: head.subarray(LENGTH_BYTES, LENGTH_BYTES + lengthBytes), startBytes, lengthBytes }
  }
}

async function read(file: FileHandle, atBytes: number, bytes: Buffer): Promise<Buffer> {
  return bytes.subarray(0, await readInto(file, atBytes, bytes))
}
