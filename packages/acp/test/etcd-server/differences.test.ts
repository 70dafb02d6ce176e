// Checks the rows of the table in docs/internals/store-and-state.md that a client can observe.
import { expect, test } from 'vitest'
import { openKv } from '../../src/open-kv.js'
import { isInstalled, startEtcd } from './etcd-server.js'

test.skipIf(!isInstalled)('etcd differs where the documentation says so', async () => {
  await using etcd = await startEtcd(1)
  await using kv = await openKv({ etcd: { endpoints: etcd.endpoints } })
  expect(await kv.put('\u{1f600}', '')).toMatchObject({ revision: 2 })
  await kv.put('\uffee', '')
  const { entries } = await kv.range({ prefix: '' })
  expect(entries.map(({ key }) => key)).toEqual(['\uffee', '\u{1f600}'])

  await expect(kv.put('', '')).rejects.toMatchObject({ code: 'ERR_KV_LIMIT' })
  const large = new Uint8Array(900_000)
  const two = kv.txn([
    { put: 'a', value: large },
    { put: 'b', value: large },
  ])
  await expect(two).rejects.toMatchObject({ code: 'ERR_KV_LIMIT' })

  expect(await kv.txn([{ delete: { prefix: '' } }, { delete: '\uffee' }])).toMatchObject({ succeeded: true })
  const untaken = [{ put: 'a', value: '' }, { delete: 'a' }]
  await expect(kv.txn([], { else: untaken })).rejects.toMatchObject({ code: 'ERR_KV_OVERLAP' })

  const unsupported = { code: 'ERR_KV_UNSUPPORTED' }
  await expect(kv.configure({ revisionsKept: 1 })).rejects.toMatchObject(unsupported)
  expect(() => kv.backup()).toThrow(expect.objectContaining(unsupported))
  await expect(kv.restore(new Blob(['x']).stream())).rejects.toMatchObject(unsupported)
  expect(await kv.status()).toMatchObject({ revision: 4, keptRevision: undefined, settings: undefined, leases: 0 })
})
