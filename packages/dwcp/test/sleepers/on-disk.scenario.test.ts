import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { decodeFeedEvents, decodeResult, encodeCall, encodeEnv, encodeFeedRead } from '@dwcp/program/internal/wire'
import { IS_WHOLE } from '@dwcp/sim'
import type { DurableStore, DurableWorkload } from '@dwcp/wasm/durable'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import { MOVED, newDirectory, openStore, run, started } from '../durable/store-lab.ts'
import { buildRoom, buildVersion, CROWD, SHARED_HEAP } from './builds.ts'
import type Room from './room.ts'

const [first, second, shared] = await Promise.all([buildRoom(), buildVersion(2), buildRoom(SHARED_HEAP)])
const UNBOUNDED = ['static sleeps', 'static isUnbounded = true\n  static sleeps'] as const
let sequence = 0
const ask = async (workload: DurableWorkload, payload: Uint8Array): Promise<unknown> =>
  decodeResult(await workload.request({ client: `c${++sequence}`, sequence, payload }))
const call = (workload: DurableWorkload, object: string, method: string, ...args: unknown[]): Promise<unknown> =>
  ask(workload, encodeCall({ object, method, args }))

async function runRooms(store: DurableStore, module = first): Promise<DurableWorkload> {
  const workload = await run(store, module, { replayMs: 1e9 })
  await expect(call(workload, 'ann', 'list')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_BUSY' })
  await ask(workload, encodeEnv({}))
  return workload
}

test('a keeper follows an upgrade by its changes alone, and its replay arrives at the same bytes', async () => {
  const folder = newDirectory()
  await using a = await openStore()
  await using b = await openStore(folder)
  const owner = await runRooms(a)
  const sentBytes: number[] = []
  const checkpoint = async (bytes: AsyncIterable<Uint8Array>): Promise<void> => {
    const whole = await buffer(bytes)
    sentBytes.push(whole.length)
    await b.disk('w').checkpoint(Readable.from([whole]))
  }
  await owner.addDisk('b', { ...b.disk('w'), checkpoint }, { content: undefined })
  // It is larger than the cache, so a part of it is read from the files.
  for (const name of ['big', 'bigger']) await call(owner, name, 'fill', 8 << 20)
  await Promise.all(CROWD.map((name) => call(owner, name, 'add', name)))
  await owner.checkpoint()
  await call(owner, 'ann', 'add', 'tea')
  for (const name of ['big', 'bigger']) void call(owner, name, 'waitForDoor').catch(() => undefined)
  await owner.checkpoint()
  sentBytes.length = 0
  await owner.upgrade(second)
  expect(Math.max(...sentBytes)).toBeLessThan(5 << 20)
  await expect.poll(() => call(owner, CROWD.at(-1) ?? '', 'list')).toEqual([CROWD.at(-1), 'v2'])
  await Promise.all(CROWD.map((name) => call(owner, name, 'counts')))
  await expect(call(owner, 'ann', 'spin')).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })

  const shipping = owner.handOver()
  await shipping.stop()
  const digest = await owner.digest()
  await shipping.safe()
  await owner.release(MOVED)

  const next = await b.recover('w', 2)
  expect([next.program, next.durableStats().replayedRecords > 0, await next.digest()]).toEqual([owner.program, true, digest])
  await next.start()
  expect([await call(next, 'ann', 'list'), await call(next, 'big', 'version')]).toEqual([['tea', 'v2'], 1])
  await next.upgrade(first)
  await next.close()
  expect(readdirSync(folder).filter((name) => name !== 'wal')).toHaveLength(2)
  expect(await call(await started(b.recover('w', 3)), 'crowd-0', 'list')).toEqual(['crowd-0', 'v2'])
})

test.each(['call', 'copy'])('a bit that flips in the image after it was verified reaches no %s', async (reader) => {
  const folder = newDirectory()
  await using store = await openStore(folder)
  const former = await runRooms(store)
  for (const name of ['ann', ...CROWD]) await call(former, name, 'fill', name === 'crowd-20' ? 40_000 : 1)
  for (let round = 0; round < 2; round++) await former.checkpoint()
  await former.close()
  const workload = await started(store.recover('w', 2))
  const path = join(folder, String(readdirSync(folder).find((name) => name.endsWith('.image'))))
  const image = readFileSync(path)
  // The index of the names has it too, but only in its record is it followed by 40,000 bytes without another name.
  const at = image.toString('latin1').search(/crowd-20(?!.{0,40000}crowd-)/s)
  expect(at).toBeGreaterThan(0)
  writeFileSync(path, image.fill(Number(image[at + 20_000]) ^ 1, at + 20_000, at + 20_001), { flag: 'r+' })
  await expect(reader === 'call' ? call(workload, 'crowd-20', 'list') : workload.digest()).rejects.toThrow(/damaged|cannot be/)
  expect(await workload.finished).toMatchObject({ kind: 'failed', error: { cause: { code: 'ERR_WORKLOAD_DAMAGED' } } })
})

test('a backup and a hand-over have the sleepers, and only the backup gives its feeds new positions', async () => {
  await using a = await openStore()
  await using b = await openStore()
  const source = await runRooms(a)
  await call(source, 'ann', 'add', 'tea')
  const copies: DurableWorkload[] = []
  await source.copy(async (bytes) => void copies.push(await b.restore(bytes, { id: 'restored', epoch: 1 })))
  const shipping = source.handOver()
  await shipping.send(async (bytes) => void copies.push(await b.restore(bytes, { id: 'w', epoch: 1, life: 'the same' })))
  await Promise.all([call(source, 'ann', 'add', 'jam'), call(source, 'bob', 'counts')])
  await shipping.stop()
  const [restored, handedOver] = copies as [DurableWorkload, DurableWorkload]
  const receiving = handedOver.handOver()
  await receiving.replay(shipping.take())
  expect(await handedOver.digest()).toBe(await source.digest())
  await receiving.resume()
  const oldestOf = async (copy: DurableWorkload): Promise<number> => {
    await copy.start()
    const payload = encodeFeedRead({ object: 'ann', feed: 'said', from: 'oldest' })
    return decodeFeedEvents(await copy.request({ client: 'reader', sequence: 1, payload })).from
  }
  expect([(await oldestOf(restored)) > 1e15, await oldestOf(handedOver)]).toEqual([true, 0])
  expect([await call(restored, 'ann', 'list'), await call(handedOver, 'ann', 'list')]).toEqual([['tea'], ['tea', 'jam']])
})

test.runIf(IS_WHOLE)('a timer that holds the thread too long is dropped when the shard is loaded again', { timeout: 180_000 }, async () => {
  await using store = await openStore(undefined, { stopTimeoutMs: 5000 })
  const workload = await run(store, await buildRoom(UNBOUNDED))
  await ask(workload, encodeEnv({}))
  await Promise.all([call(workload, 'ann', 'add', 'tea'), call(workload, 'bob', 'add', 'jam')])
  await expect(call(workload, 'ann', 'spin', 500)).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })
  await expect(call(workload, 'bob', 'spin')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED' })
  expect([await call(workload, 'ann', 'list'), await call(workload, 'bob', 'list')]).toEqual([['tea'], ['jam']])
})

test('a full shard refuses what would grow, reads and deletes, and has more room after an upgrade with a higher limit', async () => {
  let memoryBytes = 16 << 20
  await using store = await openStore(undefined, { limitsOf: () => ({ cpuMilli: 1000, memoryBytes }) })
  const workload = await runRooms(store)
  await call(workload, 'ann', 'add', 'tea')
  const outcomes: unknown[] = []
  for (const name of CROWD.slice(0, 12)) outcomes.push(await call(workload, name, 'fill', 1 << 20).catch(String))
  expect([outcomes[0], outcomes.at(-1)]).toEqual([undefined, expect.stringContaining('is full')])
  await expect(call(workload, 'ann', 'fill', 4 << 20)).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })
  expect([await call(workload, 'ann', 'list'), await call(workload, 'crowd-0', 'close')]).toEqual([['tea'], 0])
  expect(await call(workload, 'new', 'add', 'jam')).toBe(1)
  memoryBytes = 64 << 20
  await workload.upgrade(second)
  await call(workload, 'ann', 'fill', 4 << 20)
  expect((await workload.stats()).memoryBytes).toBeLessThanOrEqual(memoryBytes)
})

test('objects take no more room after an upgrade, so a full shard still reads and what is deleted makes room', async () => {
  await using store = await openStore(undefined, { limitsOf: () => ({ cpuMilli: 1000, memoryBytes: 20 << 20 }) })
  const workload = await runRooms(store, await buildRoom(UNBOUNDED))
  const names: string[] = []
  for (const name of CROWD) if ((await call(workload, name, 'fill', 512 << 10).catch(String)) === undefined) names.push(name)
  await workload.checkpoint()
  expect((await workload.stats()).shard).toEqual({ isFull: true, notUpgraded: 0, paused: 0 })
  for (const name of names.splice(0, 2)) await call(workload, name, 'close')
  await workload.upgrade(await buildVersion(2, UNBOUNDED))
  for (const name of names) expect(await call(workload, name, 'list')).toEqual(['v2'])
  for (const name of names.splice(0, 2)) await call(workload, name, 'close')
  expect([await call(workload, 'new', 'add', 'jam'), (await workload.stats()).shard?.isFull]).toEqual([1, false])
})

test('on nodes, sleepers come from a shared heap, move, restart, call each other, are listed, tried and reverted', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b')
  await a.run(shared, { id: 'rooms', durable: true })
  const client = await stage.client([a, b])
  const room = (name: string) => client.program<Room>('rooms', name)
  await room('ann').add('tea')
  const reader = room('bob').said.entries({ from: 0 })[Symbol.asyncIterator]()
  const next = reader.next()
  await a.upgrade('rooms', first)
  await Promise.all([room('cem').keepFunction(true), room('cem').counts()])
  const waiting = room('ann').waitForDoor()
  await room('ann').list()
  await a.migrate('rooms', b.address)
  await room('ann').knock('open')
  expect([await waiting, await room('ann').addTo('rooms', 'bob', 'jam'), (await next).value.event]).toEqual(['open', 1, 'jam'])
  await reader.return?.()

  const tried = await b.operations.call('upgrade', { workload: 'rooms', module: Buffer.from(second).toString('base64'), dryRun: true })
  expect(JSON.stringify(tried)).toContain('cannot be carried')
  expect(await room('ann').version()).toBe(1)
  await b.env.setSecrets('rooms', { CURRENCY: 'leaked' })
  await b.upgrade('rooms', second)
  await b.env.setSecrets('rooms', { CURRENCY: 'replaced' })
  await b.close()
  const again = await stage.node('b', { listen: b.address })
  expect([await room('ann').list(), await room('cem').version(), await room('cem').counts()]).toEqual([['tea', 'v2'], 1, [2, 2]])
  const stuck = { name: 'cem', shard: 'rooms', notUpgraded: expect.stringContaining('this.peer of the object "cem" is a function') }
  expect(await again.operations.call('objects', { workload: 'rooms', notUpgraded: true })).toMatchObject({ objects: [stuck], count: 1 })
  expect(await again.operations.call('objects', { workload: 'rooms', after: 'ann' })).toMatchObject({ objects: [{ name: 'bob' }, stuck] })
  const problem = { kind: 'objects', workload: 'rooms', message: expect.stringContaining('have kept their former code') }
  await expect.poll(() => again.operations.call('status')).toMatchObject({ problems: [problem] })
  const secrets = new Set<unknown>()
  let isReverted = false
  const reverting = again.operations.call('revert', { workload: 'rooms' }).finally(() => (isReverted = true))
  while (!isReverted)
    secrets.add(
      await room('ann')
        .currency()
        .catch(() => 'replaced'),
    )
  await reverting
  expect([...secrets.add(await room('bob').currency())]).toEqual(['replaced'])
  expect([await room('ann').list(), await room('ann').addTo('rooms', 'bob', 'more')]).toEqual([['tea'], 2])
  expect((await client.programs.bounds({ workload: 'rooms', object: 'bob' }, 'said')).oldest).toBeGreaterThan(1e15)
})
