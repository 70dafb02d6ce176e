// Failures that clients of a real etcd cluster must handle.
import { isDwcpError, systemClock } from '@dwcp/interface'
import { describe, expect, test } from 'vitest'
import { EtcdEngine } from '../../src/etcd/etcd-engine.js'
import { Kv } from '../../src/kv/kv.js'
import { openKv } from '../../src/open-kv.js'
import { Cable } from './cable.js'
import { isInstalled, startEtcd } from './etcd-server.js'

const errorOf = async (promise: Promise<unknown>): Promise<unknown> => promise.then(() => 'done').catch((error: unknown) => error)

/** Writes a key and repeats that until it succeeds. The key must not exist, so that a write of unknown outcome cannot happen twice. */
async function surely(kv: Kv, key: string): Promise<void> {
  for (;;) {
    try {
      await kv.txn([{ put: key, value: '' }], { if: [{ key, field: 'version', is: '=', to: 0 }] })
      return
    } catch (error) {
      if (!isDwcpError(error, 'ERR_LOG_OUTCOME_UNKNOWN') && !isDwcpError(error, 'ERR_LOG_REFUSED')) throw error
    }
  }
}

describe.skipIf(!isInstalled)('an etcd of several machines', () => {
  test('writes, watches, leases and locks go on while one member is killed and another one stands still', async () => {
    await using etcd = await startEtcd(3)
    const [a = '', b = '', c = ''] = etcd.endpoints
    await using reader = await openKv({ etcd: { endpoints: [a, b, c], timeoutMs: 3000 } })
    await using writer = await openKv({ etcd: { endpoints: [a, c], timeoutMs: 3000 } })
    const lock = await reader.lock('x', { ttlMs: 60_000 })
    const { revision } = await writer.put('jobs/first', '')
    const expected = Array.from({ length: 30 }, (_, at) => `jobs/${at}`)
    const got: string[] = []
    const reading = (async () => {
      for await (const { changes } of reader.watch({ prefix: 'jobs/' }, { from: revision + 1 })) {
        got.push(...changes.map(({ key }) => key))
        if (got.length >= expected.length) return
      }
    })()
    for (const [at, key] of expected.entries()) {
      if (at === 10) etcd.signal(0, 'SIGKILL')
      await surely(writer, key)
    }
    await reading
    expect(got).toEqual(expected)

    // The member's connections stay open, but nothing comes over them any more.
    const quiet = reader.watch('last')[Symbol.asyncIterator]().next()
    etcd.signal(1, 'SIGSTOP')
    const alone = await errorOf(writer.put('last', ''))
    expect(isDwcpError(alone, 'ERR_LOG_OUTCOME_UNKNOWN') || isDwcpError(alone, 'ERR_LOG_REFUSED')).toBe(true)
    etcd.signal(1, 'SIGCONT')
    await surely(writer, 'last')
    // There may be one or two changes, because a put whose answer was lost is repeated.
    expect((await quiet).value.changes.at(0)).toMatchObject({ key: 'last' })
    expect(lock.signal.aborted).toBe(false)
    await lock.release()
  }, 60_000)

  test('a watch on a member that fell silent goes on with the next one', async () => {
    await using etcd = await startEtcd(1)
    const [endpoint = ''] = etcd.endpoints
    await using cable = new Cable(endpoint)
    await using writer = await openKv({ etcd: { endpoints: [endpoint] } })
    await using kv = await openKv({ etcd: { endpoints: [await cable.open(), endpoint], timeoutMs: 200 } })
    const { revision } = await kv.put('a', '')
    const watch = kv.watch('a', { from: revision })[Symbol.asyncIterator]()
    expect((await watch.next()).value).toMatchObject({ revision })
    // The member must be silent after an earlier timeout, not only at the first one.
    const next = watch.next()
    await cable.said('"dbSize"', 2)
    cable.isSilent = true
    await writer.put('a', '')
    expect((await next).value).toMatchObject({ revision: revision + 1, changes: [{ version: 2 }] })
  })

  test('a quiet watch goes on where its user may not ask the member how it is', async () => {
    await using etcd = await startEtcd(1)
    await using cable = new Cable(etcd.endpoints[0] ?? '')
    await using kv = await openKv({ etcd: { endpoints: [await cable.open()], timeoutMs: 100 } })
    const { revision } = await kv.put('a', '')
    cable.deniedPath = '/v3/maintenance/status'
    const watch = kv.watch('b', { from: revision + 1 })
    const next = watch[Symbol.asyncIterator]().next()
    const begun: string[] = []
    const counting = cable.said('"created":true', 2).then(() => begun.push('again'))
    await cable.said('permission denied', 3)
    expect(begun).toEqual([])
    cable.deniedPath = undefined
    await kv.put('b', '')
    expect((await next).value).toMatchObject({ changes: [{ key: 'b' }] })
    counting.catch(() => undefined)
  })

  test('what a learner does not take is asked of the next member', async () => {
    await using etcd = await startEtcd(1)
    const [voter = ''] = etcd.endpoints
    const learner = await etcd.addLearner()
    // `openKv` would already have found the other member, so the store is built by hand.
    const engine = new EtcdEngine({ endpoints: [learner, voter] }, systemClock)
    await using kv = new Kv(engine, systemClock, [])
    expect(await kv.put('a', '')).toMatchObject({ succeeded: true })
    await using alone = await openKv({ etcd: { endpoints: [voter] } })
    expect(await alone.get('a')).toMatchObject({ version: 1 })
  })

  test('a write whose answer is lost is not made twice, and what can be asked again is', async () => {
    await using etcd = await startEtcd(1)
    await using cable = new Cable(etcd.endpoints[0] ?? '')
    await using kv = await openKv({ etcd: { endpoints: [await cable.open()] } })
    cable.lostAnswerTo = '/v3/kv/txn'
    expect(await errorOf(kv.put('a', ''))).toMatchObject({ code: 'ERR_LOG_OUTCOME_UNKNOWN', retryable: false })
    cable.lostAnswerTo = '/v3/kv/range'
    expect(await kv.get('a')).toMatchObject({ version: 1 })
    cable.lostAnswerTo = '/v3/lease/grant'
    const lease = await kv.lease({ ttlMs: 10_000 })
    expect(await kv.put('b', '', { lease })).toMatchObject({ succeeded: true })
    cable.lostAnswerTo = '/v3/lease/revoke'
    await lease.revoke()
    expect(await kv.get('b')).toBeUndefined()
  })

  test('a watch on which nothing happened goes on after a break, though all it saw is compacted', async () => {
    await using etcd = await startEtcd(1, ['--experimental-watch-progress-notify-interval', '50ms'])
    await using cable = new Cable(etcd.endpoints[0] ?? '')
    await using kv = await openKv({ etcd: { endpoints: [await cable.open()] } })
    await using other = await openKv({ etcd: { endpoints: etcd.endpoints } })
    const { revision: first } = await kv.put('other', '')
    const quiet = kv.watch('quiet', { from: first + 1 })
    const next = quiet[Symbol.asyncIterator]().next()
    const { revision } = await other.put('other', '')
    // Only progress notes name this revision here. When the second one is seen, the first has arrived.
    await cable.said(`"revision":"${revision}"`, 2)
    await other.compact(revision)
    cable.cut()
    await other.put('quiet', '')
    expect((await next).value).toMatchObject({ changes: [{ key: 'quiet' }] })
  })

  test('says that nothing was done where no member can be reached', async () => {
    await using etcd = await startEtcd(1)
    await using kv = await openKv({ etcd: { endpoints: etcd.endpoints, timeoutMs: 1000 } })
    etcd.signal(0, 'SIGKILL')
    await errorOf(kv.get('a'))
    expect(await errorOf(kv.put('a', ''))).toMatchObject({ code: 'ERR_LOG_REFUSED', retryable: true })
  })
})
