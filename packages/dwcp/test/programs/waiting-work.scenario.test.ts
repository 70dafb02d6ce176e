// No amount of waiting work blocks a class for good, neither its calls nor its upgrade.
import { setMaxListeners } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { buildProgram } from '@dwcp/program'
import { decodeFeedEvents, encodeFeedRead } from '@dwcp/program/internal/wire'
import { describe, expect, test, vi } from 'vitest'
import type { NodeOptions, Remote } from '../../src/index.ts'
import { ShardRouter } from '../../src/programs/calls/shard-router.ts'
import { openStage } from '../client/stage.ts'
import type Worker from './worker.ts'

const module = await buildProgram(join(import.meta.dirname, 'worker.ts'), { maxSteps: 2_000_000 })
const WAIT = { timeout: 60_000 }
const LONG = { timeout: 180_000 }
/** A program holds four times `maxClients` requests, and the node's request for effects may be one of them. */
const MAX_CLIENTS = 8
const MAX_HELD = 32

const codeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => 'done',
    (error) => error.code,
  )

async function start(options: Partial<NodeOptions> = {}) {
  const node = await openStage().node('a', options)
  await node.run(module, { id: 'w', durable: true })
  return { node, worker: node.program<Worker>('w', { timeoutMs: 120_000 }) }
}

describe('while no more requests can wait', LONG, () => {
  /** Begins calls until one is refused. */
  async function fill(worker: Remote<Worker>, begin: () => Promise<unknown>): Promise<Promise<unknown>[]> {
    const calls: Promise<unknown>[] = []
    while (calls.length <= MAX_HELD) {
      calls.push(codeOf(begin()))
      await worker.ping()
    }
    expect(await calls.at(-1)).toBe('ERR_PROGRAM_BAD_REQUEST')
    return calls
  }

  test('what returns at once is carried out, and what was refused has not begun', async () => {
    const { node, worker } = await start({ wasm: { maxClients: MAX_CLIENTS } })
    const ways = [
      [() => worker.wait(), () => worker.release()],
      [() => worker.fetch('/wait'), async () => (await worker.fetch('/release')).json()],
    ] as const
    for (const [wait, release] of ways) {
      const calls = await fill(worker, wait)
      expect([await worker.pingAsync(), await node.program<Worker>('w', 'other').ping()]).toEqual(['pong', 'pong'])
      const released = await release()
      expect((await Promise.all(calls)).filter((code) => code === 'done')).toHaveLength(Number(released))
    }
    const calls = await fill(worker, () => worker.wait())
    expect(await codeOf(worker.releaseLater())).toBe('ERR_PROGRAM_INTERRUPTED')
    expect(await calls[0]).toBe('done')
  })

  test('readers that ask alone, as those of former versions do, make room for a call, and miss no event', async () => {
    const { node, worker } = await start({ wasm: { maxClients: MAX_CLIENTS } })
    async function readAlone(): Promise<unknown> {
      for (;;) {
        const { payload } = await node.request('w', encodeFeedRead({ feed: 'news', from: 0 }), { timeoutMs: 120_000 })
        const events = await Promise.resolve(payload)
          .then(decodeFeedEvents)
          .catch((error) => (error.details.isFull ? sleep(20) : Promise.reject(error)))
        if (events?.events.length) return events.events[0]
      }
    }
    const readers: Promise<unknown>[] = []
    while (readers.length <= MAX_HELD + 1) {
      readers.push(readAlone())
      for (let turn = 0; turn < 3; turn++) await worker.ping()
    }
    await worker.sleep(1)
    await worker.tell('news')
    expect(new Set(await Promise.all(readers))).toEqual(new Set(['news']))
  })
})

test('the readers of many feeds hold one request, and get each event once through an upgrade', LONG, async () => {
  const { node, worker } = await start({ wasm: { maxClients: MAX_CLIENTS } })
  const rooms = Array.from({ length: 4 * MAX_HELD }, (_, index) => node.program<Worker>('w', `room ${index}`))
  const stop = new AbortController()
  setMaxListeners(rooms.length, stop.signal)
  const got = rooms.map((): string[] => [])
  const loops = rooms.map(async (room, index) => {
    for await (const { event } of room.news.entries({ signal: stop.signal })) got[index]?.push(event)
  })
  /** The largest event fills an answer, so that the others have to follow in further ones. */
  const textOf = (round: number, index: number): string => `${round} ${index}`.padEnd(index < 3 ? 200_000 : 0)
  async function tellAll(round: number): Promise<void> {
    await Promise.all(rooms.map((room, index) => room.tell(textOf(round, index))))
    await expect.poll(() => got.filter((events) => events.length > round).length, WAIT).toBe(rooms.length)
  }
  await tellAll(0)

  // Readers with requests of their own would have no room now, and would ask again and again.
  const calls: Promise<void>[] = []
  while (calls.length < MAX_HELD - 4) calls.push(worker.wait())
  const request = vi.spyOn(ShardRouter.prototype, 'send')
  await worker.ping()
  await sleep(500)
  expect(request.mock.calls.length).toBeLessThan(10)
  request.mockRestore()
  await tellAll(1)
  expect(await worker.release()).toBe(calls.length)
  await Promise.all(calls)

  await node.upgrade('w', module)
  await tellAll(2)
  stop.abort()
  await Promise.allSettled(loops)
  expect(got).toEqual(rooms.map((_, index) => [0, 1, 2].map((round) => textOf(round, index))))
})

describe('an upgrade', LONG, () => {
  const wasm = { stopTimeoutMs: 2500 }

  test.each(['startLoops', 'startInterval', 'startTimeouts', 'startSchedule'] as const)(
    'after %s succeeds, and each job that was taken is sent with one key',
    async (method) => {
      const keys = new Map<number, Set<string>>()
      async function send(this: { idempotencyKey: string }, job: number): Promise<void> {
        keys.set(job, (keys.get(job) ?? new Set<string>()).add(this.idempotencyKey))
        await sleep(40)
      }
      const { node, worker } = await start({ wasm, effects: { send } })
      await worker[method]()
      await expect.poll(() => keys.size, WAIT).toBeGreaterThan(10)
      // A host that is overloaded may not finish the effects in time.
      await expect.poll(() => codeOf(node.upgrade('w', module)), WAIT).toBe('done')
      const jobs = Array.from({ length: await worker.taken() }, (_, at) => at + 1)
      await expect.poll(() => jobs.filter((job) => keys.get(job)?.size !== 1), WAIT).toEqual([])
      expect(new Set(jobs.flatMap((job) => [...(keys.get(job) ?? [])])).size).toBe(jobs.length)
    },
  )

  test('ends calls that wait for another call, and work that the class calls interruptible', async () => {
    const { node, worker } = await start({ wasm, effects: { hang: () => new Promise(() => {}) } })
    const calls = [worker.wait(), worker.wait(), worker.poll()].map(codeOf)
    await worker.listen()
    expect((await node.upgrade('w', module)).upgrade).toMatchObject({
      endedCalls: [
        { method: 'wait', count: 2 },
        { method: 'poll', count: 1 },
      ],
      unawaitedEffects: [{ method: 'listen', count: 1 }],
    })
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['ERR_PROGRAM_INTERRUPTED']))
  })

  test('names other work that does not end, and then everything goes on', async () => {
    const { node, worker } = await start({ wasm, effects: { hang: () => new Promise(() => {}), send: () => sleep(10) } })
    const waiting = codeOf(worker.wait())
    void codeOf(worker.sleep(1e9))
    await Promise.all([worker.hang(), worker.startLoops()])
    const message = expect.stringMatching(/static interruptible = \['sleep', 'hang'/)
    await expect(node.upgrade('w', module)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_BUSY', message })
    const taken = await worker.taken()
    await expect.poll(() => worker.taken(), WAIT).toBeGreaterThan(taken + 10)
    expect([await worker.release(), await waiting]).toEqual([1, 'done'])
  })
})

test('schedules of named objects in shards outlast a move, an upgrade, a restart and a trap, and run once', LONG, async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b', { join: [a.address] })
  await a.run(module, { id: 'w', durable: true, shards: 2 })
  const names = ['ann', 'bob', 'cem', 'dan']
  const client = await stage.client([a])
  const each = <Result>(call: (worker: Remote<Worker>, name: string) => Promise<Result>): Promise<Result[]> =>
    Promise.all(names.map((name) => call(client.program<Worker>('w', name, { timeoutMs: 120_000 }), name)))
  await each((worker, name) => worker.ring(name, 1e9))
  await a.migrate('w~1', b.address)
  expect((await a.upgrade('w', module)).upgrade).toMatchObject({ objects: 6, keptSchedules: [{ method: '_ring', count: 4 }] })
  await b.close()
  await stage.node('b', { join: [a.address] })
  expect(await each((worker) => worker.bells())).toEqual(names.map((name) => ({ rung: [], coming: [name] })))
  await client.program<Worker>('w', 'ann').ring('endless', 0)
  await each((worker) => worker.hurry())
  await expect.poll(() => each((worker) => worker.bells()), WAIT).toEqual(names.map((name) => ({ rung: [name], coming: [] })))
})
