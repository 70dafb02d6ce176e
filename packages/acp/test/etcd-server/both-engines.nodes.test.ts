// The API's promises, tested for the store in a log and over a real etcd. Revisions start at different numbers in etcd, so tests count them
// from the one before the test.
import { isDwcpError, systemClock } from '@dwcp/interface'
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Condition } from '../../src/kv/command.js'
import { type Kv, type TransactionStep } from '../../src/kv/kv.js'
import type { OperationResult } from '../../src/kv/reply.js'
import type { Selection } from '../../src/kv/selection.js'
import { openKv } from '../../src/open-kv.js'
import { MemoryGroup } from '../kv/memory-group.js'
import { type EtcdServer, isInstalled, startEtcd } from './etcd-server.js'

const text = (bytes: Uint8Array | undefined): string | undefined => (bytes === undefined ? undefined : new TextDecoder().decode(bytes))

const errorOf = async (promise: Promise<unknown>): Promise<{ readonly code: string; readonly details?: unknown }> => {
  try {
    await promise
    return { code: 'done' }
  } catch (error) {
    if (isDwcpError(error)) return error
    throw error
  }
}

let etcd: EtcdServer | undefined
beforeAll(async () => {
  if (isInstalled) etcd = await startEtcd(1)
})
afterAll(() => etcd?.[Symbol.asyncDispose]())

let stores = 0
/** Creates an empty store. The returned function opens it again, as another process would. */
const ENGINES = {
  log: () => {
    const group = new MemoryGroup(systemClock)
    return () => openKv(group.join())
  },
  etcd: () => {
    stores += 1
    const prefix = `${stores}/`
    return () => openKv({ etcd: { endpoints: etcd?.endpoints ?? [], prefix } })
  },
}

const engines = isInstalled ? (['log', 'etcd'] as const) : (['log'] as const)

// This test must come first. Leases of other tests may end at any time, which adds revisions to etcd.
test.skipIf(!isInstalled)('random transactions have the same outcome over both', async () => {
  const key = fc.constantFrom('a', 'a/1', 'a/2', 'b')
  const selection = fc.oneof(key, fc.record({ prefix: fc.constantFrom('', 'a', 'a/') }), fc.record({ from: key, to: key }))
  const step: fc.Arbitrary<TransactionStep> = fc.oneof(
    fc.record({ put: key, value: fc.constantFrom('', 'x', 'y') }),
    fc.record({ delete: selection }),
    fc.record({ range: selection, limit: fc.integer({ min: 0, max: 3 }), keysOnly: fc.boolean() }),
  )
  const is = fc.constantFrom('=', '!=', '<', '>')
  const condition: fc.Arbitrary<Condition> = fc.oneof(
    fc.record({ key, is, field: fc.constant('value'), to: fc.constantFrom('', 'x').map((value) => new TextEncoder().encode(value)) }),
    fc.record({ key, is, field: fc.constant('version'), to: fc.integer({ min: 0, max: 3 }) }),
  )
  const steps = fc.array(step, { maxLength: 3 })
  const transactions = fc.array(fc.record({ if: fc.array(condition, { maxLength: 2 }), steps, else: steps }), { maxLength: 20 })
  await fc.assert(
    fc.property(transactions, async (all) => {
      await using ours = await ENGINES.log()()
      await using theirs = await ENGINES.etcd()()
      const one = await ours.put('a', '')
      const other = await theirs.put('a', '')
      for (const { steps: then, ...options } of all) {
        const outcomes = [outcome(ours.txn(then, options), one.revision), outcome(theirs.txn(then, options), other.revision)]
        const [expected, got] = await Promise.all(outcomes)
        // etcd checks both branches for overlaps, and allows deletions to overlap.
        if (expected === 'ERR_KV_OVERLAP' || got === 'ERR_KV_OVERLAP') return
        expect(got).toEqual(expected)
      }
    }),
    { numRuns: IS_WHOLE ? 60 : 30 },
  )
})

describe.each(engines)('over %s', (engine) => {
  test('gives back what was put, in every kept revision', async () => {
    await using kv = await ENGINES[engine]()()
    const { revision: first } = await kv.put('a', 'one')
    await kv.put('b', 'other')
    expect((await kv.put('a', 'two')).revision).toBe(first + 2)
    const entry = await kv.get('a')
    expect({ ...entry, value: text(entry?.value) }).toEqual({
      key: 'a',
      value: 'two',
      revision: first + 2,
      createRevision: first,
      version: 2,
      lease: 0,
    })
    expect(text((await kv.get('a', { revision: first + 1 }))?.value)).toBe('one')
    expect(await kv.delete({ prefix: '' })).toBe(2)
    expect(await kv.get('a')).toBeUndefined()
    expect((await kv.range({ prefix: '' }, { revision: first + 2 })).entries.map(({ key }) => key)).toEqual(['a', 'b'])
    expect(await errorOf(kv.get('a', { revision: first + 4 }))).toMatchObject({
      code: 'ERR_KV_FUTURE_REVISION',
      details: { revision: first + 3 },
    })
  })

  test('finds what a selection says, page by page', async () => {
    await using kv = await ENGINES[engine]()()
    const names = ['a', 'a/1', 'a/2', 'a/é', 'b', 'c']
    await kv.txn(names.map((put) => ({ put, value: 'x' })))
    const keys = async (selection: Selection, limit = 10): Promise<string> => {
      const { entries, isMore } = await kv.range(selection, { limit, keysOnly: true })
      expect(entries.every(({ value }) => value.length === 0)).toBe(true)
      return `${entries.map(({ key }) => key).join(' ')}${isMore ? ' …' : ''}`
    }
    expect(await keys('a')).toBe('a')
    expect(await keys({ prefix: 'a/' })).toBe('a/1 a/2 a/é')
    expect(await keys({ prefix: '' }, 2)).toBe('a a/1 …')
    expect(await keys({ from: 'a/1\0' }, 4)).toBe('a/2 a/é b c')
    expect(await keys({ from: 'a/1', to: 'b' })).toBe('a/1 a/2 a/é')
    expect(await keys({ from: 'b', to: 'a' })).toBe('')
    expect(await keys({ from: '', to: '' })).toBe('')
    expect(await keys({ prefix: '' }, 0)).toBe(' …')
  })

  test('refuses what is out of bounds, with the same codes', async () => {
    await using kv = await ENGINES[engine]()()
    const codeOf = async (promise: Promise<unknown>): Promise<string> => (await errorOf(promise)).code
    expect(await codeOf(kv.put('k'.repeat(1024), ''))).toBe('done')
    expect(await codeOf(kv.put('k'.repeat(1025), ''))).toBe('ERR_KV_LIMIT')
    expect(await codeOf(kv.put('k', new Uint8Array(2 ** 20)))).toBe('done')
    expect(await codeOf(kv.put('k', new Uint8Array(2 ** 20 + 1)))).toBe('ERR_KV_LIMIT')
    const steps = Array.from({ length: 128 }, (_, at) => ({ put: `s${at}`, value: '' }))
    expect(await codeOf(kv.txn(steps))).toBe('done')
    expect(await codeOf(kv.txn([...steps, { put: 'one more', value: '' }]))).toBe('ERR_KV_LIMIT')
    expect(await codeOf(kv.txn(Array.from({ length: 5 }, (_, at) => ({ put: `${at}`, value: new Uint8Array(2 ** 20) }))))).toBe(
      'ERR_KV_LIMIT',
    )
    expect(await codeOf(kv.put('\ud800', ''))).toBe('ERR_KV_MALFORMED')
    expect(await codeOf(kv.txn([{ put: 'x', value: '1' }, { delete: { prefix: '' } }]))).toBe('ERR_KV_OVERLAP')
    expect(await codeOf(kv.put('x', '', { lease: { id: 12_345 } }))).toBe('ERR_KV_LEASE_NOT_FOUND')
    expect(await codeOf(kv.lease({ ttlMs: 0 }))).toBe('ERR_KV_LIMIT')
  })

  test('tells where the kept history begins, and goes on from there', async () => {
    await using kv = await ENGINES[engine]()()
    const { revision: first } = await kv.put('a', '1')
    await kv.put('a', '2')
    await kv.delete('a')
    await kv.put('a', '4')
    await kv.compact(first + 2)
    await kv.compact(first + 2)
    const left = { code: 'ERR_KV_COMPACTED', details: { keptRevision: first + 2 } }
    expect(await errorOf(kv.get('a', { revision: first + 1 }))).toMatchObject(left)
    expect(await errorOf(kv.compact(first + 1))).toMatchObject(left)
    expect(await kv.get('a', { revision: first + 2 })).toBeUndefined()
    for (const from of [first, first + 2]) expect(await errorOf(nextOf(kv, 'a', from))).toMatchObject(left)
    expect(await nextOf(kv, 'a', first + 3)).toMatchObject({ revision: first + 3, changes: [{ key: 'a', version: 1 }] })
  })

  test('watches that are reopened at random miss nothing, repeat nothing and cut no transaction', async () => {
    const open = ENGINES[engine]()
    await using writer = await open()
    await using reader = await open()
    const { revision: first } = await writer.put('z', '')
    const expected: string[] = []
    const got: string[] = []
    const rounds = 60
    const reading = (async () => {
      // The watch is opened again after every third batch.
      for (let next = first; next <= first + rounds;) {
        let batches = 0
        for await (const { revision, changes } of reader.watch({ prefix: 'a/' }, { from: next })) {
          got.push(...changes.map((change) => `${change.revision - first} ${change.key} ${text(change.value)} ${change.version}`))
          next = revision + 1
          batches += 1
          if (batches === 3 || next > first + rounds) break
        }
      }
    })()
    for (let at = 1; at <= rounds; at += 1) {
      const isDeleted = at % 3 === 0
      await writer.txn([isDeleted ? { delete: 'a/1' } : { put: 'a/1', value: `${at}` }, { put: 'a/2', value: '' }, { put: 'b', value: '' }])
      expected.push(`${at} a/1 ${isDeleted ? undefined : at} ${at % 3}`, `${at} a/2  ${at}`)
    }
    await reading
    expect(got).toEqual(expected)
  })

  test('a watch without a beginning has what is written after it was asked for', async () => {
    const open = ENGINES[engine]()
    await using kv = await open()
    await using other = await open()
    // These changes are far ahead of what the first store knows.
    for (let at = 0; at < 3; at += 1) await other.put('a', 'old')
    await other.compact((await other.status()).revision)
    const next = kv.watch('a')[Symbol.asyncIterator]().next()
    const { revision } = await other.put('a', 'new')
    expect((await next).value).toMatchObject({ revision, changes: [{ key: 'a', version: 4 }] })
  })

  test('what waits ends with the reason of its signal, or with the store', async () => {
    const kv = await ENGINES[engine]()()
    const stop = new AbortController()
    const stopped = kv.watch({ key: 'a' }, { signal: stop.signal })[Symbol.asyncIterator]().next()
    stop.abort(new Error('seen enough'))
    await expect(stopped).rejects.toThrow('seen enough')
    await expect(kv.get('a', { signal: stop.signal })).rejects.toThrow('seen enough')
    const closed = kv.watch('a')[Symbol.asyncIterator]().next()
    await kv.close()
    expect(await errorOf(closed)).toMatchObject({ code: 'ERR_KV_CLOSED' })
    expect(await errorOf(kv.put('a', ''))).toMatchObject({ code: 'ERR_KV_CLOSED' })
  })

  test('keys go with their lease: when it is revoked, and when its holder is gone', async () => {
    const open = ENGINES[engine]()
    await using kv = await open()
    const holder = await open()
    const kept = await kv.lease({ ttlMs: 1500 })
    const { revision } = await kv.put('kept', '', { lease: kept })
    const revoked = await holder.lease({ ttlMs: 10_000 })
    const lost = await holder.lease({ ttlMs: 2000 })
    await holder.put('revoked', '', { lease: revoked })
    await holder.put('lost', '', { lease: lost })
    expect(await kv.get('lost')).toMatchObject({ lease: lost.id })
    expect((await kv.status()).leases).toBeGreaterThanOrEqual(2)
    await revoked.revoke()
    await revoked.revoke()
    expect(await kv.get('revoked')).toBeUndefined()
    expect(revoked.signal.aborted).toBe(false)
    await holder.close()
    expect(lost.signal.reason).toMatchObject({ code: 'ERR_KV_LEASE_LOST' })
    for await (const { changes } of kv.watch('lost', { from: revision + 1 })) if (changes.at(-1)?.value === undefined) break
    expect(await kv.get('lost')).toBeUndefined()
    // This lease is older, and was renewed automatically.
    expect(await kv.get('kept')).toBeDefined()
  })

  test('locks exclude each other, go round in the order of asking, and their tokens rise', async () => {
    const open = ENGINES[engine]()
    const order: number[] = []
    const tokens: number[] = []
    let inside = 0
    const clients = await Promise.all(Array.from({ length: 5 }, open))
    await Promise.all(
      clients.map(async (kv, id) => {
        for (let round = 0; round < 4; round += 1) {
          const lock = await kv.lock('jobs/7', { ttlMs: 60_000 })
          inside += 1
          expect(inside).toBe(1)
          order.push(id)
          tokens.push(lock.token)
          await kv.get('a')
          inside -= 1
          await lock.release()
        }
        await kv.close()
      }),
    )
    expect(order).toHaveLength(20)
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other))
  })

  test('one candidate leads, and the others see who', async () => {
    await using kv = await ENGINES[engine]()()
    expect(await kv.leader('scheduler')).toBeUndefined()
    const one = await kv.elect('scheduler', 'node-1')
    const other = kv.elect('scheduler', 'node-2')
    expect(await kv.leader('scheduler')).toMatchObject({ value: new TextEncoder().encode('node-1'), createRevision: one.token })
    await one.release()
    expect((await other).token).toBeGreaterThan(one.token)
    expect(text((await kv.leader('scheduler'))?.value)).toBe('node-2')
  })
})

const nextOf = async (kv: Kv, key: string, from: number): Promise<unknown> =>
  (await kv.watch(key, { from })[Symbol.asyncIterator]().next()).value

/** Counts all revisions from `first`. */
async function outcome(reply: ReturnType<Kv['txn']>, first: number): Promise<unknown> {
  try {
    const { revision, succeeded, results } = await reply
    const counted = ({ entries, ...rest }: OperationResult): unknown => ({
      ...rest,
      entries: entries.map((entry) => ({ ...entry, revision: entry.revision - first, createRevision: entry.createRevision - first })),
    })
    return { revision: revision - first, succeeded, results: results.map(counted) }
  } catch (error) {
    if (isDwcpError(error)) return error.code
    throw error
  }
}
