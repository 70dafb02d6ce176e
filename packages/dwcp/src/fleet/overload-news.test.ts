import { seededRandom } from '@dwcp/base'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { FleetRecord } from './fleet-messages.js'
import { OverloadNews } from './overload-news.js'

const STARVED = { kind: 'processor', message: 'starved' }
const DISK = { kind: 'disk', message: 'full' }
const MEMBERS = 400

/** Lets so many nodes starve at once, each of which is heard after `delayMs`. Returns when each that speaks does. */
function starve(count: number, delayMs: number) {
  const random = vi.spyOn(Math, 'random').mockImplementation(seededRandom(1))
  onTestFinished(() => random.mockRestore())
  let nowMs = 0
  const spoken: { kind: string; node: string; atMs: number }[] = []
  const parts = { clock: { monotonicMs: () => nowMs }, warnings: () => spoken.filter(({ atMs }) => atMs + delayMs <= nowMs) }
  const silent = new Map(Array.from({ length: count }, (_, at) => [`n${at}`, new OverloadNews({ ...parts, self: `n${at}` })]))
  for (; nowMs <= 300_000; nowMs += 2000)
    for (const [node, news] of silent) {
      if (!news.without(new Map([['warnings', { warnings: [STARVED] }]]), new Map(), MEMBERS).has('warnings')) continue
      spoken.push({ kind: STARVED.kind, node, atMs: nowMs })
      silent.delete(node)
    }
  return spoken.map(({ atMs }) => atMs)
}

test('a node that is starved alone says so within a minute', () => {
  const [atMs] = starve(1, 0)
  expect(atMs).toBeLessThanOrEqual(60_000)
})

test('of 400 nodes that are starved together, a few say so, although each is heard only after 8 s', () => {
  const { length } = starve(MEMBERS, 8000)
  expect(length).toBeGreaterThanOrEqual(3)
  expect(length).toBeLessThan(20)
})

test('in a fleet that is known to be overloaded, other warnings go out, and links and an earlier word stay as they were', () => {
  const warnings = () => ['b', 'c', 'd'].map((node) => ({ ...STARVED, node }))
  const news = new OverloadNews({ self: 'a', clock: { monotonicMs: () => 0 }, warnings })
  const link: [string, FleetRecord] = ['links/b', { link: { to: 'b', mode: 'datacenter' } }]
  const next = new Map<string, FleetRecord>([
    ['warnings', { warnings: [STARVED, DISK] }],
    ['links-unreachable', { unreachable: [{ to: 'b', reason: 'late' }] }],
  ])
  expect([...news.without(next, new Map([link]), MEMBERS)]).toEqual([['warnings', { warnings: [DISK] }], link])
  expect([...news.without(next, new Map([['warnings', { warnings: [STARVED] }]]), MEMBERS)]).toEqual([
    ['warnings', { warnings: [STARVED, DISK] }],
  ])
})
