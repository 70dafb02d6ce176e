import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { bytesBase } from '@dwcp/core/delta'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { BackupKey, CHUNK_BYTES, encryptedLength, openContent, SALT_BYTES, TAG_BYTES } from './encryption.ts'

let key: BackupKey
beforeAll(async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-key-'))
  writeFileSync(join(home, 'passphrase'), 'correct horse battery')
  key = await BackupKey.of(join(home, 'passphrase'))
  rmSync(home, { recursive: true })
}, 60_000)

function encrypted(content: Buffer): Buffer {
  const encryption = key.encrypt()
  const pieces = [content.subarray(0, 7), content.subarray(7, -9), content.subarray(7).subarray(-9)]
  return Buffer.concat([...pieces.map((piece) => Buffer.from(encryption.push(piece))), encryption.finish()])
}

async function decrypted(stored: Buffer, offset = 0): Promise<Buffer> {
  const content = await key.decrypt(bytesBase(stored))
  return Buffer.from(await content.read(offset, content.lengthBytes - offset))
}

test.for([0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES, 35 * CHUNK_BYTES + 5])(
  '%d bytes can be read from any offset',
  async (length) => {
    const content = randomBytes(length)
    const stored = encrypted(content)
    expect(stored).toHaveLength(encryptedLength(length))
    expect(stored.equals(encrypted(content))).toBe(false)
    for (const offset of [0, length >> 1, length]) expect((await decrypted(stored, offset)).equals(content.subarray(offset))).toBe(true)
  },
)

test('a long read of a file lets the event loop turn after each MiB, and notices that the file has been cut', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-key-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const path = join(home, 'file')
  const whole = randomBytes(8 << 20)
  writeFileSync(path, encrypted(whole))
  await using content = await openContent(path, key)
  const spare = Buffer.alloc(whole.length)
  const isWritten = (mib: number): boolean => spare.readBigUInt64LE(mib << 20) !== 0n
  const seen = new Set<number>()
  let watch = setImmediate(function look() {
    seen.add([0, 1, 2, 3, 4, 5, 6, 7].filter(isWritten).length)
    watch = setImmediate(look)
  })
  const bytes = await content.read(3, whole.length - 10, spare).finally(() => clearImmediate(watch))
  expect(whole.subarray(3, -7).equals(bytes)).toBe(true)
  expect(seen.size).toBeGreaterThan(4)
  expect(spare.subarray(-10)).toEqual(Buffer.alloc(10))
  truncateSync(path, 5 << 20)
  await expect(content.read(0, whole.length)).rejects.toThrow('cut short')
})

test('a file that is cut short, altered, or has its chunks in another order is refused', async () => {
  const stored = encrypted(randomBytes(2 * CHUNK_BYTES))
  const stride = CHUNK_BYTES + TAG_BYTES
  const chunk = (index: number): Buffer => stored.subarray(SALT_BYTES + index * stride).subarray(0, stride)
  const salt = stored.subarray(0, SALT_BYTES)
  const ends = [0, SALT_BYTES, SALT_BYTES + TAG_BYTES, SALT_BYTES + stride, SALT_BYTES + stride + TAG_BYTES, stored.length - TAG_BYTES]
  for (const damaged of [
    ...ends.map((end) => stored.subarray(0, end)),
    ...[0, 100, stored.length - 1].map((place) => Buffer.from(stored.map((byte, at) => (at === place ? byte ^ 1 : byte)))),
    Buffer.concat([salt, chunk(1), chunk(0), chunk(2)]),
    Buffer.concat([salt, chunk(0), chunk(2)]),
  ])
    await expect(decrypted(damaged)).rejects.toThrow(/cut short|not as it was encrypted/)
})
