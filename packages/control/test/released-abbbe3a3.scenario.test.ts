// Commit abbbe3a3 was the first to back up the workloads of an application's driver. The command's tests open the rest of its archive.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { type CounterCopy, createCounterDriver, eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { call } from './machine-hosts.ts'
import { Members } from './members.ts'

const ARCHIVE = join(import.meta.dirname, '../../cli/test/released/data-abbbe3a3.tar.br')

test('the backup of a counter is restored with its state and its settings', { timeout: 120_000 }, async () => {
  const members = new Members('a')
  execFileSync('tar', ['-x', '-C', members.home, './driver-backups'], { input: brotliDecompressSync(readFileSync(ARCHIVE)) })
  const disk = new Map<string, CounterCopy>()
  const member = await members.start('a', { drivers: [createCounterDriver(disk)] })
  await eventually(() => call(member, 'restore', { from: join(members.home, 'driver-backups') }))
  expect(String(Buffer.from((await member.node.request('w', new Uint8Array(1))).payload))).toBe('4')
  expect(disk.get('w')?.settings.takeOverMs).toBe(4321)
})
