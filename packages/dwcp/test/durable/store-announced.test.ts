// Earlier versions wrote the record of a request before its slice had run, so their logs can end with a slice whose outcome they lack.

import type { LogRecord } from '@dwcp/migration/durable'
import { shareOf } from '@dwcp/sim'
import type { DurableStore, DurableWorkload } from '@dwcp/wasm/durable'
import { expect, onTestFinished, test } from 'vitest'
import { ask, COUNT, counting, RECURSE, SPIN, TRAP } from './counting-program.ts'
import { MOVED, openStore, run, started } from './store-lab.ts'

const SLICES = 5
const ANNOUNCED = 6
const EMPTY = 7
const CONFIRMS = 0x80
const CHECK_BYTES = 4

interface Lab {
  readonly owner: DurableWorkload
  readonly keeper: DurableStore
  /** The records that the keeper was not given. The program had answered `first` and was idle before them. */
  readonly held: LogRecord[]
  /** Ends the keeper's log with these records, and lets it take over. */
  takeOver(...records: readonly Uint8Array[]): Promise<DurableWorkload>
}

async function labOf(stopTimeoutMs = 1e9): Promise<Lab> {
  const [store, keeper] = await Promise.all([openStore(), openStore(undefined, { stopTimeoutMs })])
  onTestFinished(async () => void (await Promise.all([store.close(), keeper.close()])))
  const owner = await run(store, counting({ waitMs: Number.POSITIVE_INFINITY }))
  const disk = keeper.disk('w')
  const held: LogRecord[] = []
  let last = { index: 0, term: 1 }
  let append = async (records: readonly LogRecord[]): Promise<void> => {
    last = records.at(-1) ?? last
    await disk.append(records)
  }
  await owner.addDisk('b', { ...disk, append: (records) => append(records) }, { content: undefined })
  await ask(owner, 'first', COUNT, 2)
  append = async (records) => void held.push(...records)
  const takeOver = async (...records: readonly Uint8Array[]): Promise<DurableWorkload> => {
    await owner.release(MOVED)
    await disk.append(records.map((data, at) => ({ index: last.index + 1 + at, term: last.term, data })))
    return started(keeper.recover('w', 2))
  }
  return { owner, keeper, held, takeOver }
}

/** Returns the announced slice of one request, one tick after the slice before and with a budget of 1. */
function announced(client: string, what: number, sequence = 1): Uint8Array {
  return Uint8Array.of(ANNOUNCED, 1, 5, client.length, ...Buffer.from(client), sequence, what, ...new Uint8Array(what))
}

/** Splits the record of one slice into an announced slice and its check. */
function split(record: LogRecord | undefined): { readonly slice: Uint8Array; readonly check: Uint8Array } {
  const data = record?.data ?? new Uint8Array(0)
  return { slice: data.slice(0, -CHECK_BYTES).with(0, ANNOUNCED), check: data.slice(-CHECK_BYTES) }
}

test('a replay that differs in the last answer before a crash stops, even if the request found the program idle', async () => {
  const { owner, held, takeOver } = await labOf()
  await owner.stats()
  await ask(owner, 'a', COUNT)
  const records = held.map(({ data }) => data)
  const renamed = records.map((data) => data.with(data.lastIndexOf('a'.charCodeAt(0), -CHECK_BYTES), 'b'.charCodeAt(0)))
  await expect(takeOver(...renamed)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DIVERGED' })
  expect(records.map(([kind]) => kind)).toEqual([SLICES])
})

test('an announced slice at the end of a log is run, and the next owner adds its check', async () => {
  const { owner, keeper, held, takeOver } = await labOf()
  await ask(owner, 'a', COUNT)
  const digest = await owner.digest()
  const second = await takeOver(split(held[0]).slice)
  expect([await second.digest(), await ask(second, 'a', COUNT)]).toEqual([digest, 2])
  await second.release(MOVED)
  expect(await (await started(keeper.recover('w', 3))).digest()).toBe(digest)
})

test.each([0, 1])('an announced slice must arrive at the check in the next record, of which %i bits are wrong', async (wrong) => {
  const { owner, held, takeOver } = await labOf()
  await ask(owner, 'a', COUNT)
  const { check, slice } = split(held[0])
  const outcome = await takeOver(slice, Uint8Array.of(EMPTY | CONFIRMS, ...check.with(0, (check[0] ?? 0) ^ wrong))).then(
    (second) => ask(second, 'b', COUNT),
    (error: { readonly code: string }) => error.code,
  )
  expect(outcome).toBe(wrong === 0 ? 3 : 'ERR_WORKLOAD_DIVERGED')
})

test.each([
  { which: 'is new, at the end of the log', records: [announced('a', COUNT)], next: 3 },
  { which: 'is not confirmed', records: [announced('a', COUNT), Uint8Array.of(EMPTY)], next: 2 },
  { which: 'is repeated', records: [announced('first', COUNT, 2)], next: 2 },
  { which: 'is stale', records: [announced('first', COUNT, 1)], next: 2 },
])('after an announced request that $which, the next one is number $next', async ({ records, next }) => {
  const { takeOver } = await labOf()
  expect(await ask(await takeOver(...records), 'c', COUNT)).toBe(next)
})

const FAILURES = [
  { how: 'traps', what: TRAP },
  { how: 'never ends', what: SPIN },
  { how: 'runs out of stack', what: RECURSE },
]

test.each(shareOf('announced failures', FAILURES, 1))('an announced slice that $how is left out', async ({ what }) => {
  const { keeper, takeOver } = await labOf(1000)
  const second = await takeOver(announced('b', what))
  expect(await ask(second, 'c', COUNT)).toBe(2)
  await second.release(MOVED)
  expect(await ask(await started(keeper.recover('w', 3)), 'd', COUNT)).toBe(3)
})
