import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { AuditRecord, BackupReport } from '../src/internal.ts'
import { Members } from './members.ts'

const LONG = { timeout: 180_000 }

test("eventual state that is more than one node's share is restored by several members", LONG, async () => {
  // Two nodes fill five eighths of their shares each.
  const [options, valueBytes] = IS_WHOLE ? [{}, 1_000_000] : [{ stateBytes: 640_000 }, 10_000]
  const old = new Members('a')
  const a = await old.start('a', options)
  const b = await old.start('b', options)
  const values = new Map<string, Uint8Array>()
  for (const { node } of [a, b]) {
    for (let at = 0; at < 40; at++) values.set(`${node.id}${at}`, new Uint8Array(randomBytes(valueBytes)))
    for (const [key, value] of [...values].slice(-40)) node.state.map('files').set(key, value)
    node.state.counter('visits').increment(2)
  }
  await eventually(() => expect([a.node.state.map('files').size, a.node.state.counter('visits').get()]).toEqual([80, 4]))
  const order = { from: join(old.home, 'backups'), isConfirmed: true }
  await a.node.operations.call('backup.run', { to: order.from })

  const fresh = new Members('x', 'y')
  const x = await fresh.start('x', options)
  const y = await fresh.start('y', options)
  await expect(x.node.operations.call('backup.restore', order)).rejects.toThrow(
    'x has written its share of the shared state. Repeat the command on another member',
  )
  await y.node.operations.call('backup.restore', order)
  await eventually(() => expect(x.node.state.map('files').size).toBe(80))
  for (const [key, value] of values)
    expect(Buffer.from(value).equals(x.node.state.map<Uint8Array>('files').get(key) ?? Buffer.of())).toBe(true)
  expect(x.node.state.counter('visits').get()).toBe(4)
})

test('a backup keeps the records that the log drops, and names those that are in none', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a', {}, { recordsKept: 200 })
  const backUp = async (): Promise<BackupReport> =>
    (await node.operations.call('backup.run', { to: join(members.home, 'backups') })) as BackupReport
  await control.record({ who: 'ann', what: 'early', subject: 'cart' })
  const first = await backUp()
  await Promise.all(Array.from({ length: 150 }, () => control.record({ who: 'bob', what: 'more' })))
  await eventually(() => expect(control.stats().unwrittenRecords).toBe(0))
  await Promise.all(Array.from({ length: 60 }, () => control.record({ who: 'bob', what: 'more' })))
  await eventually(() => expect(control.stats().unwrittenRecords).toBe(0))
  expect((await backUp()).leftOut).toContain('the records 2 to 12, which the audit log has dropped since the last backup')
  expect(await control.records({ subject: 'cart' })).toEqual([])
  const { records } = (await node.operations.call('backup.records', { at: first.time, subject: 'cart' })) as { records: AuditRecord[] }
  expect(records).toMatchObject([{ serial: 1, who: 'ann' }])
})

test('a backup is a job, whose key takes it once, and whose place no caller from afar learns', LONG, async () => {
  const members = new Members('a')
  const { node } = await members.start('a')
  const order = { to: join(members.home, 'backups'), key: 'nightly' }
  const report = await node.operations.call('backup.run', order)
  expect(await node.operations.call('backup.run', order)).toEqual(report)
  expect(await node.operations.call('jobs.list')).toMatchObject({ jobs: [{ kind: 'backup', state: 'succeeded', result: report }] })
  await expect(node.operations.call('backup.restore', { from: join(members.home, 'none'), isConfirmed: true })).rejects.toThrow(
    members.home,
  )
  const fromAfar = await node.operations.call('jobs.list', {}, { role: 'admin' })
  expect(fromAfar).toMatchObject({ jobs: [{ kind: 'restore', state: 'failed' }, { kind: 'backup' }] })
  expect(JSON.stringify(fromAfar)).not.toContain(members.home)
})

test('a restore without a place never takes that of a failed backup, nor passes over a newer one', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const call = (name: string, args = {}) => node.operations.call(name, args)
  const good = join(members.home, 'good')
  const file = join(members.home, 'file')
  const bad = join(file, 'typo')
  writeFileSync(file, '')
  await expect(call('backup.run', { to: bad })).rejects.toThrow('ENOTDIR')
  await expect(call('backup.list')).rejects.toThrow('no backup that has succeeded: say where one is with --from')
  const { id } = (await call('backup.run', { to: good })) as BackupReport
  await expect(call('backup.run', { to: bad })).rejects.toThrow('ENOTDIR')
  expect(await call('backup.list')).toMatchObject({ backups: [{ id }] })
  expect(await call('control.overview')).toMatchObject({ backups: [{ place: bad, succeededIn: good }] })

  await control.apply([{ kind: 'backup', name: 'nightly', to: bad, every: '24h', node: 'a' }])
  await expect(call('backup.restore-in-place', { workload: 'cart' })).rejects.toThrow(`the newest backup is in ${good}, but the spec`)
})

test('a backup whose node stops has failed, until the next one succeeds', LONG, async () => {
  const members = new Members('a')
  const first = await members.start('a')
  const order = { to: join(members.home, 'backups') }
  await first.node.operations.call('backup.run', order)
  const onEvent = (): void => void first.control.close()
  await expect(first.node.operations.call('backup.run', order, { onEvent })).rejects.toThrow('closed')
  await first.node.close()

  const { node } = await members.start('a')
  const health = async (): Promise<string> => JSON.stringify(await node.operations.call('fleet'))
  await eventually(async () => expect(await health()).toContain('the last backup has failed: it was interrupted, since a stopped'))
  const report = (await node.operations.call('backup.run', order)) as BackupReport
  expect(await health()).not.toContain('the last backup has failed')

  const fresh = await new Members('x').start('x')
  await fresh.node.operations.call('backup.restore', { from: report.place, isConfirmed: true })
  expect((await (await fresh.node.kv).range({ prefix: 'dwcp/control/live/backups/begun/' })).entries).toEqual([])
})
