// Leaders that keep stalling get more time, and no others do.
import { expect, test } from 'vitest'
import { Stage, TIMEOUT_MS } from '../stage.ts'
import { alone, append, leading, vote } from './said.ts'

const PATIENT = { longestTimeouts: 8 }
const STEP_MS = 50
const STALLED = { from: 'b', to: 'a', term: 1, kind: 'heartbeat', round: 0, commitIndex: 0 } as const

function msUntil(stage: Stage, role: string) {
  let ms = 0
  for (; stage.actor('a').raft.role !== role; ms += STEP_MS) stage.pass('a', STEP_MS)
  return ms
}

type Gap = readonly [cause: 'network' | 'leader' | 'follower' | 'both', ms: number]

const calm = (ms: number): readonly Gap[] => Array.from({ length: ms / 100 }, () => ['network', 100])
const twice = (gap: Gap, calmMs = 1000): readonly Gap[] => [gap, ...calm(calmMs), gap]

/** A follower that has heard its leader after each of these gaps. */
function follower(gaps: readonly Gap[]) {
  const stage = alone([], undefined, PATIENT)
  for (const [cause, ms] of [...calm(100), ...gaps]) {
    const stepMs = cause === 'follower' || cause === 'both' ? ms : STEP_MS
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) stage.pass('a', stepMs)
    if (cause === 'leader' || cause === 'both') stage.tell(STALLED)
    stage.tell(append({ term: 1 }))
  }
  return stage
}

test.each<[string, readonly Gap[], number]>([
  ['punctual heartbeats', calm(300), 1],
  ['outages of the network', [...twice(['network', 3000]), ...twice(['network', 900])], 1],
  ['one stall of its leader', [['leader', 3000]], 1],
  ['one pause of all hosts', [['both', 3000]], 1],
  ['two stalls of its leader', twice(['leader', 1100]), 3],
  ['two stalls of its own', twice(['follower', 1100]), 3],
  ['two long stalls', twice(['leader', 7000]), 8],
  ['two stalls that are far apart', twice(['leader', 3000], 20_000), 1],
  ['stalls that have ended 5 s ago', [...twice(['leader', 7000]), ...calm(5000)], 1],
  ['two suspensions', twice(['leader', 20_000]), 1],
])('after %s, a follower waits as long as that calls for', (_, gaps, timeouts) => {
  const waitedMs = msUntil(follower(gaps), 'asking')
  expect(waitedMs).toBeGreaterThanOrEqual(timeouts * TIMEOUT_MS)
  expect(waitedMs).toBeLessThanOrEqual(2 * timeouts * TIMEOUT_MS)
})

test('a patient follower still votes after one election timeout', () => {
  const stage = follower(twice(['leader', 7000]))
  stage.pass('a', TIMEOUT_MS)
  expect(stage.tell(vote(2, [0, 0], { from: 'c', isPreVote: true }))).toMatchObject([{ isGranted: true }])
})

test('a leader that keeps stalling says so, gives its followers more time, and still steps down without them', () => {
  const stage = leading([], undefined, PATIENT)
  stage.pass('a', 1600)
  expect(stage.messages).toContainEqual({ ...STALLED, from: 'a', to: 'b' })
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
