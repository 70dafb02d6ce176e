// The handles of machines and snapshots, on a machine that only halts.
import { expect, onTestFinished, test, vi } from 'vitest'
import { manage } from '../../src/manage.ts'
import { host, openSite } from './tiny-machines.ts'

test('a machine is made from an image, and its handle takes each order', {
  timeout: 120_000,
  skip: host.problem !== undefined,
}, async () => {
  const warn = vi.spyOn(process, 'emitWarning')
  onTestFinished(() => warn.mockRestore())
  const { node } = await openSite('a', { node: { group: { members: ['a'] } } })
  await using fleet = manage(node)
  const bytes = Buffer.alloc(3 << 20)
  bytes.write('faf4', 'hex')
  bytes.write('55aa', 510, 'hex')
  const vm = await fleet.machines.create({ name: 'vm', diskImage: new Blob([bytes]), memory: '16MiB', disk: '4MiB', durable: true })
  expect(await vm.info()).toMatchObject({ node: 'a', kind: 'qemu', isOff: false, durable: { keepers: ['a'] } })
  await vm.pause()
  await vm.waitFor('paused')
  await vm.resume()
  await vm.typeOnConsole('ls\n')
  expect((await vm.readConsole()).data).toBeInstanceOf(Uint8Array)
  await expect(vm.growDisk(8 << 20)).rejects.toThrow('cannot grow to 8 MiB: the machine is durable')

  const snapshot = await vm.snapshots.take('then')
  expect((await vm.snapshots.list()).snapshots).toMatchObject([{ name: 'then' }])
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
