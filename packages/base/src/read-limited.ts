import { closeSync, openSync, readSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'

/** How much may be read, and how more is refused. */
export interface ReadLimit {
  readonly maxBytes: number
  /** Makes the error for input past the limit, from a sentence that names the input and the limit. @defaultValue a RangeError */
  readonly refuse?: (message: string) => Error
}

/** Reads a whole file. One that is too large is refused by its size, and a pipe or device as soon as it has given too much. */
export async function readFileLimited(path: string, limit: ReadLimit): Promise<Buffer> {
  const file = await open(path)
  try {
    const status = await file.stat()
    if (status.size > limit.maxBytes) throw tooLarge(path, limit)
    // This reads no more than the file has when it begins, and saves a copy.
    if (status.isFile() && status.size > 0) return await file.readFile()
    return await readStreamLimited(file.createReadStream({ autoClose: false, highWaterMark: 2 ** 20 }), path, limit)
  } finally {
    await file.close()
  }
}

/** Fills `bytes` from the file. @returns how many bytes could be read; fewer than asked for only at the end of the file. */
export async function readInto(file: FileHandle, position: number, bytes: Uint8Array): Promise<number> {
  let filled = 0
  // This ends, because each call reads at least one byte, or none at the end of the file.
  while (filled < bytes.byteLength) {
    const { bytesRead } = await file.read(bytes, filled, bytes.byteLength - filled, position + filled)
    if (bytesRead === 0) break
    filled += bytesRead
  }
  return filled
}

/** Reads the first `maxBytes` of a short text file, given by its path or descriptor. */
export function readStartSync(source: string | number, maxBytes: number): string {
  const file = typeof source === 'string' ? openSync(source, 'r') : source
  const bytes = Buffer.alloc(maxBytes)
  try {
    return bytes.toString('utf8', 0, readSync(file, bytes, 0, maxBytes, 0))
  } finally {
    if (file !== source) closeSync(file)
  }
}

/**
 * Reads a stream to its end, or stops it as soon as it has given too much. `name` is what the error calls it. Each piece is copied, so the
 * stream may use one buffer for all.
 */
export async function readStreamLimited(stream: AsyncIterable<Uint8Array>, name: string, limit: ReadLimit): Promise<Buffer> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const part of stream) {
    bytes += part.length
    if (bytes > limit.maxBytes) throw tooLarge(name, limit)
    parts.push(new Uint8Array(part))
  }
  return Buffer.concat(parts, bytes)
}

function tooLarge(name: string, { maxBytes, refuse = (message) => new RangeError(message) }: ReadLimit): Error {
  const size = maxBytes % 2 ** 20 === 0 ? `${maxBytes / 2 ** 20} MiB` : `${maxBytes} bytes`
  return refuse(`${name} is larger than the limit of ${size}`)
}
