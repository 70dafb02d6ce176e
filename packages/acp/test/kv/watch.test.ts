import { isDwcpError } from '@dwcp/interface'
import { ManualClock, settled } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { WaitingWatchers } from '../../src/kv/waiting-watchers.js'
import type { KvChange } from '../../src/kv/watch.js'
import { openKv } from '../../src/open-kv.js'
import { MemoryGroup } from './memory-group.js'

const seen = ({ key, revision, version }: KvChange): string => `${revision} ${key} ${version}`

test('watches that are reopened at random, on members that lag, miss nothing and repeat nothing', async () => {
  const writes = fc.array(
    fc.record({
      keys: fc.uniqueArray(fc.constantFrom('a/1', 'a/2', 'b', 'a'), { maxLength: 4 }),
      isDeleted: fc.boolean(),
      lags: fc.boolean(),
    }),
    {
      maxLength: 60,
    },
  )
  const breaks = fc.iterator(fc.nat(3), { minLength: Infinity })
  await fc.assert(
    fc.property(writes, breaks, fc.boolean(), async (all, pauses, isEarly) => {
      const clock = new ManualClock()
      const group = new MemoryGroup(clock)
      const writer = await openKv(group.join(), { clock })
      const member = group.join()
      const reader = await openKv(member, { clock })
      const got: string[] = []
      let from = 1
      const read = async (): Promise<void> => {
        for (;;) {
          let batches = pauses.next().value ?? 0
          for await (const { revision, changes } of reader.watch({ prefix: 'a/' }, { from })) {
            got.push(...changes.map(seen))
            from = revision + 1
            if (batches === 0) break
            batches -= 1
          }
        }
      }
      const reading = isEarly ? read() : undefined
      for (const { keys, isDeleted, lags } of all) {
        member.isPaused = lags
        await writer.txn(keys.map((key) => (isDeleted ? { delete: key } : { put: key, value: '' })))
      }
      member.catchUp()
      const ended = reading ?? read()
      await settled()
      await reader.close()
      await expect(ended).rejects.toMatchObject({ code: 'ERR_KV_CLOSED' })
      const versions = new Map<string, number>()
      let revision = 0
      const expected = all.flatMap(({ keys, isDeleted }) => {
        const changed = keys.filter((key) => !isDeleted || (versions.get(key) ?? 0) > 0)
        if (changed.length > 0) revision += 1
        for (const key of changed) versions.set(key, isDeleted ? 0 : (versions.get(key) ?? 0) + 1)
        return changed.filter((key) => key.startsWith('a/')).map((key) => `${revision} ${key} ${versions.get(key)}`)
      })
      expect(got).toEqual(expected)
    }),
    { numRuns: 100 },
  )
})

test('a reader that is slower than the history is kept is told where to go on', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  await kv.configure({ revisionsKept: 10 })
  const slow = kv.watch({ prefix: '' }, { from: 1 })[Symbol.asyncIterator]()
  await kv.put('a', '0')
  expect((await slow.next()).value).toMatchObject({ revision: 1, changes: [{ key: 'a' }] })
  for (let at = 1; at <= 10; at += 1) await kv.put('a', `${at}`)
  expect((await slow.next()).value).toMatchObject({ revision: 11 })
  for (let at = 1; at <= 11; at += 1) await kv.put('a', `${at}`)
  const left = await slow.next().catch((error: unknown) => error)
  if (!isDwcpError(left, 'ERR_KV_COMPACTED')) throw left
  expect(left.details).toEqual({ keptRevision: 12 })
  const again = kv.watch({ prefix: '' }, { from: Number(left.details['keptRevision']) + 1 })[Symbol.asyncIterator]()
  expect((await again.next()).value).toMatchObject({ revision: 22 })
})

test('a batch never ends inside a transaction, and its bytes are not those of the store', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  const value = new Uint8Array(40_000).fill(7)
  for (let at = 0; at < 5; at += 1) await kv.txn(Array.from({ length: 20 }, (_, key) => ({ put: `${key}`, value })))
  const lengths: number[] = []
  for await (const { revision, changes } of kv.watch({ prefix: '' }, { from: 1 })) {
    lengths.push(changes.length)
    changes[0]?.value?.fill(0)
    if (revision === 5) break
  }
  expect(lengths).toEqual([40, 40, 20])
  const kept = await kv.get('0', { revision: 1 })
  expect(kept?.value.every((byte) => byte === 7)).toBe(true)
})

test('a watch of what is never written keeps up with the history, whatever is written beside it', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  await kv.configure({ revisionsKept: 10 })
  const selections = [{ key: 'b/quiet' }, { prefix: 'b/' }, { from: 'b', to: 'c' }]
  const next = selections.map((selection) => kv.watch(selection)[Symbol.asyncIterator]().next())
  await settled()
  for (let at = 0; at < 50; at += 1) await kv.put('a', `${at}`)
  await kv.put('b/quiet', '')
  for (const { value } of await Promise.all(next)) expect(value).toMatchObject({ revision: 51, changes: [{ key: 'b/quiet' }] })
})

test('a write wakes only those who wait for its key', async () => {
  const waiting = new WaitingWatchers()
  const { signal } = new AbortController()
  const woken: string[] = []
  for (const selection of ['a', 'a/1', { prefix: 'a/' }, { prefix: '' }, { prefix: 'b' }, { from: 'a/1', to: 'a/2' }, { from: 'b' }])
    void waiting.wait(selection, signal).then((from) => woken.push(`${JSON.stringify(selection)} ${from}`))
  waiting.wake('a/1', 7)
  await settled()
  expect(woken.sort()).toEqual(['"a/1" 7', '{"from":"a/1","to":"a/2"} 7', '{"prefix":""} 7', '{"prefix":"a/"} 7'])
  waiting.wakeAll(8)
  await settled()
  expect(woken).toHaveLength(7)
  expect(waiting.isEmpty).toBe(true)
})

test('who may not read any more is told at once', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  const next = kv.as(['guest']).watch({ prefix: 'a' })[Symbol.asyncIterator]().next()
  await settled()
  await kv.as(['admin']).configure({ administrators: ['admin'], access: [{ prefix: 'a', read: [], write: [] }] })
  await expect(next).rejects.toMatchObject({ code: 'ERR_KV_DENIED' })
})

test('a watch ends with the reason of its signal', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  const stop = new AbortController()
  const next = kv.watch({ key: 'a' }, { signal: stop.signal })[Symbol.asyncIterator]().next()
  await settled()
  stop.abort(new Error('seen enough'))
  await expect(next).rejects.toThrow('seen enough')
})
