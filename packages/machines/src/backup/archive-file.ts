// Writes the archive of a machine to a file, with pipes for its pages. They come from this host or from another node.
import { open } from 'node:fs/promises'
import { ByteWriter, writeAll } from '@dwcp/base'
import { announcedRuns, fileRefusal, frameHeader, readFrames } from '@dwcp/base/moves'
import type { PageSink, PageSource, ReceiveRun, RunSender } from '@dwcp/interface'
import { copyRuns, createFileHash, recordSink } from '@dwcp/native-rdma/internal/pipe'
import { diskRefusal } from '../qemu/stream/nbd-client.js'
import { invalid } from './archive-input.js'

/** Pages of a file or a disk that are left to a pipe. They are valid until the next pieces are asked for. */
export interface PipedPieces {
  readonly source: PageSource
  readonly pages: Uint32Array
  /** Whether something lies below them, so that zeros must be said too. */
  readonly keepsZeros?: boolean
}

/** The next bytes of an archive, or the pages for its next records. The digest at its end is no step. */
export type ArchiveStep = Uint8Array | (PipedPieces & { readonly entry: number })

interface Records {
  readonly entry: number
  readonly keepsZeros: boolean
  carry(sink: PageSink): Promise<unknown>
}

/** The threads of a pipe to or from an archive on this host. One uses the disk while the other uses the file. */
export const ARCHIVE_THREADS = 2
const FRAME = { bytes: 0, run: 1 } as const
const RUN_FRAME_BYTES = 4
/** A step has up to 1 MiB of content, and the heads of its records. */
const MAX_FRAME_BYTES = 4 << 20

/** Makes the error of a pipe between a file and a disk, either of which may have failed. */
export const pipeRefusal = (reason: string): Error => (reason.startsWith('the file') ? fileRefusal(reason) : diskRefusal(reason))

/** Copies the pages on this host. */
export async function copyPieces({ pages, source }: PipedPieces, sink: PageSink, signal: AbortSignal | undefined): Promise<void> {
  for await (const _ of copyRuns(source, sink, { pages, threads: ARCHIVE_THREADS, signal })) continue
}

/** Writes the steps and their digest to an empty file. @returns after each step, how many bytes of the file are final */
export function writeSteps(path: string, steps: AsyncIterable<ArchiveStep>, signal: AbortSignal | undefined): AsyncGenerator<number> {
  async function* copied(): AsyncGenerator<Uint8Array | Records> {
    for await (const step of steps)
      yield 'source' in step
        ? { entry: step.entry, keepsZeros: step.keepsZeros ?? false, carry: (sink) => copyPieces(step, sink, signal) }
        : step
  }
  return write(path, copied())
}

/** Sends the pages of the steps through a pipe, and yields the frames for the session. */
export async function* sendSteps(steps: AsyncIterable<ArchiveStep>, pipe: RunSender): AsyncGenerator<Uint8Array> {
  for await (const step of steps) {
    if ('source' in step) {
      const frame = new ByteWriter()
        .u8(FRAME.run)
        .u16(step.entry)
        .u8(Number(step.keepsZeros ?? false))
        .finish()
      yield* announcedRuns(pipe, step, [frameHeader(frame), frame])
    } else {
      const frame = Buffer.concat([Uint8Array.of(FRAME.bytes), step])
      yield* [frameHeader(frame), frame]
    }
  }
}

/**
 * Writes to an empty file what `sendThrough` of another node gives. Inspect the file afterwards, since this checks no record.
 *
 * @returns after each step, how many bytes of the file are final
 * @throws `ERR_MIGRATION_STATE_INVALID`, `ERR_MIGRATION_PROTOCOL`
 */
export function writeReceivedArchive(path: string, stream: AsyncIterable<Uint8Array>, receive: ReceiveRun): AsyncGenerator<number> {
  async function* received(): AsyncGenerator<Uint8Array | Records> {
    for await (const frame of readFrames(stream, MAX_FRAME_BYTES)) {
      if (frame[0] === FRAME.bytes) yield frame.subarray(1)
      else if (frame[0] !== FRAME.run || frame.length !== RUN_FRAME_BYTES) throw invalid('it came with a frame of an unknown kind')
      else yield { entry: Buffer.from(frame).readUInt16BE(1), keepsZeros: frame[3] === 1, carry: (sink) => receive(() => sink) }
    }
  }
  return write(path, received())
}

async function* write(path: string, steps: AsyncIterable<Uint8Array | Records>): AsyncGenerator<number> {
  await using file = await open(path, 'r+')
  const hash = createFileHash(file.fd, { algorithm: 'xxh3', refusal: fileRefusal })
  let endBytes = 0
  for await (const step of steps) {
    await ('carry' in step ? step.carry(recordSink(file.fd, step, pipeRefusal)) : writeAll(file, step, endBytes))
    endBytes = (await file.stat()).size
    await hash.readTo(endBytes)
    yield endBytes
  }
  const digest = hash.digest()
  await writeAll(file, digest, endBytes)
  yield endBytes + digest.length
}
