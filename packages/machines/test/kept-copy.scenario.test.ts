// The disks of a real QEMU and a keeper's copy of them, without nodes between the two. A crash is a copy of the keeper's files.

import { execFile, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { appendFile, cp, mkdtemp, open, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { StateDisk } from '@dwcp/interface'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readLineage, writeLineage } from '../src/disks/lineage.ts'
import { writeHints } from '../src/move/reuse/hints.ts'
import { createQemuDriver } from '../src/qemu/driver/qemu-driver.ts'
import { inspectHost } from '../src/qemu/host.ts'
import { MachineFiles } from '../src/qemu/machine-files.ts'
import { MachineSite } from '../src/qemu/machine-site.ts'
import { Qmp } from '../src/qemu/qmp.ts'
import type { Machine } from '../src/qemu/running/machine.ts'
import { readCopyRecord } from '../src/replication/primary/copy-record.ts'
import type { BlocksQuestion } from '../src/replication/primary/disk-blocks.js'
import type { ReplicatedDisks } from '../src/replication/primary/replicated-disks.ts'
import { MachineCopy } from '../src/replication/replica/machine-copy.ts'

const { problem } = await inspectHost()
const DISK = '/machine/peripheral-anon/device[0]/virtio-backend'

/** A machine that has not begun to run, and a folder for each keeper. */
async function openOwner(keys: object = {}) {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-kept-'))
  const args = ['-nodefaults', '-qmp', 'unix:user.sock,server=on,wait=off']
  await writeFile(join(root, 'vm.json'), JSON.stringify({ memory: '16392KiB', disks: [{ size: '12292KiB' }], args, ...keys }))
  const driver = createQemuDriver({ definitions: root, directory: join(root, 'owner') })
  const machine = (await driver.run({ id: 'vm', machine: 'vm', durable: {} })) as Machine
  const replica = machine.replica as ReplicatedDisks
  const copies = new Map<string, MachineCopy>()
  const socket = connect(join(root, 'user.sock')).on('error', () => undefined)
  onTestFinished(async () => {
    await machine.close()
    for (const copy of copies.values()) await copy.close()
    await writeHints()
    await rm(root, { recursive: true })
  })
  await once(socket, 'connect')
  const qmp = new Qmp(socket, () => new Error('QEMU has ended'))
  await qmp.call('qmp_capabilities')
  await replica.begin(1, (name, question) => {
    return (copies.get(name) as MachineCopy).hashes(question as BlocksQuestion)
  })
  replica.open()
  const filesOf = (name: string) => new MachineSite(root, join(root, name)).filesOf('vm')
  const keeper = (name: string): MachineCopy => {
    copies.set(name, copies.get(name) ?? new MachineCopy(new MachineSite(root, join(root, name)), 'vm'))
    return copies.get(name) as MachineCopy
  }
  /** Does to a disk what a guest's driver would, by a command of qemu-io. */
  const io = async (command: string, device = DISK): Promise<void> =>
    expect(await qmp.call('human-monitor-command', { 'command-line': `qemu-io -d ${device} "${command}"` })).toBe('')
  const contentOf = async (name: string, disk = 'disk-0.qcow2'): Promise<string> => {
    if (name === 'owner') await io('flush')
    const raw = join(root, 'look.raw')
    await promisify(execFile)('qemu-img', ['convert', '-U', join(filesOf(name).directory, disk), raw])
    return createHash('md5')
      .update(await readFile(raw))
      .digest('hex')
  }
  return {
    root,
    replica,
    keeper,
    filesOf,
    io,
    contentOf,
    /** Brings a keeper up to date. Without its mark, the copies are compared. */
    async link(name: string, { disk, usesMark = true }: { disk?: Partial<StateDisk>; usesMark?: boolean } = {}): Promise<void> {
      const copy = keeper(name)
      const checkpointDigest = (usesMark && (await copy.read())?.mark) || ''
      const whole = { append: copy.append.bind(copy), checkpoint: copy.checkpoint.bind(copy), ...disk }
      await replica.addDisk(name, whole, { content: { life: '', checkpointIndex: 0, checkpointDigest, ends: [] } })
    },
    /** Resolves when answers go on without this keeper. */
    async drop(name: string): Promise<void> {
      replica.removeDisk(name)
      await replica.gate()
    },
    crash: (name: string, as: string) =>
      cp(join(root, name), join(root, as), { recursive: true, filter: (path) => !path.endsWith('.sock') }),
    /** What the machine would boot from on a keeper. */
    booted: (name: string, disk?: string) =>
      keeper(name)
        .bringBack()
        .then(() => contentOf(name, disk)),
  }
}

function mountSmallDisk(path: string): boolean {
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=48m', 'tmpfs', path], { stdio: 'pipe' })
  } catch {
    return false
  }
  onTestFinished(() => void execFileSync('umount', ['-l', path]))
  return true
}

describe.skipIf(problem !== undefined)("a keeper's copy", { timeout: 60_000 }, () => {
  test('counts no more after one failed sync, and is made anew without its files', async () => {
    const { booted, contentOf, drop, filesOf, io, keeper, link, root } = await openOwner()
    await io('write -P 1 0 3M')
    await link('k')
    await drop('k')
    await keeper('k').close()
    // This qemu-nbd puts QEMU's own fault injection below the image, whose path comes last.
    const real = execFileSync('sh', ['-c', 'command -v qemu-nbd'], { encoding: 'utf8' }).trim()
    await writeFile(join(root, 'faults'), '[inject-error]\nevent = "write_aio"\niotype = "flush"\nerrno = "5"\nonce = "on"\n')
    const script = `#!/bin/bash\nexec ${real} "\${@:1:$#-1}" "blkdebug:${join(root, 'faults')}:\${!#}"\n`
    await writeFile(join(root, 'qemu-nbd'), script, { mode: 0o700 })
    await io('write -P 2 1M 64k')
    const { PATH } = process.env
    process.env['PATH'] = `${root}:${PATH}`
    await expect(link('k').finally(() => (process.env['PATH'] = PATH))).rejects.toThrow('i/o error')
    const aside = `${filesOf('k').directory}.kept`
    expect(await readCopyRecord(new MachineFiles(aside))).toEqual(expect.objectContaining({ damage: expect.stringContaining('i/o error') }))
    await expect(keeper('k').bringBack()).rejects.toThrow('is bad')
    await using former = await open(join(aside, 'disk-0.qcow2'))
    await link('k')
    expect((await former.stat()).nlink).toBe(0)
    expect(await booted('k')).toBe(await contentOf('owner'))
  })

  test.each([
    ['a mark', true],
    ['hashes', false],
  ])('is of one moment after a crash at any step of a catch-up by %s', async (_, usesMark) => {
    const { booted, contentOf, crash, drop, io, keeper, link, replica } = await openOwner()
    await io('write -P 1 0 3M')
    await link('k')
    await io('write -P 2 12M 4k')
    await drop('k')
    await link('k')
    await drop('k')
    const before = await contentOf('owner')
    for (const command of ['write -P 3 1M 70k', 'write -z -u 2M 128k', 'write -P 4 8M 512', 'write -P 5 12M 4k']) await io(command)
    const crashes: string[] = []
    const checkpoint: StateDisk['checkpoint'] = (bytes) => {
      async function* crashing(): AsyncGenerator<Uint8Array> {
        for await (const piece of bytes) {
          yield piece
          if (piece.length > 4) await crash('k', `crash ${crashes.push(`crash ${crashes.length + 1}`)}`)
        }
      }
      return keeper('k').checkpoint(crashing())
    }
    await link('k', { disk: { checkpoint }, usesMark })
    expect(crashes.length).toBeGreaterThan(4)
    for (const name of crashes) expect(await booted(name), name).toBe(before)
    // These are acknowledged from the journal, and not yet synced to the disks.
    for (const command of ['write -P 6 1M 1M', 'discard 0 1M', 'write -z 1088k 512', 'write -z -u 1536k 128k']) await io(command)
    await replica.gate()
    await crash('k', 'last crash')
    expect(await booted('last crash')).toBe(await contentOf('owner'))
  })

  test("never looks as new as the owner's disks while it lacks a write that was answered", async () => {
    const { drop, filesOf, io, keeper, link, replica } = await openOwner()
    const isBehind = async (): Promise<boolean> =>
      ((await keeper('k').read())?.position?.index ?? 0) < ((await readCopyRecord(filesOf('owner')))?.position?.index ?? 0)
    // More is written and answered at the end of the catch-up than one batch holds.
    const checkpoint: StateDisk['checkpoint'] = async (bytes) => {
      await keeper('k').checkpoint(bytes)
      await io('write -P 1 0 10M')
      await replica.gate()
    }
    const first = Promise.withResolvers<boolean>()
    const append: StateDisk['append'] = async (records) => {
      await keeper('k').append(records)
      first.resolve(await isBehind())
    }
    await link('k', { disk: { append, checkpoint } })
    expect(await first.promise).toBe(true)
    expect(await isBehind()).toBe(false)
    await drop('k')
    expect(await isBehind()).toBe(true)
  })

  test('that answers have waited for all along gets its position with its catch-up, whose receipt lets them go out', async () => {
    const { booted, contentOf, filesOf, io, keeper, link, replica } = await openOwner()
    await link('k')
    const failed = Promise.withResolvers<void>()
    await link('k', { disk: { append: () => failed.promise } })
    await io('write -P 1 0 64k')
    const answered = replica.gate()
    failed.reject(new Error('the link has failed'))
    await link('k', { disk: { append: () => Promise.withResolvers<void>().promise } })
    await answered
    expect((await keeper('k').read())?.position?.index).toBeGreaterThan((await readCopyRecord(filesOf('owner')))?.position?.index ?? 0)
    expect(await booted('k')).toBe(await contentOf('owner'))
  })

  test('is refused without room, and is not given up because its disk is full', async ({ skip }) => {
    const { booted, contentOf, drop, filesOf, io, keeper, link, root } = await openOwner()
    const filler = join(root, 'k', 'filler')
    const kept = `${filesOf('k').directory}.kept`
    if (!mountSmallDisk(join(root, 'k'))) skip('this process may not mount')
    const fill = (mib: number) => appendFile(filler, Buffer.alloc(mib << 20)).catch(() => undefined)
    await io('write -P 1 0 2M')
    await fill(15)
    await expect(link('k')).rejects.toMatchObject({ code: 'ERR_MACHINE_NO_ROOM', message: expect.stringMatching(/needs 35 MiB more/) })
    expect(await readdir(join(root, 'k'))).toEqual(['filler'])
    await rm(filler)
    const acknowledged = Promise.withResolvers<void>()
    const append: StateDisk['append'] = async (records) => {
      await keeper('k').append(records)
      if ((records[0]?.data.length ?? 0) > 4096) acknowledged.resolve()
    }
    await link('k', { disk: { append } })

    // The journal takes this write, and the disk does not.
    await fill(48)
    await truncate(filler, (await stat(filler)).size - (1 << 20))
    await io('write -P 2 4M 768k')
    await acknowledged.promise
    const answered = await contentOf('owner')
    await drop('k')
    await io('write -P 3 0 1M')
    await expect(link('k')).rejects.toMatchObject({ code: 'ERR_MACHINE_NO_ROOM' })
    await expect(keeper('k').retire(false)).rejects.toMatchObject({ code: 'ERR_MACHINE_NO_ROOM' })
    expect(existsSync(join(kept, 'kept.journal'))).toBe(true)
    await rm(filler)
    expect(await booted('k')).toBe(answered)
  })

  test('stays as an old copy if its journal is damaged, and replaces what a crash has left of a move', async () => {
    const { booted, contentOf, crash, drop, filesOf, io, keeper, link, replica } = await openOwner()
    await io('write -P 1 0 1M')
    await link('k')
    await io('write -P 2 0 4k')
    await replica.gate()
    await drop('k')
    await crash('k', 'damaged')
    const journal = join(`${filesOf('damaged').directory}.kept`, 'kept.journal')
    await writeFile(journal, (await readFile(journal)).fill(7, 8, 12))
    await keeper('damaged').retire(false)
    const files = filesOf('damaged')
    expect([files.hasDisks, (await files.readMark())?.disks]).toEqual([true, 'copy'])
    expect(await readdir(files.directory)).not.toContain('kept.journal')

    await files.writeMark({ disks: 'arrived', run: 'an earlier run' })
    const lineage = (await readLineage(files)) ?? expect.unreachable()
    await writeLineage(files, { ...lineage, identity: 'of another machine' })
    await expect(link('damaged')).rejects.toThrow(/disks of its own/)
    await writeLineage(files, { ...lineage, generation: lineage.generation + 1 })
    await link('damaged')
    expect(await booted('damaged')).toBe(await contentOf('owner'))
  })

  test.skipIf(!existsSync('/usr/share/OVMF/OVMF_CODE_4M.fd'))('has the UEFI variables', async () => {
    const { booted, contentOf, io, link, replica } = await openOwner({ firmware: 'uefi' })
    const onFlash = (command: string) => io(command, '/machine/system.flash0').then(() => io('flush', '/machine/system.flash0'))
    await link('k')
    const before = await contentOf('owner', 'firmware.qcow2')
    await onFlash('write -P 2 8k 512')
    await replica.gate()
    const now = await contentOf('owner', 'firmware.qcow2')
    expect(now).not.toBe(before)
    expect(await booted('k', 'firmware.qcow2')).toBe(now)
  })
})
