import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { StateChunk } from '@dwcp/interface'
import { SeededRandom, shareOf } from '@dwcp/sim'
import { kv } from '@dwcp/wasm'
import { programDigest } from '@dwcp/wasm/internal/durable'
import { afterAll, expect, test, vi } from 'vitest'
import { cutPower, type FileStep, filesAfter, watchers } from './store-files.ts'
import { Counter, largeKv, MOVED, NEXT_KV, newDirectory, openStore, putLarge, reached, run, started } from './store-lab.ts'

// Test files share their modules, and these must see the watched file system.
vi.hoisted(() => vi.resetModules())
afterAll(() => void vi.resetModules())
vi.mock('node:fs/promises', async (real) => (await import('./store-files.ts')).watched(await real()))

const seed = Number(process.env['DWCP_SEED'] ?? 1)
const filesOf = (directory: string, ending: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .toSorted()

/** What a process has promised before one of its steps. */
interface Moment {
  readonly steps: number
  readonly told: number
  readonly program: string | undefined
}
interface Life {
  readonly directory: string
  readonly steps: FileStep[]
  readonly moments: Moment[]
}

function watch(directory: string, steps: FileStep[], promised: () => Omit<Moment, 'steps'>): Life {
  const moments: Moment[] = []
  watchers.set(directory, async (step) => {
    // An answer that does not wait for the sync gets its chance.
    if (step.kind === 'sync') await setImmediate()
    moments.push({ steps: steps.length, ...promised() })
    steps.push(step)
  })
  return { directory, steps, moments }
}

async function firstLife(): Promise<Life> {
  const counter = new Counter()
  const upgrades: string[] = []
  const life = watch(newDirectory(), [], () => ({ told: counter.told, program: upgrades[0] }))
  await using store = await openStore(life.directory)
  const workload = await run(store)
  for (const name of ['a', 'b', 'd']) {
    await putLarge(workload, name, 50_000)
    await Promise.all([counter.raise(workload, 3), workload.checkpoint()])
  }
  await Promise.all([counter.raise(workload, 2), workload.upgrade(NEXT_KV)])
  upgrades.push(programDigest(NEXT_KV))
  await counter.raise(workload, 2)
  return life
}

/** Starts again on what a crash has left, and checks that all promises hold. */
async function nextLife(former: Life, left: readonly FileStep[], { told, program }: Moment): Promise<Life> {
  const directory = newDirectory()
  const counter = new Counter('c', told)
  const life = watch(directory, filesAfter(left, former.directory, directory), () => ({ told: counter.told, program }))
  await using store = await openStore(directory)
  const workload = await (told === 0 && store.list().length === 0 ? run(store) : started(store.recover('w', 1)))
  if (program !== undefined) expect(workload.program).toBe(program)
  await counter.raise(workload, 2)
  await store.close()
  expect([filesOf(directory, '.image').length, filesOf(directory, '.snapshot').length]).toEqual([1, 1])
  watchers.delete(directory)
  return life
}

test(`no answer is lost or repeated by a kill or a power cut at any step, nor by one in the recovery (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  const life = await firstLife()
  for (const moment of shareOf('store crashes', life.moments, 1)) {
    const steps = life.steps.slice(0, moment.steps)
    await nextLife(life, cutPower(steps, random), moment)
    const second = await nextLife(life, steps, moment)
    const again = second.moments[random.below(second.moments.length)] as Moment
    await nextLife(second, cutPower(second.steps.slice(0, again.steps), random), again)
  }
  // The planted bug "answer before safe": the last answer goes out before its record has reached the disk.
  const last = life.moments.at(-1) as Moment
  const record = life.steps.findIndex((step) => step.kind === 'write' && Buffer.from(step.bytes).includes(`${last.told} `.repeat(100)))
  await expect(nextLife(life, life.steps.slice(0, record), last)).rejects.toThrow('an answer was lost or repeated')
}, 1_800_000)

test(`workloads keep the modules that they share through a power cut at any step, and leave none behind (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  const first = largeKv(1)
  const second = largeKv(2)
  const counter = new Counter()
  const life = watch(newDirectory(), [], () => ({ told: counter.told, program: undefined }))
  await using store = await openStore(life.directory)
  await store.create({ id: 'other', module: first, epoch: 1 })
  const workload = await run(store, first)
  await counter.raise(workload)
  await store.remove('other')
  await store.create({ id: 'other', module: second, epoch: 1 })
  await workload.upgrade(second)
  await counter.raise(workload)
  await store.close()
  for (const { steps, told } of shareOf('crashes with shared modules', life.moments, 2)) {
    const directory = newDirectory()
    filesAfter(cutPower(life.steps.slice(0, steps), random), life.directory, directory)
    await using next = await openStore(directory)
    const ids = next.list().map(({ id }) => id)
    expect(filesOf(directory, '.module')).toHaveLength(ids.length)
    if (ids.includes('other')) await next.recover('other', 1)
    if (told > 0 || ids.includes('w')) await new Counter('c', told).raise(await started(next.recover('w', 1)))
  }
}, 600_000)

const ARRIVALS = [
  { checkpoint: 'in the rounds', changedBytes: 0 },
  { checkpoint: 'at the stop', changedBytes: 5 << 20 },
]

test.each(ARRIVALS)(
  `a target with its checkpoint $checkpoint loses no answer by a power cut at any step (seed ${seed})`,
  async ({ changedBytes }) => {
    const random = new SeededRandom(seed)
    const counter = new Counter()
    const life = watch(newDirectory(), [], () => ({ told: counter.told, program: undefined }))
    await using a = await openStore()
    await using b = await openStore(life.directory)
    const source = await run(a)
    await source.addDisk('b', b.disk('w'), { content: undefined })
    await counter.raise(source)
    const target = b.target()
    let changed = 0
    let stopped = 0
    const exported = async function* (): AsyncGenerator<StateChunk> {
      const stop = new AbortController()
      const steering = { bytesPerSecond: 1e9, downtimeMs: 100, throttleRatio: 0 }
      for await (const chunk of source.export({ steering, stop: stop.signal, signal: new AbortController().signal })) {
        if (chunk.kind === 'stopped') stopped = life.steps.length
        yield chunk
        for (; chunk.kind === 'pages' && changed < changedBytes; changed += 500_000) await putLarge(source, `large ${changed}`, 500_000)
        if (chunk.kind !== 'round') continue
        await target.sync()
        await putLarge(source, 'last round', 200_000)
        await counter.raise(source)
        stop.abort()
      }
    }
    const first = life.moments.length
    await target.prepare(await source.describe())
    await target.import(exported())
    const committed = { steps: life.steps.length, told: counter.told, program: undefined }
    const syncs = life.steps.slice(stopped).flatMap(({ kind, path }) => (kind === 'sync' ? [path.endsWith('.image')] : []))
    expect(syncs.includes(true), 'whether the image is synced in the pause').toBe(changedBytes > 0)
    expect(filesOf(life.directory, '.image')).toHaveLength(2)
    // The epoch stays the same, since the next life recovers under it.
    const arrived = await target.start({ ...MOVED, epoch: 1 })
    await counter.raise(arrived)
    await arrived.checkpoint()
    expect(filesOf(life.directory, '.image')).toHaveLength(1)
    const last = { steps: life.steps.length, told: counter.told, program: undefined }
    const moments = life.moments.slice(first)
    const digest = await arrived.digest()
    // On a busy host one more slice follows the answer. Nothing waits for its record, so only a checkpoint is sure to have it.
    await arrived.checkpoint()
    await arrived.release(MOVED)
    expect(await (await b.recover('w', 1)).digest()).toBe(digest)
    for (const moment of [committed, last, ...shareOf('arrival crashes', moments, 1)])
      await nextLife(life, cutPower(life.steps.slice(0, moment.steps), random), moment)
  },
  1_800_000,
)

test('neither an answer nor its repetition goes out before the sync, whatever the clocks do', async () => {
  const directory = newDirectory()
  await using store = await openStore(directory)
  const workload = await run(store)
  const counter = new Counter()
  await counter.raise(workload)
  const before = await workload.stats()
  const synced = Promise.withResolvers<void>()
  watchers.set(directory, ({ kind }) => (kind === 'sync' ? synced.promise : undefined))
  const first = counter.raise(workload)
  while (workload.durableStats().unsafeBytes < 1000) await workload.stats()
  const repeated = counter.raise(workload)
  const nowMs = Date.now()
  using _stopped = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
  using wall = vi.spyOn(Date, 'now').mockReturnValue(nowMs + 86_400_000)
  await workload.stats()
  await setImmediate()
  const { told } = counter
  synced.resolve()
  expect(told).toBe(1)
  await Promise.all([first, repeated])
  await workload.close()
  wall.mockReturnValue(nowMs - 86_400_000)
  const next = await started(store.recover('w', 1))
  await counter.raise(next)
  expect((await next.stats()).nowMs).toBeGreaterThanOrEqual(before.nowMs)
})

test.each(shareOf('full disks', ['log', 'checkpoint'], 1))(
  'a disk without room for the %s refuses new requests until it has room again',
  async (what) => {
    const directory = newDirectory()
    await using store = await openStore(directory)
    const workload = await run(store, undefined, { logBytes: 60_000 })
    const counter = new Counter()
    await counter.raise(workload)
    watchers.set(directory, ({ kind, path }) => {
      // The checkpoint fails after its pages were copied, so the next one has to bring them again.
      const isRefused = what === 'log' ? kind === 'create' : kind === 'write' && path.includes('.snapshot')
      if (isRefused) throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
    })
    const large = putLarge(workload, 'a', 70_000)
    await reached(workload, 'disk full')
    await expect(counter.raise(workload)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DISK_FULL', retryable: true })
    const repeated = what === 'log' ? putLarge(workload, 'a', 70_000) : undefined
    watchers.delete(directory)
    await Promise.all([large, repeated, reached(workload, 'running')])
    await counter.raise(workload)
    await workload.close()
    const next = await started(store.recover('w', 1))
    await counter.raise(next)
    const { value } = kv.decode(await next.request({ client: 'a', sequence: 2, payload: kv.get('a') }))
    expect(Buffer.alloc(70_000, 'a').equals(value)).toBe(true)
  },
)

test.each(shareOf('failed syncs', ['.wal', '.image', '.snapshot'], 1))(
  'a failed sync of a %s file stops the store until it is opened again',
  async (ending) => {
    const directory = newDirectory()
    await using store = await openStore(directory)
    const workload = await run(store)
    const counter = new Counter()
    await counter.raise(workload)
    await workload.checkpoint()
    watchers.set(directory, ({ kind, path }) => {
      if (kind !== 'sync' || !path.includes(ending)) return
      throw Object.assign(new Error('input/output error'), { code: 'EIO' })
    })
    const error = { code: 'ERR_WORKLOAD_DISK_FAILED' }
    await expect(counter.raise(workload).then(() => workload.checkpoint())).rejects.toMatchObject(error)
    watchers.delete(directory)
    expect(await workload.finished).toMatchObject({ kind: 'failed', error: { code: 'ERR_WORKLOAD_CRASHED', cause: error } })
    await expect(store.recover('w', 1)).rejects.toMatchObject(error)
    await store.close()
    await using again = await openStore(directory)
    await counter.raise(await started(again.recover('w', 1)), 2)
  },
)

test('a flipped byte in the module, the memory, the snapshot or a record is found, and the image is not deleted', async () => {
  const directory = newDirectory()
  await using store = await openStore(directory)
  const workload = await run(store)
  for (const name of ['image', 'snapshot']) {
    await putLarge(workload, name, 20_000)
    await workload.checkpoint()
  }
  await putLarge(workload, 'record', 100)
  await workload.release(MOVED)
  await store.close()
  const places = [
    ['.image', 'receive'],
    ['.image', 'image'.repeat(10)],
    ['.snapshot', 'snapshot'],
    ['.wal', 'recordrecord'],
  ] as const
  for (const [ending, text] of places) {
    const copy = newDirectory()
    cpSync(directory, copy, { recursive: true })
    for (const name of filesOf(copy, ending)) {
      const bytes = readFileSync(join(copy, name))
      const at = bytes.indexOf(text)
      // The first page of the value may also be in the snapshot, which would repair it.
      const flipped = text.startsWith('image') ? bytes.lastIndexOf(text) - 10_000 : at
      if (at >= 0) bytes.writeUInt8(bytes.readUInt8(flipped) ^ 1, flipped)
      writeFileSync(join(copy, name), bytes)
    }
    await using damaged = await openStore(copy)
    await expect(damaged.recover('w', 1), text).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DAMAGED' })
    expect(damaged.list()).toEqual([{ id: 'w', damage: expect.any(String) }])
    expect(filesOf(copy, '.image')).toHaveLength(1)
  }
})

test('an idle workload does not keep old segments of the log, and a removed one leaves no files', async () => {
  const directory = newDirectory()
  await using store = await openStore(directory)
  const [idle, busy] = await Promise.all([
    run(store),
    started(store.create({ id: 'busy', module: NEXT_KV, epoch: 1, settings: { logBytes: 10_000 } })),
  ])
  const counter = new Counter()
  await counter.raise(idle)
  await new Counter().raise(busy, 80)
  expect(filesOf(directory, '.wal').length).toBeLessThan(15)
  await Promise.all([idle.release(MOVED), store.remove('busy')])
  await store.close()
  await using again = await openStore(directory)
  await counter.raise(await started(again.recover('w', 1)))
  await again.remove('w')
  expect([...again.list(), ...filesOf(directory, '.image'), ...filesOf(directory, '.snapshot')]).toEqual([])
})
