// The files of an image, in a folder or in a tar file. Nothing is ever extracted: a tar file is only read at the offsets of its entries.
import { createReadStream } from 'node:fs'
import { type FileHandle, open, stat } from 'node:fs/promises'
import { join, posix, resolve } from 'node:path'
import { readInto } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import { machineError } from '../errors.js'

/** Finds a file by its path in the image. */
export type ImageFiles = (name: string) => Promise<WorkloadImage | undefined>

const BLOCK_BYTES = 512
const MAX_ENTRIES = 100_000
/** The longest extended header that is read. */
const MAX_HEADER_BYTES = 64 << 10
const MAX_LINKS = 8

export const badImage = (why: string, cause?: unknown): Error =>
  machineError('ERR_MACHINE_IMAGE', `the image cannot be used: ${why}`, cause)

/** A part of a file, which is opened for each reading. */
export function rangeOf(path: string, start: number, lengthBytes: number): WorkloadImage {
  // It is read later, when the application may have changed its directory.
  const file = resolve(path)
  return {
    lengthBytes,
    async *stream() {
      if (lengthBytes > 0) yield* createReadStream(file, { start, end: start + lengthBytes - 1, highWaterMark: 1 << 20 })
    },
  }
}

export function filesOfFolder(folder: string): ImageFiles {
  return async (name) => {
    const path = join(folder, plainName(name))
    const found = await stat(path).catch(() => undefined)
    return found?.isFile() ? rangeOf(path, 0, found.size) : undefined
  }
}

/** Reads the headers of a tar file. @throws `ERR_MACHINE_IMAGE` */
export async function filesOfTar(path: string): Promise<ImageFiles> {
  await using file = await open(path)
  const { size: fileBytes } = await file.stat()
  // `docker save` writes a link for a layer that occurs twice.
  const entries = new Map<string, WorkloadImage | string>()
  let extended: Readonly<Record<string, string>> = {}
  for (let offset = 0, count = 0; offset < fileBytes; count++) {
    if (count === MAX_ENTRIES) throw badImage(`its tar file has more than ${MAX_ENTRIES} entries`)
    const header = await read(file, offset, BLOCK_BYTES)
    if (header.every((byte) => byte === 0)) break
    if (numberAt(header, 148, 8) !== checksumOf(header))
      throw badImage(offset === 0 ? 'it is no tar file' : `its tar file is damaged or cut off at byte ${offset}`)
    const type = textAt(header, 156, 1)
    const start = offset + BLOCK_BYTES
    const lengthBytes = Number(extended['size'] ?? numberAt(header, 124, 12))
    if (!Number.isSafeInteger(lengthBytes) || lengthBytes < 0 || start + lengthBytes > fileBytes) throw badImage('its tar file is cut off')
    offset = start + Math.ceil(lengthBytes / BLOCK_BYTES) * BLOCK_BYTES
    if (['x', 'L', 'K'].includes(type)) {
      const text = String(await read(file, start, Math.min(lengthBytes, MAX_HEADER_BYTES))).replace(/\0+$/, '')
      const pairs = [...text.matchAll(/^\d+ (path|linkpath|size)=(.*)$/gm)].map(([, key, value]) => [key, value])
      extended = { ...extended, ...(type === 'x' ? Object.fromEntries(pairs) : { [type === 'L' ? 'path' : 'linkpath']: text }) }
      continue
    }
    const prefix = textAt(header, 257, 6) === 'ustar' ? textAt(header, 345, 155) : ''
    const name = plainName(extended['path'] ?? `${prefix}/${textAt(header, 0, 100)}`)
    const link = extended['linkpath'] ?? textAt(header, 157, 100)
    if (type === '0' || type === '') entries.set(name, rangeOf(path, start, lengthBytes))
    if (type === '1' || type === '2') entries.set(name, plainName(type === '1' ? link : `${posix.dirname(name)}/${link}`))
    extended = {}
  }
  return async (name) => {
    let found = entries.get(plainName(name))
    for (let links = 0; typeof found === 'string' && links < MAX_LINKS; links++) found = entries.get(found)
    return typeof found === 'string' ? undefined : found
  }
}

/** Makes a tar file of files whose names have at most 100 bytes. The same files always give the same bytes. */
export function tarOf(files: ReadonlyMap<string, WorkloadImage | Uint8Array>): WorkloadImage {
  const lengthOf = (file: WorkloadImage | Uint8Array): number => ('stream' in file ? file.lengthBytes : file.length)
  const paddingOf = (file: WorkloadImage | Uint8Array): number => (BLOCK_BYTES - (lengthOf(file) % BLOCK_BYTES)) % BLOCK_BYTES
  return {
    lengthBytes: [...files.values()].reduce((sum, file) => sum + BLOCK_BYTES + lengthOf(file) + paddingOf(file), 2 * BLOCK_BYTES),
    async *stream() {
      for (const [name, file] of files) {
        const header = Buffer.alloc(BLOCK_BYTES)
        header.write(name)
        header.write('0000644', 100)
        header.write(lengthOf(file).toString(8).padStart(12, '0'), 124)
        header.write('0', 156)
        header.write('ustar\x0000', 257)
        header.write(checksumOf(header).toString(8).padStart(7, '0'), 148)
        yield header
        yield* 'stream' in file ? file.stream() : [file]
        yield Buffer.alloc(paddingOf(file))
      }
      yield Buffer.alloc(2 * BLOCK_BYTES)
    },
  }
}

/** A name cannot lead out of the image. */
const plainName = (name: string): string => posix.normalize(`/${name}`).slice(1)

async function read(file: FileHandle, offset: number, lengthBytes: number): Promise<Buffer> {
  const bytes = Buffer.alloc(lengthBytes)
  await readInto(file, offset, bytes)
  return bytes
}

const textAt = (header: Buffer, start: number, length: number): string =>
  header.toString('utf8', start, start + length).split('\0')[0] ?? ''

/** GNU tar writes a large number in binary, and marks that in its first byte. */
const numberAt = (header: Buffer, start: number, length: number): number =>
  header[start] === 0x80 ? header.readUIntBE(start + length - 6, 6) : Number.parseInt(textAt(header, start, length), 8)

/** The field of the sum counts as spaces. */
const checksumOf = (header: Buffer): number => header.reduce((sum, byte, index) => sum + (index >= 148 && index < 156 ? 32 : byte), 0)
