import { kv } from '@dwcp/wasm'
import { expect, test } from 'vitest'
import { Counter, MOVED, openStore, run, started } from './store-lab.ts'

test('the records of requests that come one by one reach the log in their order, whichever way each takes', async () => {
  await using store = await openStore()
  const first = await run(store)
  let sequence = 0
  const put = (client: string, lengthBytes: number): Promise<Uint8Array> =>
    first.request({ client, sequence: ++sequence, payload: kv.put('key', new Uint8Array(lengthBytes).fill(sequence)) })
  const counter = new Counter()
  for (let round = 0; round < 40; round++) {
    for (let count = 0; count < 6; count++) await put('a', 10)
    // This one is too long for the memory that the threads share. Its record waits as a message while this thread is busy.
    const long = put('a', 5000)
    await new Promise(setImmediate)
    await new Promise(setImmediate)
    for (const untilMs = performance.now() + 0.1 * (round % 10); performance.now() < untilMs;);
    await Promise.all([long, put('b', 10)])
  }
  await counter.raise(first)
  await first.release(MOVED)

  const second = await started(store.recover('w', 1))
  await counter.raise(second)
  const { value } = kv.decode(await second.request({ client: 'reader', sequence: 1, payload: kv.get('key') }))
  expect(value).toEqual(new Uint8Array(10).fill(sequence))
})
