import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { enroll, foundCluster, openIdentity, openTrustStore } from '@dwcp/core/security'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { type BackupReport, restoreAuthority } from '../src/internal.ts'
import { stepsFor } from '../src/store/hand-over-record.ts'
import { counter } from './counter.ts'
import { Members, stateOf, type TestMember } from './members.ts'
import type Till from './till.ts'

const LONG = { timeout: 180_000 }
const PEER = 'dwcp/control/live/specs/peer/paris'
const SHOP = { kind: 'tenant', name: 'shop' } as const
const backup = async <Result = BackupReport>({ node }: TestMember, verb: string, args: object): Promise<Result> =>
  (await node.operations.call(`backup.${verb}`, { ...args, ...(verb === 'restore' && { isConfirmed: true }) })) as Result
const valueOf = async ({ control }: TestMember, key: string): Promise<string | undefined> =>
  (await control.store).get(key).then((entry) => entry && Buffer.from(entry.value).toString())

function passphraseIn(home: string, text = 'correct horse battery'): string {
  writeFileSync(join(home, text), text)
  return join(home, text)
}

test('a backup with a passphrase shows nothing without it, and later ones are deltas all the same', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const to = join(members.home, 'backups')
  const passphraseFile = passphraseIn(members.home)
  const blob = randomBytes(900_000)
  await a.node.run(await loadWorkload('kv'), { id: 'payroll', durable: true })
  await a.node.request('payroll', kv.put('blob', blob))
  await (await a.node.kv).put('iban', 'of-the-store')
  a.node.state.register('motto').set('of-the-state')
  const first = await backup(a, 'run', { to, passphraseFile })
  await a.node.request('payroll', kv.put('later', Buffer.from('of-the-delta')))
  const second = await backup(a, 'run', { to, passphraseFile })
  expect(second.storedBytes).toBeLessThan(first.storedBytes / 10)
  const files = [first, second].flatMap(({ id }) => readdirSync(join(to, id)).map((name) => readFileSync(join(to, id, name))))
  for (const clear of ['payroll', 'of-the-store', 'of-the-state', 'of-the-delta', blob.subarray(5000, 5032)])
    expect(files.filter((file) => file.includes(clear))).toHaveLength(0)
  const listed = await backup<{ backups: object[] }>(a, 'list', {})
  expect(listed.backups).toMatchObject([{ isDelta: false }, { isDelta: true, workloadCount: 1, auditHead: second.auditHead }])
  expect(JSON.stringify(listed)).not.toContain('problem')

  const other = passphraseIn(members.home, 'another long phrase')
  for (const verb of ['drill', 'records', 'restore', 'restore-in-place']) {
    const args = verb.startsWith('restore') ? { workload: 'payroll' } : {}
    await expect(backup(a, verb, args)).rejects.toThrow('is encrypted: give its passphrase with --passphrase-file')
  }
  await expect(backup(a, 'drill', { passphraseFile: other })).rejects.toThrow('is not the one of this backup')
  await backup(a, 'restore', { workload: 'payroll', as: 'copy', passphraseFile })
  const read = async (key: string): Promise<Buffer> => Buffer.from(kv.decode((await a.node.request('copy', kv.get(key))).payload).value)
  expect([(await read('blob')).equals(blob), String(await read('later'))]).toEqual([true, 'of-the-delta'])

  // A damaged base is left behind.
  const base = join(to, first.id, readdirSync(join(to, first.id)).find((name) => name.startsWith('workload')) ?? '')
  writeFileSync(base, readFileSync(base).fill(0, 100, 200))
  await backup(a, 'run', { to, passphraseFile })
  await backup(a, 'drill', { passphraseFile })

  // A backup builds only on one with its own passphrase, and a schedule's are opened with that of the spec.
  expect((await backup(a, 'run', { to, passphraseFile: other })).isDelta).toBe(false)
  expect((await backup(a, 'run', { to })).isDelta).toBe(false)
  await a.control.apply([{ kind: 'backup', name: 'hourly', to, every: '1h', node: 'a', passphraseFile }], { wait: true })
  expect((await backup(a, 'drill', {})).schedule).toBe('hourly')
})

test("a deleted tenant's name goes to no other, and only its restore brings it back", LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const to = join(members.home, 'backups')
  await a.control.apply([SHOP, { kind: 'workload', name: 'shop/cart', program: counter(1) }], { wait: true })
  await backup(a, 'run', { to })
  await a.control.delete('shop/cart', { wait: true })
  await a.control.delete('shop', { kind: 'tenant' })
  await expect(a.control.apply([SHOP])).rejects.toThrow('a tenant shop was deleted')
  for (const verb of ['restore', 'restore-in-place'])
    await expect(backup(a, verb, { workload: 'shop/cart' })).rejects.toThrow('the tenant shop was deleted')
  // As version 3.4.0 leaves it.
  await (await a.control.store).delete('dwcp/control/live/deleted-tenants/shop')
  await expect(a.control.apply([SHOP])).rejects.toThrow('a tenant shop was deleted')
  await expect(backup(a, 'restore-in-place', { tenant: 'shop' })).rejects.toThrow(`--from. Those of the whole cluster are in ${to}`)
  await backup(a, 'restore-in-place', { from: to, tenant: 'shop' })
  expect(await a.control.apply([{ ...SHOP, quota: { workloads: 3 } }])).toMatchObject({ changes: [{ change: 'changed' }] })
})

test('a deleted tenant comes back without the secrets that were taken from it', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  const workload = 'shop/till'
  const to = join(members.home, 'backups')
  await control.apply([SHOP])
  await node.env.setSecrets(workload, { KEPT: 'kept', DELETED: 'deleted', REPLACED: 'replaced' })
  const program = await buildProgram(new URL('till.ts', import.meta.url))
  await control.apply([{ kind: 'workload', name: workload, program }], { wait: true })
  const secrets = (): Promise<object> => node.program<Till>(workload).secrets()
  expect(await secrets()).toHaveProperty('DELETED')
  await backup(a, 'run', { to, tenant: 'shop' })
  await node.operations.call('secret.delete', { workload, names: ['DELETED'] })
  await node.env.setSecrets(workload, { REPLACED: 'anew' })
  await control.delete(workload, { wait: true })
  await control.delete('shop', { kind: 'tenant' })
  expect(await valueOf(a, `dwcp/secrets/${workload}`)).not.toContain('sealed')

  await backup(a, 'restore-in-place', { from: to, tenant: 'shop' })
  expect(await secrets()).toEqual({ KEPT: 'kept' })
  await node.operations.call('secret.delete', { workload, names: ['KEPT'] })
  expect(await secrets()).toEqual({})
})

test('a restore of the store brings back no token, peer, secret, tenant or workload that has gone', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  const store = await control.store
  const file = join(members.home, 'store.bak')
  const bank = { kind: 'tenant', name: 'bank' } as const
  await control.setPaused(true)
  await control.apply([SHOP, { ...bank, allowFetch: ['example.com'] }, { kind: 'workload', name: 'cart', program: counter(1) }])
  await store.txn(['dwcp/tokens/revoked', 'dwcp/tokens/valid', PEER, 'shop/iban', 'colour'].map((put) => ({ put, value: 'old' })))
  await node.env.setSecrets('door', { KEY: 'a secret value' })
  await node.operations.call('kv.backup', { file })
  expect(statSync(file).mode & 0o077).toBe(0)

  await store.txn(['dwcp/tokens/revoked', PEER, 'shop/iban', 'colour'].map((key) => ({ delete: key })))
  await store.put('dwcp/tokens/later', 'new')
  await node.operations.call('secret.delete', { workload: 'door', names: ['KEY'] })
  await control.delete('shop', { kind: 'tenant' })
  await control.apply([bank])
  await store.txn(stepsFor('cart', { accepted: [], awayAt: 'paris' }, node.handOvers.holdKey('cart')))
  const asRoot = store.as(['root'])
  await asRoot.configure({ administrators: ['root'] })

  const keys = ['colour', 'dwcp/tokens/valid', 'dwcp/tokens/revoked', 'dwcp/tokens/later', PEER, 'shop/iban']
  // The second time, the store has higher revisions than the backup.
  for (const _ of [1, 2]) {
    await node.operations.call('kv.restore', { file })
    expect(await Promise.all(keys.map((key) => valueOf(a, key)))).toEqual(['old', 'old', undefined, undefined, undefined, undefined])
    await asRoot.put('dwcp/tokens/valid', 'old')
  }
  expect((await asRoot.status()).settings?.administrators).toEqual(['root'])
  expect(await valueOf(a, 'dwcp/secrets/door')).not.toContain('sealed')
  expect(JSON.parse((await valueOf(a, 'dwcp/control/live/specs/tenant/bank')) ?? '').spec).toEqual(bank)
  await expect(control.apply([SHOP])).rejects.toThrow('a tenant shop was deleted')

  await node.operations.call('kv.restore', { file, rights: 'restore' })
  expect(await valueOf(a, 'dwcp/tokens/revoked')).toBe('old')
  await eventually(async () => expect(await stateOf(a, 'cart')).toMatch(/^handed over/))
})

test('the restore of a lost cluster asks which rights come back, and which programs other clusters have', LONG, async () => {
  const members = new Members('a')
  const [identity, restored, from] = ['identity', 'restored', 'backups'].map((name) => join(members.home, name)) as [string, string, string]
  const passphraseFile = passphraseIn(members.home)
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  using guest = await openIdentity(join(members.home, 'guest'), { nodeId: 'guest' })
  await enroll(identity, await guest.request())
  using tls = await openIdentity(identity)
  using trust = await openTrustStore(identity)
  const a = await members.start('a', { tls, trust, membership: identity, plaintext: false })
  const specs = ['cart', 'till'].map((name) => ({ kind: 'workload', name, program: counter(1) }) as const)
  await a.control.apply(specs, { wait: true })
  await (await a.control.store).txn(['dwcp/tokens/ci', PEER].map((put) => ({ put, value: '{}' })))
  await backup(a, 'run', { to: from, passphraseFile })

  await expect(restoreAuthority(restored, { from, passphraseFile })).rejects.toThrow(/admits guest, .*--rights drop/)
  await restoreAuthority(restored, { from, passphraseFile, rights: 'drop' })
  using later = await openTrustStore(restored)
  expect(later.list()).toMatchObject({ members: [{ nodeId: 'a' }], revoked: [{ nodeId: 'guest' }] })

  const x = await new Members('x').start('x')
  const order = { from, passphraseFile }
  await expect(backup(x, 'restore', order)).rejects.toThrow(/the token ci, the peer paris.*--rights.*--handed-over/)
  await expect(backup(x, 'restore', { ...order, rights: 'drop', handedOver: { crat: 'paris' } })).rejects.toThrow('no such program')
  expect((await backup(x, 'restore', { ...order, rights: 'drop', handedOver: { cart: 'paris' } })).workloads).toEqual(['till'])
  expect([await valueOf(x, 'dwcp/tokens/ci'), await valueOf(x, PEER)]).toEqual([undefined, undefined])
  expect(await stateOf(x, 'cart')).toMatch(/^handed over/)
})

test('a copy repeats an open effect with the key of its original, and lacks the secrets that were taken from that', LONG, async () => {
  const members = new Members('a')
  const keys: string[] = []
  const effects = {
    charge(this: { readonly idempotencyKey: string }): Promise<never> {
      keys.push(this.idempotencyKey)
      return new Promise(() => undefined)
    },
  }
  const a = await members.start('a', { effects })
  const { node } = a
  const to = join(members.home, 'backups')
  await node.env.setSecrets('till', { KEPT: 'kept', DELETED: 'deleted', REPLACED: 'replaced' })
  await node.run(await buildProgram(new URL('till.ts', import.meta.url)), { id: 'till', durable: true })
  await node.program<Till>('till').pay()
  await eventually(() => expect(keys).toHaveLength(1))
  await backup(a, 'run', { to })
  await node.operations.call('secret.delete', { workload: 'till', names: ['DELETED'] })
  await node.env.setSecrets('till', { REPLACED: 'anew' })

  await backup(a, 'restore', { workload: 'till', as: 'copy' })
  expect(await node.program<Till>('copy').secrets()).toEqual({ KEPT: 'kept' })
  await eventually(() => expect(keys).toEqual([keys[0], keys[0]]))
  for (const name of ['till', 'copy']) await node.program<Till>(name).pay()
  await eventually(() => expect(new Set(keys).size).toBe(3))
})
