import { expect, test } from 'vitest'
import { Semaphore } from './semaphore.ts'

const a = { name: 'a', limit: 1 }
const b = { name: 'b', limit: 1 }
const c = { name: 'c', limit: 2 }
const d = { name: 'd', limit: 3 }

test('gives out its permits at once, and passes each on once, to the one that has waited longest', async () => {
  const semaphore = new Semaphore(2)
  const waits = [a, b, c, d].map((holder) => semaphore.acquire(holder))
  expect([[...semaphore.holders], semaphore.waitingCount]).toEqual([[a, b], 2])
  semaphore.release(b)
  semaphore.release(b)
  await waits[2]
  expect([[...semaphore.holders], semaphore.waitingCount]).toEqual([[a, c], 1])
})

test('an abort ends a wait and lets the next in line go on, but takes no permit away', async () => {
  const semaphore = new Semaphore<typeof a>(({ limit }) => limit)
  const abort = new AbortController()
  const waits = [semaphore.acquire(a, abort.signal), semaphore.acquire(b, abort.signal), semaphore.acquire(c)]
  expect(semaphore.waitingCount).toBe(2)
  abort.abort('not needed')
  expect(await Promise.allSettled(waits)).toMatchObject([{ status: 'fulfilled' }, { reason: 'not needed' }, { status: 'fulfilled' }])
  expect([...semaphore.holders]).toEqual([a, c])
  await expect(semaphore.acquire(b, abort.signal)).rejects.toBe('not needed')
})

test('admits those that wait when its limit has risen', async () => {
  let limit = 0
  const semaphore = new Semaphore(() => limit)
  const wait = semaphore.acquire(a)
  expect(semaphore.holders.size).toBe(0)
  limit = 1
  semaphore.admit()
  await wait
  expect([...semaphore.holders]).toEqual([a])
})
