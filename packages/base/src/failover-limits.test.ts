import { expect, test } from 'vitest'
import * as limit from './failover-limits.js'

const { FAILOVER_AFTER_MS: DEFAULT_MS, HEARTBEAT_MS } = limit

test.each<[string, number, number]>([
  ['an owner that lives sends a heartbeat before its ended connection counts', HEARTBEAT_MS, limit.DISCONNECTED_MS],
  ['an ended connection is noticed before silence is', limit.DISCONNECTED_MS, limit.replicaSilenceMs(0)],
  ['a replica may miss three heartbeats', 3 * HEARTBEAT_MS, limit.replicaSilenceMs(0)],
  ['the most patient voter campaigns in time', 2 * limit.ELECTION_TIMEOUTS_MAX * limit.ELECTION_TIMEOUT_MS, limit.DEFERRAL_MS_MAX],
  ['the first replica tries before the second one does', 2 * HEARTBEAT_MS, limit.STAGGER_MS],
  ['a busy owner has time to recover before it takes a workload back', 2 * DEFAULT_MS, limit.FAILBACK_COOLDOWN_MS],
  ['a QEMU that hangs is known as that before a command to it fails', limit.HANG_MS, limit.QEMU_COMMAND_MS],
  ['an append fails before a checkpoint does', limit.APPEND_TIMEOUT_MS, limit.CHECKPOINT_TIMEOUT_MS],
  ['a stream may miss three pings', 3 * limit.STREAM_PING_MS, limit.STREAM_SILENCE_MS],
  ['membership notices a silent node before the transport does', limit.GONE_AFTER_MS, limit.STREAM_SILENCE_MS],
  ['a stall within the grace period ends no stream', limit.GRACE_MS, limit.STREAM_SILENCE_MS],
  [
    'a sleeper fails over in time, even if membership takes three times as long and the second replica has to act',
    3 * limit.GONE_AFTER_MS + limit.GRACE_MS + limit.LATE_MS + limit.STAGGER_MS + limit.STALL_MS,
    limit.DEFERRAL_MS_MAX,
  ],
])('%s', (_, earlierMs, laterMs) => expect(earlierMs).toBeLessThan(laterMs))

test.each([DEFAULT_MS, 10_000, 60_000])('with a failoverAfterMs of %i, no fault of an owner counts sooner than its silence', (afterMs) => {
  expect(limit.replicaSilenceMs(afterMs)).toBeLessThan(afterMs)
  expect(limit.cutOffLimitMs(afterMs)).toBeGreaterThanOrEqual(afterMs)
  expect(limit.HANG_MS + limit.stuckLimitMs(afterMs)).toBeGreaterThanOrEqual(afterMs)
})

const { max, min } = limit.ORDERED_FAILOVER_MS

test.each([min, DEFAULT_MS, max])('a failoverAfterMs of %i keeps the order of the limits, and gets no warning', (afterMs) => {
  const restEndMs = limit.GONE_AFTER_MS + limit.GRACE_MS
  expect(limit.replicaSilenceMs(afterMs) + HEARTBEAT_MS, 'a cut link costs the replica, and no failover').toBeLessThan(afterMs)
  expect(2 * limit.ELECTION_TIMEOUT_MS, 'a group has a new leader before a failover needs it').toBeLessThan(afterMs)
  expect(2 * limit.ELECTION_TIMEOUT_MS, 'an election makes no owner resign').toBeLessThan(limit.cutOffLimitMs(afterMs))
  expect(afterMs, 'a host that is gone is noticed no later than a disk that hangs').toBeLessThanOrEqual(limit.HANG_MS)
  expect(afterMs, 'a busy owner takes a workload back no sooner than any other').toBeLessThanOrEqual(limit.FAILBACK_COOLDOWN_MS)
  expect(afterMs, 'silence counts before the transport ends the connection').toBeLessThan(limit.STREAM_SILENCE_MS)
  expect(afterMs, 'a sleeper fails over when its grace period ends').toBeLessThan(restEndMs)
  expect(limit.failoverWarning(afterMs)).toBeUndefined()
})

test('a failoverAfterMs outside of that range gets a warning', () => {
  expect(limit.failoverWarning(min - 1)).toContain('needless')
  expect(limit.failoverWarning(max + 1)).toContain('delays')
})
