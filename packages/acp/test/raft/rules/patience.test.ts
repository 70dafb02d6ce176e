// A leader that was late a short while ago gets more time.
import { expect, test } from 'vitest'
import { Stage, TIMEOUT_MS } from '../stage.ts'
import { alone, append, leading, vote } from './said.ts'

const PATIENT = { longestTimeouts: 8 }
const STEP_MS = 50

function msUntil(stage: Stage, role: string) {
  let ms = 0
  for (; stage.actor('a').raft.role !== role; ms += STEP_MS) stage.pass('a', STEP_MS)
  return ms
}

/** A follower that has heard a leader after each of these gaps. */
function follower(gapsMs: readonly number[], termAt = (_at: number) => 1) {
  const stage = alone([], undefined, PATIENT)
  for (const [at, gapMs] of [0, ...gapsMs].entries()) {
    stage.pass('a', gapMs)
    stage.tell(append(termAt(at), [0, 0]))
  }
  return stage
}

test.each([
  ['was punctual', [100, 200, 100], 1],
  ['was late', [1100], 3],
  ['was very late', [7000], 8],
  ['was late a minute ago', [7000, ...Array.from({ length: 600 }, () => 100)], 1],
  ['was cut off', [20_000], 1],
])('a follower whose leader %s waits as long as that calls for', (_, gapsMs, timeouts) => {
  const waitedMs = msUntil(follower(gapsMs), 'asking')
  expect(waitedMs).toBeGreaterThanOrEqual(timeouts * TIMEOUT_MS)
  expect(waitedMs).toBeLessThanOrEqual(2 * timeouts * TIMEOUT_MS)
})

test('the time that it took to replace a dead leader makes nobody patient', () => {
  const stage = follower([2500], (at) => at + 1)
  expect(msUntil(stage, 'asking')).toBeLessThanOrEqual(2 * TIMEOUT_MS)
})

test('a patient follower still votes after one election timeout', () => {
  const stage = follower([7000])
  stage.pass('a', TIMEOUT_MS)
  expect(stage.tell(vote(2, [0, 0], { from: 'c', isPreVote: true }))).toMatchObject([{ isGranted: true }])
})

test('a leader that has stalled gives its followers more time, and still steps down without them', () => {
  const stage = leading([], undefined, PATIENT)
  stage.pass('a', 1600)
  expect(msUntil(stage, 'follower')).toBeGreaterThan(2 * TIMEOUT_MS)
})

test.each([
  [1, 10, Infinity],
  [8, 0, 3],
])('with at most %i timeouts, leaders that keep stalling for 2.5 s are replaced %i to %d times', (longestTimeouts, least, most) => {
  const stage = new Stage()
  const voters = ['a', 'b', 'c']
  for (const id of voters) stage.add(id, { voters, options: { longestTimeouts } })
  const firstTerm = stage.elect('a').term
  const run = (ms: number, stalled?: string) => {
    const held = []
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      for (const id of voters) if (id !== stalled) stage.pass(id, STEP_MS)
      while (stage.messages.length > 0)
        if (stage.messages[0]?.to === stalled) held.push(...stage.messages.splice(0, 1))
        else stage.deliver()
    }
    // Timers run before what has arrived is read.
    if (stalled) stage.pass(stalled, ms)
    stage.messages.push(...held)
    stage.settle()
  }
  for (let round = 0; round < 20; round++) {
    run(
      2500,
      voters.find((id) => stage.actor(id).raft.role === 'leader'),
    )
    run(2000)
  }
  const elections = stage.actor('a').raft.term - firstTerm
  expect(elections).toBeGreaterThanOrEqual(least)
  expect(elections).toBeLessThanOrEqual(most)
})
