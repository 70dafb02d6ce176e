import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import type { BackupReport } from '../src/internal.ts'
import { call, MIB, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const GIB = 256

// Reading the trimmed space even once would take longer than this test may.
test('what a guest has trimmed costs its backups and their restores nothing', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  writeFileSync(join(a.folder, 'base.raw'), randomBytes(4 * MIB))
  a.define({ disks: [{ size: `${GIB}GiB` }, { size: '4GiB', base: 'base.raw' }] })
  await eventually(() => a.node.run({ machine: 'db' }))
  const { onDisk } = await openMonitor(a)
  const trim = async (): Promise<void> => {
    for (let gib = 1; gib < GIB; gib++) await onDisk(0, `discard ${gib}G 1G`)
    for (const place of ['1M 1023M', '1G 1G', '2G 1G']) await onDisk(1, `discard ${place}`)
  }
  const backUp = async (to: string, as: string, maxStoredBytes: number): Promise<void> => {
    const { id, time }: BackupReport = await eventually(() => call(a, 'run', { to: join(members.home, to) }))
    const { parts } = JSON.parse(readFileSync(join(members.home, to, id, 'manifest.json'), 'utf8')).backup
    expect(parts.find(({ kind }: { kind?: string }) => kind === 'qemu').storedBytes, as).toBeLessThan(maxStoredBytes)
    const from = { from: join(members.home, to), at: time }
    expect((await call(a, 'drill', from)).note).toBeUndefined()
    await call(a, 'restore', { ...from, workload: 'db', as })
    await a.node.operations.call('stop', { workload: as, timeoutMs: 0 })
    for (const name of ['disk-0.qcow2', 'disk-1.qcow2']) {
      execFileSync('qemu-img', ['compare', '-U', a.fileOf('db', name), a.fileOf(as, name)])
      expect(statSync(a.fileOf(as, name)).blocks * 512, `${name} of ${as}`).toBeLessThan(as === 'whole' ? 12 * MIB : 3 * MIB)
    }
    await a.node.operations.call('delete-disks', { workload: as })
  }
  const flush = () => onDisk(0, 'flush').then(() => onDisk(1, 'flush'))

  for (const place of ['0 1M', '100G 8M']) await onDisk(0, `write -P 1 ${place}`)
  await onDisk(1, 'discard 2M 1G')
  await flush()
  await backUp('first', 'whole', 14 * MIB)
  await trim()
  await onDisk(0, 'write -P 2 200G 4k')
  await flush()
  // Only the disk over a base needs records, of 15 bytes for each MiB.
  await backUp('first', 'changes', 120_000)
  await backUp('second', 'trimmed', 5.5 * MIB)
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await backUp('third', 'off', 5.5 * MIB)
})
