import { execFileSync } from 'node:child_process'
import { mkdtemp, open, rename, rm, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { baseLength, bytesBase, fileBase, findEnd, readOver } from './base.ts'
import { createDeltaEncoder } from './encoder.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'dwcp-length-'))
})
afterAll(() => rm(folder, { recursive: true, force: true }))

test.each([0, 1, 2, 3, 511, 512, 513, 65_535, 65_536])('the end of %d bytes is found by reading', async (lengthBytes) => {
  const path = join(folder, String(lengthBytes))
  await writeFile(path, new Uint8Array(lengthBytes))
  await using file = await open(path)
  expect(await findEnd(file)).toBe(lengthBytes)
  expect(await baseLength(file, path)).toBe(lengthBytes)
})

test('a file is read into spent memory of the same length, and other content is never overwritten', async () => {
  const content = Uint8Array.of(1, 2, 3, 4, 5)
  const path = join(folder, 'windows')
  await writeFile(path, content)
  await using file = await fileBase(path)
  const first = await file.read(0, 2)
  expect(await readOver(file, 3, 2, first)).toBe(first)
  expect([...first]).toEqual([4, 5])
  expect([...(await readOver(file, 1, 1, first))]).toEqual([2])
  const held = bytesBase(content)
  expect([...(await readOver(held, 3, 2, await held.read(0, 2)))]).toEqual([4, 5])
  expect([...content]).toEqual([1, 2, 3, 4, 5])
  await utimes(path, 1, 1)
  await expect(readOver(file, 0, 2, first)).rejects.toMatchObject({ code: 'ERR_HDE_SOURCE_CHANGED' })
})

test.skipIf(process.geteuid?.() !== 0)('a block device has the length that the kernel gives it', async () => {
  const path = join(folder, 'disk')
  await writeFile(path, new Uint8Array(3 * 1024 * 1024 + 512).fill(7))
  const device = execFileSync('losetup', ['--find', '--show', '--read-only', path], { encoding: 'utf8' }).trim()
  try {
    await using base = await fileBase(device)
    expect(base.lengthBytes).toBe(3 * 1024 * 1024 + 512)
    expect(Buffer.compare(await base.read(3 * 1024 * 1024, 512), new Uint8Array(512).fill(7))).toBe(0)
  } finally {
    execFileSync('losetup', ['--detach', device])
  }
})

test('what cannot be read at any offset is refused', async () => {
  await expect(fileBase(folder)).rejects.toThrow(TypeError)
  await expect(fileBase('/dev/null')).rejects.toThrow(TypeError)
})

test.each([
  ['overwritten', 'r+'],
  ['made longer', 'a'],
])('a file that is %s after it was opened gives no delta', async (name, flag) => {
  const path = join(folder, name)
  await writeFile(path, 'the first version')
  await utimes(path, 1, 1)
  await using file = await fileBase(path)
  await writeFile(path, 'THE', { flag })
  const encode = async (): Promise<void> => {
    for await (const _ of createDeltaEncoder().encode(file));
  }
  await expect(encode()).rejects.toMatchObject({ code: 'ERR_HDE_SOURCE_CHANGED', details: { path } })
})

test('a file that is replaced by another is still read as it was', async () => {
  const path = join(folder, 'replaced')
  await writeFile(path, 'first')
  await using file = await fileBase(path)
  await writeFile(`${path}.new`, 'second')
  await rename(`${path}.new`, path)
  expect(Buffer.from(await file.read(0, 5)).toString()).toBe('first')
})
