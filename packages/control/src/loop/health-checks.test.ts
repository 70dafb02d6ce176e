import { expect, test } from 'vitest'
import type { Declared } from '../plan/declared.ts'
import { HealthCheck } from './health-checks.ts'
import type { Parts } from './parts.ts'

/** Gives the statuses of a check during a minute in which its method and an empty request take so long, by the time at which they are sent. */
async function statusesOf(methodMs: (nowMs: number) => number, emptyMs: (nowMs: number) => number): Promise<readonly unknown[]> {
  let nowMs = 0
  const timers = new Set<{ atMs: number; run: () => void }>()
  const after = (ms: number, run: () => void): Disposable => {
    const timer = { atMs: nowMs + ms, run }
    timers.add(timer)
    return { [Symbol.dispose]: () => void timers.delete(timer) }
  }
  const answer = (ms: number, signal: AbortSignal): Promise<boolean> =>
    new Promise((resolve, reject) => {
      after(ms, () => resolve(true))
      signal.addEventListener('abort', () => reject(new Error('aborted')))
    })
  const node = {
    programs: { call: (...call: [unknown, unknown, unknown, { signal: AbortSignal }]) => answer(methodMs(nowMs), call[3].signal) },
    request: (_name: string, _payload: unknown, { signal }: { signal: AbortSignal }) => answer(emptyMs(nowMs), signal),
  }
  const store = { clock: { after, monotonicMs: () => nowMs }, closing: new AbortController().signal }
  const check = new HealthCheck({ node, store } as unknown as Parts, 'app')
  const statuses = new Set<unknown>()
  for (; nowMs < 60_000; nowMs += 250) {
    for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run()
    await new Promise(setImmediate)
    check.tick({ name: 'app', spec: { kind: 'workload', name: 'app', health: { method: 'isWell' } } } as Declared)
    statuses.add(check.result?.status)
  }
  check.stop()
  return [...statuses].filter(Boolean)
}

test('a stall that holds back all answers of a workload does not fail its check', async () => {
  const stalled = (nowMs: number): number => (nowMs > 5000 && nowMs < 20_000 ? 20_000 - nowMs : 0)
  expect(await statusesOf(stalled, stalled)).toEqual(['well'])
})

test.each([
  ['never answers', Number.POSITIVE_INFINITY, 0],
  ['keeps the program busy for too long', 3000, 3000],
])('a method that %s fails its check', async (_, methodMs, emptyMs) => {
  expect(
    await statusesOf(
      () => methodMs,
      () => emptyMs,
    ),
  ).toContain('unwell')
})
