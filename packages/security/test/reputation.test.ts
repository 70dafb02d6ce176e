import { systemClock } from '@dwcp/interface'
import { expect, it } from 'vitest'
import { createReputation } from '../src/reputation.js'

function setUp() {
  const time = { ms: 0 }
  return { time, reputation: createReputation({ halfLifeMs: 1000, suspectsMax: 2, clock: { ...systemClock, monotonicMs: () => time.ms } }) }
}

it('adds suspicions up, and lets them fade', () => {
  const { time, reputation } = setUp()
  reputation.suspect('a', 39)
  reputation.suspect('a')
  expect([reputation.score('a'), reputation.score('b')]).toEqual([0.2, 1])
  time.ms = 2000
  expect(reputation.score('a')).toBe(0.5)
})

it('never excludes a node on suspicion alone', () => {
  const { time, reputation } = setUp()
  reputation.suspect('a', Infinity)
  expect(reputation.isExcluded('a')).toBe(false)
  expect(reputation.score('a')).toBeGreaterThan(0)
  time.ms = 10_000
  expect(reputation.score('a')).toBeGreaterThan(0.9)
})

it('excludes a node for good by a proof, and says so once', () => {
  const { time, reputation } = setUp()
  const proof = { accused: 'a', kind: 'fork', items: [] }
  const heard: unknown[] = []
  using _listener = reputation.onExcluded((evidence) => heard.push(evidence))
  reputation.report(proof)
  reputation.report({ ...proof, kind: 'another' })
  time.ms = 1e9
  expect([reputation.isExcluded('a'), reputation.score('a'), reputation.evidence(), heard]).toEqual([true, 0, [proof], [proof]])
})

it('forgets the oldest suspect past its limit, and refuses a weight that would clear one', () => {
  const { reputation } = setUp()
  for (const node of ['a', 'b', 'c']) reputation.suspect(node, 10)
  expect(['a', 'b', 'c'].map((node) => reputation.score(node))).toEqual([1, 0.5, 0.5])
  expect(() => reputation.suspect('b', -10)).toThrow(RangeError)
})
