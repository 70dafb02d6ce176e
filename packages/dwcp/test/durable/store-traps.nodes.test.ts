import { durableSettings } from '@dwcp/base/durable'
import type { StateChunk } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { createWasmDriver, type WasmWorkload } from '@dwcp/wasm'
import { programDigest } from '@dwcp/wasm/internal/durable'
import { expect, test } from 'vitest'
import { ask, COUNT, counting, FINISH, RAISE_FIRST_BYTE, RECEIVE_FIRST_BYTE, REPLY_FIRST_BYTE, SPIN, TRAP } from './counting-program.ts'
import { Counter, KV, MOVED, openStore, reached, run, started } from './store-lab.ts'

const TRAPPED = { code: 'ERR_WORKLOAD_TRAPPED' }

test('a trap outlives a restart, and revive goes on from the slice before it without its request', async () => {
  await using store = await openStore()
  const first = await run(store, counting())
  expect(await ask(first, 'a', COUNT)).toBe(1)
  await expect(first.revive()).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STATE' })
  await expect(ask(first, 'b', TRAP)).rejects.toMatchObject(TRAPPED)
  await first.close()
  const second = await started(store.recover('w', 1))
  expect(second.durableStats()).toMatchObject({ state: 'failed', error: TRAPPED, replayedRecords: 0 })
  expect(await ask(second, 'a', COUNT)).toBe(1)
  await expect(ask(second, 'c', COUNT)).rejects.toMatchObject(TRAPPED)
  await second.revive()
  await expect(ask(second, 'b', TRAP)).rejects.toMatchObject(TRAPPED)
  expect(await ask(second, 'c', FINISH)).toBe(2)
  expect(await second.finished).toEqual({ kind: 'finished' })
  await second.release(MOVED)
  const third = await started(store.recover('w', 1))
  expect(await third.finished).toEqual({ kind: 'finished' })
  expect(await ask(third, 'c', FINISH)).toBe(2)
})

test('a slice that never ends counts as a trap, and an upgrade revives the workload', async () => {
  await using store = await openStore(undefined, { stopTimeoutMs: 1000 })
  const workload = await run(store, counting())
  await ask(workload, 'a', COUNT)
  await expect(ask(workload, 'b', SPIN)).rejects.toThrow('stopTimeoutMs')
  await reached(workload, 'failed')
  await workload.upgrade(counting({ enter: [...RECEIVE_FIRST_BYTE, ...RAISE_FIRST_BYTE] }))
  await expect(ask(workload, 'b', SPIN)).rejects.toThrow('not shown again')
  expect([await ask(workload, 'a', COUNT), await ask(workload, 'c', COUNT)]).toEqual([1, 3])
})

test.each(
  shareOf(
    'failed upgrades',
    [
      { why: 'trapped in leave', leave: [...RAISE_FIRST_BYTE, 0], enter: RECEIVE_FIRST_BYTE },
      { why: 'trapped in enter', leave: RAISE_FIRST_BYTE, enter: [0] },
      { why: 'has not received', leave: REPLY_FIRST_BYTE, enter: [] },
    ],
    1,
  ),
)('an upgrade that fails leaves the old program as it was: $why', async ({ why, leave, enter }) => {
  await using store = await openStore()
  const workload = await run(store, counting({ leave }))
  await ask(workload, 'a', COUNT)
  await expect(workload.upgrade(counting({ entry: 'other' }))).rejects.toMatchObject({ code: 'ERR_MIGRATION_UNSUPPORTED' })
  await expect(workload.upgrade(counting({ enter }))).rejects.toThrow(why)
  expect(await ask(workload, 'b', COUNT)).toBe(2)
  expect(workload.program).toBe(programDigest(counting({ leave })))
})

test('settings and names that could not be stored are refused', async () => {
  expect(() => durableSettings({ replayMs: 0 })).toThrow(/replayMs/)
  expect(() => durableSettings({ note: 'x'.repeat(1025) })).toThrow(RangeError)
  await using store = await openStore()
  await expect(new Counter('\ud800').raise(await run(store, KV))).rejects.toThrow(RangeError)
})

/** Exports a counting program whose page changes before it is sent, and changes back afterwards. */
async function* changingBack(source: WasmWorkload, stopsAt: StateChunk['kind'] = 'pages'): AsyncGenerator<StateChunk> {
  const stop = new AbortController()
  let isBack = false
  const steering = { bytesPerSecond: 1e9, downtimeMs: 100, throttleRatio: 0 }
  for await (const chunk of source.export({ steering, stop: stop.signal, signal: new AbortController().signal })) {
    yield chunk
    if (chunk.kind === stopsAt) stop.abort()
    if (isBack) continue
    // The count has one byte, so it is 0 again after 256 requests.
    await Promise.all(
      Array.from({ length: chunk.kind === 'pages' ? 255 : 1 }, (_, client) => ask(source, `${chunk.kind} ${client}`, COUNT)),
    )
    isBack = chunk.kind === 'pages'
  }
}

test.each(['pages', 'round'] as const)(
  'a page that changes, is sent and changes back is stored as it is, also if found by comparing (stop at %s)',
  async (stopsAt) => {
    await using a = await openStore(undefined, { dirtyTracking: 'compare' })
    await using b = await openStore()
    const source = await run(a, counting())
    const target = b.target()
    await target.prepare(await source.describe())
    await target.import(changingBack(source, stopsAt))
    await target.discard()
    expect(await ask(await started(b.recover('w', 2)), 'a', COUNT)).toBe(1)
  },
)

test('a page that changes back arrives as it is without durable too', async () => {
  await using a = createWasmDriver({ dirtyTracking: 'compare' })
  await using b = createWasmDriver()
  await using source = await a.run({ id: 'w', module: counting() })
  await source.start()
  const target = b.target()
  await target.prepare(await source.describe())
  await target.import(changingBack(source))
  await using arrived = await target.start(MOVED)
  expect(await ask(arrived, 'a', COUNT)).toBe(1)
})
