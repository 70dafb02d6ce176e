// The digests of a disk that no QEMU has open. They are read without a lock, so that no start has to wait for them.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import type { CopyCheck } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'

const CHUNK_BYTES = 1 << 20
const ZEROS = Buffer.alloc(CHUNK_BYTES)
const Extent = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ start: v.number(), length: v.number(), depth: v.number(), zero: v.boolean(), offset: v.optional(v.number()) }),
)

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
  const map = spawn('qemu-img', ['map', '-U', '-f', 'qcow2', '--output=json', path], { stdio: ['ignore', 'pipe', 'ignore'] })
  const closed = once(map, 'close')
  // It is awaited only after the last line.
  closed.catch(() => undefined)
  try {
    for await (const line of createInterface({ input: map.stdout })) {
      const [text] = /\{.*\}/.exec(line) ?? []
      if (text === undefined) continue
      const { depth, length, offset, start, zero } = v.parse(Extent, text)
      if (zero) continue
      if (offset === undefined || depth > 0) return undefined
      for (let at = start; at < start + length; ) {
        turnTo(Math.floor(at / CHUNK_BYTES))
        const bytes = Math.min(start + length - at, CHUNK_BYTES - (at % CHUNK_BYTES))
        await file.read(chunk, at % CHUNK_BYTES, bytes, offset + at - start)
        await pace(bytes)
        at += bytes
      }
    }
    turnTo(-1)
    await closed
    if (map.signalCode !== null) throw new Error(`qemu-img was ended by ${map.signalCode} while it read ${path}`)
    return map.exitCode === 0 ? Buffer.from(stream.digest()).toString('hex') : null
  } finally {
    map.kill()
    map.stdout.destroy()
  }
}
