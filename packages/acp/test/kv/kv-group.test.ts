// The store over a real group: three members in one process, on Raft.
import { expect, test } from 'vitest'
import { type Kv } from '../../src/kv/kv.js'
import { openKv } from '../../src/open-kv.js'
import { TestGroup } from '../group/test-group.js'

const MEMBERS = ['a', 'b', 'c']

async function threesome(): Promise<{ testGroup: TestGroup; stores: Map<string, Kv> }> {
  const testGroup = new TestGroup(MEMBERS, { snapshotEntries: 50 })
  const stores = new Map<string, Kv>()
  for (const id of MEMBERS) await testGroup.join(id)
  await Promise.all(MEMBERS.map(async (id) => stores.set(id, await openKv(testGroup.member(id).group))))
  return { testGroup, stores }
}

const storeOf = (stores: ReadonlyMap<string, Kv>, id: string | undefined): Kv => {
  const kv = stores.get(id ?? '')
  if (kv === undefined) throw new RangeError(`no store at "${id}"`)
  return kv
}

test('each write is applied once and seen once by every watcher, though the leader goes away meanwhile', async () => {
  const { testGroup, stores } = await threesome()
  const leader = (await testGroup.leader()).group.id
  const [writer, reader] = MEMBERS.filter((id) => id !== leader).map((id) => storeOf(stores, id))
  if (writer === undefined || reader === undefined) throw new Error('three members, one leader')
  const count = 200
  const seen: number[] = []
  const watching = (async () => {
    for await (const { changes } of reader.watch('counter', { from: 1 })) {
      seen.push(...changes.map(({ version }) => version))
      if (seen.length >= count) return
    }
  })()
  for (let at = 1; at <= count; at += 1) {
    const put = writer.put('counter', `${at}`)
    if (at === count / 2) await testGroup.leave(leader)
    // A refused command was not applied, so it is proposed again as a new one.
    await put.catch(async (error: { code?: string }) => {
      if (error.code !== 'ERR_LOG_REFUSED') throw error
      at -= 1
    })
  }
  await watching
  expect(seen).toEqual(Array.from({ length: count }, (_, at) => at + 1))
  expect(await reader.get('counter')).toMatchObject({ version: count })
})

test('a lock passes from member to member, and at the latest when its holder has left the group', async () => {
  const { testGroup, stores } = await threesome()
  const leader = (await testGroup.leader()).group.id
  const [holder = '', next = ''] = MEMBERS.filter((id) => id !== leader)
  const lock = await storeOf(stores, holder).lock('report', { ttlMs: 3000 })
  const waiting = storeOf(stores, next).lock('report', { ttlMs: 3000 })
  await testGroup.leave(holder)
  const other = await waiting
  expect(other.token).toBeGreaterThan(lock.token)
  expect(lock.signal.aborted).toBe(true)
  await other.release()
})
