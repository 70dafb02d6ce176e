import { describe, expect, test } from 'vitest'
import { createPrecopyPolicy, type PrecopyDecision } from './precopy-policy.ts'

const MIB = 2 ** 20
const OPTIONS = { downtimeMs: 100, maxRounds: 30, exceedDowntime: false }

/** Simulates the pre-copy of 256 MiB. The path transfers `carry` and the workload changes `dirty`, both in MiB/s. */
function run(
  options: typeof OPTIONS,
  carry: number,
  dirty: number,
  rttMs = 0,
): { readonly last: PrecopyDecision; readonly rounds: number; readonly throttled: number } {
  const decide = createPrecopyPolicy(options)
  let roundBytes = 256 * MIB
  let throttled = 0
  for (let rounds = 1; ; rounds++) {
    const roundMs = (roundBytes / (carry * MIB)) * 1000 + rttMs
    const dirtyBytesPerSecond = dirty * MIB * (1 - throttled)
    const remainingBytes = Math.min(256 * MIB, (dirtyBytesPerSecond * roundMs) / 1000)
    const last = decide({ remainingBytes, dirtyBytesPerSecond, roundBytes, roundMs, rttMs, slowerRatio: 1 })
    if (last.action !== 'continue') return { last, rounds, throttled }
    throttled = last.throttleRatio
    roundBytes = remainingBytes
  }
}

describe('the round policy', () => {
  test('slows the writer of a log down from the first round that leaves more than it carried', () => {
    const growing = { remainingBytes: 3000, dirtyBytesPerSecond: 1000, roundBytes: 1000, roundMs: 3000, rttMs: 1, slowerRatio: 1 }
    const throttles = (isLog: boolean): readonly unknown[] => {
      const decide = createPrecopyPolicy({ ...OPTIONS, isLog })
      return [1, 2, 3].map(() => decide(growing)).map((decision) => decision.action === 'continue' && decision.throttleRatio)
    }
    expect(throttles(true)).toEqual([0.5, 0.75, 0.9])
    expect(throttles(false)).toEqual([0, 0, 0.5])
  })

  test('slows a workload down at once if whole pages are sent and it outruns the link', () => {
    const first = (remainingBytes: number, sendsWholePages: boolean): unknown => {
      const facts = {
        remainingBytes,
        dirtyBytesPerSecond: remainingBytes / 2,
        roundBytes: 256 * MIB,
        roundMs: 2000,
        rttMs: 1,
        slowerRatio: 1,
      }
      const decision = createPrecopyPolicy({ ...OPTIONS, sendsWholePages })(facts)
      return decision.action === 'continue' && decision.throttleRatio
    }
    expect(first(256 * MIB, true)).toBe(0.9)
    expect(first(64 * MIB, true)).toBe(0)
    expect(first(256 * MIB, false)).toBeLessThan(0.9)
  })

  test('gives a warm standby a further round only if its downtime does not fit', () => {
    const first = (isWarm: boolean, roundMs: number): string => {
      const facts = { remainingBytes: 4 * MIB, dirtyBytesPerSecond: MIB, roundBytes: 4 * MIB, roundMs, rttMs: 1, slowerRatio: 1 }
      return createPrecopyPolicy({ ...OPTIONS, isWarm })(facts).action
    }
    expect([first(false, 50), first(true, 50), first(true, 500)]).toEqual(['continue', 'stop', 'continue'])
  })

  test('stops after few rounds where the path is much faster than the changes', () => {
    const { last, rounds, throttled } = run(OPTIONS, 1000, 20)
    expect(last.action).toBe('stop')
    expect(last.downtimeMsPredicted).toBeLessThan(20)
    expect(rounds).toBeLessThanOrEqual(6)
    expect(throttled).toBe(0)
  })

  test('stops at once when nothing changes', () => {
    expect(run(OPTIONS, 1000, 0).rounds).toBe(1)
  })

  test('goes through as many rounds as a slow path needs', () => {
    const { last, throttled } = run(OPTIONS, 12, 6, 40)
    expect(last.action).toBe('stop')
    expect(last.downtimeMsPredicted).toBeLessThanOrEqual(100)
    expect(throttled).toBe(0)
  })

  test('slows down a workload that changes faster than the path carries', () => {
    const { last, throttled } = run(OPTIONS, 12, 20)
    expect(last.action).toBe('stop')
    expect(last.downtimeMsPredicted).toBeLessThanOrEqual(100)
    expect(throttled).toBeGreaterThan(0)
  })

  test('gives up, saying why, when the budget is below what the path can do', () => {
    const { last } = run({ ...OPTIONS, downtimeMs: 20 }, 12, 20, 50)
    expect(last).toMatchObject({ action: 'give-up', reason: expect.stringContaining('the budget is 20 ms') })
  })

  test('stops anyway when a longer downtime is allowed', () => {
    expect(run({ ...OPTIONS, downtimeMs: 20, exceedDowntime: true }, 12, 20, 50).last.action).toBe('stop')
  })

  test('does not judge the path by a first pass over nearly nothing on a busy host', () => {
    const decide = createPrecopyPolicy(OPTIONS)
    const facts = { remainingBytes: 16_384, dirtyBytesPerSecond: 700_000, rttMs: 1, slowerRatio: 1 }
    expect(decide({ ...facts, roundBytes: 8_192, roundMs: 900 }).action).toBe('continue')
    const second = decide({ ...facts, roundBytes: 16_384, roundMs: 12 })
    expect(second.action).toBe('stop')
    expect(second.downtimeMsPredicted).toBeLessThan(20)
  })

  test.each([
    { path: 'a fast path on a busy host', firstWireBytes: 60 * MIB, roundBytes: 100 << 10, action: 'stop' },
    { path: 'the same with a tiny round', firstWireBytes: 60 * MIB, roundBytes: 8 << 10, action: 'stop' },
    { path: 'a slow path whose target had the first pass', firstWireBytes: 500 << 10, roundBytes: 100 << 10, action: 'continue' },
  ])('pays the fixed cost of a small round once, and its bytes each: $path', ({ firstWireBytes, roundBytes, action }) => {
    const decide = createPrecopyPolicy({ ...OPTIONS, downtimeMs: 300, fixedPauseMs: 30 })
    const facts = { dirtyBytesPerSecond: 37 << 10, rttMs: 1, slowerRatio: 1 }
    decide({ ...facts, remainingBytes: 300 << 10, roundBytes: 60 * MIB, roundWireBytes: firstWireBytes, roundMs: 1_000 })
    const small = { ...facts, remainingBytes: 283 << 10, roundMs: 200 }
    decide({ ...small, roundBytes: 70 << 10, roundMs: 900 })
    expect(decide({ ...small, roundBytes }).action).toBe(action)
  })

  test('does the same for a workload that is small altogether', () => {
    const decide = createPrecopyPolicy(OPTIONS)
    const facts = { dirtyBytesPerSecond: MIB, rttMs: 1, slowerRatio: 1, remainingBytes: 116 << 10 }
    decide({ ...facts, roundBytes: MIB, roundMs: 200 })
    expect(decide({ ...facts, roundBytes: 68 << 10, roundMs: 71 }).action).toBe('stop')
  })

  test('where the path may become slower, goes on while less is left each time and waits a while for a better moment, and neither slows the workload down for that nor gives up', () => {
    const stops = (slowerRatio: number): number => {
      const decide = createPrecopyPolicy(OPTIONS)
      const facts = { dirtyBytesPerSecond: 0, roundBytes: 100 * MIB, roundMs: 1000, rttMs: 1, slowerRatio }
      for (let round = 1, left = 9; ; round += 1, left *= 0.75) {
        const decision = decide({ ...facts, remainingBytes: left * MIB })
        if (decision.action === 'stop') return round
        expect(decision).toMatchObject({ action: 'continue', throttleRatio: 0 })
      }
    }
    expect(stops(1)).toBe(2)
    expect(stops(4)).toBeGreaterThan(4)
    const decide = createPrecopyPolicy({ ...OPTIONS, exceedDowntime: true })
    const steady = { remainingBytes: 8 * MIB, dirtyBytesPerSecond: 0, roundBytes: 100 * MIB, roundMs: 1000, rttMs: 1, slowerRatio: 4 }
    const actions = Array.from({ length: 12 }, () => decide(steady).action)
    expect(actions.indexOf('stop')).toBe(11)
    const strict = createPrecopyPolicy(OPTIONS)
    expect([strict(steady), strict(steady)].map(({ action }) => action)).toEqual(['continue', 'stop'])
  })

  test('does not go on for a path whose round trips alone take most of the time', () => {
    expect(run(OPTIONS, 1000, 0, 60).rounds).toBe(1)
    expect(run(OPTIONS, 1000, 0.001, 60).rounds).toBeLessThanOrEqual(6)
  })

  test('never goes on past the bound of rounds', () => {
    expect(run({ ...OPTIONS, downtimeMs: 1, maxRounds: 3 }, 12, 1, 50).rounds).toBeLessThanOrEqual(3)
  })
})
