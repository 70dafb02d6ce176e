import { DwcpError, type LogPartition, type ReplicatedLog } from '@dwcp/interface'
import { ManualClock, settled } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { Lock } from '../../src/kv/lock.js'
import { openKv } from '../../src/open-kv.js'
import { MemoryGroup } from './memory-group.js'

/** A member whose connection to the group can be cut. */
class Cable implements ReplicatedLog {
  isCut = false
  proposals = 0
  reads = 0
  readonly #log: ReplicatedLog

  constructor(log: ReplicatedLog) {
    this.#log = log
  }

  mount(...given: Parameters<ReplicatedLog['mount']>): LogPartition {
    const partition = this.#log.mount(...given)
    return {
      version: partition.version,
      propose: async (...args) => {
        this.proposals += 1
        if (this.isCut) throw new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', 'no answer', { retryable: true })
        return partition.propose(...args)
      },
      read: async (...args) => {
        this.reads += 1
        return partition.read(...args)
      },
    }
  }

  status = (): ReturnType<ReplicatedLog['status']> => this.#log.status()
  changes = (): ReturnType<ReplicatedLog['changes']> => this.#log.changes()
}

test('locks exclude each other while holders are cut off and their leases run out', async () => {
  const clock = new ManualClock()
  const group = new MemoryGroup(clock)
  const cables = Array.from({ length: 5 }, () => new Cable(group.join()))
  const inside = new Set<number>()
  const tokens: number[] = []
  let lost = 0
  const stop = new AbortController()
  const work = async (cable: Cable, id: number): Promise<void> => {
    const kv = await openKv(cable, { clock })
    for (let round = 0; !stop.signal.aborted; round += 1) {
      const lock = await kv.lock('jobs/7', { ttlMs: 1000, signal: stop.signal })
      expect([...inside]).toEqual([])
      inside.add(id)
      tokens.push(lock.token)
      const isCutOff = (round + id) % 3 === 0
      cable.isCut = isCutOff
      await new Promise<void>((resolve) => {
        lock.signal.addEventListener('abort', () => resolve())
        if (!isCutOff) clock.after(300 + id * 500, resolve)
      })
      inside.delete(id)
      lost += Number(lock.signal.aborted)
      expect(lock.signal.aborted).toBe(isCutOff)
      cable.isCut = false
      await lock.release()
    }
  }
  const workers = cables.map((cable, id) => work(cable, id))
  const ended = Promise.allSettled(workers)
  for (let at = 0; at < 100; at += 1) await clock.advance(700)
  stop.abort(new Error('the end'))
  await clock.advance(5000)
  for (const worker of await ended) if (worker.status === 'rejected') expect(worker.reason).toMatchObject({ message: 'the end' })
  expect(lost).toBeGreaterThan(10)
  expect(tokens.length).toBeGreaterThan(30)
  expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other))
})

test('waits in the order of asking, and a release wakes one', async () => {
  const clock = new ManualClock()
  const group = new MemoryGroup(clock)
  const cable = new Cable(group.join())
  const kv = await openKv(cable, { clock })
  const order: number[] = []
  const first = await kv.lock('x', { ttlMs: 100_000 })
  const impatient = new AbortController()
  const waiting: Promise<Lock>[] = []
  for (let at = 0; at < 20; at += 1) {
    const lock = kv.lock('x', { ttlMs: 100_000, ...(at === 1 ? { signal: impatient.signal } : {}) })
    waiting.push(lock)
    lock.then(() => order.push(at)).catch(() => {})
    await settled()
  }
  // A name that starts with the lock's name is another lock.
  await (await kv.lock('x/1')).release()
  const { reads } = cable
  await first.release()
  await settled()
  expect(order).toEqual([0])
  expect(cable.reads - reads).toBe(1)
  impatient.abort(new Error('no time'))
  await expect(waiting[1]).rejects.toThrow('no time')
  await settled()
  expect(order).toEqual([0])
  await (await waiting[0])?.release()
  await settled()
  expect(order).toEqual([0, 2])
})

test('one candidate leads, and the others see who', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  expect(await kv.leader('scheduler')).toBeUndefined()
  const one = await kv.elect('scheduler', 'node-1')
  const other = kv.elect('scheduler', 'node-2')
  await settled()
  expect(await kv.leader('scheduler')).toMatchObject({ value: new TextEncoder().encode('node-1'), createRevision: one.token })
  await one.release()
  expect((await other).token).toBeGreaterThan(one.token)
  expect(await kv.leader('scheduler')).toMatchObject({ value: new TextEncoder().encode('node-2') })
})

test('sees who is before it in a queue that takes more than one range to read', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  await kv.put('lock/x/98', '')
  await kv.put('lock/x/99', '')
  let isHeld = false
  const lock = kv.lock('x', { ttlMs: 100_000 }).then((held) => {
    isHeld = true
    return held
  })
  await settled()
  for (let at = 20_000; at < 30_000; at += 100) {
    await kv.txn(Array.from({ length: 100 }, (_, n) => ({ put: `lock/x/${at + n}`, value: '' })))
  }
  await kv.delete('lock/x/99')
  await settled()
  expect(isHeld).toBe(false)
  await kv.delete('lock/x/98')
  await (await lock).release()
})

test('a lock whose key is deleted is lost, and one that waited under such a key does not get it', async () => {
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  const first = await kv.lock('x', { ttlMs: 100_000 })
  const second = kv.lock('x', { ttlMs: 100_000 }).catch((error: unknown) => error)
  await settled()
  expect(await kv.delete({ prefix: 'lock/' })).toBe(2)
  await settled()
  expect([first.signal.reason, await second]).toMatchObject([{ code: 'ERR_KV_LEASE_LOST' }, { code: 'ERR_KV_LEASE_LOST' }])
  const third = await kv.lock('x')
  await third.release()
  await settled()
  expect([third.signal.aborted, (await kv.status()).leases]).toEqual([false, 0])
})
