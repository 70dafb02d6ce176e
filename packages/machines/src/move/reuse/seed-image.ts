// A disk that arrives begins from a seed image, which is the closest disk image that its target has. The target copies blocks from there,
// and says what it has written. The source sends each block that differs, so the seed image may be old, damaged or changing.
import { existsSync } from 'node:fs'
import { open as openFile } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { loadBlake3 } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import { readDiskHead } from '../../containers/image-disk.js'
import { findKernel } from '../../containers/kernel.js'
import { ImageSchema } from '../../disks/image-files.js'
import { serveImage } from '../../disks/image-server.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { runTool } from '../../qemu/host.js'
import { isImageName } from '../../qemu/image-definition.js'
import type { DiskRange } from '../../qemu/stream/nbd-client.js'
import { type FillReply, parseFillReply, type SeedOrigin } from './replies.js'

/** A disk image with which a disk may have much in common at equal offsets. */
export interface SeedImage {
  readonly path: string
  readonly origin: SeedOrigin
  /** A format of QEMU, or `kernel` for the folder from which the machine of a container image gets its own. @defaultValue QEMU finds it */
  readonly format?: string
}

/** A part of a disk with its bytes, which are only lent. */
export type Piece = DiskRange & { readonly bytes: Uint8Array }

export interface OpenSeedImage extends AsyncDisposable {
  /** Gives `write` the blocks of these ranges that hold data here. @returns the reply for {@link lackingOf} */
  copy(ranges: readonly DiskRange[], write: (pieces: readonly Piece[]) => Promise<void>): Promise<FillReply>
}

interface Content extends AsyncDisposable {
  readonly sizeBytes: number
  read(ranges: readonly DiskRange[], target: Buffer): Promise<void>
}

/** The length of the blocks that are compared, which is that of a qcow2 cluster. */
export const BLOCK_BYTES: number = 64 << 10
/** The reply of a target that has nothing for these ranges, nor for later ones of the disk. */
export const NO_SEED_IMAGE: FillReply = { origin: undefined, digests: [] }
/** The most that a source asks to be copied at once. */
export const FILL_BYTES: number = 32 << 20
const BLOCKS_AT_ONCE = 16
const ZEROS = Buffer.alloc(BLOCK_BYTES)

/** Lists the seed images of a disk, the best first. @param oldCopies - Files of this very disk that the node has. */
export function seedImagesOf({ disks, name }: MachineDefinition, index: number, oldCopies: readonly string[]): readonly SeedImage[] {
  const { base, from } = disks[index] ?? {}
  const all: SeedImage[] = oldCopies.map((path) => ({ path, origin: 'disksFromOldCopy', format: 'qcow2' }))
  if (base === undefined && from !== undefined) all.push({ path: from, origin: 'disksFromImage' })
  // Only a guest can unpack the layers into a disk, so the kernel is all that a node has of such a machine.
  if (index === 0 && isImageName(name)) all.push({ path: findKernel().folder, origin: 'disksFromImage', format: 'kernel' })
  return all.filter(({ path }) => existsSync(path))
}

/** Opens the first seed image that can be read. */
export async function openSeedImage(all: readonly SeedImage[], signal: AbortSignal): Promise<OpenSeedImage | undefined> {
  for (const seedImage of all) {
    const opened = await open(seedImage, signal).catch(() => signal.throwIfAborted())
    if (opened) return opened
  }
  return undefined
}

/**
 * Compares what the target has written with the source's disk.
 *
 * @param read - Reads ranges into a buffer, one after the other.
 * @returns the blocks to send. Without an `origin`, the target has nothing further of this disk.
 */
export async function lackingOf(
  ranges: readonly DiskRange[],
  reply: Uint8Array,
  read: (ranges: readonly DiskRange[], target: Buffer) => Promise<void>,
): Promise<{ readonly lacking: readonly DiskRange[]; readonly origin: SeedOrigin | undefined; readonly sameBytes: number }> {
  const { digests: theirDigests, origin } = parseFillReply(reply, [...blocksOf(ranges)].flat().length)
  if (origin === undefined) return { lacking: ranges, origin, sameBytes: 0 }
  const blake3 = await loadBlake3()
  const lacking: DiskRange[] = []
  let sameBytes = 0
  let nextBlock = 0
  const batches = readBatches(ranges, async (blocks, buffer) => {
    const digests = blocks.map(() => theirDigests[nextBlock++])
    const written = blocks.filter((_, index) => digests[index] !== undefined)
    if (written.length > 0) await read(joined(written), buffer)
    return { digests, own: piecesOf(written, buffer) }
  })
  for await (const [blocks, { digests, own }] of batches) {
    for (const [index, block] of blocks.entries()) {
      const digest = digests[index]
      const bytes = digest && own.shift()?.bytes
      if (bytes && Buffer.compare(digest, blake3.digest(bytes)) === 0) sameBytes += block.lengthBytes
      else lacking.push(block)
    }
  }
  return { lacking: joined(lacking), origin, sameBytes }
}

/** Joins the ranges that touch. */
export function joined(ranges: readonly DiskRange[]): readonly DiskRange[] {
  const all: { offsetBytes: number; lengthBytes: number }[] = []
  for (const { lengthBytes, offsetBytes } of ranges) {
    const last = all.at(-1)
    if (last !== undefined && last.offsetBytes + last.lengthBytes === offsetBytes) last.lengthBytes += lengthBytes
    else all.push({ offsetBytes, lengthBytes })
  }
  return all
}

async function open(seedImage: SeedImage, signal: AbortSignal): Promise<OpenSeedImage> {
  const { format, origin, path } = seedImage
  const blake3 = await loadBlake3()
  const content = await (format === 'kernel' ? openKernel(path) : openImage(seedImage, signal))
  const { sizeBytes } = content
  let hasFailed = false
  const read = async (blocks: readonly DiskRange[], buffer: Buffer): Promise<readonly Piece[]> => {
    const inside = blocks.filter(({ lengthBytes, offsetBytes }) => offsetBytes + lengthBytes <= sizeBytes)
    // The source sends what cannot be read.
    if (inside.length > 0 && !hasFailed) await content.read(joined(inside), buffer).catch(() => (hasFailed = true))
    return hasFailed ? [] : piecesOf(inside, buffer).filter(({ bytes }) => !ZEROS.subarray(0, bytes.length).equals(bytes))
  }
  return {
    async copy(ranges, write) {
      if (hasFailed || (ranges[0]?.offsetBytes ?? 0) >= sizeBytes) return NO_SEED_IMAGE
      const digests: (Uint8Array | undefined)[] = []
      for await (const [blocks, pieces] of readBatches(ranges, read)) {
        const writing = pieces.length > 0 ? write(adjoined(pieces)) : undefined
        for (const block of blocks) {
          const piece = pieces.find(({ offsetBytes }) => offsetBytes === block.offsetBytes)
          digests.push(piece && blake3.digest(piece.bytes))
        }
        await writing
      }
      return { origin, digests }
    },
    [Symbol.asyncDispose]: () => content[Symbol.asyncDispose](),
  }
}

async function openImage({ format, path }: SeedImage, signal: AbortSignal): Promise<Content> {
  const image = v.parse(
    ImageSchema,
    JSON.parse(await runTool('qemu-img', ['info', '-U', ...(format ? ['-f', format] : []), '--output=json', path])),
  )
  if (image.format === 'raw') return openRaw(path, image['virtual-size'])
  const served = await serveImage(path, 'read', { threads: 0, signal, format: image.format })
  return { ...served, sizeBytes: image['virtual-size'], read: (ranges, target) => served.client.read(ranges, target) }
}

/** Reads a raw image directly, since an NBD server would copy each byte three more times. */
async function openRaw(path: string, sizeBytes: number): Promise<Content> {
  const file = await openFile(path)
  return {
    sizeBytes,
    async read(ranges, target) {
      // QEMU fills the last sector of a file with zeros.
      for (const { bytes, offsetBytes } of piecesOf(ranges, target)) bytes.fill(0, await readInto(file, offsetBytes, bytes))
    },
    [Symbol.asyncDispose]: () => file.close(),
  }
}

async function openKernel(folder: string): Promise<Content> {
  const head = await readDiskHead(folder)
  return {
    sizeBytes: head.length,
    async read(ranges, target) {
      for (const { bytes, lengthBytes, offsetBytes } of piecesOf(ranges, target))
        head.copy(bytes, 0, offsetBytes, offsetBytes + lengthBytes)
    },
    [Symbol.asyncDispose]: async () => undefined,
  }
}

/** Yields a few blocks at a time with what `read` has made of them, and reads the next ones meanwhile. */
async function* readBatches<Result>(
  ranges: readonly DiskRange[],
  read: (blocks: readonly DiskRange[], buffer: Buffer) => Promise<Result>,
): AsyncGenerator<readonly [readonly DiskRange[], Result]> {
  const buffers: Buffer[] = []
  let ready: readonly [readonly DiskRange[], Result] | undefined
  for (const [index, blocks] of [...blocksOf(ranges)].entries()) {
    const reading = read(blocks, (buffers[index % 2] ??= Buffer.allocUnsafeSlow(BLOCKS_AT_ONCE * BLOCK_BYTES)))
    // The read is awaited below. If the caller leaves earlier, nobody needs to know of a failure.
    reading.catch(() => undefined)
    if (ready) yield ready
    ready = [blocks, await reading]
  }
  if (ready) yield ready
}

/** Cuts ranges at the multiples of a block, and yields a few blocks at a time. */
function* blocksOf(ranges: readonly DiskRange[]): Generator<readonly DiskRange[]> {
  let blocks: DiskRange[] = []
  for (const range of ranges) {
    const endBytes = range.offsetBytes + range.lengthBytes
    for (let offsetBytes = range.offsetBytes; offsetBytes < endBytes;) {
      const lengthBytes = Math.min(endBytes - offsetBytes, BLOCK_BYTES - (offsetBytes % BLOCK_BYTES))
      blocks.push({ offsetBytes, lengthBytes })
      offsetBytes += lengthBytes
      if (blocks.length < BLOCKS_AT_ONCE) continue
      yield blocks
      blocks = []
    }
  }
  if (blocks.length > 0) yield blocks
}

/** @param buffer - Has the ranges one after the other. */
export function piecesOf(ranges: readonly DiskRange[], buffer: Uint8Array): Piece[] {
  let endBytes = 0
  return ranges.map((range) => ({ ...range, bytes: buffer.subarray(endBytes, (endBytes += range.lengthBytes)) }))
}

/** Joins the pieces that touch on the disk, which also touch in their buffer. */
function adjoined(pieces: readonly Piece[]): readonly Piece[] {
  return joined(pieces).flatMap((range) => {
    const first = pieces.find(({ offsetBytes }) => offsetBytes === range.offsetBytes)?.bytes
    return first ? [{ ...range, bytes: new Uint8Array(first.buffer, first.byteOffset, range.lengthBytes) }] : []
  })
}
