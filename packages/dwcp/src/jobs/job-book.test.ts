import { silentLogger, systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { JOBS_KEPT, JobBook } from './job-book.ts'
import type { JobRecord } from './job-types.ts'

const time = { nowMs: 1, stepMs: 0 }
const clock = { ...systemClock, nowMs: () => time.nowMs + time.stepMs, monotonicMs: () => time.nowMs }
const open = (self = 'a'): JobBook => new JobBook({ self, clock, logger: silentLogger, isUntrusted: (node) => node === 'guest' })
const job = (id: string, more: Partial<JobRecord> = {}): JobRecord => ({
  ...{ id, kind: 'move', operation: 'migrate', workload: 'db', args: {}, node: 'a', state: 'running', startedMs: 1 },
  ...more,
})

test('an outcome is kept for a day however the clock is set, and a job that runs for as long as it does', async () => {
  const book = open()
  await Promise.all([book.write(job('long')), book.end(job('short'), { state: 'succeeded' })])
  time.nowMs += JOBS_KEPT.forMs
  time.stepMs = JOBS_KEPT.forMs
  expect(book.all()).toHaveLength(2)
  time.stepMs = 0
  time.nowMs++
  expect(book.all().map(({ id }) => id)).toEqual(['long'])
})

test('past the bound, the oldest outcome of whoever has the most goes', async () => {
  const book = open()
  await book.end(job('admin'), { state: 'succeeded' })
  for (let index = 1; index < JOBS_KEPT.count; index++) await book.end(job(`shop/${index}`, { tenant: 'shop' }), { state: 'failed' })
  expect(book.all()).toHaveLength(JOBS_KEPT.count)
  await book.end(job('last'), { state: 'succeeded' })
  expect([book.all().length, book.get('admin')?.id, book.get('shop/1'), book.get('shop/2')?.id]).toEqual([
    1000,
    'admin',
    undefined,
    'shop/2',
  ])
  for (const id of ['big', 'bigger']) await book.end(job(id), { state: 'succeeded', result: { text: 'x'.repeat(JOBS_KEPT.bytes / 2.1) } })
  expect(JSON.stringify(book.all()).length).toBeLessThan(JOBS_KEPT.bytes + JOBS_KEPT.count)
})

test('nodes choose the same record, in whichever order they hear of them, and none of an untrusted node', () => {
  const ended = (state: JobRecord['state'], later: number): JobRecord => job('one', { state, endedMs: time.nowMs + later })
  const rising = [
    job('one'),
    job('one', { revision: 1 }),
    ended('interrupted', 0),
    ended('succeeded', 3),
    ended('cancelled', 2),
    ended('failed', 1),
  ]
  for (const [at, later] of rising.entries())
    for (const pair of rising.slice(0, at).flatMap((earlier) => [
      [earlier, later],
      [later, earlier],
    ])) {
      const book = open('c')
      for (const record of pair) book.hear(record, 'b')
      book.hear(ended('succeeded', 0), 'guest')
      expect(book.get('one')).toEqual(later)
    }
})

test('the target of a move that it has called failed refuses that source, until the source has heard of it', async () => {
  const book = open('b')
  await book.end(job('one', { facts: { to: 'b', witness: 'b' } }), { state: 'failed' })
  expect(() => book.requireNotOverruled('db', 'a')).toThrow('has ended while a did not answer')
  book.requireNotOverruled('db', 'c')
  book.hear(book.get('one') as JobRecord, 'a')
  book.requireNotOverruled('db', 'a')
})
