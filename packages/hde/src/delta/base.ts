import { type FileHandle, open } from 'node:fs/promises'
import { setImmediate } from 'node:timers/promises'
import { checkBytes, disposeOnError, listOf } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { allocateBytes } from '@dwcp/native-rdma/internal/delta'
import { checkBase, checkLength } from '../arguments.js'
import { sourceChanged } from '../errors.js'

/**
 * Content that can be read at any offset: a base that both sides have, or an object to be encoded. It must not change while it is in
 * use. Digests find a base that has changed, but not an object, so `read` of your own content has to throw then.
 *
 * @public
 */
export interface DeltaBase extends AsyncDisposable {
  readonly lengthBytes: number
  /** Reads exactly `lengthBytes` bytes from `offset` on, all of which must be within the base. */
  read(offset: number, lengthBytes: number): Promise<Uint8Array>
}

/** Finds bases by their digests. A `BaselineStore` is such a source. @public */
export interface BaselineSource {
  /** Opens the object with this digest, or returns undefined if it is not there. The caller disposes it. */
  base(digest: Digest): Promise<DeltaBase | undefined>
}

/** How each base of a file reads into given memory. The results of other bases may be their own content, which must not be overwritten. */
const fillers = new WeakMap<DeltaBase, (offset: number, target: Uint8Array) => Promise<Uint8Array>>()

/** Reads as `read` does, if possible into `spent`, an earlier result that is no longer needed. New memory costs more than the reading. */
export function readOver(base: DeltaBase, offset: number, lengthBytes: number, spent: Uint8Array | undefined): Promise<Uint8Array> {
  const fill = fillers.get(base)
  return fill !== undefined && spent?.length === lengthBytes ? fill(offset, spent) : base.read(offset, lengthBytes)
}

/** Returns a base for bytes in memory. @public */
export function bytesBase(bytes: Uint8Array): DeltaBase {
  checkBytes('bytes', bytes)
  return {
    lengthBytes: bytes.length,
    read: async (offset, lengthBytes) => bytes.subarray(offset, offset + lengthBytes),
    [Symbol.asyncDispose]: async () => undefined,
  }
}

/**
 * Opens a file or a block device of any size as a base. Its disposal closes the file.
 *
 * After each read, the size and the modification time of a file are compared with those at this call. A block device has neither, and
 * writes through a memory map, or within one tick of the file system's clock of this call, can leave both as they are.
 *
 * @throws errors of opening the file; `TypeError` for a pipe, a terminal or a directory. `read` throws `RangeError` if the file has become
 * shorter, and `ERR_HDE_SOURCE_CHANGED` after any other write.
 * @public
 */
export async function fileBase(path: string): Promise<DeltaBase> {
  const file = await open(path, 'r')
  const opened = await disposeOnError(file, () => file.stat())
  const fill = async (offset: number, target: Uint8Array): Promise<Uint8Array> => {
    await readExactly(file, path, offset, target)
    // The change time is left out, since it also moves when the file is linked, renamed or replaced, which leaves its bytes alone.
    const now = opened.isFile() ? await file.stat() : opened
    if (now.size !== opened.size || now.mtimeMs !== opened.mtimeMs) throw sourceChanged(path)
    return target
  }
  const base: DeltaBase = {
    lengthBytes: await disposeOnError(file, () => baseLength(file, path)),
    async read(offset, length) {
      // The system would take a negative offset for the present position.
      checkLength('offset', offset)
      checkLength('lengthBytes', length)
      return fill(offset, allocateBytes(length))
    },
    [Symbol.asyncDispose]: () => file.close(),
  }
  fillers.set(base, fill)
  return base
}

/** Joins several bases into one. Both sides must join them in the same order. Its disposal disposes all of them. @public */
export function joinedBase(bases: readonly DeltaBase[]): DeltaBase {
  listOf(checkBase)('bases', bases)
  const [only, second] = bases
  if (only !== undefined && second === undefined) return only
  const starts = startsOf(bases)
  return {
    lengthBytes: starts[bases.length] ?? 0,
    async read(offset, lengthBytes) {
      const joined = Buffer.allocUnsafeSlow(lengthBytes)
      const end = offset + lengthBytes
      for (let index = partAt(starts, offset); index < bases.length && (starts[index] ?? 0) < end; index += 1) {
        const start = starts[index] ?? 0
        const from = Math.max(offset, start)
        const to = Math.min(end, starts[index + 1] ?? 0)
        const bytes = await bases[index]?.read(from - start, to - from)
        if (bytes !== undefined) joined.set(bytes, from - offset)
      }
      return joined
    },
    async [Symbol.asyncDispose]() {
      for (const base of bases) await base[Symbol.asyncDispose]()
    },
  }
}

/** Returns the offset of each part if they follow each other, and then the end of the last. */
function startsOf(parts: readonly { readonly lengthBytes: number }[]): Float64Array {
  const starts = new Float64Array(parts.length + 1)
  for (const [index, { lengthBytes }] of parts.entries()) starts[index + 1] = (starts[index] ?? 0) + lengthBytes
  return starts
}

/** Returns the index of the part that has this offset. */
function partAt(starts: Float64Array, offset: number): number {
  let low = 0
  let high = starts.length - 1
  while (low + 1 < high) {
    const middle = (low + high) >> 1
    if ((starts[middle] ?? 0) <= offset) low = middle
    else high = middle
  }
  return low
}

/** The most bytes of one read. The system allows no more than 2 GiB less a page. */
const READ_BYTES = 1 << 28

async function readExactly(file: FileHandle, path: string, offset: number, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const { bytesRead } = await file.read(bytes, done, Math.min(READ_BYTES, bytes.length - done), offset + done)
    if (bytesRead === 0) throw new RangeError(`${path} has become shorter while it was read: ${offset + done} bytes are left`)
    done += bytesRead
  }
}

/**
 * Returns the length of an open file or block device. The system reports 0 for a device, so its end is searched by reading.
 *
 * @throws `TypeError` for pipes, sockets, terminals and directories, which cannot be read at any offset.
 */
export async function baseLength(file: FileHandle, path: string): Promise<number> {
  const status = await file.stat()
  if (status.isFile()) return status.size
  if (status.isBlockDevice()) return findEnd(file)
  throw new TypeError(`${path} is neither a file nor a block device: it cannot be read at any offset`)
}

/** @internal Finds the lowest offset at which a read returns nothing. */
export async function findEnd(file: Pick<FileHandle, 'read'>): Promise<number> {
  const probe = new Uint8Array(1)
  const has = async (offset: number): Promise<boolean> => (await file.read(probe, 0, 1, offset)).bytesRead === 1
  let past = 1
  while (past < Number.MAX_SAFE_INTEGER / 2 && (await has(past - 1))) past *= 2
  let from = Math.floor(past / 2)
  let to = past - 1
  while (from < to) {
    const middle = Math.floor((from + to) / 2)
    if (await has(middle)) from = middle + 1
    else to = middle
  }
  return from
}

/** How much is hashed at a time. This takes the event loop about 0.4 ms. */
const STEP_BYTES = 4 << 20

/** Returns the XXH3-128 of the whole base, or no bytes for an empty one. */
export async function baseHashOf(hash: Hash, base: DeltaBase, signal?: AbortSignal): Promise<Uint8Array> {
  if (base.lengthBytes === 0) return new Uint8Array()
  const stream = hash.stream()
  let bytes: Uint8Array | undefined
  for (let at = 0; at < base.lengthBytes; at += STEP_BYTES) {
    signal?.throwIfAborted()
    bytes = await readOver(base, at, Math.min(STEP_BYTES, base.lengthBytes - at), bytes)
    stream.update(bytes)
    // Reads of a base in memory never wait, so the event loop must be given a turn.
    await setImmediate()
  }
  return stream.digest()
}

/** How many bytes are read from the store at a time. */
const GROUP_BYTES = 1 << 20

/** Reads an object that is stored as chunks, at any offset. `onDispose` is called when it is first disposed. */
export function chunkedBase<Chunk extends { readonly lengthBytes: number }>(
  chunks: readonly Chunk[],
  read: (chunks: readonly Chunk[]) => Promise<readonly Uint8Array[]>,
  onDispose?: () => void,
): DeltaBase {
  const starts = startsOf(chunks)
  const lengthBytes = starts[chunks.length] ?? 0
  let isOpen = true
  return {
    lengthBytes,
    async read(offset, wantedBytes) {
      const end = offset + wantedBytes
      if (offset < 0 || end > lengthBytes) throw new RangeError(`bytes ${offset} to ${end} of a baseline of ${lengthBytes}`)
      const joined = Buffer.allocUnsafeSlow(wantedBytes)
      for (let index = partAt(starts, offset); index < chunks.length && (starts[index] ?? 0) < end;) {
        const first = index
        const from = starts[first] ?? 0
        do index += 1
        while (index < chunks.length && (starts[index + 1] ?? 0) <= Math.min(end, from + GROUP_BYTES))
        let start = from
        for (const bytes of await read(chunks.slice(first, index))) {
          joined.set(bytes.subarray(Math.max(0, offset - start), end - start), Math.max(0, start - offset))
          start += bytes.length
        }
      }
      return joined
    },
    async [Symbol.asyncDispose]() {
      if (isOpen) onDispose?.()
      isOpen = false
    },
  }
}
