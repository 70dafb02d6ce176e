import { type Clock, silentLogger } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { Broadcast } from '../broadcast.js'
import { Publisher } from './publisher.js'

/** A publisher of a node with so many other members. `advance` returns the times at which it has published meanwhile. */
function open(others = 0) {
  const nothing = { [Symbol.dispose]() {} }
  const node = { nowMs: 0, isMigrating: false, publishedMs: [] as number[], freeBytes: 1000, updates: 0 }
  const records = new Map<string, unknown>()
  const written = new Map<string, unknown>()
  let timer = { atMs: 0, task: (): void => undefined }
  const clock: Clock = {
    nowMs: () => node.nowMs,
    monotonicMs: () => node.nowMs,
    after: (delayMs, task) => ((timer = { atMs: node.nowMs + delayMs, task }), nothing),
  }
  const activity = { isResting: false, stirs: new Broadcast<void>() }
  const parts = {
    activity,
    clock,
    logger: silentLogger,
    network: { transport: { self: 'a' } },
    shared: {
      entries: () => [],
      onChange: () => nothing,
      get: (_: string, key: string) => written.get(key),
      set: written.set.bind(written),
    },
    membership: { members: () => Array(others), update: () => node.updates++, onChange: () => nothing },
    view: { report() {}, starved: () => [] },
    direct: { noteWrite() {} },
    ownMetadata: () => ({ free: { cpuMilli: 0, memoryBytes: node.freeBytes } }),
    ownRecords: (_list?: string, only?: string) =>
      only === undefined ? (node.publishedMs.push(node.nowMs), records) : [...records].filter(([key]) => key === `workloads/${only}`),
    isMigrating: () => node.isMigrating,
  }
  const publisher = new Publisher(parts as never)
  const advance = (untilMs: number): number[] => {
    node.publishedMs = []
    while (timer.atMs <= untilMs) {
      node.nowMs = timer.atMs
      timer.task()
    }
    node.nowMs = untilMs
    return node.publishedMs
  }
  /** Gives a durable workload a status, and returns the one that the fleet has been told after `withinMs`. */
  const become = (status: string, withinMs: number, more = {}): unknown => {
    const durable = { wanted: 2, ...(status === 'sleeping' && { isAsleep: true }), ...more }
    records.set('workloads/w', { workload: { status, durable } })
    publisher.publishSoon()
    advance(node.nowMs + withinMs)
    return (written.get('workloads/w') as { workload: { status: string } } | undefined)?.workload.status
  }
  return { activity, node, publisher, advance, become, records, written }
}

test('news waits for a short migration, and follows its end', () => {
  const { advance, node, publisher } = open()
  node.isMigrating = true
  publisher.publishSoon()
  expect(advance(900)).toEqual([])
  node.isMigrating = false
  expect(advance(1200)).toEqual([1000])
})

test('a long migration delays only its first news', () => {
  const { advance, node, publisher } = open()
  node.isMigrating = true
  publisher.publishSoon()
  expect(advance(2000)).toEqual([1800])
  publisher.publishSoon()
  expect(advance(2500)).toEqual([2200])
})

test('urgent news waits for no migration, and no later change puts it off', () => {
  const { advance, node, publisher } = open()
  node.isMigrating = true
  publisher.publishNext()
  publisher.publishSoon()
  expect(advance(100)).toEqual([0])
})

test('a resting node compares its records twice a minute, and again soon when something stirs it', () => {
  const { activity, advance } = open()
  activity.isResting = true
  expect(advance(40_000)).toEqual([2000, 32_000])
  activity.isResting = false
  activity.stirs.send()
  expect(advance(45_000)).toEqual([42_000, 44_000])
})

test('up to 24 other members hear of everything at once', () => {
  const { become } = open(24)
  for (const status of ['degraded', 'running', 'sleeping']) expect(become(status, 200)).toBe(status)
})

test('a large fleet hears of a start in one piece, of a lasting sleep late, and of a short waking not at all', () => {
  const { become } = open(25)
  expect(become('degraded', 1000)).toBeUndefined()
  expect(become('running', 5000)).toBe('running')
  expect(become('sleeping', 29_000)).toBe('running')
  expect(become('sleeping', 3000)).toBe('sleeping')
  expect(become('running', 20_000)).toBe('sleeping')
  expect(become('sleeping', 20_000)).toBe('sleeping')
  expect(become('running', 20_000)).toBe('sleeping')
})

test('a large fleet hears of trouble and of the result of a command at once, and of a recovery when it has lasted', () => {
  const { become, publisher } = open(25)
  become('sleeping', 0)
  publisher.publish()
  expect(become('running', 1000)).toBe('sleeping')
  expect(become('running', 200, { lastTrap: 'it has thrown' })).toBe('running')
  for (const status of ['failed', 'blocked', 'degraded']) expect(become(status, 200)).toBe(status)
  expect(become('running', 3000)).toBe('degraded')
  expect(become('running', 3000)).toBe('running')
})

test.each([
  [900, 1],
  [899, 2],
  [1001, 2],
])('in a large fleet only a small loss of room waits: %i of 1,000 bytes', (freeBytes, updates) => {
  const { advance, node } = open(25)
  node.freeBytes = freeBytes
  advance(2000)
  expect(node.updates).toBe(updates)
  advance(32_000)
  expect(node.updates).toBe(2)
})

test('the result of an upgrade is published at once without the other records, which follow however many upgrades come', () => {
  const { advance, node, publisher, records, written } = open(2)
  node.publishedMs = []
  for (const id of ['w', 'other']) records.set(`workloads/${id}`, { workload: { id } })
  publisher.publishOneFor({ node: 'a', workload: 'w' })
  expect([node.publishedMs, [...written.keys()]]).toEqual([[], ['workloads/w']])
  advance(150)
  publisher.publishOneFor({ node: 'a', workload: 'w' })
  expect(advance(250)).toEqual([200])
  expect(written.has('workloads/other')).toBe(true)
})
