import { expect, test } from 'vitest'
import * as limit from './failover-limits.js'

const { FAILOVER_AFTER_MS: DEFAULT_MS, HEARTBEAT_MS } = limit

test.each<[string, number, number]>([
  ['an owner that lives sends a heartbeat before its ended connection counts', HEARTBEAT_MS, limit.DISCONNECTED_MS],
  ['an ended connection is noticed before silence is', limit.DISCONNECTED_MS, limit.replicaSilenceMs(0)],
  ['a replica may miss three heartbeats', 3 * HEARTBEAT_MS, limit.replicaSilenceMs(0)],
  ['a cut link costs the replica, and no failover', limit.replicaSilenceMs(DEFAULT_MS) + HEARTBEAT_MS, DEFAULT_MS],
  ['a group has a new leader before the workloads of the old one fail over', 2 * limit.ELECTION_TIMEOUT_MS, DEFAULT_MS],
  ['an election makes no owner resign', 2 * limit.ELECTION_TIMEOUT_MS, limit.cutOffLimitMs(DEFAULT_MS)],
  ['the most patient voter campaigns in time', 2 * limit.ELECTION_TIMEOUTS_MAX * limit.ELECTION_TIMEOUT_MS, limit.DEFERRAL_MS_MAX],
  ['the first replica tries before the second one does', 2 * HEARTBEAT_MS, limit.STAGGER_MS],
  ['a busy owner has time to recover before it takes a workload back', 2 * DEFAULT_MS, limit.FAILBACK_COOLDOWN_MS],
  ['a host that is gone is noticed before its disk or its QEMU could be blamed', DEFAULT_MS, limit.HANG_MS],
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
