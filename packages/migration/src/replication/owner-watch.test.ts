import { FAILOVER_AFTER_MS, GRACE_MS, HEARTBEAT_MS, OwnTime } from '@dwcp/base'
import type { StoredWorkload } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { OwnerWatch } from './owner-watch.js'

const NEVER = Number.POSITIVE_INFINITY

interface Story {
  /** Absent if the workload is awake. */
  readonly wakesInMs?: number
  readonly goneAtMs?: number
  /** When its first probe has failed. */
  readonly doubtedAtMs?: number
  readonly calledAtMs?: number
  readonly disconnectedAtMs?: number
  readonly takeOverMs?: number
  /** How late each tick of the replica is. */
  readonly lateMs?: number
}

/** When a replica takes over from an owner that it has last heard at 0. */
function takeOverAtMs(story: Story): number {
  const { wakesInMs, goneAtMs = NEVER, takeOverMs = FAILOVER_AFTER_MS, lateMs = 0 } = story
  const clock = new ManualClock(0)
  const time = new OwnTime(clock)
  const watch = new OwnerWatch({ clock, time })
  if (wakesInMs !== undefined) watch.idle(wakesInMs)
  for (let nowMs = 0; nowMs < 100_000; nowMs = clock.monotonicMs()) {
    watch.review(nowMs >= goneAtMs, Math.max(0, nowMs - (story.doubtedAtMs ?? NEVER)))
    if (nowMs === story.calledAtMs) watch.endIdling()
    if (nowMs === story.disconnectedAtMs) watch.disconnected()
    if (watch.isOverdue({ settings: { takeOverMs } } as StoredWorkload, 0)) return nowMs
    time.after(HEARTBEAT_MS, () => undefined)
    clock.jump(HEARTBEAT_MS + lateMs)
  }
  return NEVER
}

test.each<[string, Story, number]>([
  ['an awake workload', {}, 3000],
  ['an awake workload, on a starved replica', { lateMs: 250 }, 30_500],
  ['an awake workload whose connection ends, on a starved replica', { disconnectedAtMs: 0, lateMs: 250 }, 30_500],
  ['a sleeper whose owner nobody doubts', { wakesInMs: NEVER }, NEVER],
  ['a sleeper whose connection ends', { wakesInMs: NEVER, disconnectedAtMs: 9000 }, 9500],
  ['a sleeper whose node is gone', { wakesInMs: NEVER, goneAtMs: 4000 }, 4000 + GRACE_MS + 1000],
  ['a sleeper whose node starved members spare', { wakesInMs: NEVER, doubtedAtMs: 3000, goneAtMs: 36_000, lateMs: 250 }, 30_500],
  ['a sleeper that is called', { wakesInMs: NEVER, calledAtMs: 9000 }, 11_250],
  ['a sleeper whose timer is due', { wakesInMs: 9000 }, 11_250],
  ['a sleeper that is called just before its node is gone', { wakesInMs: NEVER, goneAtMs: 3500, calledAtMs: 3000 }, 4000],
  ['a sleeper that is called when its node is gone', { wakesInMs: NEVER, goneAtMs: 4000, calledAtMs: 9000 }, 10_000],
  ['the same with a long failoverAfterMs', { wakesInMs: NEVER, goneAtMs: 4000, calledAtMs: 9000, takeOverMs: 60_000 }, 61_000],
])('the take-over of %s', (_, story, atMs) => expect(takeOverAtMs(story)).toBe(atMs))

test('a watch does not rest once the owner has resigned', () => {
  const clock = new ManualClock(0)
  const watch = new OwnerWatch({ clock, time: new OwnTime(clock) })
  watch.resigned()
  watch.heard()
  expect([watch.idle(NEVER), watch.isOverdue(undefined, 0)]).toEqual([false, true])
})
