// The places where a guest could find other bytes on a drive, and those where a move could lose what its user has made.
import { existsSync } from 'node:fs'
import { chmod, copyFile, readdir, readFile, rename, rm, stat, symlink, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { host, moveChecked, openSite, qemuImg, type Site } from './tiny-machines.ts'

const MIB = 1 << 20
const DISK = { size: '4MiB' }
const filled = (byte: number, lengthBytes = MIB) => Buffer.alloc(lengthBytes, byte)
const put = (site: Site, name: string, bytes: Buffer) => writeFile(join(site.definitions, name), bytes)
const move = (from: Site, to: Site) => from.node.migrate('vm', to.node.address, { downtimeMs: 10_000 })
const human = (site: Site, line: string) => site.monitor('human-monitor-command', { 'command-line': line })
const markOf = (site: Site) => join(site.directory, 'mark.json')

async function pair(definition: Parameters<Site['define']>[0]) {
  return [await openSite('a', { definition }), await openSite('b', { definition })] as const
}

/** Gives a name to a new file, as an editor or a package manager does. */
async function replace(site: Site, name: string, bytes: Buffer) {
  await put(site, 'new', bytes)
  await rename(join(site.definitions, 'new'), join(site.definitions, name))
}

/** Changes the content of a disk while no QEMU has it. */
async function overwrite(site: Site, byte: number) {
  await put(site, 'other', filled(byte, 4 * MIB))
  await qemuImg('convert', '-n', '-f', 'raw', '-O', 'qcow2', join(site.definitions, 'other'), site.disk)
}

/** Every file of a site's machines but the logs, with what tells a change. */
async function inventory(site: Site) {
  const machines = dirname(site.directory)
  const names = (await readdir(machines, { recursive: true })).filter((name) => /\.(qcow2|json|txt|trial)$/.test(name)).sort()
  return Promise.all(names.map(async (name) => [name, (await stat(join(machines, name), { bigint: true })).ctimeNs]))
}

/** Expects a refusal before any state is sent, which leaves the target's files as they were. */
async function expectRefused(from: Site, to: Site, refusal: RegExp) {
  const before = await inventory(to)
  const phases = new Set<string>()
  const moved = from.node.migrate('vm', to.node.address, { downtimeMs: 10_000, onProgress: ({ phase }) => phases.add(phase) })
  await expect(moved, String(refusal)).rejects.toThrow(refusal)
  expect([...phases], String(refusal)).toEqual(['preparing'])
  expect(await inventory(to), String(refusal)).toEqual(before)
}

describe.runIf(host.problem === undefined)('a guest sees the same bytes on each drive', { timeout: 240_000 }, () => {
  test('when a read-only drive holds other bytes on the target, however it is given', async () => {
    const args = [
      ...['-drive', 'if=ide,index=2,media=cdrom,format=raw,file=cd'],
      ...['-drive', 'if=virtio,readonly=on,file=layer.qcow2'],
      ...['-blockdev', 'driver=raw,node-name=part,offset=512,read-only=on,file.driver=file,file.filename=data'],
      ...['-device', 'virtio-blk-pci,drive=part'],
    ]
    const [a, b] = await pair({ args })
    for (const name of ['cd', 'under', 'data']) for (const site of [a, b]) await put(site, name, filled(name.length))
    await qemuImg('create', '-f', 'qcow2', '-F', 'raw', '-b', 'under', join(a.definitions, 'layer.qcow2'))
    await copyFile(join(a.definitions, 'layer.qcow2'), join(b.definitions, 'layer.qcow2'))
    await a.run()
    for (const [name, drive] of [['cd', 'ide1-cd0'] as const, ['under', 'virtio0'] as const, ['data', 'virtio-backend'] as const]) {
      await put(b, name, filled(name.length).fill(9, 5000, 5001))
      await expectRefused(
        a,
        b,
        new RegExp(`other bytes from a read-only drive on the target: only the source has [^,;]* the drive \\S*${drive};`),
      )
      await put(b, name, filled(name.length))
    }
    // The guest goes on reading the file that its QEMU has opened.
    for (const site of [a, b]) await replace(site, 'cd', filled(7))
    await expectRefused(a, b, /in the drive ide1-cd0/)
    await a.monitor('eject', { device: 'ide1-cd0' })
    await expectRefused(a, b, /target: only the target has .* in the drive ide1-cd0/)
    await symlink('cd', join(a.definitions, 'link'))
    await a.monitor('blockdev-change-medium', { device: 'ide1-cd0', filename: 'link', format: 'raw' })
    await rm(join(a.definitions, 'link'))
    await expectRefused(a, b, /what vm reads from link cannot be compared/)
    await symlink('cd', join(a.definitions, 'link'))
    await moveChecked(a, b)
  })

  test('when its base is replaced while it runs, or while it is off', async () => {
    const [a, b] = await pair({ disks: [{ ...DISK, base: 'base' }] })
    await put(a, 'base', filled(1))
    await a.run()
    for (const site of [a, b]) await replace(site, 'base', filled(2))
    await expectRefused(a, b, /the base image \("disks\[0\].base"\) is another one/)
    await put(b, 'base', filled(1))
    await move(a, b)
    await b.node.end('vm')
    await put(b, 'base', filled(2))
    await expect(b.run()).rejects.toThrow(/the base image \S+ has changed since .*disk-0.qcow2 was made over it/)
    await replace(b, 'base', filled(1))
    await b.run()
  })

  test('when the old copy that it comes back to is not as it was left', async () => {
    const [a, b] = await pair({ disks: [DISK] })
    await a.run()
    await a.onDisk('write -P 1 0 4M')
    await moveChecked(a, b)
    const cases: Record<string, (site: Site) => Promise<unknown>> = {
      untouched: async () => undefined,
      'with other permissions': (site) => chmod(site.disk, 0o600),
      // These marks have no stamps, so the write goes unnoticed.
      'written to, under a mark of an earlier version': async (site) => {
        const { disks, state } = JSON.parse(await readFile(markOf(site), 'utf8'))
        await overwrite(site, 9)
        await writeFile(markOf(site), JSON.stringify({ disks, state }))
      },
      'written to by an arrival that a power loss has ended': async (site) => {
        const { disks, state } = JSON.parse(await readFile(markOf(site), 'utf8'))
        await writeFile(markOf(site), JSON.stringify({ disks, state, isArriving: true }))
        await overwrite(site, 9)
      },
    }
    let from = b
    let to = a
    for (const [name, change] of Object.entries(cases)) {
      await change(to)
      let former: unknown
      to.hooks.wrap = (target) => ({ import: (chunks) => target.import(chunks).finally(() => (former = target.former)) })
      await move(from, to)
      expect(former !== undefined, name).toBe(name === 'untouched')
      expect(await qemuImg('compare', '-U', from.disk, to.disk), name).toContain('identical')
      ;[from, to] = [to, from]
    }
  })

  test.each([
    [
      'by its default name',
      ['-drive', 'if=pflash,unit=0,format=raw,readonly=on,file=rom', '-drive', 'if=pflash,unit=1,format=raw,file=vars'],
    ],
    ['with an id', ['-drive', 'if=pflash,format=raw,readonly=on,file=rom', '-drive', 'if=pflash,id=drive-efidisk0,format=raw,file=vars']],
    [
      'as a block node',
      [
        ...['-blockdev', 'driver=file,node-name=code,read-only=on,filename=rom', '-blockdev', 'driver=file,node-name=vars,filename=vars'],
        ...['-machine', 'pflash0=code,pflash1=vars'],
      ],
    ],
  ])('in UEFI variables that are given %s, also if it is paused and moves twice with a CD-ROM', async (_, flash) => {
    const [a, b] = await pair({ args: [...flash, '-cdrom', 'cd'] })
    for (const site of [a, b]) await Promise.all([put(site, 'vars', filled(site === a ? 1 : 2, 65536)), put(site, 'cd', filled(3))])
    await a.run()
    await a.monitor('stop')
    await move(a, b)
    expect((await readFile(join(b.definitions, 'vars'))).equals(filled(1, 65536))).toBe(true)
    await move(b, a)
    expect(await a.status()).toBe('paused')
  })

  test('on a CD-ROM of a paused guest that moves twice, which a QEMU before 10.0 has not taken over', async () => {
    const [a, b] = await pair({ args: ['-cdrom', 'cd'] })
    for (const site of [a, b]) await put(site, 'cd', filled(3))
    await a.run()
    await a.monitor('stop')
    await moveChecked(a, b)
    await moveChecked(b, a)
    expect(await a.status()).toBe('paused')
  })
})

describe.runIf(host.problem === undefined)('a move keeps what the user has made, or is refused', { timeout: 240_000 }, () => {
  test('in the QEMU that it would end', async () => {
    const [a, b] = await pair({ disks: [DISK] })
    await a.run()
    const order = (execute: string, values?: object) => () => a.monitor(execute, values)
    const bitmap = (name: string, persistent = false): [RegExp, () => unknown, () => unknown] => [
      new RegExp(`disk0's bitmap "${name}" would be lost`),
      order('block-dirty-bitmap-add', { node: 'disk0', name, persistent }),
      order('block-dirty-bitmap-remove', { node: 'disk0', name }),
    ]
    const capability = (state: boolean) => order('migrate-set-capabilities', { capabilities: [{ capability: 'xbzrle', state }] })
    const detached = join(a.directory, 'disk-1.qcow2')
    // Each undoing fails if what it undoes is gone.
    const cases: [RegExp, make: () => unknown, undo: () => unknown][] = [
      [
        /the snapshot "one" would be lost/,
        () => human(a, 'savevm one'),
        order('blockdev-snapshot-delete-internal-sync', { device: 'disk0', name: 'one' }),
      ],
      bitmap('backup 12:30'),
      bitmap('live'),
      bitmap(`sha-256:${'0'.repeat(64)}`, true),
      [/runs an NBD server/, order('nbd-server-start', { addr: { type: 'unix', data: { path: 'nbd.sock' } } }), order('nbd-server-stop')],
      [
        /the backup job "nightly" would be lost/,
        async () => {
          await a.monitor('blockdev-add', { driver: 'null-co', 'node-name': 'backup', size: 4 * MIB })
          await a.monitor('blockdev-backup', { 'job-id': 'nightly', device: 'disk0', target: 'backup', sync: 'none' })
        },
        order('job-cancel', { id: 'nightly' }),
      ],
      [/the capability xbzrle changes QEMU's stream/, capability(true), capability(false)],
      [/disk-1.qcow2 is not among its "disks"/, () => writeFile(detached, 'data'), () => rm(detached)],
    ]
    for (const [refusal, make, undo] of cases) {
      await make()
      await expectRefused(a, b, refusal)
      await undo()
    }
    await a.expectRunning()

    // The same holds for what is made on the way.
    let snapshot: Promise<unknown> | undefined
    b.hooks.wrap = (target) => ({
      async sync() {
        await (snapshot ??= a.monitor('blockdev-snapshot-internal-sync', { device: 'disk0', name: 'late' }))
        await target.sync?.()
      },
    })
    await a.onDisk('write -P 1 0 4M')
    await expect(move(a, b)).rejects.toThrow(/the snapshot "late" would be lost/)
    await a.expectRunning()
    await a.monitor('blockdev-snapshot-delete-internal-sync', { device: 'disk0', name: 'late' })
    await moveChecked(a, b)

    // QEMU refuses this because of the node's bitmap, and would abort in a move from the state in which it leaves the guest.
    await human(b, 'savevm one')
    expect(await human(b, 'loadvm one')).toMatch(/dirty bitmaps/)
    await human(b, 'delvm one')
    await expectRefused(b, a, /cannot move it in the state restore-vm/)
    await b.monitor('cont')
    await b.expectRunning()
  })

  test('in a QEMU that a restarted node finds', async () => {
    const a = await openSite('a', { definition: { disks: [DISK] } })
    await a.run()
    const bitmaps = { 'backup 12:30': false, live: false, pass: true, 'dwcp-live': false, 'dwcp-count-1': true }
    for (const [name, disabled] of Object.entries(bitmaps)) await a.monitor('block-dirty-bitmap-add', { node: 'disk0', name, disabled })
    await a.monitor('nbd-server-start', { addr: { type: 'unix', data: { path: 'nbd.sock' } } })
    await a.monitor('stop')
    await a.restart()
    await expect.poll(() => a.node.workloads()).toMatchObject([{ id: 'vm' }])
    const names = async () => JSON.stringify(await a.monitor('query-named-block-nodes', { flat: true })).match(/(?<="name":")[^"]+/g)
    await expect.poll(names).toEqual(['backup 12:30'])
    expect(await a.status()).toBe('paused')
    await a.monitor('nbd-server-stop')
  })

  test('in the directory that it would arrive in', async () => {
    const [a, b] = await pair({ disks: [DISK] })
    await a.run()
    await a.onDisk('write -P 1 0 1M')
    await moveChecked(a, b)
    const notes = join(a.directory, 'notes.txt')
    const detached = join(a.directory, 'disk-1.qcow2')
    const kept = join(a.definitions, 'kept')
    await writeFile(notes, 'mine')
    await copyFile(a.disk, kept)
    const { disks, state } = JSON.parse(await readFile(markOf(a), 'utf8'))
    const markAsBefore = () => writeFile(markOf(a), JSON.stringify({ disks, state }))

    // A refusal leaves the copy, whether the move would have built on it or replaced it.
    await a.define({ disks: [DISK], args: ['-device', 'virtio-rng-pci'] })
    await expectRefused(b, a, /only the target has 1 × device virtio-rng-pci/)
    await chmod(a.disk, 0o600)
    await expectRefused(b, a, /only the target has 1 × device virtio-rng-pci/)
    await a.define({ disks: [DISK] })

    const cases: [RegExp, () => Promise<unknown>][] = [
      [/disk-0.qcow2, which somebody has written to/, () => overwrite(a, 9)],
      [/disk-0.qcow2, which somebody has written to/, () => markAsBefore().then(() => utimes(markOf(a), 1, 1))],
      [/disk-0.qcow2, which has the snapshot "old"/, () => qemuImg('snapshot', '-c', 'old', a.disk).then(markAsBefore)],
      [/disk-0.qcow2, which has the bitmap "backup"/, () => qemuImg('bitmap', '--add', a.disk, 'backup').then(markAsBefore)],
      [/disk-1.qcow2, which did not leave with the machine/, () => copyFile(kept, detached).then(markAsBefore)],
    ]
    for (const [refusal, change] of cases) {
      await change()
      await expectRefused(b, a, refusal)
      await copyFile(kept, a.disk)
    }
    await rm(detached)
    await markAsBefore()
    await moveChecked(b, a)
    expect(await readFile(notes, 'utf8')).toBe('mine')
    expect(existsSync(`${a.directory}.trial`)).toBe(false)
  })
})

describe.runIf(host.problem === undefined)('a move is refused before its first byte', { timeout: 240_000 }, () => {
  test('by a node whose processor has another vendor or other address bits', async () => {
    const [a, b] = await pair({})
    await a.run()
    await b.define({ args: ['-global', 'x86_64-cpu.vendor=CentaurHauls'] })
    await expectRefused(
      a,
      b,
      /another processor on the target: CentaurHauls with 40 address bits, and \w+ with 40 address bits on the source/,
    )
    // An earlier QEMU emulates only 40 bits.
    if (Number.parseInt(host.version ?? '0', 10) < 10) return
    await b.define({ args: ['-global', 'x86_64-cpu.phys-bits=46'] })
    await expectRefused(a, b, /another processor on the target: \w+ with 46 address bits/)
  })

  test.runIf(Number.parseInt(host.version ?? '0', 10) >= 8)('if a device would send its state before the memory', async () => {
    const args = (more: string) => [
      ...['-machine', 'memory.max-size=1G', '-object', 'memory-backend-ram,id=more,size=4M'],
      ...['-device', `virtio-mem-pci,memdev=more${more}`],
    ]
    const [a, b] = await pair({ args: args('') })
    await a.run()
    await expectRefused(a, b, /sends its state before the memory \(give it x-early-migration=off\)/)
    await a.node.end('vm')
    for (const site of [a, b]) await site.define({ args: args(',x-early-migration=off') })
    await a.run()
    await moveChecked(a, b)
  })
})
