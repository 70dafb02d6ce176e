import { eventually } from '@dwcp/compliance'
import { describe, expect, test } from 'vitest'
import type { KvChanges } from '../../src/kv/watch.js'
import { openKv } from '../../src/open-kv.js'
import { ownershipOf } from '../../src/ownership/group-ownership.js'
import { isInstalled, startEtcd } from './etcd-server.js'

const RESTORED = { code: 'ERR_KV_COMPACTED' }
const iterate = (watch: AsyncIterable<KvChanges>) => watch[Symbol.asyncIterator]()

describe.skipIf(!isInstalled)('when etcd goes back to older data', { timeout: 60_000 }, () => {
  test('its watches fail, a new one hears, and the known owners follow', async () => {
    await using etcd = await startEtcd(1)
    await using kv = await openKv({ etcd: { endpoints: etcd.endpoints } })
    const ownership = ownershipOf(kv, 'a')
    const kept = await ownership.create('kept')
    const restore = await etcd.save()
    for (let count = 0; count < 20; count++) await eventually(() => kv.put('other', ''))
    await ownership.end(kept, 'over')
    await ownership.create('later')
    const { revision } = await kv.put('other', '')
    const quiet = iterate(kv.watch('key'))
      .next()
      .catch((error: unknown) => error)
    await restore()
    expect(await quiet).toMatchObject(RESTORED)
    await expect(iterate(kv.watch('key', { from: revision + 1 })).next()).rejects.toMatchObject(RESTORED)
    const next = iterate(kv.watch('key')).next()
    await kv.put('key', '')
    expect((await next).value).toMatchObject({ changes: [{ key: 'key' }] })
    await eventually(() => expect(ownership.allKnown()).toEqual([kept]))
  })

  test('a watch fails although other writes have brought the revision up again', async () => {
    await using etcd = await startEtcd(1)
    await using kv = await openKv({ etcd: { endpoints: etcd.endpoints } })
    const restore = await etcd.save()
    const { revision } = await eventually(() => kv.put('key', 'lost'))
    const watch = iterate(kv.watch('key', { from: revision }))
    await watch.next()
    await restore()
    for (let count = 0; count < 3; count++) await eventually(() => kv.put('key', 'new'))
    await expect(watch.next()).rejects.toMatchObject(RESTORED)
  })
})
