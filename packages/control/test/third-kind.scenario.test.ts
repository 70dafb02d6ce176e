// A kind that neither core nor the control plane knows gets all that durable workloads have, from what its driver declares.
import { join } from 'node:path'
import { type CounterCopy, createCounterDriver, eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { call } from './machine-hosts.ts'
import { Members, type TestMember } from './members.ts'

const OPTIONS = { timeout: 120_000 }
const COUNTER = { kind: 'counter' }

const raise = async ({ node }: TestMember, id = 'w'): Promise<number> =>
  Number(Buffer.from((await node.request(id, new Uint8Array(1))).payload))
const durableOn = ({ node }: TestMember, id = 'w') => node.workloads(id)[0]?.durable

async function openCluster(...names: readonly string[]) {
  const members = new Members(...names)
  const disks = new Map(names.map((name) => [name, new Map<string, CounterCopy>()]))
  const running = new Map<string, TestMember>()
  const start = async (name: string): Promise<TestMember> => {
    const port = running.get(name)?.node.address.port ?? 0
    const member = await members.start(name, { drivers: [createCounterDriver(disks.get(name))], listen: { host: '127.0.0.1', port } })
    running.set(name, member)
    return member
  }
  const all: TestMember[] = []
  for (const name of names) all.push(await start(name))
  await eventually(() => {
    for (const { node } of all) expect(node.fleet.nodes().filter(({ kinds }) => kinds?.includes('counter'))).toHaveLength(names.length)
  })
  const whole = (except?: TestMember): Promise<TestMember> =>
    eventually(() => {
      const [owner] = [...running.values()].filter((one) => one !== except && durableOn(one)?.condition === 'running')
      return owner ?? expect.unreachable('no node runs it with all its copies')
    })
  return { members, disks, start, whole, all: all as [TestMember, TestMember, TestMember] }
}

test('a counter is replicated, fails over, moves, stops and ends, and no request is lost or doubled', OPTIONS, async () => {
  const { all, disks, start, whole } = await openCluster('a', 'b', 'c')
  const [a, b, c] = all
  await eventually(() => a.node.run(COUNTER, { id: 'w', durable: { takeOverMs: 1000 } }))
  const [, keeper = ''] = durableOn(await whole())?.keepers ?? []
  expect([await raise(a), await raise(c)]).toEqual([1, 2])
  expect(disks.get(keeper)?.get('w')?.count).toBe(2)

  await a.node.close()
  expect(await raise(b)).toBe(3)
  const second = await whole(a)
  expect(second.node.id).toBe(keeper)
  const again = await start('a')
  await eventually(() => expect(second.node.fleet.nodes().filter(({ state }) => state === 'alive')).toHaveLength(3))
  const raising = (async () => {
    for (let count = 4; count <= 40; count++) expect(await raise(b)).toBe(count)
  })()
  await eventually(() => second.node.migrate('w', 'a'))
  await raising
  expect(await whole(a)).toBe(again)

  expect(await c.node.operations.call('stop', { workload: 'w' })).toMatchObject({ outcome: 'stopped' })
  await expect(raise(b)).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED' })
  await again.node.close()
  const third = await eventually(() => [b, c].find((one) => durableOn(one)?.stoppedBy === 'order') ?? expect.unreachable())
  expect(await third.node.operations.call('start', { workload: 'w' })).toMatchObject({ outcome: 'started' })
  expect(await raise(b)).toBe(41)

  await expect(third.node.upgrade('w', new Uint8Array(8))).rejects.toMatchObject({ code: 'ERR_CORE_UNSUPPORTED' })
  await third.node.end('w')
  await eventually(() => expect([disks.get('b')?.size, disks.get('c')?.size]).toEqual([0, 0]))
})

test('a counter is backed up from another node, and restored beside itself and into an empty cluster', OPTIONS, async () => {
  const { all, members, whole } = await openCluster('a', 'b', 'c')
  const [a, b] = all
  const to = join(members.home, 'backups')
  await eventually(() => b.node.run(COUNTER, { id: 'w', durable: { replicas: 2, takeOverMs: 4321 } }))
  await whole()
  for (let count = 0; count < 5; count++) await raise(a)
  expect(await eventually(() => call(a, 'run', { to }))).toMatchObject({ workloads: ['w'] })
  expect(await raise(a)).toBe(6)
  expect(await call(a, 'drill', { from: to })).toMatchObject({ note: expect.stringContaining('of the kind counter') })
  await expect(call(a, 'restore-in-place', { from: to, workload: 'w' })).rejects.toThrow('restore a copy with --as')
  await call(a, 'restore', { from: to, workload: 'w', as: 'copy' })
  expect([await raise(a, 'copy'), await raise(a)]).toEqual([6, 7])

  const empty = await openCluster('x', 'y', 'z')
  await eventually(() => call(empty.all[0], 'restore', { from: to }))
  expect(await raise(empty.all[1])).toBe(6)
  expect(durableOn(await empty.whole())?.wanted).toBe(3)
  expect([...empty.disks.values()].map((disk) => disk.get('w')?.settings.takeOverMs)).toEqual([4321, 4321, 4321])
})

test('a counter whose only copy has come back from a snapshot waits until it is revived', OPTIONS, async () => {
  const { all, disks, start } = await openCluster('a', 'b', 'c')
  const [a, b] = all
  await eventually(() => a.node.run(COUNTER, { id: 'w', durable: { replicas: 0 } }))
  const snapshot = disks.get('a')?.get('w') as CounterCopy
  await raise(a)
  const marked = async (): Promise<string | undefined> =>
    String(Buffer.from((await (await b.node.kv).get('dwcp/durable/w'))?.value ?? [])).split(' ')[2]
  await eventually(async () => expect(Number(await marked())).toBeGreaterThan(snapshot.index))
  await a.node.close()
  disks.get('a')?.set('w', snapshot)
  const again = await start('a')
  await expect(raise(again)).rejects.toThrow('is an old one')
  await again.node.revive('w')
  expect(await raise(again)).toBe(1)
})
