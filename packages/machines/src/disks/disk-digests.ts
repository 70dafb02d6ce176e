// The digests of a disk that no QEMU has open. They are read without a lock, so that no start has to wait for them.
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { type CopyCheck, isDwcpError } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { mapImage } from './image-map.js'

const CHUNK_BYTES = 1 << 20
const ZEROS = Buffer.alloc(CHUNK_BYTES)

/** The digest of each byte of a file. */
export async function digestOfBytes(path: string, { pace }: CopyCheck): Promise<string> {
  const stream = (await loadHash()).stream()
  for await (const bytes of createReadStream(path, { highWaterMark: CHUNK_BYTES })) {
    stream.update(bytes)
    await pace(bytes.length)
  }
  return Buffer.from(stream.digest()).toString('hex')
}

/**
 * The digest of what a guest would read from an image. It leaves out chunks of zeros, so it is the same for all copies, whatever their
 * layout, and stays when a disk grows. Null if the image cannot be opened, and undefined if it has data that is compressed or in a base.
 */
export async function digestOfContent(path: string, { pace }: CopyCheck): Promise<string | null | undefined> {
  const stream = (await loadHash()).stream()
  await using file = await open(path)
  const chunk = Buffer.alloc(CHUNK_BYTES)
  let chunkIndex = 0
  const turnTo = (index: number): void => {
    if (index === chunkIndex) return
    if (!chunk.equals(ZEROS)) for (const bytes of [Buffer.from(`${chunkIndex} `), chunk]) stream.update(bytes)
    chunk.fill(0)
    chunkIndex = index
  }
  try {
    for await (const { fileOffsetBytes: offset, lengthBytes: length, offsetBytes: start } of mapImage(path, 'qcow2')) {
      if (offset === undefined) return undefined
      for (let at = start; at < start + length;) {
        turnTo(Math.floor(at / CHUNK_BYTES))
        const bytes = Math.min(start + length - at, CHUNK_BYTES - (at % CHUNK_BYTES))
        await file.read(chunk, at % CHUNK_BYTES, bytes, offset + at - start)
        await pace(bytes)
        at += bytes
      }
    }
  } catch (error) {
    if (isDwcpError(error) && error.code === 'ERR_MACHINE_DISKS') return null
    throw error
  }
  turnTo(-1)
  return Buffer.from(stream.digest()).toString('hex')
}
