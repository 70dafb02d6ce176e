// Disks that begin from images, and their exports.
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir, readFile, stat, truncate, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type DiskBytes, receiveDisks, type SentDisks } from '@dwcp/base'
import { machineDirectory } from '@dwcp/machines/internal'
import { expect, test } from 'vitest'
import { openTrio, whole } from './kept-sites.ts'
import { start, stop, twoSites } from './off-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

const OPTIONS = { timeout: 120_000, skip: host.problem !== undefined }
const MIB = 1 << 20

let exports = 0
/** @param onEvent - Comes before each event is written. */
async function exportOn({ definitions, node }: Site, args: object = {}, onEvent?: (event: DiskBytes) => unknown): Promise<string> {
  const folder = join(definitions, `export-${++exports}`)
  const call = (take: (event: DiskBytes) => Promise<void>) =>
    node.operations.call(
      'export-disks',
      { workload: 'vm', ...args },
      { onEvent: async (event) => (await onEvent?.(event as unknown as DiskBytes), take(event as unknown as DiskBytes)) },
    ) as Promise<SentDisks>
  await receiveDisks(folder, call).catch((error: unknown) => {
    expect(existsSync(folder)).toBe(false)
    throw error
  })
  return folder
}

async function contentOf(path: string): Promise<Buffer> {
  await qemuImg('convert', '-U', '-f', 'qcow2', path, `${dirname(dirname(path))}/raw`)
  return readFile(`${dirname(dirname(path))}/raw`)
}

test('an export has the disks with their bases, whether the machine runs or is off, or of a snapshot', OPTIONS, async () => {
  const disks = [
    { size: '8MiB', base: 'base.raw' },
    { name: 'data', size: '1GiB', from: 'base.raw' },
  ]
  const [a, b] = await twoSites({ definition: { disks } })
  const base = Buffer.concat([randomBytes(2 * MIB)], 4 * MIB)
  for (const { definitions } of [a, b]) await writeFile(join(definitions, 'base.raw'), base)
  await start(a)
  const expectSame = async (folder: string, other = a.directory): Promise<void> => {
    expect(await readdir(folder)).toEqual(['disk-0.qcow2', 'disk-data.qcow2'])
    for (const name of await readdir(folder)) {
      const path = join(folder, name)
      expect(await qemuImg('compare', '-U', path, join(other, name))).toContain('identical')
      expect(await qemuImg('check', path)).toContain('No errors')
      expect(await qemuImg('info', path)).not.toContain('backing')
      const { mode, size } = await stat(path)
      expect([mode & 0o777, size < 4 * MIB]).toEqual([0o600, true])
    }
  }
  for (const command of ['write -P 1 4k 8k', 'write -z 1M 256k', 'flush']) await a.onDisk(command)
  const then = await exportOn(b)
  await expectSame(then)
  await a.node.operations.call('snapshot.take', { workload: 'vm', name: 'then' })

  // The guest writes to both disks when the first has been read.
  let hasWritten = false
  const busy = await exportOn(a, {}, async ({ data, name }) => {
    if (hasWritten || name !== 'disk-data.qcow2' || data === '') return
    hasWritten = true
    for (const disk of [0, 1]) for (const command of ['write -P 2 6M 4k', 'write -z 0 128k', 'flush']) await a.onDisk(command, disk)
  })
  expect(hasWritten).toBe(true)
  await expectSame(busy)
  await a.expectRunning()
  await stop(a)
  await expectSame(await exportOn(b))
  await expectSame(await exportOn(b, { from: 'then' }), then)

  await writeFile(join(b.definitions, 'base.raw'), randomBytes(MIB))
  await expect(exportOn(b)).rejects.toThrow('needs the base of disk-0.qcow2')
  await expect(b.node.operations.call('export-disks', { workload: 'vm' }, { role: 'deployer' })).rejects.toThrow('needs the role admin')
  const asTenant = b.node.operations.call('export-disks', { workload: 'vm' }, { role: 'admin', tenant: 'shop', onEvent: () => undefined })
  await expect(asTenant).rejects.toThrow('there is no workload vm')

  const snapshots = machineDirectory(join(dirname(a.directory), '.snapshots'), 'vm')
  const file = join(snapshots, (await readdir(snapshots))[0] ?? '')
  await writeFile(file, (await readFile(file)).fill(7, MIB, MIB + 8))
  await expect(exportOn(a, { from: 'then' })).rejects.toThrow('is damaged')
  await truncate(join(a.directory, 'disk-data.qcow2'), MIB)
  await expect(exportOn(a)).rejects.toThrow('the disks of vm were not exported')
})

test('a move does not wait for the caller of an export', OPTIONS, async () => {
  const [a] = await twoSites()
  await start(a)
  await a.onDisk('write -P 1 0 1M')
  const moved = (): Promise<unknown> => (moving ??= a.node.migrate('vm', 'b', { exceedDowntime: true }))
  let moving: Promise<unknown> | undefined
  await expect(exportOn(a, {}, ({ data }) => data === '' || moved())).rejects.toThrow('it is being sent to another node')
  await moving
})

test('nor does that of a durable machine wait for a caller on another node who reads nothing', OPTIONS, async () => {
  const { sites } = await openTrio()
  const [a, b] = sites
  await start(a, { durable: {} })
  const keepers = ['a', ...(await whole(a))]
  await a.onDisk('write -P 1 0 32M')
  const resting = Promise.withResolvers<void>()
  const moved = Promise.withResolvers<void>()
  const exported = exportOn(b, {}, ({ data }) => data === '' || (resting.resolve(), moved.promise)).catch(String)
  await resting.promise
  // A move to a node without a copy compares the copies first.
  await a.node.migrate('vm', sites.find(({ node }) => !keepers.includes(node.id))?.node.id ?? '', { exceedDowntime: true })
  moved.resolve()
  expect(await exported).toContain('it is being sent to another node')
})

test('each disk can begin from an image, also on another node, and no image replaces a disk', OPTIONS, async () => {
  const [a, b] = await twoSites()
  const diskImage = Buffer.alloc(4096)
  // A boot sector that halts.
  diskImage.write('faf4', 'hex')
  diskImage.write('55aa', 510, 'hex')
  const data = randomBytes(2 * MIB)
  const logs = randomBytes(512)
  const late = randomBytes(1024)
  const machine = { machine: 'vm', diskImage, memory: '16MiB', disk: '1MiB', disks: ['logs:3MiB'], diskImages: { data, logs } }
  const expectDisk = async (name: string, content: Buffer, mib: number): Promise<void> =>
    expect((await contentOf(join(b.directory, `disk-${name}.qcow2`))).equals(Buffer.concat([content], mib * MIB))).toBe(true)

  await expect(a.node.run({ ...machine, disks: ['data:1MiB'] })).rejects.toThrow('the disk data of vm is to have 1MiB')
  await expect(a.node.run({ ...machine, diskImages: { root: data } })).rejects.toThrow('are for further disks')
  await a.node.run(machine, { on: 'b' })
  await expectDisk('root', diskImage, 1)
  await expectDisk('data', data, 2)
  await expectDisk('logs', logs, 3)
  expect(await a.node.run(machine)).toEqual(expect.not.objectContaining({ pending: expect.anything() }))
  await expect(a.node.run({ machine: 'vm', diskImages: { late } })).rejects.toThrow('stop the machine')
  await stop(b)
  await expect(b.node.run({ machine: 'vm', diskImages: { data: late } })).rejects.toThrow(
    'the disk data of vm was not made from that image',
  )
  await b.node.run({ machine: 'vm', diskImages: { data, late } })
  await expectDisk('late', late, 1)
  await expectDisk('data', data, 2)
  await b.node.migrate('vm', 'a', { exceedDowntime: true })
  expect((await contentOf(join(await exportOn(b), 'disk-data.qcow2'))).equals(data)).toBe(true)
})
