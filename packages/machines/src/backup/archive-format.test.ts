import { expect, test } from 'vitest'
import { type ArchiveHead, ArchiveReader, type Batch, writeArchive } from './archive-format.ts'

const HEAD: ArchiveHead = {
  machine: 'db',
  cpu: 'qemu64',
  isOff: true,
  files: [{ path: 'rom', sizeBytes: 3, digest: '' }],
  disks: [{ name: 'disk-0.qcow2', sizeBytes: 4096 }],
  leftOut: [],
}
const BATCH: Batch = {
  disk: 0,
  pieces: [
    { offsetBytes: 8, lengthBytes: 2, bytes: Buffer.from('hi') },
    { offsetBytes: 96, lengthBytes: 4000 },
  ],
}

async function* streamOf<T>(...all: readonly T[]): AsyncGenerator<T> {
  yield* all
}

async function write(head = HEAD, batch = BATCH): Promise<Buffer> {
  const pieces: Uint8Array[] = []
  const file = [{ offsetBytes: 0, lengthBytes: 3, bytes: Buffer.from('rom') }]
  for await (const piece of writeArchive(head, () => streamOf(file), streamOf(batch))) pieces.push(piece)
  return Buffer.concat(pieces)
}

async function read(...pieces: readonly Uint8Array[]): Promise<readonly string[]> {
  await using archive = await ArchiveReader.open(streamOf(...pieces))
  const found: string[] = []
  for (const file of archive.head.files) for await (const { bytes } of archive.piecesOf(file)) found.push(String(bytes))
  for await (const { disk, piece } of archive.diskPieces())
    found.push(`${disk} ${piece.offsetBytes} ${String(piece.bytes ?? piece.lengthBytes)}`)
  await archive.finish()
  return found
}

const isRefused = (reading: Promise<unknown>): Promise<void> =>
  expect(reading).rejects.toMatchObject({ code: 'ERR_MIGRATION_STATE_INVALID' })

test('an archive gives its pieces back, wherever its stream is cut', async () => {
  const bytes = await write()
  for (let at = 0; at <= bytes.length; at++)
    expect(await read(bytes.subarray(0, at), bytes.subarray(at))).toEqual(['rom', '0 8 hi', '0 96 4000'])
})

test('an archive that is short, long or has any wrong byte is refused', async () => {
  const bytes = await write()
  await isRefused(read(bytes, Buffer.alloc(1)))
  for (let at = 0; at < bytes.length; at++) {
    await isRefused(read(bytes.subarray(0, at)))
    await isRefused(read(bytes.map((byte, index) => (index === at ? byte ^ 1 : byte))))
  }
})

test('a piece past the end of its disk is refused, and so is a disk whose name is a path', async () => {
  await isRefused(read(await write(HEAD, { disk: 0, pieces: [{ offsetBytes: 97, lengthBytes: 4000 }] })))
  await isRefused(read(await write({ ...HEAD, disks: [{ name: '../disk-0.qcow2', sizeBytes: 4096 }] })))
})
