import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { replaceFile, untilRoom, writeAll } from './durable-file.ts'

const directory = await mkdtemp(join(tmpdir(), 'dwcp-base-'))
afterAll(() => rm(directory, { recursive: true }))

test('a file is replaced whole, with the permissions that were asked for', async () => {
  const path = join(directory, 'a')
  await writeFile(path, 'old and long')
  await replaceFile(path, (file) => writeAll(file, Buffer.from('new')), { mode: 0o600 })
  expect(await readFile(path, 'utf8')).toBe('new')
  expect((await stat(path)).mode & 0o777).toBe(0o600)
})

test('after an error the old file is there, and nothing beside it', async () => {
  const path = join(directory, 'b')
  await writeFile(path, 'old')
  const failing = replaceFile(path, async (file) => {
    await writeAll(file, Buffer.from('half'))
    throw new Error('the source broke')
  })
  await expect(failing).rejects.toThrow('the source broke')
  expect(await readFile(path, 'utf8')).toBe('old')
  expect((await readdir(directory)).filter((name) => name.startsWith('.dwcp-'))).toEqual([])
})

test('a file in a missing folder is refused under its own name', async () => {
  const path = join(directory, 'missing', 'c')
  await expect(replaceFile(path, async () => undefined)).rejects.toMatchObject({ code: 'ENOENT', message: expect.stringContaining(path) })
})

test('a write waits for room with a timer that keeps the process alive, and for nothing else', async () => {
  const full = new Error('cannot write', { cause: Object.assign(new Error('no space left'), { code: 'ENOSPC' }) })
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length
  const said: unknown[] = []
  const onFull = (error: unknown): void => void said.push(error)
  const before = timers()
  const writing = untilRoom(() => (said.length === 0 ? Promise.reject(full) : Promise.resolve('written')), { onFull })
  await Promise.resolve()
  expect([said, timers()]).toEqual([[full], before + 1])
  expect(await writing).toBe('written')
  await expect(untilRoom(() => Promise.reject(new Error('broken')), { onFull })).rejects.toThrow('broken')
  await expect(untilRoom(() => Promise.reject(full), { onFull, signal: AbortSignal.abort('closed') })).rejects.toBe('closed')
})
