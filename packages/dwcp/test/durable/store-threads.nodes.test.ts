// A thread serves one workload after the other, and they may belong to different tenants.

import { Worker } from 'node:worker_threads'
import { kv } from '@dwcp/wasm'
import { inspectCheckpoint } from '@dwcp/wasm/internal/durable'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ask, COUNT, counting, SPIN, TRAP } from './counting-program.ts'
import { Counter, KV, openStore, putLarge, reached, run, started } from './store-lab.ts'

/** Counts the threads that are started and have ended from now on. */
function countThreads(): { started: number; ended: number } {
  const count = { started: 0, ended: 0 }
  const onWorker = (worker: NodeJS.EventEmitter): void => {
    count.started++
    worker.once('exit', () => count.ended++)
  }
  process.on('worker', onWorker)
  onTestFinished(() => void process.off('worker', onWorker))
  return count
}

test('the next workload gets the thread of a closed one, and none of its state, secrets, answers or limits', async () => {
  const threads = countThreads()
  const limitsOf = (id: string) => (id === 'w' ? undefined : { cpuMilli: id === 'slow' ? 1 : 1000, memoryBytes: 4 << 20 })
  await using store = await openStore(undefined, { limitsOf })
  const secret = 'a secret of the first tenant'
  const first = await started(store.create({ id: 'limited', module: KV, epoch: 1 }))
  await first.request({ client: 'c', sequence: 1, payload: kv.put('key', Buffer.from(secret.repeat(100))) })
  await first.close()
  await started(store.create({ id: 'slow', module: KV, epoch: 1 }))
  await store.remove('slow')

  const second = await run(store)
  // The same client and sequence would get the remembered answer.
  const { status } = kv.decode(await second.request({ client: 'c', sequence: 1, payload: kv.get('key') }))
  expect(status).toBe('absent')
  await second.copy(async (bytes) => {
    for await (const piece of bytes) expect(Buffer.from(piece).includes(secret)).toBe(false)
  })
  // With the share of a core of the slow one, this work would outlast the test.
  for (let at = 0; at < 5; at++) await putLarge(second, `large ${at}`, 900_000)
  await new Counter('d').raise(second, 20)
  await second.copy(async (bytes) => expect((await inspectCheckpoint(bytes)).memoryBytes).toBeGreaterThan(4 << 20))
  // What is still done to the first one must not reach the thread.
  await first.close()
  await new Counter('e').raise(second)
  expect(threads).toEqual({ started: 1, ended: 0 })
  await store.close()
  expect(threads).toEqual({ started: 1, ended: 1 })
})

test('a program that never rests does not run on beside the next one, whose limits are its own', async () => {
  const threads = countThreads()
  const slices: string[] = []
  const limitsOf = (id: string) => (id === 'limited' ? { cpuMilli: 1000, memoryBytes: 1 << 20 } : undefined)
  await using store = await openStore(undefined, { limitsOf, record: (id) => slices.push(id) })
  const busy = await run(store, counting())
  await ask(busy, 'a', COUNT)
  await store.remove('w')
  slices.length = 0
  const next = await started(store.create({ id: 'limited', module: counting({ waitMs: 1e9 }), epoch: 1 }))
  expect([await ask(next, 'a', COUNT), await ask(next, 'b', COUNT)]).toEqual([1, 2])
  const stats = await next.stats()
  expect([slices.length, threads.started]).toEqual([stats.slices, 1])
  expect(stats.maxMemoryBytes).toBeLessThanOrEqual(1 << 20)
})

test('a thread is kept although its process stands still while it is cleared', async () => {
  const threads = countThreads()
  await using store = await openStore()
  await run(store)
  const post = Worker.prototype.postMessage
  const spy = vi.spyOn(Worker.prototype, 'postMessage').mockImplementation(function (this: Worker, message, transfer) {
    if (typeof message !== 'string') return post.call(this, message, transfer)
    // Timers fire before messages are read.
    setImmediate(() => {
      post.call(this, message)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700)
    })
  })
  onTestFinished(() => spy.mockRestore())
  await store.remove('w')
  await run(store)
  expect([spy.mock.calls.some(([message]) => typeof message === 'string'), threads.started]).toEqual([true, 1])
})

test('a thread ends with a program that has trapped, or that is closed in a slice without end', async () => {
  const threads = countThreads()
  await using store = await openStore()
  const trapping = await run(store, counting())
  await expect(ask(trapping, 'a', TRAP)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED' })
  await reached(trapping, 'failed')
  expect(threads).toEqual({ started: 2, ended: 1 })
  await trapping.revive()
  const spinning = ask(trapping, 'b', SPIN).catch(() => undefined)
  // It answers the question for its figures only between two slices.
  await vi.waitFor(async () => expect(await Promise.race([trapping.stats(), new Promise((done) => setTimeout(done, 200))])).toBeUndefined())
  await store.remove('w')
  await spinning
  expect(threads).toEqual({ started: 2, ended: 2 })
})
