// DWCP_FULL_SHARD_STEPS is the number of random steps at the limit. DWCP_SEED draws the same steps again.
import { randomBytes } from 'node:crypto'
import { decodePiece, decodeResult, encodeBodyRead, encodeCall, encodeEnv, encodeHttpRequest, streamOf } from '@dwcp/program/internal/wire'
import { IS_WHOLE, SeededRandom } from '@dwcp/sim'
import type { DurableWorkload } from '@dwcp/wasm/durable'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import { MOVED, openStore, run, started } from '../durable/store-lab.ts'
import type Files from './files.ts'
import { filesOf, fill, isTaken, module, wasm } from './full-shard.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? (IS_WHOLE ? Date.now() % 1_000_000 : 1))
const STEPS = Number(process.env['DWCP_FULL_SHARD_STEPS'] ?? (IS_WHOLE ? 5000 : 300))
const LONG = { timeout: 180_000 + 200 * STEPS }
const WAIT = { timeout: 60_000 }
const newSecret = (lengthBytes: number): string => randomBytes(lengthBytes).toString('base64')

test(`random steps at the limit lose nothing, and only writes are refused (DWCP_SEED=${SEED})`, LONG, async () => {
  const random = new SeededRandom(SEED)
  const stage = openStage()
  const options = { wasm, effects: { load: () => new Uint8Array(randomBytes(3000)) } }
  let node = await stage.node('a', options)
  await node.run(module, { id: 'files', durable: true })
  const model = await fill((name, lengthBytes) => filesOf(node, name).put(lengthBytes))
  let key: string | undefined
  const outcomes = { taken: 0, refused: 0 }
  for (let step = 0; step < STEPS; step++) {
    const name = random.pick([...model.keys()]) ?? ''
    const sizes = model.get(name) ?? []
    const files = filesOf(node, name)
    const write = async (call: Promise<unknown>, onTaken: () => unknown): Promise<void> => {
      const isDone = await isTaken(call)
      outcomes[isDone ? 'taken' : 'refused']++
      if (isDone) await onTaken()
    }
    const lengthBytes = random.pick([10, 600, 3000, 20_000, 200_000]) ?? 0
    const draw = random.below(100)
    if (draw < 40) await write(files.put(lengthBytes), () => sizes.push(lengthBytes))
    else if (draw < 46) await write(filesOf(node, `new-${step}`).put(lengthBytes), () => model.set(`new-${step}`, [lengthBytes]))
    else if (draw < 50) await write(files.download(), () => sizes.push(3000))
    else if (draw < 54)
      await write(files.putAfter(1, 3000), async () => {
        sizes.push(3000)
        await expect.poll(() => files.count(), WAIT).toBe(sizes.length)
      })
    else if (draw < 74) expect(await files.sizes(), `step ${step}`).toEqual(sizes)
    else if (draw < 87) expect(await files.key(), `step ${step}`).toBe(key)
    else if (draw < 89) expect(await files.text()).toHaveLength(900_000)
    else if (draw < 93) await files.dropLast().then(() => sizes.pop())
    else if (draw < 95 && model.size > 5) await files.remove().then(() => model.delete(name))
    else if (draw < 99) await node.env.setSecrets('files', { KEY: (key = newSecret(random.pick([20, 1300, 6000]) ?? 0)) })
    else {
      await node.close()
      node = await stage.node('a', options)
    }
  }
  await node.close()
  node = await stage.node('a', options)
  for (const [name, sizes] of model) expect([await filesOf(node, name).sizes(), await filesOf(node, name).key()]).toEqual([sizes, key])
  for (const name of model.keys()) await filesOf(node, name).remove()
  expect([await filesOf(node, 'last').put(200_000), outcomes.taken > 0, outcomes.refused > 0]).toEqual([1, true, true])
})

test(
  'timers, results, readers and responses of any size go on in a full shard, and results beyond their share wait for room',
  LONG,
  async () => {
    const loaded = Promise.withResolvers<void>()
    const node = await openStage().node('a', {
      wasm,
      effectTimeoutMs: LONG.timeout,
      effects: { load: () => loaded.promise.then(() => new Uint8Array(randomBytes(150_000))) },
    })
    await node.run(module, { id: 'files', durable: true })
    const ann = node.program<Files>('files', 'ann', { timeoutMs: LONG.timeout })
    const done: number[] = []
    const downloads = Array.from({ length: 6 }, () => ann.download().then((count) => done.push(count)))
    const model = await fill((name, lengthBytes) => filesOf(node, name).put(lengthBytes))

    const bob = filesOf(node, 'user-0')
    const count = await bob.count()
    await bob.putAfter(1, 100_000)
    await expect.poll(() => bob.count(), WAIT).toBe(count + 1)
    const reader = bob.said[Symbol.asyncIterator]()
    const events: unknown[] = []
    void reader.next().then(({ value }) => events.push(value))
    await expect.poll(() => bob.say('hi').then(() => events), WAIT).toEqual(['hi'])
    await reader.return?.()

    // The last one is larger than the whole shard, which only a stream that fits into the reserve can be.
    const paths = [
      '/whole/10',
      `/whole/${2 << 20}`,
      `/stream/${5 << 20}`,
      ...(IS_WHOLE ? [`/whole/${4 << 20}`, `/stream/${14 << 20}`] : []),
    ]
    for (const path of paths) {
      const body = new Uint8Array(await (await bob.fetch(path)).arrayBuffer())
      expect(Buffer.alloc(Number(path.split('/')[2]), count + 1).equals(body), path).toBe(true)
    }
    await expect(bob.fetch(`/write/${2 << 20}`)).rejects.toThrow('is full')
    expect([await bob.visited(), await bob.count(), await bob.search()]).toEqual([paths.length, count + 1, 500])

    loaded.resolve()
    await expect.poll(() => done.length, WAIT).toBeGreaterThanOrEqual(2)
    expect(await ann.count()).toBeLessThan(4)
    for (const name of model.keys()) await filesOf(node, name).remove()
    await Promise.all(downloads)
    expect(done).toEqual([1, 2, 3, 4, 5, 6])
  },
)

test('the log of a full shard is replayed to the same state', LONG, async () => {
  let sequence = 0
  let workload: DurableWorkload
  const send = (payload: Uint8Array): Promise<Uint8Array> => workload.request({ client: 'c', sequence: ++sequence, payload })
  const ask = async (payload: Uint8Array): Promise<unknown> => decodeResult(await send(payload))
  const call = (object: string, method: string, ...args: unknown[]): Promise<unknown> => ask(encodeCall({ object, method, args }))
  await using store = await openStore(undefined, wasm)
  await using keeper = await openStore(undefined, wasm)
  workload = await run(store, module, { replayMs: 1e9 })
  await ask(encodeEnv({}))
  await fill((name, lengthBytes) => call(name, 'put', lengthBytes))
  await workload.checkpoint()
  await workload.addDisk('b', keeper.disk('w'), { content: undefined })
  const value = newSecret(6000)
  await ask(encodeEnv({ secrets: { KEY: { value, setMs: 1 } } }))
  expect(await call('user-0', 'key')).toBe(value)

  // A checkpoint drops the pieces of a response that had no room, and they are made again unless the object has changed.
  const url = `http://files/whole/${2 << 20}`
  const get = encodeHttpRequest({ object: 'user-2', method: 'GET', url, headers: [], body: new Uint8Array(0), streams: true })
  const first = streamOf(await send(get)) ?? ''
  const second = streamOf(await send(get)) ?? ''
  const piece = async (stream: string, at: number) => decodePiece(await send(encodeBodyRead('user-2', stream, at << 18))).piece
  const wanted = Buffer.alloc(1 << 18, Number(await call('user-2', 'count')))
  await workload.checkpoint()
  expect(wanted.equals(await piece(first, 1))).toBe(true)
  await call('user-2', 'dropLast')
  expect([wanted.equals(await piece(first, 2)), await call('user-2', 'visited')]).toEqual([true, 2])
  await expect(piece(second, 1)).rejects.toMatchObject({ code: 'ERR_PROGRAM_INTERRUPTED' })

  const shipping = workload.handOver()
  await shipping.stop()
  const digest = await workload.digest()
  await shipping.safe()
  await workload.release(MOVED)

  const next = await keeper.recover('w', 2)
  expect([next.durableStats().replayedRecords >= 3, await next.digest()]).toEqual([true, digest])
  workload = await started(Promise.resolve(next))
  expect(await call('user-1', 'key')).toBe(value)
})

test('a call of a method that an object lacks leaves no new object', LONG, async () => {
  const node = await openStage().node('a')
  await node.run(module, { id: 'files', durable: true })
  const odd = (name: string) => node.program<{ nothing(): void }>('files', name)
  await filesOf(node, 'ann').put(1)
  for (const name of ['ann', 'bob']) await expect(odd(name).nothing()).rejects.toMatchObject({ code: 'ERR_PROGRAM_NO_MEMBER' })
  expect(await node.operations.call('objects', { workload: 'files' })).toMatchObject({ objects: [{ name: 'ann' }] })
})
