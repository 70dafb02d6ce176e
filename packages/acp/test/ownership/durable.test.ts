import { systemClock } from '@dwcp/interface'
import { describe, expect, onTestFinished, test } from 'vitest'
import { openKv } from '../../src/open-kv.ts'
import { type GroupOwnership, ownershipOf } from '../../src/ownership/group-ownership.ts'
import { OwnershipMachine } from '../../src/ownership/machine.ts'
import { decodeAnswer, encodeCommand } from '../../src/ownership/ownership-command.ts'
import { TestGroup } from '../group/test-group.ts'
import { MemoryGroup } from '../kv/memory-group.ts'
import { GroupLab } from './lab.ts'

type Three = readonly [GroupOwnership, GroupOwnership, GroupOwnership]
const DURABLE = { durable: true }
const TOO_LATE = { code: 'ERR_OWNERSHIP_EPOCH' }

async function inGroup(): Promise<Three> {
  const lab = await GroupLab.open()
  onTestFinished(() => lab.close())
  return [lab.place('a').ownership, lab.place('b').ownership, lab.place('c').ownership]
}

async function openStore() {
  const kv = await openKv(new MemoryGroup(systemClock).join())
  onTestFinished(() => kv.close())
  return kv
}

async function inStore(): Promise<Three> {
  const kv = await openStore()
  return [ownershipOf(kv, 'a'), ownershipOf(kv, 'b'), ownershipOf(kv, 'c')]
}

describe.each([
  ['a group', inGroup],
  ['a store', inStore],
])('in %s', (_, open) => {
  test('the count of changes grows with each grant, also of a workload that is not durable', async () => {
    const [a] = await open()
    const counts = [a.changeCount]
    const grant = await a.create('w')
    counts.push(a.changeCount)
    await a.end(grant, 'over')
    expect(new Set([...counts, a.changeCount]).size).toBe(3)
  })

  test('only a keeper succeeds, and the former owner can change nothing after that', async () => {
    const [a, b, c] = await open()
    const isInUse = c.durableInUse()
    const grant = await a.keep(await a.activate(await a.create('w', DURABLE)), ['a', 'b'])
    await isInUse
    await expect(c.succeed('w', 1)).rejects.toMatchObject(TOO_LATE)
    await expect(c.keep(grant, ['c'])).rejects.toMatchObject(TOO_LATE)
    expect(await b.succeed('w', 1)).toEqual({ workload: 'w', epoch: 2, owner: 'b', active: true, keepers: ['b', 'a'] })
    await expect(a.keep(grant, ['a'])).rejects.toMatchObject(TOO_LATE)
    await expect(a.succeed('w', 1)).rejects.toMatchObject(TOO_LATE)
    const moved = await b.transfer('w', 2, 'c')
    expect(moved.keepers).toEqual(['c', 'b', 'a'])
    const many = ['c', ...Array.from({ length: 15 }, (_name, index) => `n${index}`)]
    expect((await c.keep(moved, many)).keepers).toEqual(many)
    await expect(c.keep(moved, [...many, 'a'])).rejects.toThrow(RangeError)
  })

  test('a durable workload ends only when its last keeper is declared dead', async () => {
    const [a, b, c] = await open()
    await a.keep(await a.create('w', DURABLE), ['a', 'b'])
    await a.create('plain')
    await expect(a.succeed('plain', 1)).rejects.toMatchObject(TOO_LATE)
    expect(await a.endFormerRun()).toBe(1)
    expect(await c.declareNodeDead('a')).toBe(0)
    expect((await b.succeed('w', 1)).keepers).toEqual(['b'])
    expect(await b.endFormerRun()).toBe(0)
    expect(await c.declareNodeDead('b')).toBe(1)
    await expect(b.succeed('w', 2)).rejects.toMatchObject(TOO_LATE)
  })
})

test('after a node has reported its restart, and has asked who owns a workload, a change takes one command', async () => {
  const { group } = await new TestGroup(['a']).join('a')
  const a = ownershipOf(group, 'a')
  await a.endFormerRun()
  await a.current('w')
  const before = group.status().commitIndex
  await a.create('w')
  expect(group.status().commitIndex).toBe(before + 1)
})

test('a group refuses durable workloads until its last member is upgraded', async () => {
  const group = new TestGroup(['a', 'b'])
  const a = ownershipOf((await group.join('a')).group, 'a', { timeoutMs: 400 })
  const older = (await group.join('b')).group.mount('ownership', Object.assign(new OwnershipMachine(), { versions: [1, 1] as const }))
  await expect.poll(() => a.create('w', DURABLE).catch(String), { timeout: 20_000 }).toMatch(/upgrade or remove/)
  expect(older.version).toBe(1)
  await group.leave('b')
  const b = ownershipOf((await group.join('b')).group, 'b')
  expect((await b.create('w', DURABLE)).keepers).toEqual(['b'])
})

test('a store refuses durable workloads while a node with older software has a session', async () => {
  const kv = await openStore()
  await kv.put('ownership/session/old', '')
  const a = ownershipOf(kv, 'a')
  await expect(a.create('w', DURABLE)).rejects.toThrow(/"old" has no durable workloads/)
  await a.declareNodeDead('old')
  expect((await a.create('w', DURABLE)).keepers).toEqual(['a'])
})

test('keepers are unreadable in a command of the first version, and are kept in snapshots', async () => {
  const machine = new OwnershipMachine()
  const restored = new OwnershipMachine()
  const fields = { from: 'a', session: 1, subject: 'w', epoch: 0, object: '' }
  machine.apply({ index: 1, command: encodeCommand({ ...fields, what: 'begin' }) })
  const command = encodeCommand({ ...fields, what: 'create', keepers: ['a'] })
  expect(decodeAnswer(machine.apply({ index: 2, version: 1, command })).outcome).toBe('unreadable')
  expect(machine.wantedVersion).toBe(1)
  machine.apply({ index: 3, version: 2, command })
  const seen: unknown[] = []
  restored.watchDurable((workload) => seen.push(restored.get(workload)?.keepers))
  await restored.restore(machine.snapshot())
  expect(seen).toEqual([['a']])
})
