import { silentLogger } from '@dwcp/interface'
import type { DurableWorkload } from '@dwcp/wasm/durable'
import { expect, onTestFinished, test, vi } from 'vitest'
import { FAIL_TO_LEAVE, holding } from './holding-program.ts'
import { MOVED, openStore, reached, run, started } from './store-lab.ts'

const PATIENCE = { timeout: 30_000, interval: 10 }
const CLASS = holding({ source: 'a' })

/** Sends the first request of a client, whose name says what the program does. */
async function ask(workload: DurableWorkload, client: string, onHeld?: () => void): Promise<number | undefined> {
  return (await workload.request({ client, sequence: 1, payload: Buffer.from(client) }, onHeld && { onHeld }))[0]
}

/** Resolves when the program holds the request. */
function held(workload: DurableWorkload, client: string): Promise<{ readonly answer: Promise<unknown> }> {
  return new Promise((resolve) => {
    const answer = ask(workload, client, () => resolve({ answer })).catch((error: unknown) => error)
  })
}

test('a held request outlasts a trap and a crash, and its answer waits for the disks', async () => {
  await using store = await openStore()
  const first = await run(store, holding())
  const before = await held(first, 'hold 1')
  const together = await Promise.allSettled(['hold 2', 'release 1', 'boom', 'count 1'].map((client) => ask(first, client)))
  expect(together.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected', 'rejected'])
  await first.revive()
  await first.release(MOVED)
  expect(await before.answer).toMatchObject({ code: 'ERR_WORKLOAD_MOVED' })

  const second = await started(store.recover('w', 1))
  const { answer } = await held(second, 'hold 1')
  second.holdAnswers(true)
  const releasing = ask(second, 'release 2')
  await vi.waitUntil(async () => (await second.stats()).requestsWaiting === 0, PATIENCE)
  expect(await Promise.race([answer, second.stats().then(() => 'waits')])).toBe('waits')
  second.holdAnswers(false)
  expect([await answer, await releasing]).toEqual([1, 1])
})

test('a class fails only the call that traps, and goes on by itself three times a minute', async () => {
  const traps: unknown[] = []
  await using store = await openStore(undefined, { logger: { ...silentLogger, error: (fields) => traps.push(fields) } })
  const workload = await run(store, CLASS)
  const { answer } = await held(workload, 'hold')
  const together = await Promise.all(['count 1', 'boom 1', 'count 2'].map((client) => ask(workload, client).catch(String)))
  expect(together).toEqual([2, expect.stringMatching(/: boom$/), 3])

  // Without the note, the timer would use up all revivals.
  await ask(workload, 'timer')
  await vi.waitUntil(() => traps.length === 2, PATIENCE)
  expect(await ask(workload, 'count 3')).toBe(4)
  await expect(ask(workload, 'boom 2')).rejects.toThrow('boom')
  expect([await ask(workload, 'count 4'), traps.length]).toEqual([5, 3])

  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  await expect(ask(workload, 'boom 3')).rejects.toThrow('boom')
  await expect(ask(workload, 'count 5')).rejects.toThrow('not carried out, since the program keeps failing')
  await vi.advanceTimersByTimeAsync(60_000)
  await reached(workload, 'running')
  expect([await ask(workload, 'release'), await answer]).toEqual([5, 5])
})

test('a slice of a class that does not end fails only the call that it works on', async () => {
  await using store = await openStore(undefined, { stopTimeoutMs: 1000 })
  const workload = await run(store, CLASS)
  const together = await Promise.all(['count 1', 'spin', 'count 2'].map((client) => ask(workload, client).catch(String)))
  expect(together).toEqual([1, expect.stringContaining('stopTimeoutMs'), 2])
})

test('an upgrade holds calls back until no work is under way, and answers held requests with zero bytes', async () => {
  await using store = await openStore()
  const workload = await run(store, CLASS)
  const { answer } = await held(workload, 'hold')
  await ask(workload, 'work')
  const upgrading = workload.upgrade(holding({ source: 'b' }))
  const counts: Promise<unknown>[] = []
  // The node's own requests overtake a call that is held back.
  const isOvertaken = async (): Promise<boolean> => {
    counts.push(ask(workload, `count ${counts.length}`))
    const [count = 0] = await workload.request({ client: `node ${counts.length}`, sequence: 1, payload: Buffer.from('!look') })
    return count <= counts.length
  }
  await vi.waitUntil(isOvertaken, PATIENCE)
  await ask(workload, '!result')
  await upgrading
  expect([await answer, await Promise.all(counts)]).toEqual([undefined, counts.map((_, at) => at + 2)])
})

test('an upgrade that fails says why, and held requests stay held', async () => {
  await using store = await openStore(undefined, { stopTimeoutMs: 1000 })
  const workload = await run(store, holding({ source: 'a', leave: FAIL_TO_LEAVE }))
  const { answer } = await held(workload, 'hold')
  await ask(workload, 'work')
  await expect(workload.upgrade(CLASS)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_BUSY', details: { busy: 1 } })
  await ask(workload, '!result')
  await expect(workload.upgrade(CLASS)).rejects.toThrow('the upgrade has failed: boom')
  expect([await ask(workload, 'release'), await answer]).toEqual([1, 1])
})

test('leave has a time limit of its own', async () => {
  await using store = await openStore(undefined, { stopTimeoutMs: 600_000, upgradeTimeoutMs: 200 })
  const workload = await run(store, holding({ leave: [0x03, 0x40, 0x0c, 0, 0x0b] }))
  await expect(workload.upgrade(CLASS)).rejects.toThrow('within 200 ms (upgradeTimeoutMs)')
  expect(await ask(workload, 'count')).toBe(1)
})
