// One command takes declared machines back to a backup, on real QEMUs that run only their firmware.
import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, test, vi } from 'vitest'
import type { InPlaceReport } from '../src/internal.ts'
import { call, type Host, MIB, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members, stateOf } from './members.ts'

const IS_WHOLE = process.env['DWCP_WHOLE'] === '1'
const LONG = { ...OPTIONS, timeout: 480_000, skip: OPTIONS.skip || !IS_WHOLE }
const NAME = 'shop/db'
const DISK = 'disk-0.qcow2'
const SAVED = Buffer.alloc(MIB, 1)
const TENANT = { kind: 'tenant', name: 'shop', machines: ['db'] } as const
const SPEC = { kind: 'workload', name: NAME, machine: 'db' } as const

const reaches = (host: Host, state: RegExp): Promise<void> => eventually(async () => expect(await stateOf(host, NAME)).toMatch(state))
const write = async (host: Host, byte: number): Promise<unknown> => (await openMonitor(host)).onDisk(0, `write -P ${byte} 0 4k`)
const isOn = ({ node }: Host): boolean => node.workload(NAME, 'qemu') !== undefined

/** Declares a machine that runs on the last host, and backs it up on the first. */
async function backedUp(members: Members, hosts: readonly [Host, ...Host[]], more = {}) {
  const [first] = hosts
  const from = join(members.home, 'backups')
  for (const host of hosts) {
    writeFileSync(join(host.folder, 'data.raw'), SAVED)
    host.define({ disks: [{ size: '1MiB', from: 'data.raw' }] })
  }
  await eventually(() => first.control.apply([TENANT, { ...SPEC, ...more }]))
  await reaches(first, /^running/)
  const home = hosts.at(-1) ?? first
  if (!isOn(home)) await first.node.fleet.migrate(NAME, home.node.id)
  await eventually(() => call(first, 'run', { to: from }))
  // Disks that were made anew would not pass for restored ones.
  for (const host of hosts) writeFileSync(join(host.folder, 'data.raw'), Buffer.alloc(MIB))
  return async (args: object = { workload: NAME }, host = first): Promise<InPlaceReport> =>
    (await host.node.operations.call('backup.restore-in-place', { from, ...args })) as InPlaceReport
}

test('a restore that fails leaves a machine running, and repeating it starts the machine from the restored ones', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const restore = await backedUp(members, [a])
  await write(a, 2)
  expect((await restore({ workload: NAME, dryRun: true })).replaces).toEqual([
    `all disks of the machine ${NAME} on a, which is off meanwhile`,
  ])
  expect(isOn(a)).toBe(true)

  const machine = a.node.workload(NAME, 'qemu')
  a.define()
  await expect(restore()).rejects.toThrow(/does not list the disk.*Repeat the command/)
  a.define({ disks: [{ size: '1MiB', from: 'data.raw' }], cpu: 'none-such' })
  await expect(restore()).rejects.toThrow(/might not boot.*none-such/)
  expect([a.node.workload(NAME, 'qemu') === machine, a.read(NAME, DISK)[0]]).toEqual([true, 2])

  a.define({ disks: [{ size: '1MiB', from: 'data.raw' }] })
  expect((await restore()).note).toBeUndefined()
  expect([isOn(a), a.read(NAME, DISK).equals(SAVED)]).toEqual([true, true])
})

test('a stopped machine stays stopped, and a deleted one comes back with its tenant', LONG, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const restore = await backedUp(members, [a])
  await write(a, 2)
  await a.node.operations.call('stop', { workload: NAME, timeoutMs: 0 })
  await restore()
  await reaches(a, /^stopped: it was stopped/)
  expect([a.node.fleet.off()[0]?.isStopped, a.read(NAME, DISK).equals(SAVED)]).toEqual([true, true])

  await a.node.operations.call('start', { workload: NAME })
  Object.assign(a.node.workload(NAME, 'qemu')?.orders ?? {}, { 'power-button': async () => undefined })
  await a.control.apply([{ ...SPEC, stopped: true }])
  await reaches(a, /^stopped: its spec/)
  expect([(await restore()).note, isOn(a)]).toEqual([undefined, false])
  await a.control.apply([SPEC])
  await reaches(a, /^running/)

  await a.control.delete(NAME, { wait: true })
  await eventually(() => a.node.operations.call('delete-disks', { workload: NAME }))
  expect(await eventually(() => restore({ tenant: 'shop' }))).toMatchObject({ workloads: [NAME], stays: [] })
  await reaches(a, /^running/)
  expect(a.read(NAME, DISK).equals(SAVED)).toBe(true)
})

test.for([{}, { durable: true, replicas: 1 }])('a machine on another node is restored there, with %o', LONG, async (more) => {
  const members = new Members('a', 'b')
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b')
  const restore = await backedUp(members, [a, b], more)
  await write(b, 2)
  const { uid = 'none' } = b.node.fleet.workloads()[0] ?? {}
  expect((await restore({ tenant: 'shop' })).note).toBeUndefined()
  await reaches(a, /^running/)
  await eventually(() => expect(b.node.fleet.workloads()).toMatchObject([{ uid }]))
  expect([isOn(b), b.read(NAME, DISK).equals(SAVED)]).toEqual([true, true])
  if ('durable' in more) await eventually(() => expect(a.node.fleet.workloads()[0]?.durable?.keepers.toSorted()).toEqual(['a', 'b']))
})

test.for(['before', 'after'])('a node that crashes %s the mark of a restore has whole disks', LONG, async (moment) => {
  const members = new Members('a')
  const former = await startHost(members, 'a')
  const restore = await backedUp(members, [former])
  await write(former, 2)
  const own = former.fileOf(NAME, '')
  const aside = join(members.home, 'aside')
  const { machines } = former.node.backups
  const restoreDisks = machines.restore
  const FILES = [DISK, 'machine.json', 'lineage.json']
  // The real restore makes the files, which are then put where that crash leaves them.
  vi.spyOn(machines, 'restore').mockImplementation(async (...args) => {
    mkdirSync(aside)
    for (const name of FILES) copyFileSync(join(own, name), join(aside, name))
    await restoreDisks(...args)
    throw new Error('the node has crashed')
  })
  await expect(restore()).rejects.toThrow('the node has crashed')
  await former.control.close()
  await former.node.close()
  mkdirSync(`${own}.restoring`)
  for (const name of moment === 'before' ? FILES : [DISK, 'machine.json']) {
    renameSync(join(own, name), join(`${own}.restoring`, name))
    renameSync(join(aside, name), join(own, name))
  }
  if (moment === 'after') writeFileSync(join(own, 'mark.json'), JSON.stringify({ disks: 'copy', isRestored: true }))

  const a = await startHost(members, 'a')
  await reaches(a, /^stopped/)
  expect([existsSync(`${own}.restoring`), readdirSync(own).includes('mark.json')]).toEqual([false, false])
  expect(a.read(NAME, DISK)[0]).toBe(moment === 'before' ? 2 : 1)
  await restore({ workload: NAME }, a)
  expect([isOn(a), a.read(NAME, DISK).equals(SAVED)]).toEqual([true, true])
})
