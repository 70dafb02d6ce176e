import { setImmediate } from 'node:timers/promises'
import { createMemoryNetwork, type MemoryTransport } from '@dwcp/compliance'
import { systemClock } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { text } from '../../../test/group/journal.ts'
import { MessageBatcher } from './message-batcher.ts'

function link(maxMessageBytes?: number): readonly [MemoryTransport, MemoryTransport] {
  const network = createMemoryNetwork(maxMessageBytes === undefined ? {} : { maxMessageBytes })
  const here = network.transport('here')
  const there = network.transport('there')
  onTestFinished(async () => {
    await here[Symbol.asyncDispose]()
    await there[Symbol.asyncDispose]()
  })
  return [here, there]
}

/** Resolves with the sizes of the messages that came, once `count` parts have. */
function messages(transport: MemoryTransport, count: number): Promise<readonly number[]> {
  const lengths: number[] = []
  let left = count
  return new Promise((resolve) => {
    const receive = transport.receive.bind(transport)
    transport.receive = (channel, on) =>
      receive(channel, (from, payload, atMs) => {
        lengths.push(payload.byteLength)
        on(from, payload, atMs)
        if (left === 0) resolve(lengths)
      })
    const mail = MessageBatcher.of(transport)
    for (const address of ['one', 'two']) mail.receive(address, () => (left -= 1))
  })
}

test('what groups say in one turn goes to a member in one message', async () => {
  const [here, there] = link()
  const came = messages(there, 3)
  const mail = MessageBatcher.of(here)
  for (const address of ['one', 'two', 'one']) mail.send('there', address, text('hello'))
  expect(await came).toEqual([3 * (2 + 3 + 4 + 5)])
})

test('a part that can wait goes with the next message, or alone: at once after a pause, and else in intervals', async () => {
  const [here, there] = link()
  const came = messages(there, 3)
  let fire = (): void => undefined
  const delays: number[] = []
  const after = (delayMs: number, callback: () => void): Disposable => {
    delays.push(delayMs)
    fire = callback
    return { [Symbol.dispose]: () => undefined }
  }
  const clock = { ...systemClock, monotonicMs: () => 1000, after }
  const mail = MessageBatcher.of(here)
  mail.sendLater('there', 'one', text('a'), clock)
  await setImmediate()
  mail.send('there', 'two', text('b'))
  await setImmediate()
  mail.sendLater('there', 'one', text('last'), clock)
  fire()
  expect(await came).toEqual([2 * (9 + 1), 9 + 4])
  mail.sendLater('there', 'one', text('next'), clock)
  expect(delays).toEqual([0, 0, 25])
})

test('a message has as many parts as it may hold', async () => {
  const [here, there] = link(1000)
  const came = messages(there, 3)
  const mail = MessageBatcher.of(here)
  // Each message takes 9 bytes more, so two of them have exactly 1,000 bytes, which is the limit.
  for (const bytes of [491, 491, 1]) mail.send('there', 'one', new Uint8Array(bytes))
  expect(await came).toEqual([1000, 10])
})

test('an address has one receiver, and is free again after it', () => {
  const [here] = link()
  const mail = MessageBatcher.of(here)
  const first = mail.receive('one', () => undefined)
  expect(() => mail.receive('one', () => undefined)).toThrow(RangeError)
  first[Symbol.dispose]()
  mail.receive('one', () => undefined)
})
