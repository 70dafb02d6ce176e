import { type Clock, type NodeId, type Principal, silentLogger } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { watchClocks } from './clock-watch.js'

const HOUR_MS = 3_600_000

/** Two nodes whose messages arrive when `deliver` is called. */
function pair() {
  const receivers = new Map<NodeId, (from: Principal, payload: Uint8Array, atMs: number) => void>()
  const underWay: (() => void)[] = []
  const start = (self: NodeId, peer: NodeId) => {
    const node = { wallMs: 1e12, monotonicMs: 0, look: (): void => undefined, greet: (): void => undefined, logged: [] as string[] }
    const nothing = { [Symbol.dispose]() {} }
    const clock: Clock = {
      nowMs: () => node.wallMs,
      monotonicMs: () => node.monotonicMs,
      after: (_ms, look) => ((node.look = look), nothing),
    }
    const { problem } = watchClocks({
      transport: {
        send: (to, _channel, payload) => underWay.push(() => receivers.get(to)?.({ nodeId: self } as Principal, payload, 0)) > 0,
        receive: (_channel, on) => (receivers.set(self, on), nothing),
        sessionStats: () => ({}) as never,
      },
      greetings: { fleets: new Map([[peer, 'fleet']]), follow: (listener) => (node.greet = () => listener(peer)) },
      clock,
      logger: { ...silentLogger, warn: (_fields, message) => node.logged.push(message) },
    })
    return Object.assign(node, { problem })
  }
  const deliver = (): void => {
    while (underWay.length > 0) underWay.shift()?.()
  }
  return { a: start('a', 'b'), b: start('b', 'a'), deliver }
}

test.each([
  [2 * HOUR_MS, '2 hours forward', '2 hours ahead of', '2 hours behind'],
  [-2400 * HOUR_MS, '100 days back', '100 days behind', '100 days ahead of'],
])('both nodes name a clock that jumps by %i ms, once', (jumpMs, jump, seenByA, seenByB) => {
  const { a, b, deliver } = pair()
  b.wallMs += jumpMs
  for (const step of [() => b.look(), () => b.look(), a.greet, b.greet]) {
    step()
    deliver()
  }
  expect(a.logged).toEqual([expect.stringContaining(`the clock of b is ${seenByA}`)])
  expect(b.logged).toEqual([expect.stringContaining(`clock was set ${jump}`), expect.stringContaining(`the clock of a is ${seenByB}`)])
})

test('a pause is named as one, and a message that it has delayed accuses no clock', () => {
  const { a, b, deliver } = pair()
  a.greet()
  for (const node of [a, b]) Object.assign(node, { wallMs: node.wallMs + 3 * HOUR_MS, monotonicMs: 3 * HOUR_MS })
  b.look()
  deliver()
  expect([a.logged, b.logged]).toEqual([[], ['this process has stood still for 3 hours']])
})

test('a clock that differs is a problem for as long as it does', () => {
  const { a, b, deliver } = pair()
  const look = (): void => [a, b].forEach((node) => (node.look(), deliver()))
  b.wallMs += HOUR_MS
  for (let count = 0; count < 10; count++) {
    look()
    expect([a.problem(), b.problem()]).toEqual([
      'its clock is 60 minutes behind that of b: correct the wrong one',
      'its clock is 60 minutes ahead of that of a: correct the wrong one',
    ])
  }
  b.wallMs -= HOUR_MS
  look()
  expect([a.problem(), b.problem()]).toEqual([undefined, undefined])
})
