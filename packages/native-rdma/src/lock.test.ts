import fs from 'node:fs'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { loadAddon } from './addon/addon.ts'
import { lockDirectory, lockOwner } from './internal-lock.ts'

const failing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}

async function emptyDirectory(onTestFinished: (done: () => Promise<void>) => void): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-lock-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  return directory
}

test('one holds a directory until it lets go, and whoever else asks learns who', async ({ onTestFinished }) => {
  const directory = await emptyDirectory(onTestFinished)
  const lock = await lockDirectory(directory, 'ERR_TEST_LOCKED')
  await expect(lockDirectory(directory, 'ERR_TEST_LOCKED')).rejects.toMatchObject({ code: 'ERR_TEST_LOCKED', details: { directory } })
  await expect(lockDirectory(directory, 'ERR_TEST_LOCKED')).rejects.toThrow(`process ${process.pid}`)
  await lock[Symbol.asyncDispose]()
  await using _again = await lockDirectory(directory, 'ERR_TEST_LOCKED')
  expect(await readdir(directory)).toEqual(['lock'])
})

test.for(['', 'no process', `${process.pid} of another start`, `${process.pid} gone`])(
  'a lock that nobody living holds, "%s", is taken away',
  async (owner, { onTestFinished }) => {
    const directory = await emptyDirectory(onTestFinished)
    await writeFile(join(directory, 'lock'), owner)
    await using _lock = await lockDirectory(directory, 'ERR_TEST_LOCKED')
    expect(await readdir(directory)).toEqual(['lock'])
  },
)

test('a lock needs neither space nor hard links, and names its owner all the same', async ({ onTestFinished }) => {
  const directory = await emptyDirectory(onTestFinished)
  await writeFile(join(directory, 'lock'), '')
  await writeFile(join(directory, `lock.${process.pid}_of_another_start.1`), '')
  expect(await lockOwner(directory)).toBeUndefined()
  vi.spyOn(fs, 'writeFileSync').mockImplementation(failing('ENOSPC'))
  vi.spyOn(fs.promises, 'link').mockImplementation(failing('EPERM'))
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
  const lock = await lockDirectory(directory, 'ERR_TEST_LOCKED')
  expect(fs.readFileSync(join(directory, 'lock'), 'utf8')).toBe('')
  expect(await lockOwner(directory)).toBe(process.pid)
  await expect(lockDirectory(directory, 'ERR_TEST_LOCKED')).rejects.toThrow(`process ${process.pid}:`)
  await lock[Symbol.asyncDispose]()
  expect([await readdir(directory), await lockOwner(directory)]).toEqual([[], undefined])
})

// A process in another container writes a pid that does not exist here.
test.skipIf('problem' in loadAddon())('a lock that is held counts, whatever process it names', async ({ onTestFinished }) => {
  const directory = await emptyDirectory(onTestFinished)
  const lock = await lockDirectory(directory, 'ERR_TEST_LOCKED')
  await writeFile(join(directory, 'lock'), '7 of another container')
  await expect(lockDirectory(directory, 'ERR_TEST_LOCKED')).rejects.toThrow('process 7 of another container')
  expect(await readdir(directory)).toEqual(['lock'])
  await lock[Symbol.asyncDispose]()
  await using _again = await lockDirectory(directory, 'ERR_TEST_LOCKED')
})

test('of many that come at once after one that died, one holds the directory, and letting go twice takes nothing from the next', async ({
  onTestFinished,
}) => {
  const directory = await emptyDirectory(onTestFinished)
  await writeFile(join(directory, 'lock'), `${process.pid} gone`)
  const tries = await Promise.allSettled(Array.from({ length: 20 }, () => lockDirectory(directory, 'ERR_TEST_LOCKED')))
  const [held, ...others] = tries.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
  expect(others).toEqual([])
  await held?.[Symbol.asyncDispose]()
  await using _next = await lockDirectory(directory, 'ERR_TEST_LOCKED')
  await held?.[Symbol.asyncDispose]()
  await expect(lockDirectory(directory, 'ERR_TEST_LOCKED')).rejects.toThrow(`process ${process.pid}`)
})
