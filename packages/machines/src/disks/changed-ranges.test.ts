import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { inspectHost } from '../qemu/host.js'
import { MachineSite } from '../qemu/machine-site.js'
import { exportDisk } from '../qemu/own-server.js'
import { QemuProcess } from '../qemu/qemu-process.js'
import { missingWrites } from '../replication/primary/missing-writes.js'
import { openChangedDisks } from './changed-ranges.js'
import { addBitmap, readDisks } from './disk-bitmaps.js'
import { createDisks } from './disk-images.js'

const MIB = 1 << 20
const LIVE = 'dwcp-live'

/** A QEMU with two disks, whose writes a bitmap marks. */
async function launch() {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-changes-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const keys = { memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '16GiB' }, { size: '16MiB' }], args: ['-nodefaults'] }
  writeFileSync(join(folder, 'vm.json'), JSON.stringify(keys))
  const site = new MachineSite(folder, folder)
  const plan = await site.plan('vm')
  const { definition } = plan
  const files = site.filesOf('vm')
  await files.create()
  await createDisks(files, definition, true)
  const qemu = await QemuProcess.launch(files, plan)
  onTestFinished(() => qemu.end())
  await addBitmap(qemu.qmp, definition, LIVE)
  const io = (disk: number, command: string): Promise<unknown> =>
    qemu.qmp.call('human-monitor-command', {
      'command-line': `qemu-io -d /machine/peripheral-anon/device[${disk}]/virtio-backend "${command}"`,
    })
  const disks = () => readDisks(qemu.qmp, definition)
  const options = { since: LIVE, name: 'dwcp-copy', cleared: LIVE, signal: qemu.qmp.closed }
  const changes = async (more: object = {}) => openChangedDisks(qemu, await disks(), { ...options, ...more })
  /** Each range as its disk, its place and its length in MiB, and what it holds. */
  async function list(more: object = {}, onRange?: () => Promise<unknown>): Promise<string[]> {
    const lines: string[] = []
    await using opened = await changes(more)
    for (const { disk, ranges } of opened)
      for await (const { isZero, lengthBytes, offsetBytes } of ranges()) {
        lines.push(`${disk.node} ${offsetBytes / MIB}+${lengthBytes / MIB} ${isZero ? 'zeros' : 'data'}`)
        await onRange?.()
      }
    return lines
  }
  return { qemu, files, io, disks, changes, list }
}

describe.runIf((await inspectHost()).problem === undefined)('the changed ranges', { timeout: 30_000 }, () => {
  test('tell data from trims on each disk, and begin anew after each pass', async () => {
    const { io, list } = await launch()
    for (const command of ['write -P 1 0 4M', 'discard 1M 2M', 'write -P 2 9G 1M']) await io(0, command)
    await io(1, 'write -P 3 2M 1M')
    const data = ['disk0 0+1 data', 'disk0 3+1 data', 'disk0 9216+1 data', 'disk1 2+1 data']
    expect(await list()).toEqual(data.toSpliced(1, 0, 'disk0 1+2 zeros'))
    expect(await list()).toEqual([])
    expect(await list({ since: undefined })).toEqual(data)
    await io(1, 'write -P 4 5M 1M')
    expect(await list({ name: LIVE })).toEqual(['disk1 5+1 data'])
  })

  test('do not call a part zeros that was written while the part before it was taken', async () => {
    const { io, list } = await launch()
    for (const command of ['write -P 1 0 3M', 'discard 1M 2M']) await io(0, command)
    expect(await list({}, () => io(0, 'write -P 2 2M 1M'))).toEqual(['disk0 0+1 data', 'disk0 1+1 zeros', 'disk0 2+1 data'])
  })

  test('reach a replica that catches up as data and as zeros, in pieces that it takes', async () => {
    const { disks, files, io, qemu } = await launch()
    for (const command of ['discard 0 1536M', 'discard 1536M 1G', 'write -P 1 0 1536k']) await io(0, command)
    const unused = (): never => expect.unreachable()
    const parts = { qemu, files, disks: await disks(), since: LIVE, askHashes: unused, pipe: unused, signal: qemu.qmp.closed }
    const writes = []
    for await (const read of missingWrites(parts)) writes.push(...('pipe' in read ? unused() : read))
    expect(Buffer.concat(writes.flatMap(({ bytes }) => bytes ?? [])).equals(Buffer.alloc(1.5 * MIB, 1))).toBe(true)
    const zeros = writes.filter(({ bytes }) => !bytes).map(({ lengthBytes, offsetBytes }) => `${offsetBytes / MIB}+${lengthBytes / MIB}`)
    expect(zeros).toEqual(['1.5+1024', '1025.5+1024', '2049.5+510.5'])
  })

  test('leave no bitmap and no export behind when they are closed, or an export is refused', async () => {
    const { changes, disks, list, qemu } = await launch()
    const left = async () => [
      (await disks()).map(({ writtenBytes }) => [...writtenBytes.keys()]),
      await qemu.qmp.call('query-block-exports'),
    ]
    await (await changes())[Symbol.asyncDispose]()
    expect(await left()).toEqual([[[LIVE], [LIVE]], []])
    await using _taken = await exportDisk(qemu, { id: 'dwcp-copy-disk1', node: 'disk1' })
    await expect(list()).rejects.toThrow('already in use')
    expect(await left()).toEqual([[[LIVE], [LIVE]], [expect.objectContaining({ id: 'dwcp-copy-disk1' })]])
  })
})
