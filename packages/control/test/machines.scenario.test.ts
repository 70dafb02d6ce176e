// Declared machines, on real QEMUs that run only their firmware.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Members, stateOf } from './members.ts'

const { problem } = await inspectHost()
const NAME = 'acme/db'

test('the loop starts a machine only where its disks are, and leaves a stopped one off', {
  timeout: 360_000,
  skip: !!problem,
}, async () => {
  const members = new Members('a', 'b')
  const machines = join(members.home, 'definitions')
  mkdirSync(machines)
  writeFileSync(
    join(machines, 'db.json'),
    JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '8MiB' }], args: ['-nodefaults'] }),
  )
  const all = [await members.start('a', { machines }), await members.start('b', { machines })] as const
  const [a] = all
  const fileOf = (node: string, name: string): string => join(machineDirectory(join(members.home, node, 'machines'), NAME), name)
  const pidOn = (node: string): number => (existsSync(fileOf(node, 'pid')) ? Number(readFileSync(fileOf(node, 'pid'), 'utf8')) : 0)
  const kill = (node: string): void => void (pidOn(node) > 0 && existsSync(`/proc/${pidOn(node)}`) && process.kill(pidOn(node), 'SIGKILL'))
  onTestFinished(async () => {
    await Promise.all(all.map(({ control }) => control.close()))
    for (const { node } of all) kill(node.id)
  })
  const reaches = (state: RegExp): Promise<void> => eventually(async () => expect(await stateOf(a, NAME)).toMatch(state))
  const asTenant = (tenant: string, operation: string, args: Record<string, unknown>) =>
    a.node.operations.call(operation, args, { role: 'deployer', tenant })
  await eventually(() =>
    a.control.apply([
      { kind: 'tenant', name: 'acme', machines: ['db'] },
      { kind: 'workload', name: NAME, machine: 'db' },
    ]),
  )
  await reaches(/^running/)
  const [home, other] = pidOn('a') > 0 ? all : [all[1], all[0]]

  // The other node has more room now.
  writeFileSync(join(machines, 'idle.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', args: ['-nodefaults'] }))
  await home.node.run({ machine: 'idle' }, { demand: { cpuMilli: 2000 } })
  onTestFinished(() => home.node.end('idle').catch(() => undefined))
  const first = pidOn(home.node.id)
  kill(home.node.id)
  await eventually(() => expect([0, first]).not.toContain(pidOn(home.node.id)))
  await reaches(/^running/)
  expect(existsSync(fileOf(other.node.id, ''))).toBe(false)

  for (const operation of ['stop', 'start', 'delete-disks'])
    await expect(asTenant('other', operation, { workload: NAME })).rejects.toThrow(`there is no workload ${NAME}`)
  await expect(asTenant('other', 'run-machine', { machine: NAME })).rejects.toThrow(`there is no workload ${NAME}`)
  await expect(asTenant('acme', 'run-machine', { machine: 'db', id: 'acme/more' })).rejects.toThrow('there is no workload acme/more')
  await asTenant('acme', 'stop', { workload: NAME, timeoutMs: 0 })
  await reaches(/^stopped/)
  await a.node.fleet.migrate(NAME, other.node.id)
  await reaches(/^stopped/)
  expect(all.map(({ node }) => pidOn(node.id))).toEqual([0, 0])
  expect(await asTenant('acme', 'run-machine', { machine: NAME, on: home.node.id })).toMatchObject({ owner: other.node.id })
  await reaches(/^running/)

  // The key and the order each lift only their own stop. The firmware ignores the power button, so the wait for it is cut short.
  const declare = (more = {}) => a.control.apply([{ kind: 'workload', name: NAME, machine: 'db', ...more }])
  const asked: unknown[] = []
  const orders = other.node.workload(NAME, 'qemu')?.orders ?? {}
  Object.assign(orders, { 'power-button': async (args: unknown) => void asked.push(args) })
  await declare({ stopped: true })
  await reaches(/^stopped: its spec says/)
  expect([asked.length, all.map(({ node }) => pidOn(node.id))]).toEqual([1, [0, 0]])
  await expect(asTenant('acme', 'start', { workload: NAME })).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED' })
  await expect(asTenant('acme', 'run-machine', { machine: NAME })).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED' })
  await declare()
  await reaches(/^running/)
  await asTenant('acme', 'stop', { workload: NAME, timeoutMs: 0 })
  await declare({ stopped: true })
  await declare()
  await reaches(/^stopped: it was stopped/)
  expect(await asTenant('acme', 'start', { workload: NAME })).toEqual({ node: other.node.id, outcome: 'started' })
  await reaches(/^running/)

  // The loop makes no blank disk for one that is gone.
  const disk = fileOf(other.node.id, 'disk-0.qcow2')
  const kept = join(machines, 'kept')
  renameSync(disk, kept)
  await other.node.end(NAME)
  await reaches(/^waiting.*has lost/)
  expect(existsSync(disk)).toBe(false)
  await asTenant('acme', 'stop', { workload: NAME, timeoutMs: 0 })
  await reaches(/^stopped/)
  renameSync(kept, disk)

  // A node is drained only when the disks have left it.
  await home.node.end('idle')
  await asTenant('acme', 'delete-disks', { workload: NAME, on: home.node.id })
  await a.control.apply([{ kind: 'node', name: other.node.id, drain: true }])
  // The move starts a QEMU on each node, which takes half a minute on a very busy host. One that fails is repeated only after 30 s.
  await vi.waitFor(async () => expect(await stateOf(a, other.node.id)).toMatch(/^drained/), { timeout: 150_000, interval: 200 })
  expect(existsSync(fileOf(home.node.id, 'disk-0.qcow2'))).toBe(true)
  await eventually(() => expect(a.node.fleet.off()).toMatchObject([{ id: NAME, node: home.node.id, isStopped: true }]))

  // A stop goes with the spec and the disks.
  await a.control.delete(NAME, { wait: true })
  await eventually(() => a.node.operations.call('delete-disks', { workload: NAME }))
  await eventually(() => a.control.apply([{ kind: 'workload', name: NAME, machine: 'db' }]))
  await reaches(/^running/)
})
