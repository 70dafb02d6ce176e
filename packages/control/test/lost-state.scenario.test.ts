// A declared durable workload that has lost its state waits for an order.
import { rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import type { Health } from '@dwcp/core/internal'
import { encodeEnding } from '@dwcp/interface/internal'
import { expect, test } from 'vitest'
import type { BackupReport } from '../src/internal.ts'
import { LIVE } from '../src/store/store.ts'
import { COUNT, counter } from './counter.ts'
import { OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { decisions, Members, stateOf, type TestMember } from './members.ts'

const call = ({ node }: TestMember, operation: string, args: object): Promise<unknown> => node.operations.call(operation, { ...args })
const count = async ({ node }: TestMember, name: string): Promise<number | undefined> => (await node.request(name, COUNT)).payload[0]
const reaches = (member: TestMember, name: string, state: RegExp): Promise<void> =>
  eventually(async () => expect(await stateOf(member, name)).toMatch(state))
const LOST = /^waiting: its state is lost/

test('a program whose copies were all given up waits until it is restored, ended or deleted', { timeout: 180_000 }, async () => {
  const members = new Members('a', 'b', 'c')
  const all = await members.three()
  const [a, b, c] = all
  const names = ['in-place', 'restored', 'ended', 'deleted', 'revived']
  const specs = names.map((name) => ({ kind: 'workload', name, program: counter(1), replicas: 0 }) as const)
  // They start on c, since a move would leave a copy from which a burial lets them go on.
  for (const { node } of [a, b]) node.fleet.setDraining(true)
  await eventually(() => {
    for (const { node } of all) expect(node.fleet.nodes().filter(({ isDraining }) => isDraining)).toHaveLength(2)
  })
  await a.control.apply([...specs], { wait: true })
  // The loop would spread them.
  await a.control.setPaused(true)
  for (const { node } of [a, b]) node.fleet.setDraining(false)
  for (const name of names) await count(a, name)
  const to = join(members.home, 'backups')
  const { id, time } = (await call(a, 'backup.run', { to })) as BackupReport
  const backup = (name: string): string => `the newest backup with ${name} is of ${time}, written by a to ${to}`
  for (const step of ['end', 'delete'])
    await eventually(async () =>
      expect(await call(a, 'losses', { workload: 'ended', step })).toEqual({
        notice: `this deletes the state of ended, with all its copies, on c; ${backup('ended')}`,
      }),
    )
  const countStarts = async (): Promise<number> => (await decisions(a)).filter((one) => one === 'loop start').length
  const starts = await countStarts()
  await c.node.close()
  await eventually(() => call(a, 'group.bury', { node: 'c', force: true }))
  await a.control.setPaused(false)

  for (const name of names) await reaches(a, name, LOST)
  expect(await stateOf(a, 'ended')).toContain(
    `--workload ended --in-place --from '${to}' --at ${time}), or let it begin anew without its state (dwcp end ended); ${backup('ended')}`,
  )
  await b.node.ownership.grants()
  for (const member of [a, b]) {
    const { down, problems } = (await call(member, 'fleet', {})) as Health
    expect(down).toContainEqual({ id: 'ended', uid: expect.any(String), node: 'c', status: 'lost', isDurable: true })
    expect(problems.filter(({ workload }) => workload === 'ended')).toMatchObject([{ kind: 'workload' }])
    expect(await member.control.explain('ended')).toMatchObject({ status: 'lost' })
    await expect(member.control.handOvers.papers('ended', new AbortController().signal)).rejects.toThrow(/^ended is lost: .*--in-place/)
  }

  // The test takes the name as a restore does, but a restore would first make sure that the leader has noted the loss.
  await eventually(async () => expect(await (await a.control.store).get(`${LIVE}lost/restored`)).toBeDefined())
  // Neither another spec, nor a restore that fails, nor later backups change that.
  await a.control.apply(specs.map((spec) => ({ ...spec, program: counter(2) })))
  await a.node.ownership.end(await a.node.ownership.create('restored', { durable: true }), encodeEnding('not-started', 'the disk is full'))
  await call(a, 'backup.run', { to, keep: 1 })
  expect(await call(a, 'backup.list', { from: to })).toMatchObject({ backups: [{ id }, { workloads: [] }] })
  for (const name of names) expect(await stateOf(a, name)).toMatch(LOST)
  expect(await countStarts()).toBe(starts)

  await call(a, 'backup.restore-in-place', { workload: 'in-place', at: time })
  await call(a, 'backup.restore', { workload: 'restored', at: time, isConfirmed: true })
  await a.node.fleet.end('ended')
  await a.control.delete('deleted', { wait: true })
  await a.control.apply(specs.slice(0, -1), { wait: true })
  // The buried node has a copy of each, and only that of the workload which still waits counts.
  await members.start('c')
  await reaches(a, 'revived', /resume from the copy that is left on c \(dwcp revive revived\)/)
  await a.node.fleet.revive('revived')
  await a.control.apply([...specs], { wait: true })
  expect(await Promise.all(names.map((name) => count(a, name)))).toEqual([2, 2, 1, 1, 2])
})

test('a durable machine whose disks have vanished waits for a restore, and one whose disks were deleted does not', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const spec = { kind: 'workload', name: 'db', machine: 'db', durable: true } as const
  a.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => a.control.apply([spec]))
  await reaches(a, 'db', /^running/)
  await (await openMonitor(a)).onDisk(0, 'write -P 5 0 4k')
  await call(a, 'backup.run', { to: join(members.home, 'backups') })
  const turnOff = async (): Promise<void> => {
    await a.control.setPaused(true)
    await a.node.fleet.end('db')
  }
  await turnOff()
  rmSync(a.fileOf('db', '.'), { recursive: true })
  await eventually(() => expect(a.node.fleet.off()).toEqual([]))
  await a.control.setPaused(false)
  await reaches(a, 'db', /^waiting: its state is lost.*the newest backup with db is of/)
  await call(a, 'backup.restore-in-place', { workload: 'db' })
  await reaches(a, 'db', /^running/)
  expect(a.read('db', 'disk-0.qcow2')[0]).toBe(5)

  await turnOff()
  await call(a, 'delete-disks', { workload: 'db' })
  await a.control.setPaused(false)
  await reaches(a, 'db', /^running/)
  expect(a.read('db', 'disk-0.qcow2')[0]).toBe(0)
})

test('the loop boots the equal copy of a machine whose own disk has gone bad while it was off', OPTIONS, async () => {
  const members = new Members('a', 'b')
  const hosts = [await startHost(members, 'a'), await startHost(members, 'b')] as const
  const [a] = hosts
  for (const host of hosts) host.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db', durable: true, replicas: 1 }]))
  await reaches(a, 'db', /^running/)
  await eventually(async () => expect(a.node.ownership.known('db')?.keepers, await stateOf(a, 'db')).toHaveLength(2))
  const [owner, keeper] = a.node.ownership.known('db')?.owner === 'a' ? hosts : ([hosts[1], a] as const)
  await (await openMonitor(owner)).onDisk(0, 'write -P 5 0 256k')
  await a.control.setPaused(true)
  await a.node.fleet.end('db')
  await eventually(() => expect(a.node.fleet.off()[0]?.copies?.keepers).toHaveLength(2))
  expect(await call(a, 'copies.verify', {})).toMatchObject({ findings: [] })
  const disk = owner.fileOf('db', 'disk-0.qcow2')
  truncateSync(disk, statSync(disk).size - (128 << 10))
  // The checks in the background find that.
  await eventually(() => expect(a.node.fleet.off()[0]?.copies?.keepers).toEqual([keeper.node.id]))
  await a.control.setPaused(false)
  await eventually(() => expect(keeper.node.workloads()).toMatchObject([{ id: 'db', state: 'running' }]))
  expect(keeper.read('db', 'disk-0.qcow2')[(256 << 10) - 1]).toBe(5)
})
