import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readFileLimited, readStreamLimited } from './read-limited.js'

test('reads a file at the limit, and refuses one past it', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-limited-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const path = join(directory, 'file')
  await writeFile(path, 'four')
  expect(String(await readFileLimited(path, { maxBytes: 4 }))).toBe('four')
  await expect(readFileLimited(path, { maxBytes: 3 })).rejects.toThrow(`${path} is larger than the limit of 3 bytes`)
  await truncate(path, 2 ** 36)
  await expect(readFileLimited(path, { maxBytes: 2 ** 35, refuse: (text) => new SyntaxError(text) })).rejects.toThrow(SyntaxError)
})

test('stops at the limit in a device that has no size and no end', async () => {
  await expect(readFileLimited('/dev/zero', { maxBytes: 2 ** 21 })).rejects.toThrow('/dev/zero is larger than the limit of 2 MiB')
})

test('reads a stream that uses one buffer for all its pieces', async () => {
  async function* lent(): AsyncGenerator<Uint8Array> {
    const buffer = Buffer.alloc(2)
    for (const letter of 'abc') yield buffer.fill(letter)
  }
  expect(String(await readStreamLimited(lent(), 'letters', { maxBytes: 6 }))).toBe('aabbcc')
})
