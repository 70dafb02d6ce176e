import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Members } from './members.ts'

/** A link into another file system looks like a mount point, and needs no root. */
const OTHER = '/dev/shm'
const HAS_OTHER = existsSync(OTHER) && statSync(OTHER).dev !== statSync(tmpdir()).dev

test.runIf(HAS_OTHER)('a disk that is no longer mounted does not pass for an empty place', { timeout: 120_000 }, async () => {
  const members = new Members('a')
  const { node } = await members.start('a')
  const disk = mkdtempSync(join(OTHER, 'dwcp-disk-'))
  onTestFinished(() => rmSync(disk, { recursive: true }))
  const mount = join(members.home, 'mount')
  const backUp = (): Promise<unknown> => node.operations.call('backup.run', { to: join(mount, 'backups') })
  symlinkSync(disk, mount)
  await backUp()
  // An empty disk in its place is no mistake.
  rmSync(join(disk, 'backups'), { recursive: true })
  await backUp()

  rmSync(mount)
  mkdirSync(mount)
  const refusal = await backUp().catch(String)
  expect([refusal, readdirSync(mount)]).toEqual([expect.stringContaining(`${mount} is no longer mounted`), []])
  const from = join(mount, 'backups')
  for (const [name, args] of Object.entries({
    'backup.list': {},
    'backup.drill': { from },
    'backup.restore': { from, workload: 'cart', isConfirmed: true },
    'backup.run': { to: from, keep: 1, dryRun: true },
  }))
    await expect(node.operations.call(name, args), name).rejects.toThrow(`${mount} is no longer mounted`)
  rmSync(/delete (\S+)$/.exec(String(refusal))?.[1] ?? '')
  await backUp()
})
