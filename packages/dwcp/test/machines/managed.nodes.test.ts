// The handles of machines and snapshots, on a machine that only halts.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Machine } from '@dwcp/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { manage } from '../../src/entries/manage.ts'
import { host, openSite } from './tiny-machines.ts'

test('a machine is made from an image, and its handle takes each order', {
  timeout: 120_000,
  skip: host.problem !== undefined,
}, async () => {
  const warn = vi.spyOn(process, 'emitWarning')
  onTestFinished(() => warn.mockRestore())
  const { definitions, node } = await openSite('a', { node: { group: { members: ['a'] } } })
  await using fleet = manage(node)
  const bytes = Buffer.alloc(3 << 20)
  bytes.write('faf4', 'hex')
  bytes.write('55aa', 510, 'hex')
  const images = { diskImage: new Blob([bytes]), diskImages: { data: bytes } }
  const vm = await fleet.machines.create({ name: 'vm', ...images, memory: '16MiB', disk: '4MiB', durable: true })
  expect(await vm.info()).toMatchObject({ node: 'a', kind: 'qemu', isOff: false, durable: { keepers: ['a'] } })
  await vm.pause()
  await vm.waitFor('paused')
  await vm.resume()
  await vm.typeOnConsole('ls\n')
  expect((await vm.readConsole()).data).toBeInstanceOf(Uint8Array)
  await expect(vm.growDisk(8 << 20)).rejects.toThrow('cannot grow to 8 MiB: the machine is durable')

  const snapshot = await vm.snapshots.take('then')
  expect((await vm.snapshots.list()).snapshots).toMatchObject([{ name: 'then' }])
  const { disks } = await vm.exportDisks(join(definitions, 'out'), { from: 'then' })
  expect(disks.map(({ sizeBytes }) => sizeBytes)).toEqual([4 << 20, 3 << 20, 1440 << 10])
  const cancel = new AbortController()
  const cancelled = vm.exportDisks(join(definitions, 'cut'), { signal: cancel.signal, onProgress: () => cancel.abort(new Error('enough')) })
  await expect(cancelled).rejects.toThrow('enough')
  expect(existsSync(join(definitions, 'cut'))).toBe(false)
  const copy = await snapshot.clone('copy')
  await copy.end()
  await vm.stop({ timeoutMs: 0 })
  await vm.waitFor('stopped')
  expect(await vm.snapshots.get('then').restore()).toMatchObject({ isRunning: false })
  await snapshot.delete()
  await vm.deleteDisks()
  await vm.waitFor('ended')
  // What the node passes on by itself must not be taken for a mistake of the application.
  expect(warn).not.toHaveBeenCalled()
})

test('a client hears what a start has ignored or cannot do, and never that a paused machine runs', {
  timeout: 120_000,
  skip: host.problem !== undefined,
}, async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const a = await openSite('a')
  const b = await openSite('b', { node: { join: [a.node.address] } })
  await expect.poll(() => a.node.fleet.supports('b', 'jobs'), { timeout: 30_000 }).toBe(true)
  const fleet = manage(a.node)
  const atB = manage(b.node)
  const small = { diskImage: new Uint8Array(1 << 20), memory: '16MiB' }
  const vm = await fleet.machines.create({ name: 'idle', ...small })
  await vm.pause()
  await expect(fleet.machines.create({ name: 'idle', ...small, on: 'b' })).rejects.toMatchObject({ code: 'ERR_CORE_OTHER_OPTIONS' })
  expect(await fleet.machines.create({ name: 'idle', ...small, disks: ['none:delete'] })).toMatchObject({ isNew: false })
  expect(warn.mock.calls).toEqual([[expect.stringContaining('no disk none to delete'), 'DwcpWarning']])

  await atB.machines.get('idle').waitFor('paused')
  const runs = atB.machines.get('idle').waitFor('running')
  await vm.migrate('b', { exceedDowntime: true })
  expect(await vm.waitFor(['running', 'paused'])).toBe('paused')
  await Promise.all([atB.close(), expect(runs).rejects.toMatchObject({ code: 'ERR_CLIENT_CLOSED' })])
  await vm.end()

  const reasonOf = (call: Promise<unknown>): Promise<unknown> => call.catch(({ details }) => details.reason)
  await fleet.programs.create({ name: 'store', program: 'kv' })
  expect(await reasonOf(fleet.machines.create({ name: 'store', ...small }))).toBe('name-taken')
  expect(await reasonOf(fleet.machines.create({ name: 'web', ...small, ports: [`${a.node.address.port}:80`] }))).toBe('port-in-use')
  expect(await reasonOf(fleet.machines.get('none').deleteDisks())).toBe('missing')
  for (const at of [fleet, manage(b.node)])
    await expect(at.machines.create({ name: 'none', on: 'b' })).rejects.toMatchObject({ code: 'ERR_MACHINE_DEFINITION', retryable: false })
})

test('a snapshot, a clone and a restore are jobs on the node of their machine, whichever node gets their keys', {
  timeout: 120_000,
  skip: host.problem !== undefined,
}, async () => {
  const a = await openSite('a')
  const b = await openSite('b', { node: { join: [a.node.address] } })
  await expect.poll(() => a.node.fleet.supports('b', 'jobs') && b.node.fleet.supports('a', 'jobs'), { timeout: 30_000 }).toBe(true)
  const fleets = [manage(a.node), manage(b.node)] as const
  await fleets[0].machines.create({ name: 'shop/vm', diskImage: new Uint8Array(1 << 20), memory: '16MiB' })
  const atBoth = <T>(order: (vm: Machine) => Promise<T>) => Promise.all(fleets.map((fleet) => order(fleet.machines.get('shop/vm'))))
  const [taken, again] = await atBoth((vm) => vm.snapshots.take(undefined, { key: 'take' }))
  expect(again?.time).toBe(taken?.time)
  await atBoth((vm) => vm.snapshots.get(taken?.name ?? '').restore({ key: 'restore' }))
  await atBoth((vm) => vm.snapshots.get(taken?.name ?? '').clone('copy', { key: 'clone' }))
  const jobs = ['clone', 'restore', 'snapshot'].map((kind) => ({ kind, node: 'a', state: 'succeeded' }))
  expect(await fleets[1].jobs.list()).toMatchObject(jobs)

  const takeAsTenant = (name: string) =>
    b.node.operations.call('snapshot.take', { workload: 'shop/vm', name }, { role: 'deployer', tenant: 'shop' })
  for (let count = 2; count <= 8; count++) await takeAsTenant(`number${count}`)
  await expect(takeAsTenant('ninth')).rejects.toMatchObject({ details: { reason: 'too-many' } })
  for (const name of ['shop/vm', 'copy']) await fleets[0].machines.get(name).end()
})
