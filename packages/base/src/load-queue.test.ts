import { setImmediate as turn } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { Deferred } from './deferred.ts'
import { LoadQueue } from './load-queue.ts'

function open(longMs = 60_000) {
  const queue = new LoadQueue<string>(1, longMs)
  const ending = new AbortController()
  const begun = [] as string[]
  const ends = new Map<string, Deferred>()
  const add = (key: string): Promise<unknown> => {
    const end = new Deferred()
    ends.set(key, end)
    return queue.run(key, () => (begun.push(key), end.promise), ending.signal).catch((error: unknown) => error)
  }
  const finish = (key: string): Promise<void> => (ends.get(key)?.resolve(), turn())
  return { queue, ending, begun, ends, add, finish }
}

test('hurried tasks have a place of their own and go first, also if they were hurried before they came', async () => {
  const { add, begun, finish, queue } = open()
  queue.hurry('d')
  for (const key of 'abcd') void add(key)
  queue.hurry('c')
  await turn()
  expect(begun).toEqual(['a', 'd'])
  await finish('a')
  expect(begun).toEqual(['a', 'd'])
  await finish('d')
  await finish('c')
  expect(begun).toEqual(['a', 'd', 'c', 'b'])
})

test('a task that fails or takes long gives up its place, and an abort ends only those that wait', async () => {
  const { add, begun, ending, ends, finish } = open(1)
  const a = add('a')
  const b = add('b')
  await vi.waitFor(() => expect(begun).toEqual(['a', 'b']))
  ends.get('a')?.reject('failed')
  const c = add('c')
  const d = add('d')
  ending.abort('closed')
  await Promise.all([finish('b'), finish('c')])
  expect([await a, await b, await d]).toEqual(['failed', undefined, 'closed'])
  await c
})
