import { seededRandom } from '@dwcp/base'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { FleetRecord, NodeMetadata } from './fleet-messages.js'
import { OverloadNews } from './overload-news.js'
import { STARVED } from './starvation-watch.js'

const DISK = { kind: 'disk', message: 'full' }
const members = 400
const metadata = {} as NodeMetadata
const starving = { metadata, records: new Map([['warnings', { warnings: [STARVED] }]]) }

/** Lets so many nodes starve at once, each of which is heard after `delayMs`. Returns since when each says so in the end. */
function starve(count: number, delayMs: number) {
  const random = vi.spyOn(Math, 'random').mockImplementation(seededRandom(1))
  onTestFinished(() => random.mockRestore())
  let nowMs = 0
  const nodes = Array.from({ length: count }, () => new OverloadNews({ monotonicMs: () => nowMs }))
  const speaking = new Map<OverloadNews, number>()
  for (; nowMs <= 300_000; nowMs += 2000) {
    const starved = [...speaking.values()].filter((atMs) => atMs + delayMs <= nowMs).length
    for (const node of nodes)
      if (!node.choose(starving, new Map(), { members, starved }).metadata.isStarved) speaking.delete(node)
      else if (!speaking.has(node)) speaking.set(node, nowMs)
  }
  return [...speaking.values()]
}

test('a node that is starved alone says so within a minute', () => {
  const [atMs] = starve(1, 0)
  expect(atMs).toBeLessThanOrEqual(60_000)
})

test('of 400 nodes that are starved together, a few say so, although each is heard only after 8 s', () => {
  const sinceMs = starve(members, 8000)
  expect(sinceMs.length).toBeGreaterThanOrEqual(3)
  expect(sinceMs.length).toBeLessThan(20)
  expect(Math.max(...sinceMs)).toBeLessThanOrEqual(60_000)
})

test('starvation causes no write to the shared state, and the word is taken back when it is over', () => {
  let nowMs = 0
  const news = new OverloadNews({ monotonicMs: () => nowMs })
  const fleet = { members, starved: 0 }
  expect(news.choose(starving, new Map(), fleet).records.size).toBe(0)
  nowMs = 60_000
  expect(news.choose(starving, new Map(), fleet)).toEqual({ metadata: { isStarved: true }, records: new Map() })
  expect(news.choose({ metadata, records: new Map() }, new Map(), fleet).metadata).toEqual({})
})

test('a node no longer waits to speak once its fleet has become small', () => {
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.5)
  onTestFinished(() => random.mockRestore())
  const news = new OverloadNews({ monotonicMs: () => 0 })
  news.choose(starving, new Map(), { members, starved: 0 })
  expect(news.isWaiting).toBe(true)
  expect(news.choose(starving, new Map(), { members: 3, starved: 0 })).toEqual(starving)
  expect(news.isWaiting).toBe(false)
})

test('nodes that recover together take their words back one after the other', () => {
  const random = vi.spyOn(Math, 'random').mockImplementation(seededRandom(1))
  onTestFinished(() => random.mockRestore())
  let nowMs = 0
  let speaking = Array.from({ length: 8 }, () => new OverloadNews({ monotonicMs: () => nowMs }))
  for (nowMs of [0, 60_000]) for (const node of speaking) node.choose(starving, new Map(), { members, starved: 0 })
  const counts = []
  for (; nowMs <= 130_000; nowMs += 2000) {
    const fleet = { members, starved: speaking.length - 1 }
    speaking = speaking.filter((node) => node.choose({ metadata, records: new Map() }, new Map(), fleet).metadata.isStarved)
    counts.push(speaking.length)
  }
  expect(new Set(counts).size).toBeGreaterThan(5)
  expect(counts.at(-1)).toBe(0)
})

test('in a fleet that is known to be overloaded, other warnings go out, and links stay as they were', () => {
  const link: [string, FleetRecord] = ['links/b', { link: { to: 'b', mode: 'datacenter' } }]
  const records = new Map<string, FleetRecord>([
    ['warnings', { warnings: [STARVED, DISK] }],
    ['links-unreachable', { unreachable: [{ to: 'b', reason: 'late' }] }],
  ])
  const chosen = new OverloadNews({ monotonicMs: () => 0 }).choose({ metadata, records }, new Map([link]), { members, starved: 3 })
  expect([...chosen.records]).toEqual([['warnings', { warnings: [DISK] }], link])
})
