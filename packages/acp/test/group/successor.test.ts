import { expect, test } from 'vitest'
import { forceNewCluster } from '../../src/group/epochs/first-state.ts'
import { MemberLog } from '../../src/group/state/member-log.ts'
import { createMemoryWal, openKv, ownershipOf } from '../../src/internal.ts'
import { NO_MEMBERS, stateOf } from '../../src/raft/configuration.ts'
import type { Entry } from '../../src/raft/entry.ts'
import { read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1
const NEXT = { cluster: 'next', recoverFromCluster: 'dwcp' }

test.each([
  ['entries', {}],
  ['a state and entries', { snapshotEntries: 10 }],
])('where no majority is left, one member begins another cluster with its %s, and the old one has no part in it', async (_, options) => {
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  const lines = Array.from({ length: 25 }, (__, n) => `${n}`)
  for (const line of lines) await testGroup.member('a').log.propose(text(line), { id: line, version })
  await testGroup.member('a').log.read(text(''))
  for (const id of MEMBERS) await testGroup.leave(id)
  const { group, log } = await testGroup.join('a', undefined, NEXT)
  expect(read((await log.read(text(''))).result).split(' ')).toEqual(lines)
  // The new cluster knows which commands the old one has applied.
  await log.propose(text('24'), { id: '24', version })
  // A lost member comes back in the old cluster. It and the new cluster ignore each other.
  const old = await testGroup.join('b')
  await log.propose(text('more'), { id: 'more', version })
  expect(old.group.status()).toMatchObject({ leader: undefined })
  expect(group.status().members.incoming).toEqual(['a'])
  await testGroup.join('c', new Map(), { cluster: NEXT.cluster, members: [] })
  await group.reconfigure({ add: ['c'] })
  expect(read((await testGroup.member('c').log.read(text(''))).result).split(' ')).toEqual([...lines, 'more'])
  await testGroup.leave('a')
  await testGroup.join('a', undefined, NEXT)
  await testGroup.member('c').log.propose(text('last'), { id: 'last', version })
})

test.each([
  ['from entries', {}],
  ['from a state, by machines that are mounted when others have gone on', { snapshotEntries: 2 }],
])('no token comes back that the lost members gave out: %s', async (_, options) => {
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  const { group: former } = testGroup.member('a')
  const job = await ownershipOf(former, 'a').create('job')
  const { revision } = await (await openKv(former)).put('key', 'value')
  // These commands cause a snapshot that contains everything before them.
  for (let n = 0; n < 10; n += 1) await testGroup.member('a').log.propose(text(`${n}`), { id: `${n}`, version })
  for (const id of MEMBERS) await testGroup.leave(id)
  const { group } = await testGroup.join('a', undefined, NEXT)
  const isLate = 'snapshotEntries' in options
  if (isLate) await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  const ownership = ownershipOf(group, 'a')
  const kv = await openKv(group)
  expect((await kv.get('key'))?.revision).toBe(revision)
  expect((await kv.put('key', 'next')).revision).toBeGreaterThan(revision + 2 ** 32)
  expect((await kv.lease({ ttlMs: 1000 })).id).toBeGreaterThan(2 ** 32)
  await ownership.end(job, 'over')
  expect((await ownership.create('job')).epoch).toBeGreaterThan(job.epoch + 2 ** 32)
})

test('a former cluster that goes on after all does not call its members away from its successor', async () => {
  const testGroup = new TestGroup(MEMBERS)
  for (const id of MEMBERS) await testGroup.join(id)
  await testGroup.startNextEpoch()
  await testGroup.member('a').log.propose(text('one'), { id: 'one', version })
  await testGroup.leave('a')
  const { group: next, log } = await testGroup.join('a', undefined, NEXT)
  await log.propose(text('two'), { id: 'two', version })
  await testGroup.leader(['b', 'c'])
  await testGroup.member('b').log.propose(text('old'), { id: 'old', version })
  // This is twice as long as a leader needs to invite everybody.
  await new Promise((resolve) => setTimeout(resolve, 200))
  await log.propose(text('three'), { id: 'three', version })
  expect(read((await log.read(text(''))).result)).toBe('one two three')
  expect(next.status()).toMatchObject({ epoch: 1, leader: 'a' })
})

test('what ended an epoch that has no next one is no part of the successor', async () => {
  const storage = createMemoryWal()
  const logOf = (cluster: string): MemberLog => new MemberLog(storage.log({ cluster, group: 'main', epoch: 1 }))
  const entries: readonly Entry[] = [
    { index: 1, term: 1, payload: { kind: 'empty' } },
    { index: 2, term: 1, payload: { kind: 'seal', next: { ...stateOf(NO_MEMBERS), incoming: MEMBERS }, reason: '' } },
    { index: 3, term: 2, payload: { kind: 'empty' } },
  ]
  await logOf('dwcp').write({ term: 2, vote: undefined }, entries, undefined)
  const taken = await forceNewCluster(await logOf('dwcp').recover(), logOf('next'), 'a')
  expect(taken?.entries.map(({ payload }) => payload.kind)).toEqual(['empty', 'configuration', 'command'])
})

test('two successors that were begun apart are told from each other', async () => {
  const storage = createMemoryWal()
  const logOf = (cluster: string): MemberLog => new MemberLog(storage.log({ cluster, group: 'main', epoch: 1 }))
  await logOf('dwcp').write({ term: 2, vote: undefined }, [{ index: 1, term: 1, payload: { kind: 'empty' } }], undefined)
  const terms = await Promise.all(
    ['a', 'b'].map(async (id) => (await forceNewCluster(await logOf('dwcp').recover(), logOf(id), id))?.entries.at(-1)?.term),
  )
  expect(new Set([2, ...terms]).size).toBe(3)
})

test('a cluster that a member knows nothing of has no successor', async () => {
  await expect(new TestGroup(MEMBERS).join('a', undefined, NEXT)).rejects.toThrow(RangeError)
})
