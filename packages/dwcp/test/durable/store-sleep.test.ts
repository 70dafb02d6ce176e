import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import { moduleTraits } from '@dwcp/wasm/internal'
import { type DurableWorkload, inspectCheckpoint } from '@dwcp/wasm/internal/durable'
import { expect, test, vi } from 'vitest'
import { holding } from './holding-program.ts'
import { Counter, MOVED, NEXT_KV, newDirectory, openStore, run, started } from './store-lab.ts'

const QUICK = { sleepAfterMs: 10 }
const PATIENT = { timeout: 30_000, interval: 5 }
const asleep = (workload: DurableWorkload): Promise<void> => vi.waitFor(() => expect(workload.durableStats().isAsleep).toBe(true), PATIENT)
const ask = async (workload: DurableWorkload, client: string, word: string): Promise<number[]> => [
  ...(await workload.request({ client, sequence: 1, payload: Buffer.from(word) })),
]

/** Changes a byte of the memory that the small program never writes. */
async function damageImage(directory: string): Promise<void> {
  await using file = await open(join(directory, (await readdir(directory)).find((name) => name.endsWith('.image')) ?? ''), 'r+')
  await file.write(Uint8Array.of(0xa5), 0, 1, 40_000)
}

test('a request wakes a sleeper with the requests that it holds, and a copy, a new keeper and a take-over do not', async () => {
  await using a = await openStore(undefined, QUICK)
  await using b = await openStore(undefined, QUICK)
  const module = holding({ source: '1' })
  const first = await run(a, module)
  const held = ask(first, 'x', 'hold')
  const { outline } = first
  await asleep(first)
  expect([await ask(first, 'y', 'release'), await held]).toEqual([[1], [1]])
  await asleep(first)
  const { sleep } = first
  await first.addDisk('b', b.disk('w'), { content: undefined })
  await first.copy(async (bytes) => expect((await inspectCheckpoint(bytes)).program).toBe(first.program))
  expect(await first.stats()).toMatchObject({ running: true, memoryBytes: 65_536, requestsWaiting: 0 })
  expect(first.module).toEqual(module)
  expect([first.outline === outline, first.sleep === sleep]).toEqual([true, true])
  await first.release(MOVED)

  const second = await started(b.recover('w', 2))
  await second.checkpoint()
  expect(second.sleep).toMatchObject({ isBusy: false })
  expect(moduleTraits(second.outline ?? module.subarray(0, 0))).toEqual(moduleTraits(module))
  expect([await ask(second, 'x', 'hold'), await ask(second, 'z', 'count')]).toEqual([[1], [2]])
})

test('a class that is to sleep at once does so after its start and its upgrade, and stays awake once it is called', async () => {
  const options = { sleepAfterMs: 3_600_000, sleepsAtOnce: (id: string) => id !== 'other' }
  await using store = await openStore(undefined, options)
  const other = await started(store.create({ id: 'other', module: holding({ source: '1' }), epoch: 1 }))
  const workload = await run(store, holding({ source: '1' }))
  await asleep(workload)
  await workload.upgrade(holding({ source: '2' }))
  await asleep(workload)
  await ask(workload, 'x', 'count')
  await store.remove('other').then(() => expect(other.durableStats().isAsleep).toBe(false))
  await asleep(await started(store.create({ id: 'later', module: holding({ source: '1' }), epoch: 1 })))
  expect(workload.durableStats().isAsleep).toBe(false)
})

test.runIf(IS_WHOLE)('a restart loads a sleeper that has work under way, or has run since it slept', async () => {
  await using store = await openStore(undefined, QUICK)
  const first = await run(store, holding({ source: '1' }))
  await ask(first, 'x', 'work')
  await asleep(first)
  expect(first.sleep?.isBusy).toBe(true)
  await first.release(MOVED)
  const second = await store.recover('w', 1)
  expect(second.sleep).toBeUndefined()
  await second.start()
  await ask(second, 'y', '!result')
  await asleep(second)
  await ask(second, 'z', 'count')
  await second.release(MOVED)
  expect(await ask(await started(store.recover('w', 1)), 'last', 'count')).toEqual([2])
})

test.runIf(IS_WHOLE)('the clock of a sleeper goes on, and a crash takes little from it', async () => {
  await using store = await openStore(undefined, QUICK)
  const first = await run(store)
  await asleep(first)
  const { records } = first.durableStats()
  await vi.waitFor(() => expect(first.durableStats()).toMatchObject({ records: records + 1, unsafeBytes: 0 }), PATIENT)
  await first.release(MOVED)
  const second = await started(store.recover('w', 1))
  const { nowMs } = await second.stats()
  expect(nowMs).toBeGreaterThanOrEqual(990)
  await new Counter().raise(second)
  expect((await second.stats()).nowMs).toBeGreaterThan(nowMs)
})

test.runIf(IS_WHOLE)('a sleeper is upgraded, tried and handed over as one that is awake', async () => {
  await using a = await openStore(undefined, QUICK)
  await using b = await openStore(undefined, QUICK)
  const first = await run(a)
  const counter = new Counter()
  await counter.raise(first)
  await asleep(first)
  const { outline } = first
  await first.tryUpgrade(NEXT_KV)
  await first.upgrade(NEXT_KV)
  await asleep(first)
  expect(first.module).toEqual(NEXT_KV)
  expect(first.outline).not.toEqual(outline)
  const shipping = first.handOver()
  let copy = first
  await shipping.send(async (bytes) => void (copy = await b.restore(bytes, { id: 'w', epoch: 1, life: 'same' })))
  await counter.raise(first)
  await shipping.stop()
  const arriving = copy.handOver()
  await arriving.replay(shipping.take())
  await arriving.resume()
  await copy.start()
  await asleep(copy)
  await counter.raise(copy)
})

test.runIf(IS_WHOLE)('files that were damaged are written anew before a sleep, and end the workload if that happens in one', async () => {
  const directory = newDirectory()
  await using store = await openStore(directory, QUICK)
  const workload = await store.create({ id: 'w', module: holding(), epoch: 1 })
  await damageImage(directory)
  await workload.start()
  await asleep(workload)
  expect(await ask(workload, 'x', 'count')).toEqual([1])
  await asleep(workload)
  await damageImage(directory)
  await expect(ask(workload, 'y', 'count')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STOPPED', retryable: true })
  expect(await workload.finished).toMatchObject({ kind: 'failed', error: { cause: { code: 'ERR_WORKLOAD_DAMAGED' } } })
})

test('sleepAfterMs must not be negative', async () => {
  await expect(openStore(undefined, { sleepAfterMs: -1 })).rejects.toThrow('sleepAfterMs')
})

test.runIf(IS_WHOLE)('a stopped program sleeps, also after a restart, and its clock stands still until it is started', async () => {
  await using store = await openStore(undefined, QUICK)
  const first = await run(store)
  const counter = new Counter()
  await counter.raise(first)
  await asleep(first)
  await first.setStopped?.('order')
  await asleep(first)
  const { nowMs } = await first.stats()
  await first.close()
  const second = await started(store.recover('w', 1))
  expect([second.stoppedBy, second.durableStats().isAsleep]).toEqual(['order', true])
  expect(await second.stats()).toMatchObject({ running: false, nowMs })
  await expect(counter.raise(second)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STOPPED' })
  await second.setStopped?.(undefined)
  await counter.raise(second)
})
