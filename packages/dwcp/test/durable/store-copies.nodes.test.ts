import { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import type { StateChunk, StateDisk } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { createWasmDriver, kv } from '@dwcp/wasm'
import { type DurableStore, type DurableTarget, type DurableWorkload, settingsOf } from '@dwcp/wasm/internal/durable'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Counter, KV, MOVED, NEXT_KV, openStore, putLarge, run, started } from './store-lab.ts'

async function keep(workload: DurableWorkload, name: string, store: DurableStore, changes: Partial<StateDisk> = {}): Promise<void> {
  await workload.addDisk(name, { ...store.disk('w'), ...changes }, { content: (await store.find('w'))?.content })
}
const TRACKERS = [{}, { dirtyTracking: 'compare' }] as const
const STEERING = { bytesPerSecond: 1e9, downtimeMs: 100, throttleRatio: 0 }
const cutOff = (): Promise<never> => Promise.reject(new Error('cut off'))

test('another disk follows through checkpoints and an upgrade, and replaces what only the former owner had', async () => {
  await using a = await openStore()
  await using b = await openStore()
  const first = await run(a, KV, { logBytes: 20_000 })
  const counter = new Counter()
  const early: Uint8Array[] = []
  await keep(first, 'b', b, {
    append: async () => undefined,
    checkpoint: async (bytes) => {
      for await (const piece of bytes) early.push(piece)
    },
  })
  await Promise.all([counter.raise(first, 12), keep(first, 'b', b)])
  await b.disk('w').checkpoint(Readable.from(early))
  await Promise.all([counter.raise(first, 12), first.upgrade(NEXT_KV)])
  await expect(a.disk('w').append([])).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STATE' })
  first.removeDisk('b')
  first.requireDisk('b')
  const unanswered = putLarge(first, 'lost', 1000).catch((error: unknown) => error)
  while (first.durableStats().unsafeBytes < 1000) await first.stats()
  await first.checkpoint()
  await first.release(MOVED)
  expect(await unanswered).toMatchObject({ code: 'ERR_WORKLOAD_MOVED' })

  const second = await started(b.recover('w', 2))
  second.requireDisk('a')
  await Promise.all([counter.raise(second), keep(second, 'a', a)])
  await second.release(MOVED)
  await expect(a.disk('w').checkpoint(Readable.from(early))).rejects.toThrow('a later owner')
  await expect(a.recover('w', 1)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STATE' })
  const third = await started(a.recover('w', 3))
  await counter.raise(third)
  expect(kv.decode(await third.request({ client: 'd', sequence: 1, payload: kv.get('lost') })).status).toBe('absent')
})

test('the program pauses at 4 MiB of unsafe records, and goes on when the missing disk is removed', async () => {
  await using store = await openStore()
  const workload = await run(store)
  workload.requireDisk('missing')
  const puts = Array.from('abcde', (client) => putLarge(workload, client, 900_000))
  while (workload.durableStats().unsafeBytes < 4 << 20) await workload.stats()
  puts.push(putLarge(workload, 'f', 1))
  await workload.checkpoint()
  expect(await workload.stats()).toMatchObject({ requestsWaiting: 1 })
  workload.holdAnswers(true)
  workload.removeDisk('missing')
  await setImmediate()
  expect(workload.durableStats().answers).toBe(0)
  workload.holdAnswers(false)
  await Promise.all(puts)
})

test('a disk refuses a broken checkpoint and a gap, ignores a record that it has, and finds a replay that differs', async () => {
  await using a = await openStore()
  await using b = await openStore()
  const workload = await run(a)
  const disk = b.disk('w')
  for (const spoil of [
    (pieces: Uint8Array[]) => pieces.splice(-2),
    (pieces: Uint8Array[]) => pieces.splice(2, 2),
    (pieces: Uint8Array[]) => pieces[3]?.fill(7, 99, 100),
  ]) {
    const spoiled = async function* (bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      const pieces = []
      for await (const piece of bytes) pieces.push(piece)
      spoil(pieces)
      yield* pieces
    }
    await expect(keep(workload, 'b', b, { checkpoint: (bytes) => disk.checkpoint(spoiled(bytes)) })).rejects.toMatchObject({
      code: 'ERR_MIGRATION_STATE_INVALID',
    })
    expect(b.list()).toEqual([])
  }
  const altered = (data: Uint8Array): Uint8Array => (data.length > 1000 ? data.with(500, 0) : data)
  await keep(workload, 'b', b, { append: (records) => disk.append(records.map((record) => ({ ...record, data: altered(record.data) }))) })
  await new Counter().raise(workload)
  await disk.append([{ index: 1, term: 1, data: Uint8Array.of(4) }])
  await expect(disk.append([{ index: 99, term: 1, data: Uint8Array.of(4) }])).rejects.toMatchObject({ code: 'ERR_MIGRATION_STATE_INVALID' })
  await expect(b.recover('w', 2)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DIVERGED' })
})

test.each([true, false].flatMap((isKeeper) => shareOf('trackers', TRACKERS, 1).map((options) => ({ isKeeper, options }))))(
  'a workload moves to its keeper between checkpoints, and its log goes on: %o',
  async ({ isKeeper, options }) => {
    await using a = await openStore(undefined, options)
    await using b = await openStore(undefined, options)
    const source = await run(a, KV, { note: 'mine' })
    const counter = new Counter()
    await keep(source, 'b', b)
    const manifest = await source.describe()
    expect(settingsOf(manifest)).toEqual(source.settings)
    await expect(createWasmDriver().target().prepare(manifest)).rejects.toMatchObject({ code: 'ERR_MIGRATION_UNSUPPORTED' })
    const exported = async function* (name: string, to: DurableTarget): AsyncGenerator<StateChunk> {
      const stop = new AbortController()
      for await (const chunk of source.export({ steering: STEERING, stop: stop.signal, signal: new AbortController().signal })) {
        yield chunk
        if (chunk.kind !== 'round') continue
        await to.sync()
        await putLarge(source, name, 600_000)
        await source.checkpoint()
        await counter.raise(source)
        await expect(source.upgrade(NEXT_KV)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STATE' })
        stop.abort()
      }
    }
    const abandoned = b.target()
    await abandoned.prepare(manifest)
    await abandoned.import(exported('first', abandoned))
    await abandoned.discard()
    await source.resume()
    const target = b.target({ isKeeper })
    await target.prepare(await source.describe())
    await target.import(exported('second', target))
    const digest = await source.digest()
    await source.close()
    const copy = await a.recover('w', 1)
    expect(await copy.digest()).toBe(digest)
    await copy.release(MOVED)

    const arrived = await target.start(MOVED)
    const checkpoint = vi.fn<StateDisk['checkpoint']>(cutOff)
    await keep(arrived, 'a', a, { checkpoint })
    await counter.raise(arrived)
    expect(checkpoint).not.toHaveBeenCalled()
    // A slice that has used up its budget is followed by one more, after its answer has left.
    let last = ''
    await expect.poll(async () => last === (last = await arrived.digest())).toBe(true)
    await arrived.close()
    const recovered = await b.recover('w', 3)
    expect(await recovered.digest()).toBe(last)
    await recovered.start()
    await counter.raise(recovered)
  },
)

test('a target commits no checkpoint of pages that have changed on their way, even if later rounds would repair them', async () => {
  await using a = await openStore()
  await using b = await openStore()
  const source = await run(a)
  const target = b.target()
  onTestFinished(() => target.discard())
  const damaged = async function* (): AsyncGenerator<StateChunk> {
    const { signal } = new AbortController()
    for await (const chunk of source.export({ steering: STEERING, stop: signal, signal })) {
      if (chunk.kind === 'round') return
      yield chunk.kind === 'pages' ? { ...chunk, bytes: chunk.bytes.with(0, 0xee) } : chunk
    }
  }
  await target.prepare(await source.describe())
  await expect(target.import(damaged())).rejects.toThrow('does not have the digest')
  expect(b.list()).toEqual([])
})

test('a keeper takes a workload over without an image, unless it has missed a record', async () => {
  await using a = await openStore()
  await using b = await openStore()
  const source = await run(a)
  const counter = new Counter()
  const move = async (): Promise<DurableTarget> => {
    await counter.raise(source, 3)
    const target = b.target({ isKeeper: true })
    onTestFinished(() => target.discard())
    await target.prepare(await source.describe())
    await target.import(source.export({ steering: STEERING, stop: AbortSignal.abort(), signal: new AbortController().signal }))
    return target
  }
  await keep(source, 'b', b)
  source.removeDisk('b')
  await expect(move()).rejects.toThrow('has stopped keeping "w"')
  await source.resume()
  await keep(source, 'b', b)
  const { checkpointIndex } = (await b.find('w'))?.content ?? {}
  const arrived = await (await move()).start(MOVED)
  await source.release(MOVED)
  await counter.raise(arrived)
  expect((await b.find('w'))?.content).toMatchObject({ checkpointIndex })
  // This takes no checkpoint, so the records of both owners are replayed.
  await arrived.release(MOVED)
  await counter.raise(await started(b.recover('w', 3)))
})
