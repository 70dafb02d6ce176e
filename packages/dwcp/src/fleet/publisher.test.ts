import { type Clock, silentLogger } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { Publisher } from './publisher.js'

/** A publisher of a node that is alone. `advance` returns the times at which it has published meanwhile. */
function open() {
  const nothing = { [Symbol.dispose]() {} }
  const node = { nowMs: 0, isMigrating: false, publishedMs: [] as number[] }
  let timer = { atMs: 0, task: (): void => undefined }
  const clock: Clock = {
    nowMs: () => node.nowMs,
    monotonicMs: () => node.nowMs,
    after: (delayMs, task) => ((timer = { atMs: node.nowMs + delayMs, task }), nothing),
  }
  const parts = {
    clock,
    logger: silentLogger,
    network: { transport: { self: 'a' } },
    shared: { entries: () => [], onChange: () => nothing },
    membership: { members: () => [], update() {}, onChange: () => nothing },
    view: { report() {} },
    ownMetadata: () => ({}),
    ownRecords: () => (node.publishedMs.push(node.nowMs), new Map()),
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
  return { node, publisher, advance }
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
