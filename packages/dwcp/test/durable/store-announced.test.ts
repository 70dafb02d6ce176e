// The record of a request to an idle program is written while the program runs it, so a log can end with a slice whose outcome it lacks.
import type { StateChunk } from '@dwcp/interface'
import type { DurableStore, DurableWorkload, LogRecord } from '@dwcp/migration/durable'
import { shareOf } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { ask, COUNT, counting, GROW, LOOP, RECURSE, SPIN, TRAP } from './counting-program.ts'
import { MOVED, openStore, run, started } from './store-lab.ts'

const [SLICES, ANNOUNCED, EMPTY, CONFIRMS] = [5, 6, 7, 0x80]

interface Lab {
  readonly owner: DurableWorkload
  readonly keeper: DurableStore
  /** The first bytes of the records that the keeper was sent since the program has first waited. */
  readonly kinds: number[]
  /** Changes a record on its way to the keeper, or drops it. */
  pass: (record: LogRecord) => LogRecord | undefined
  takeOver(epoch?: number): Promise<DurableWorkload>
}

async function labOf(waitMs = Number.POSITIVE_INFINITY, stopTimeoutMs = 1e9): Promise<Lab> {
  const [store, keeper] = await Promise.all([openStore(undefined, { stopTimeoutMs }), openStore(undefined, { stopTimeoutMs })])
  onTestFinished(async () => void (await Promise.all([store.close(), keeper.close()])))
  const owner = await run(store, counting({ waitMs }))
  const disk = keeper.disk('w')
  const takeOver = async (epoch = 2): Promise<DurableWorkload> => {
    await owner.release(MOVED)
    return started(keeper.recover('w', epoch))
  }
  const lab: Lab = { owner, keeper, kinds: [], pass: (record) => record, takeOver }
  const append = (records: readonly LogRecord[]): Promise<void> => {
    lab.kinds.push(...records.map(({ data }) => data[0] ?? 0))
    return disk.append(records.flatMap((record) => lab.pass(record) ?? []))
  }
  await owner.addDisk('b', { ...disk, append }, { content: undefined })
  // The first slice is gathered, so the program is known to wait only after this answer.
  await ask(owner, 'first', COUNT)
  await owner.checkpoint()
  await owner.stats()
  lab.kinds.length = 0
  return lab
}

test('an answer outlives its owner before its check is in the log, and the next owner adds the check', async () => {
  const { owner, kinds, keeper, takeOver } = await labOf()
  expect([await ask(owner, 'a', COUNT), await ask(owner, 'b', COUNT)]).toEqual([2, 3])
  expect(kinds).toEqual([ANNOUNCED, ANNOUNCED | CONFIRMS])
  const digest = await owner.digest()
  const second = await takeOver()
  expect([await second.digest(), await ask(second, 'b', COUNT)]).toEqual([digest, 3])
  await second.release(MOVED)
  expect(await (await started(keeper.recover('w', 3))).digest()).toBe(digest)
})

test.each([
  { which: 'repeated', sequence: 2 },
  { which: 'stale', sequence: 1 },
])('a $which request is not carried out, in the middle of the log or at its end', async ({ sequence }) => {
  const { owner, kinds, takeOver } = await labOf()
  for (const client of ['a', 'b']) {
    await ask(owner, client, COUNT, 2)
    await ask(owner, client, COUNT, sequence).catch(() => undefined)
    await owner.stats()
  }
  expect(kinds).toEqual([ANNOUNCED, ANNOUNCED | CONFIRMS, ANNOUNCED, ANNOUNCED | CONFIRMS])
  expect(await ask(await takeOver(), 'c', COUNT)).toBe(4)
})

const FAILURES = [
  { how: 'traps', what: TRAP },
  { how: 'never ends', what: SPIN },
  { how: 'runs out of stack', what: RECURSE },
]

test.each(shareOf('announced failures', FAILURES, 1))(
  'a slice that $how is left out if its owner dies before it is known',
  async ({ what }) => {
    const lab = await labOf(undefined, 1000)
    const { owner, kinds } = lab
    await ask(owner, 'a', COUNT)
    await owner.stats()
    const before = kinds.length
    let passed = 0
    lab.pass = (record) => (passed++ === 0 ? record : undefined)
    await expect(ask(owner, 'b', what)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED' })
    expect((kinds[before] ?? 0) & ~CONFIRMS).toBe(ANNOUNCED)
    const second = await lab.takeOver()
    expect([await ask(second, 'a', COUNT), await ask(second, 'c', COUNT)]).toEqual([2, 3])
    await second.release(MOVED)
    expect(await ask(await started(lab.keeper.recover('w', 3)), 'd', COUNT)).toBe(4)
  },
)

test('a trap takes back only its own slice', async () => {
  const { owner, takeOver } = await labOf()
  await ask(owner, 'a', COUNT)
  await expect(ask(owner, 'b', TRAP)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED' })
  const second = await takeOver()
  await second.revive()
  await expect(ask(second, 'b', TRAP)).rejects.toThrow('not shown again')
  expect([await ask(second, 'a', COUNT), await ask(second, 'c', COUNT)]).toEqual([2, 3])
})

test.each([
  { how: 'grows the memory', what: GROW, stopTimeoutMs: undefined },
  { how: 'takes long', what: LOOP, stopTimeoutMs: 5000 },
])('the answer of a slice that $how waits for its check', async ({ what, stopTimeoutMs }) => {
  const { owner, kinds } = await labOf(undefined, stopTimeoutMs)
  await ask(owner, 'a', what)
  expect(kinds).toEqual([ANNOUNCED, EMPTY | CONFIRMS])
})

test('no slice is announced while the worker has a command that may make a record', async () => {
  const { owner, kinds } = await labOf()
  const [first, second] = [owner.stats(), owner.stats()]
  await first
  await Promise.all([ask(owner, 'a', COUNT), second])
  expect(kinds).toEqual([SLICES])
})

test('a replay that differs from the check in the next record stops', async () => {
  const lab = await labOf()
  await ask(lab.owner, 'a', COUNT)
  lab.pass = (record) => ({ ...record, data: record.data.map((byte, at) => (at === 1 ? byte ^ 1 : byte)) })
  await ask(lab.owner, 'b', COUNT)
  await expect(lab.takeOver()).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DIVERGED' })
})

test.each(shareOf('void slices', ['its log', 'a checkpoint'], 1))(
  'a slice is void if a timer of the program comes first, and its request is carried out once, as %s shows',
  async (kept) => {
    const { owner, kinds, takeOver } = await labOf(1000)
    await ask(owner, 'a', COUNT)
    const before = kinds.length
    const answer = ask(owner, 'b', COUNT)
    // The worker gets the request only after this turn of the event loop.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1300)
    expect(await answer).toBe(3)
    expect([(kinds[before] ?? 0) & ~CONFIRMS, kinds[before + 1]]).toEqual([ANNOUNCED, SLICES])
    if (kept === 'a checkpoint') await owner.checkpoint()
    expect(await ask(owner, 'c', COUNT)).toBe(4)
    expect(await ask(await takeOver(), 'd', COUNT)).toBe(5)
  },
)

test('a keeper to which the workload moves right after an answer still has it in its log', async () => {
  const { owner, keeper, kinds } = await labOf()
  const target = keeper.target({ isKeeper: true })
  const exported = async function* (): AsyncGenerator<StateChunk> {
    const stop = new AbortController()
    const steering = { bytesPerSecond: 1e9, downtimeMs: 100, throttleRatio: 0 }
    for await (const chunk of owner.export({ steering, stop: stop.signal, signal: new AbortController().signal })) {
      yield chunk
      if (chunk.kind !== 'round') continue
      await owner.stats()
      await ask(owner, 'a', COUNT)
      stop.abort()
    }
  }
  await target.prepare(await owner.describe())
  await target.import(exported())
  expect(kinds).toEqual([ANNOUNCED, EMPTY | CONFIRMS])
  const arrived = await target.start(MOVED)
  await ask(arrived, 'b', COUNT)
  await arrived.release(MOVED)
  expect(await ask(await started(keeper.recover('w', 3)), 'c', COUNT)).toBe(4)
})
