import { expect, test, vi } from 'vitest'
import type { TcpSession } from '../session/session.js'
import { LinkAdvice, type LinkAdvisor } from './link-advice.js'

/** Counts how often an idle link's scheduler is advised in ten seconds. */
function advicesOf(advisor: Omit<LinkAdvisor, 'observe'>): number {
  vi.useFakeTimers()
  try {
    const clock = {
      nowMs: Date.now,
      monotonicMs: () => 0,
      after(delayMs: number, task: () => void) {
        const timer = setTimeout(task, delayMs)
        return { [Symbol.dispose]: () => clearTimeout(timer) }
      },
    }
    const advise = vi.fn<() => void>()
    const sender = { scheduler: { advise }, chunks: { backlogBytes: new Map() } }
    using advice = new LinkAdvice({ observe: () => undefined, ...advisor }, clock)
    advice.up({ peer: { nodeId: 'b' }, streams: { totals: () => new Map() }, sender } as unknown as TcpSession)
    vi.advanceTimersByTime(10_000)
    return advise.mock.calls.length
  } finally {
    vi.useRealTimers()
  }
}

test('an advisor that limits nothing and tells of its changes is asked once a second, and any other ten times', () => {
  const onRates = () => undefined
  expect(advicesOf({ onRates, floors: () => new Map() })).toBe(11)
  expect(advicesOf({ floors: () => new Map() })).toBeGreaterThan(100)
  expect(advicesOf({ onRates, floors: () => new Map([['migration', 1000]]) })).toBeGreaterThan(100)
})
