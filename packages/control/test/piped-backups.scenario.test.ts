import { hash, randomBytes } from 'node:crypto'
import { createReadStream, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { expect, test, vi } from 'vitest'
import { call, MIB, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members, type TestMember } from './members.ts'

const VALUES = Array.from({ length: 12 }, () => randomBytes(900_000))
const HAS_ADDON = process.platform === 'linux' && process.env['DWCP_NATIVE'] !== 'off'
const unread = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new Error('the stream was read')) }) }

function fileOfWorkload(directory: string): string {
  return join(directory, readdirSync(directory).find((name) => name.startsWith('workload-')) ?? '')
}

/** Changes one bit in the middle of a file, or changes it back. */
function flip(path: string): void {
  const bytes = readFileSync(path)
  const at = bytes.length >> 1
  writeFileSync(path, bytes.fill(bytes.readUInt8(at) ^ 1, at, at + 1))
}

async function expectValues({ node }: TestMember): Promise<void> {
  for (const [index, value] of VALUES.entries())
    expect(value.equals(kv.decode((await node.request('ledger', kv.get(`${index}`))).payload).value)).toBe(true)
}

test('a large program comes back in place and in an empty cluster, and a wrong bit changes nothing', { timeout: 120_000 }, async () => {
  const old = new Members('a', 'b')
  const a = await old.start('a')
  const b = await old.start('b')
  await eventually(async () => a.node.run(await loadWorkload('kv'), { id: 'ledger', durable: true }))
  for (const [index, value] of VALUES.entries()) await a.node.request('ledger', kv.put(`${index}`, value))
  // Each checkpoint brings the pages of the one before it into the image, from which a pipe takes them.
  for (const _ of [1, 2]) await a.node.backups.copy('ledger', async () => undefined)
  const to = join(old.home, 'backups')
  const remote = join(old.home, 'remote')
  const path = fileOfWorkload(join(to, (await eventually(() => call(a, 'run', { to }))).id))
  const copies = vi.spyOn(b.node.backups, 'inspect')
  await call(b, 'run', { to: remote })
  // Only bytes that native threads have written are inspected in their file.
  expect(copies.mock.calls.map(([{ filePath }]) => filePath !== undefined)).toEqual([HAS_ADDON])
  expect(readFileSync(join(path, '../manifest.json'), 'utf8')).toContain(hash('sha256', readFileSync(path)))
  // A drill reads the stream, and checks the CRC of each part.
  for (const from of [to, remote]) await call(a, 'drill', { from })

  // If the first try fails, the second one goes through the session.
  copies.mockClear().mockRejectedValueOnce(new Error('the first try'))
  await call(b, 'run', { to: join(old.home, 'again') })
  expect(copies.mock.calls.map(([{ filePath }]) => filePath !== undefined)).toEqual([HAS_ADDON, false])

  await a.node.request('ledger', kv.put('3', Buffer.from('later')))
  await a.node.operations.call('backup.restore-in-place', { from: to, workload: 'ledger' })
  await expectValues(a)

  const c = await new Members('c').start('c')
  flip(path)
  await eventually(() => expect(call(c, 'restore', { from: to })).rejects.toMatchObject({ code: 'ERR_CONTROL_BACKUP_DAMAGED' }))
  await call(c, 'restore', { from: remote })
  await expectValues(c)
})

test('the file and the stream of an archive are the same, and each way restores it', {
  ...OPTIONS,
  skip: OPTIONS.skip || !HAS_ADDON,
}, async () => {
  const members = new Members('a', 'b')
  const a = await startHost(members, 'a')
  const b = await members.start('b')
  writeFileSync(join(a.folder, 'base.raw'), randomBytes(2 * MIB + 512))
  writeFileSync(join(a.folder, 'data.raw'), randomBytes(10 * MIB))
  const disks = [
    { size: '4MiB', base: 'base.raw' },
    { size: '16MiB', from: 'data.raw' },
  ]
  a.define({ disks })
  await eventually(() => a.node.run({ machine: 'db' }))
  const { onDisk } = await openMonitor(a)
  for (const write of ['-P 0 0 128k', '-P 1 128k 4k', '-P 2 960k 2M']) await onDisk(0, `write ${write}`)
  for (const write of ['-P 0 1M 192k', '-P 0 3M 8k', '-P 3 15M 1M']) await onDisk(1, `write ${write}`)
  const { machines } = a.node.backups
  const { signal } = new AbortController()
  const contentOf = (id: string): readonly string[] => [0, 1].map((disk) => hash('sha256', a.read(id, `disk-${disk}.qcow2`)))

  // The second backup has only the changes, which overwrite the whole archive.
  const to = join(members.home, 'backups')
  const copies = vi.spyOn(b.node.backups.machines, 'inspect')
  await eventually(() => call(b, 'run', { to }))
  for (const write of ['-z 64k 128k', '-P 4 5M 4k', '-P 5 12M 2M']) await onDisk(1, `write ${write}`)
  for (const disk of [0, 1]) await onDisk(disk, 'flush')
  expect(await call(b, 'run', { to })).toMatchObject({ isDelta: true })
  expect(copies.mock.calls.map(([{ filePath }]) => filePath !== undefined)).toEqual([true, true])
  await call(a, 'run', { to: join(members.home, 'local') })
  await call(a, 'drill', { from: to })
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  const expected = contentOf('db')

  const streamed = join(members.home, 'streamed')
  const piped = join(members.home, 'piped')
  writeFileSync(piped, '')
  await machines.copy('db', { node: 'a', signal }, (bytes) => writeFile(streamed, bytes))
  await machines.copy('db', { node: 'a', signal }, async ({ writeTo }) => {
    for await (const _ of writeTo?.(piped) ?? []) continue
  })
  // The end of a run may cut a record in two.
  expect(readFileSync(piped).length - readFileSync(streamed).length).toBeOneOf([0, 15, 30, 45, 60])
  await machines.restore('by-stream', [createReadStream(piped)], signal)
  expect(contentOf('by-stream')).toEqual(expected)
  rmSync(join(a.folder, 'base.raw'))
  await machines.restore('by-file', [{ ...unread, filePath: streamed }], signal)
  expect(contentOf('by-file')).toEqual(expected)
  await call(a, 'restore', { from: to, workload: 'db', as: 'changed' })
  expect(contentOf('changed')).toEqual(expected)
  await call(a, 'restore', { from: join(members.home, 'local'), workload: 'db', as: 'local' })
  expect(contentOf('local')).toEqual(expected)

  flip(piped)
  await expect(machines.restore('bad', [{ ...unread, filePath: piped }], signal)).rejects.toThrow('does not have the digest')
  writeFileSync(streamed, readFileSync(streamed).subarray(0, 8 * MIB))
  await expect(machines.restore('bad', [{ ...unread, filePath: streamed }], signal)).rejects.toThrow('cut short')
  expect(machines.list().map(({ id }) => id)).not.toContain('bad')
})
