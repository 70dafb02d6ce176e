import { setImmediate as turn } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SharedAbort } from './shared-abort.ts'
import { WorkQueue } from './work-queue.ts'

type Kind = Parameters<WorkQueue['run']>[3]

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

function open() {
  const queue = new WorkQueue(1)
  const ending = new SharedAbort()
  const begun = [] as string[]
  const ends = new Map<string, PromiseWithResolvers<void>>()
  const add = (key: string, kind?: Kind): Promise<unknown> => {
    const end = Promise.withResolvers<void>()
    ends.set(key, end)
    return queue.run(key, () => (begun.push(key), end.promise), ending.signal, kind).catch((error: unknown) => error)
  }
  const finish = (key: string): Promise<void> => (ends.get(key)?.resolve(), turn())
  return { queue, ending, begun, ends, add, finish }
}

test('calls go before timers, those before healing, and that before changes, and none waits for a less urgent task', async () => {
  const { add, begun, finish } = open()
  for (const kind of ['change', 'healing', 'timer', 'call'] as const) for (const at of [1, 2]) void add(`${kind} ${at}`, kind)
  await turn()
  expect(begun).toEqual(['change 1', 'healing 1', 'timer 1', 'call 1'])
  for (const key of begun.splice(0)) await finish(key)
  for (const next of ['call 2', 'timer 2', 'healing 2', 'change 2']) {
    expect(begun.splice(0)).toEqual([next])
    await finish(next)
  }
})

test('a hurried task counts as a call, also if it was hurried before it came, unless it is a change', async () => {
  const { add, begun, finish, queue } = open()
  queue.hurry('d')
  for (const key of 'abcd') void add(key, 'healing')
  void add('e', 'change')
  for (const key of 'ec') queue.hurry(key)
  await turn()
  expect(begun).toEqual(['a', 'd'])
  await finish('a')
  expect(begun).toEqual(['a', 'd'])
  await finish('d')
  await finish('c')
  expect(begun).toEqual(['a', 'd', 'c', 'b'])
})

test('a task that fails or hangs gives up its place, and an abort ends only those that wait', async () => {
  const { add, begun, ending, ends, finish } = open()
  const results = ['a', 'b', 'c', 'd'].map((key) => add(key))
  await vi.advanceTimersByTimeAsync(1999)
  expect(begun).toEqual(['a'])
  await vi.advanceTimersByTimeAsync(1)
  ends.get('b')?.reject('failed')
  await turn()
  ending.abort('closed')
  await Promise.all([finish('a'), finish('c')])
  expect(await Promise.all(results)).toEqual([undefined, 'failed', undefined, 'closed'])
})

test('two nodes whose tasks wait for each other both go on', async () => {
  const { signal } = new AbortController()
  const one = new WorkQueue(1)
  const other = new WorkQueue(1)
  const ask = (from: WorkQueue, to: WorkQueue, key: string): Promise<string> =>
    from.run(key, () => to.run(key, async () => key, signal, 'healing'), signal, 'healing')
  const both = Promise.all([ask(one, other, 'a'), ask(other, one, 'b')])
  await vi.advanceTimersByTimeAsync(2000)
  expect(await both).toEqual(['a', 'b'])
})

test('a task shares the place of another one of its key', async () => {
  const { add, begun, queue, ending } = open()
  void add('a', 'healing')
  void add('b', 'healing')
  expect(await queue.run('a', async () => 'shared', ending.signal, 'healing')).toBe('shared')
  expect(begun).toEqual(['a'])
})

test('a change begins after 10 s although calls never end, and the queue is full with four tasks for each place', async () => {
  const { add, begun, queue } = open()
  for (let at = 0; at < 4; at++) void add(`call ${at}`, 'call')
  expect(queue.isFull).toBe(false)
  void add('start', 'change')
  expect(queue.isFull).toBe(true)
  for (let at = 4; at < 20; at++) void add(`call ${at}`, 'call')
  await vi.advanceTimersByTimeAsync(9999)
  expect(begun).not.toContain('start')
  await vi.advanceTimersByTimeAsync(1)
  expect(begun).toContain('start')
})
