import { expect, test, vi } from 'vitest'
import type { MemoryWalDisk } from '../../src/internal.ts'
import { read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const WAIT = { timeout: 20_000, interval: 10 }
/** A member with these options never campaigns in a test, and one with those does so first. */
const SLOW = { electionTimeoutMs: 600_000 }
const QUICK = { electionTimeoutMs: 50, heartbeatMs: 10 }

const copyOf = (disk: MemoryWalDisk): MemoryWalDisk =>
  new Map([...disk].map(([name, log]) => [name, { ...log, entries: [...log.entries] }]))

/** a leads, and all three have `first`. `put` goes through a. */
async function threesome() {
  const group = new TestGroup(MEMBERS)
  for (const id of MEMBERS) await group.join(id, undefined, id === 'a' ? {} : SLOW)
  const put = (word: string) => group.member('a').log.propose(text(word), { id: word, version: 1 })
  const journalOf = async (id: string) => read((await group.member(id).log.read(text(''))).result)
  await put('first')
  for (const id of MEMBERS) await journalOf(id)
  return { group, put, journalOf, old: copyOf(group.member('b').disk) }
}

test('an old disk and a member that lags leave the lead to the member that has every entry', async () => {
  const { group, put, journalOf, old } = await threesome()
  await group.leave('c')
  await put('second')
  for (const id of ['a', 'b']) await group.leave(id)
  // Without its marks, a knows as little of b's disk as a member that has just crashed.
  const { disk } = group.member('a')
  for (const name of disk.keys()) if (name.includes('#marks')) disk.delete(name)
  await group.join('a', disk, { electionTimeoutMs: 400 })
  await group.join('b', old, { electionTimeoutMs: 150 })
  await group.join('c', undefined, { electionTimeoutMs: 150 })
  expect(await journalOf('c')).toBe('first second')
})

test('a member that remembers more of an old disk elects nobody with it, until the newest copy is back', async () => {
  const { group, put, journalOf, old } = await threesome()
  await put('second')
  const { commitIndex } = group.member('a').group.status()
  const marksOf = (id: string) => [...group.member(id).disk].find(([name]) => name.includes('#marks'))?.[1].ballot ?? new Uint8Array(0)
  // Behind the epoch, each mark has 19 bytes and ends with its index. They are in the order of the names.
  await vi.waitFor(() => expect(Buffer.from(marksOf('c')).readUInt32BE(4 + 2 * 19 - 4)).toBe(commitIndex), WAIT)
  await group.leave('c')
  await put('third')
  for (const id of ['a', 'b']) await group.leave(id)
  const b = await group.join('b', old, QUICK)
  const c = await group.join('c', undefined, QUICK)
  const problem = 'the disk of "b" is an old copy: it has no vote until it has caught up, or hears a'
  await vi.waitFor(() => expect(b.group.status().problem).toBe(problem), WAIT)
  await expect(c.log.read(text(''), { signal: AbortSignal.timeout(300) })).rejects.toThrow(/old copy|timeout|cancelled/)
  await group.join('a')
  expect(await journalOf('b')).toBe('first second third')
  await vi.waitFor(() => expect(b.group.status().problem).toBeUndefined(), WAIT)
})

test('when all disks come back from different times, the newest of them goes on', async () => {
  const { group, put, journalOf, old } = await threesome()
  const oldC = copyOf(group.member('c').disk)
  await put('second')
  await journalOf('b')
  await journalOf('c')
  const marks = () => [...group.member('a').disk].find(([name]) => name.includes('#marks'))?.[1].ballot
  const { commitIndex } = group.member('a').group.status()
  await vi.waitFor(() => expect(Buffer.from(marks() ?? []).readUInt32BE(4 + 3 * 19 - 4)).toBe(commitIndex), WAIT)
  for (const id of MEMBERS) await group.leave(id)
  await group.join('a')
  await group.join('b', old, QUICK)
  await group.join('c', oldC, QUICK)
  expect(await journalOf('c')).toBe('first second')
})

test('a member that comes back after the others have gone on without its entries keeps them, and says why it stops', async () => {
  const { group, put, journalOf, old } = await threesome()
  await group.leave('c')
  await put('second')
  // a can notice the loss only if its own mark covers the entry.
  const { disk, group: leader } = group.member('a')
  const marks = () => Buffer.from([...disk].find(([name]) => name.includes('#marks'))?.[1].ballot ?? [])
  await vi.waitFor(() => expect(marks().readUInt32BE(4 + 19 - 4)).toBe(leader.status().commitIndex), WAIT)
  for (const id of ['a', 'b']) await group.leave(id)
  await group.join('b', old)
  await group.join('c')
  // Neither of the two can know of the entry, and a majority of them is enough after a restart.
  expect(await journalOf('c')).toBe('first')
  const a = await group.join('a')
  await vi.waitFor(() => expect(a.group.status().problem).toMatch(/is committed, and [bc] leads without it.*old copy of a disk/), WAIT)
  expect([...a.disk.values()].some(({ entries }) => entries.some(({ data }) => Buffer.from(data).includes('second')))).toBe(true)
})
