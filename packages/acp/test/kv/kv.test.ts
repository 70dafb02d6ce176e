import { isDwcpError } from '@dwcp/interface'
import { ManualClock, settled } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Kv } from '../../src/kv/kv.js'
import { openKv } from '../../src/open-kv.js'
import { type Fate, MemoryGroup } from './memory-group.js'

const text = (bytes: Uint8Array | undefined): string | undefined => (bytes === undefined ? undefined : new TextDecoder().decode(bytes))

async function open(fate?: () => Fate): Promise<{ kv: Kv; clock: ManualClock; group: MemoryGroup }> {
  const clock = new ManualClock()
  const group = new MemoryGroup(clock, fate)
  return { kv: await openKv(group.join(), { clock }), clock, group }
}

const codeOf = async (promise: Promise<unknown>): Promise<string> => {
  try {
    await promise
    return 'done'
  } catch (error) {
    if (isDwcpError(error)) return error.code
    throw error
  }
}

test('gives back what was put, with its revisions', async () => {
  const { kv } = await open()
  expect((await kv.put('a', 'one')).revision).toBe(1)
  await kv.put('b', 'other')
  await kv.put('a', 'two')
  const entry = await kv.get('a')
  expect({ ...entry, value: text(entry?.value) }).toEqual({ key: 'a', value: 'two', revision: 3, createRevision: 1, version: 2, lease: 0 })
  expect(text((await kv.get('a', { revision: 2 }))?.value)).toBe('one')
  expect(await kv.delete({ prefix: '' })).toBe(2)
  expect(await kv.get('a')).toBeUndefined()
  expect((await kv.range({ prefix: '' }, { revision: 3 })).entries.map(({ key }) => key)).toEqual(['a', 'b'])
})

test('pages go on behind the longest key', async () => {
  const { kv } = await open()
  const longest = 'é'.repeat(512)
  for (const key of ['a', longest, `${longest.slice(0, -1)}ü`]) await kv.put(key, '')
  const keys: string[] = []
  for (let from = ''; ;) {
    const { entries, isMore } = await kv.range({ from }, { limit: 1 })
    keys.push(...entries.map(({ key }) => key))
    if (!isMore) break
    from = `${keys.at(-1)}\0`
  }
  expect(keys).toEqual(['a', longest, `${longest.slice(0, -1)}ü`])
})

test('a transaction does one side, in one revision', async () => {
  const { kv } = await open()
  const create = () =>
    kv.txn(
      [
        { put: 'x', value: '1' },
        { put: 'y', value: '1' },
      ],
      { if: [{ key: 'x', field: 'version', is: '=', to: 0 }], else: [{ range: 'x' }] },
    )
  expect(await create()).toMatchObject({ succeeded: true, revision: 1 })
  const second = await create()
  expect(second).toMatchObject({ succeeded: false, revision: 1 })
  expect(second.results[0]?.entries[0]).toMatchObject({ key: 'x', version: 1 })
  expect(await codeOf(kv.txn([{ put: 'x', value: '1' }, { delete: { prefix: '' } }]))).toBe('ERR_KV_OVERLAP')
})

test('a condition on a value takes text as well as bytes', async () => {
  const { kv } = await open()
  await kv.put('owner', 'node-1')
  const holds = async (is: '=' | '!=' | '<' | '>', to: string | Uint8Array): Promise<boolean> =>
    (await kv.txn([], { if: [{ key: 'owner', field: 'value', is, to }] })).succeeded
  expect([await holds('=', 'node-1'), await holds('!=', 'node-1'), await holds('<', 'node-2')]).toEqual([true, false, true])
  expect([await holds('=', new TextEncoder().encode('node-1')), await holds('=', 'node-2')]).toEqual([true, false])
})

test('a key is not put without a lease where something else is given for one', async () => {
  const { kv } = await open()
  const lease = await kv.lease({ ttlMs: 3000 })
  await expect(kv.put('a', 'x', { lease: lease.id as never })).rejects.toThrow(RangeError)
  expect(await kv.get('a')).toBeUndefined()
  await lease.revoke()
})

test('a command whose outcome is unknown is asked again and applied once', async () => {
  const fates: Fate[] = ['unanswered', 'refused', 'lost', 'unanswered', 'done']
  const { kv, clock } = await open(() => fates.shift() ?? 'done')
  const put = kv.put('a', 'x')
  await clock.advance(10_000)
  expect((await put).revision).toBe(1)
  expect(await kv.get('a')).toMatchObject({ version: 1 })
  fates.push('refused')
  expect(await codeOf(kv.put('a', 'y'))).toBe('ERR_LOG_REFUSED')
  expect(clock.timers).toBe(0)
})

test('a refusal by the store is told as such, also after an attempt whose outcome was unknown', async () => {
  const fates: Fate[] = ['lost', 'done']
  const { kv, clock } = await open(() => fates.shift() ?? 'done')
  const put = kv.put('a', '1', { lease: { id: 7 } })
  put.catch(() => undefined)
  await clock.advance(1000)
  await expect(put).rejects.toMatchObject({ code: 'ERR_KV_LEASE_NOT_FOUND' })
})

test('an outcome that the group has forgotten is not asked for again', async () => {
  const fates: Fate[] = ['lost', 'forgotten']
  const { kv, clock } = await open(() => fates.shift() ?? 'done')
  const put = codeOf(kv.put('a', 'x'))
  await clock.advance(10_000)
  expect(await put).toBe('ERR_LOG_OUTCOME_UNKNOWN')
  expect(fates).toEqual([])
})

test('gives up an unknown outcome when the signal aborts', async () => {
  const { kv, clock } = await open(() => 'lost')
  const stop = new AbortController()
  const put = kv.put('a', 'x', { signal: stop.signal })
  await clock.advance(5000)
  stop.abort(new Error('enough'))
  await expect(put).rejects.toThrow('enough')
  expect(clock.timers).toBe(0)
})

test('who has a lease is told how long it holds, each time that the group has confirmed it', async () => {
  const { kv, clock } = await open()
  const told: number[] = []
  const lease = await kv.lease({ ttlMs: 3000, onRenewed: (holdsMs) => told.push(clock.monotonicMs() + holdsMs) })
  const grantedMs = clock.monotonicMs()
  await clock.advance(2000)
  expect(told).toEqual([2700, 3700, 4700].map((ms) => grantedMs + ms))
  await lease.revoke()
})

test('a lease is renewed by itself, and its keys go when it is revoked', async () => {
  const { kv, clock } = await open()
  const lease = await kv.lease({ ttlMs: 3000 })
  await kv.put('alive', 'yes', { lease })
  await clock.advance(20_000)
  expect(text((await kv.get('alive'))?.value)).toBe('yes')
  await lease.revoke()
  expect(await kv.get('alive')).toBeUndefined()
  expect(lease.signal.aborted).toBe(false)
  await lease.revoke()
  await clock.advance(5000)
  expect(clock.timers).toBe(0)
})

test('a lease that nobody renews ends in a group where nothing else happens, and its holder is told in time', async () => {
  const clock = new ManualClock()
  let isCutOff = false
  const group = new MemoryGroup(clock, () => 'done')
  const log = group.join()
  const holder = await openKv(
    {
      mount: (name, machine) => cutOff(log.mount(name, machine), () => isCutOff),
      status: () => log.status(),
      changes: () => log.changes(),
    },
    { clock },
  )
  const other = await openKv(group.join(), { clock })
  const lease = await holder.lease({ ttlMs: 3000 })
  await holder.put('alive', 'yes', { lease })
  let lostAt = 0
  lease.signal.addEventListener('abort', () => {
    lostAt = clock.nowMs()
  })
  isCutOff = true
  const changes = other.watch('alive')[Symbol.asyncIterator]()
  const gone = changes.next().then(() => clock.nowMs())
  await clock.advance(10_000)
  expect(lostAt).toBeGreaterThan(0)
  expect(await gone).toBeGreaterThanOrEqual(lostAt)
  expect(await other.get('alive')).toBeUndefined()
  expect(isDwcpError(lease.signal.reason, 'ERR_KV_LEASE_LOST')).toBe(true)
})

type Partition = ReturnType<ReturnType<MemoryGroup['join']>['mount']>
const cutOff = (partition: Partition, isCutOff: () => boolean): Partition => ({
  version: partition.version,
  propose: (command, options) =>
    isCutOff()
      ? new Promise((_, reject) => options.signal?.addEventListener('abort', () => reject(options.signal?.reason)))
      : partition.propose(command, options),
  read: (query, options) => partition.read(query, options),
})

test('only the roles that a rule names may read and write under its prefix', async () => {
  const { kv } = await open()
  const admin = kv.as(['admin'])
  const access = [
    { prefix: 'jobs/', read: ['worker', 'guest'], write: ['worker'] },
    { prefix: 'jobs/secret/', read: ['worker'], write: [] },
  ]
  expect(await codeOf(kv.configure({ access }))).toBe('ERR_KV_MALFORMED')
  expect(await codeOf(kv.configure({ access, administrators: ['admin'] }))).toBe('ERR_KV_DENIED')
  await admin.configure({ access, administrators: ['admin'] })
  const worker = kv.as(['worker'])
  const guest = kv.as(['guest'])
  expect(await codeOf(worker.put('jobs/1', ''))).toBe('done')
  expect(await codeOf(guest.put('jobs/1', ''))).toBe('ERR_KV_DENIED')
  expect(await codeOf(guest.get('jobs/1'))).toBe('done')
  expect(await codeOf(guest.get('jobs/secret/1'))).toBe('ERR_KV_DENIED')
  expect(await codeOf(guest.range({ prefix: 'jobs/' }))).toBe('ERR_KV_DENIED')
  expect(await codeOf(worker.delete({ prefix: '' }))).toBe('ERR_KV_DENIED')
  expect(await codeOf(worker.put('elsewhere', ''))).toBe('done')
  expect(await codeOf(worker.compact(1))).toBe('ERR_KV_DENIED')
  expect(await codeOf(guest.watch({ prefix: 'jobs/secret/' })[Symbol.asyncIterator]().next())).toBe('ERR_KV_DENIED')
  const lease = await worker.lease({ ttlMs: 1000 })
  await worker.put('jobs/2', '', { lease })
  // Any client can guess a lease's id and use it.
  const guess = guest.txn([{ put: 'elsewhere', value: '', lease }])
  expect(await codeOf(guess)).toBe('done')
  expect(await codeOf(admin.delete({ prefix: '' }))).toBe('done')
})

test('bounds are those it names, and one more is refused', async () => {
  const { kv } = await open()
  expect(await codeOf(kv.put('k'.repeat(1024), ''))).toBe('done')
  expect(await codeOf(kv.put('k'.repeat(1025), ''))).toBe('ERR_KV_LIMIT')
  expect(await codeOf(kv.put('k', new Uint8Array(2 ** 20)))).toBe('done')
  expect(await codeOf(kv.put('k', new Uint8Array(2 ** 20 + 1)))).toBe('ERR_KV_LIMIT')
  const steps = Array.from({ length: 128 }, (_, at) => ({ put: `s${at}`, value: '' }))
  expect(await codeOf(kv.txn(steps))).toBe('done')
  expect(await codeOf(kv.txn([...steps, { put: 'one more', value: '' }]))).toBe('ERR_KV_LIMIT')
  expect(await codeOf(kv.put('\ud800', ''))).toBe('ERR_KV_MALFORMED')
  const { storeBytes } = await kv.status()
  await kv.configure({ storeBytesMax: storeBytes + 64 + 4 })
  expect(await codeOf(kv.put('new', 'xx'))).toBe('ERR_KV_FULL')
  expect(await codeOf(kv.put('new', 'x'))).toBe('done')
  expect(await codeOf(kv.delete({ prefix: 's' }))).toBe('done')
  await kv.compact((await kv.status()).revision)
  expect(await codeOf(kv.put('new', 'xx'))).toBe('done')
})

test('keeps as many revisions as configured', async () => {
  const { kv } = await open()
  await kv.configure({ revisionsKept: 3 })
  for (let at = 1; at <= 10; at += 1) await kv.put('a', `${at}`)
  expect(text((await kv.get('a', { revision: 7 }))?.value)).toBe('7')
  expect(await codeOf(kv.get('a', { revision: 6 }))).toBe('ERR_KV_COMPACTED')
  expect(await codeOf(kv.get('a', { revision: 11 }))).toBe('ERR_KV_FUTURE_REVISION')
})

test('a backup of a kept revision comes back in another group, and revisions go on', async () => {
  const { kv } = await open()
  await kv.put('a', 'old')
  await kv.put('big', new Uint8Array(100_000).fill(7))
  const lease = await kv.lease({ ttlMs: 1000 })
  await kv.put('held', '', { lease })
  await kv.put('a', 'new')
  const { revision } = await kv.status()
  const pieces: Uint8Array[] = []
  for await (const piece of kv.backup({ revision: revision - 1 })) pieces.push(piece)
  const other = await open()
  await other.kv.put('gone', '')
  const watch = other.kv.watch({ prefix: '' })[Symbol.asyncIterator]().next()
  const flat = Buffer.concat(pieces)
  await other.kv.restore(
    (async function* () {
      for (let at = 0; at < flat.length; at += 999) yield flat.subarray(at, at + 999)
    })(),
  )
  expect(await codeOf(watch)).toBe('ERR_KV_COMPACTED')
  expect((await other.kv.range({ prefix: '' }, { keysOnly: true })).entries.map(({ key }) => key)).toEqual(['a', 'big', 'held'])
  expect(text((await other.kv.get('a'))?.value)).toBe('old')
  // Fencing tokens that were given out after the backup must not be repeated.
  expect((await other.kv.put('a', 'newer')).revision).toBe(revision + 1 + 2 ** 32)
  expect((await other.kv.lease({ ttlMs: 1000 })).id).toBeGreaterThan(2 ** 32)
  await other.clock.advance(5000)
  expect(await other.kv.get('held')).toBeUndefined()
  expect(await codeOf(other.kv.restore(half(flat)))).toBe('ERR_KV_MALFORMED')
  expect(text((await other.kv.get('a'))?.value)).toBe('newer')
})

test.each([false, true])('a file of zeros is refused at its first bytes (dryRun: %s)', async (dryRun) => {
  const { kv } = await open()
  let pieces = 0
  function* zeros(): Generator<Uint8Array> {
    while (pieces++ < 3) yield new Uint8Array(1024)
  }
  expect([await codeOf(kv.restore(zeros(), { dryRun })), pieces]).toEqual(['ERR_KV_MALFORMED', 1])
})

async function* half(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  await settled()
  yield bytes.subarray(0, bytes.length / 2)
}
