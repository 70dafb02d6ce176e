import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DiskRoom } from './disk-room.js'

const MIB = 1 << 20

test('a reservation shrinks as its files grow, and ends with its writer', async ({ skip }) => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-room-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=10m', 'tmpfs', folder], { stdio: 'pipe' })
  } catch {
    skip('this process may not mount')
  }
  onTestFinished(() => void execFileSync('umount', ['-l', folder]))
  using one = new DiskRoom('one', join(folder, 'one'))
  using two = new DiskRoom('two', join(folder, 'two'))
  const both = await Promise.allSettled([one.reserve(6 * MIB), two.reserve(6 * MIB)])
  expect(both).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'ERR_MACHINE_NO_ROOM' } }])

  await mkdir(join(folder, 'one'))
  await writeFile(join(folder, 'one', 'disk'), Buffer.alloc(5 * MIB, 1))
  await two.reserve(4 * MIB)
  await expect(two.reserve(4 * MIB + 1)).rejects.toThrow(/needs 5 MiB more, and 5 MiB are free in .*, of which 1 MiB are reserved/)
  one[Symbol.dispose]()
  await two.take(5 * MIB)
})
