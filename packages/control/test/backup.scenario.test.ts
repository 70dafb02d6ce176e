import { randomBytes } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { type DwcpNode, startNode } from '@dwcp/core'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { foundCluster, hasAuthority, openIdentity, openTrustStore } from '@dwcp/core/security'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type AuditEvidence, type BackupReport, ControlClient, restoreAuthority } from '../src/internal.ts'
import { stepsFor } from '../src/store/hand-over-record.ts'
import { COUNT, counter, FINISH } from './counter.ts'
import { decisions, Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 120_000 }
const BLOB = new Uint8Array(randomBytes(900_000))
const call = async <Result = BackupReport>({ node }: TestMember, verb: string, args: object = {}): Promise<Result> =>
  (await node.operations.call(`backup.${verb}`, { ...args, ...(verb === 'restore' && { isConfirmed: true }) })) as Result
const count = async ({ node }: TestMember, name: string): Promise<number | undefined> => (await node.request(name, COUNT)).payload[0]
const fails = (attempt: Promise<unknown>, message: string, code = 'ERR_CONTROL_BACKUP'): Promise<void> =>
  expect(attempt).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
const declare = async ({ control }: TestMember, spec: { kind: string; name: string; [field: string]: unknown }): Promise<void> =>
  void (await (
    await control.store
  ).txn([
    { put: `dwcp/control/live/specs/${spec.kind}/${spec.name}`, value: JSON.stringify({ spec }) },
    { put: 'dwcp/control/live/version', value: '' },
  ]))

/** It needs several changes to come back. Each node takes a second to open its first document, so only the whole run has it on all. */
const NOTES = {
  title: 'plan',
  long: randomBytes(2000).toString('base64'),
  list: Array.from({ length: IS_WHOLE ? 600 : 2 }, (_, at) => ({ at })),
}
const writeNotes = async ({ state }: DwcpNode): Promise<unknown> =>
  state.document('notes').change((draft) => void Object.assign(draft, NOTES))

async function fillState(node: DwcpNode): Promise<void> {
  const { state } = node
  const scores = state.map<{ z?: number; best: number }>('scores', { rules: { best: 'largest' } })
  scores.set('ann', { z: 1, best: 3 })
  scores.update('ann', { best: 7 })
  state.map('bytes').set('raw', Uint8Array.of(1, 2))
  await state.map('prices').setConsistency('strong')
  await state.map('prices').set('apple', 3, { consistency: 'strong' })
  state.set('tags').add('new')
  state.counter('visits').increment(5)
  state.register('motto').set('go')
  state.ownedMap('load').set('now', 1)
  if (IS_WHOLE) await writeNotes(node)
  await state.flush()
}

test('a cluster is backed up while it runs, and comes back whole on other machines', LONG, async () => {
  const old = new Members('a', 'b', 'c')
  const [a, b, c] = await old.three()
  const to = join(old.home, 'backups')
  await a.control.apply([{ kind: 'workload', name: 'cart', program: counter(1) }], { wait: true })
  await b.node.run(await loadWorkload('kv'), { id: 'ledger', durable: { takeOverMs: 4321 }, demand: { cpuMilli: 250 } })
  await c.node.run(counter(1), { id: 'cache' })
  await c.node.run(counter(1), { id: 'done', durable: true })
  await c.node.request('done', FINISH)
  await a.node.request('ledger', kv.put('blob', BLOB))
  await (await b.node.kv).put('colour', 'red')
  await fillState(c.node)
  await eventually(async () => expect(await a.control.state().write([], { 'machines/rented': {} })).toBe(true))
  expect(await count(a, 'cart')).toBe(1)

  const first = await call(a, 'run', { to })
  expect(first).toMatchObject({ isDelta: false, hasAuthority: false })
  expect(first.workloads.toSorted()).toEqual(['cart', 'ledger'])
  expect(first.leftOut.join('\n')).toMatch(/a signature.*cache, which is not durable.*done, which has ended.*owned map load/s)
  for (const path of [to, join(to, first.id), ...readdirSync(join(to, first.id)).map((name) => join(to, first.id, name))])
    expect(statSync(path).mode & 0o077).toBe(0)

  expect(await count(a, 'cart')).toBe(2)
  const [second] = await Promise.all([call(a, 'run', { to }), b.node.migrate('ledger', 'c')])
  expect(second.isDelta).toBe(true)
  expect(second.storedBytes).toBeLessThan(first.storedBytes / 10)
  expect(await count(a, 'cart')).toBe(3)
  expect(await call(b, 'list')).toEqual({ backups: [first, second] })
  expect(await call(b, 'drill')).toEqual(second)
  expect(b.control.stats().backups).toMatchObject([{ kind: 'backup' }, { kind: 'drill', hasFailed: false }])

  await fails(call(a, 'restore'), 'this cluster is not empty')
  await fails(call(a, 'restore', { workload: 'cart' }), 'the name cart is taken')
  await fails(call(a, 'restore', { workload: 'cart', as: 'x', at: '2001-01-01T00:00Z' }), 'has no backup before 2001')
  await call(a, 'restore', { workload: 'cart', as: 'earlier', at: first.time })
  expect([await count(a, 'earlier'), await count(a, 'cart')]).toEqual([2, 4])

  const fresh = new Members('x', 'y')
  const x = await fresh.start('x', { capacity: { cpuMilli: 200, memoryBytes: 2 ** 30 } })
  const y = await fresh.start('y')
  await eventually(() => expect(x.node.fleet.nodes().filter(({ kinds }) => kinds)).toHaveLength(2))
  await expect(x.node.operations.call('backup.restore', { from: to })).rejects.toThrow('"isConfirmed" is missing')

  // The first attempt is cancelled halfway.
  const cancel = new AbortController()
  const onEvent = (event: object): unknown => 'part' in event && event.part === second.workloads[1] && cancel.abort()
  await fails(x.node.operations.call('backup.restore', { from: to, isConfirmed: true }, { signal: cancel.signal, onEvent }), 'not finished')
  await fails(call(x, 'run', { to }), 'a restore is not finished')
  await fails(call(x, 'restore', { from: to, at: first.time }), `the restore of ${second.id} is not finished`)
  await call(x, 'restore', { from: to })

  await x.control.wait([{ kind: 'workload', name: 'cart' }])
  await expect(x.control.wait([{ kind: 'worklod', name: 'cart' }] as never)).rejects.toMatchObject({ code: 'ERR_CONTROL_UNKNOWN' })
  expect(await count(y, 'cart')).toBe(3)
  expect(Buffer.compare(kv.decode((await x.node.request('ledger', kv.get('blob'))).payload).value, BLOB)).toBe(0)
  expect(x.node.ownership.known('ledger')).toMatchObject({ owner: 'y', epoch: 1, keepers: expect.any(Array) })
  expect(String(Buffer.from((await (await y.node.kv).get('colour'))?.value ?? []))).toBe('red')
  // With their orders, the new cluster would destroy the machines of the old one.
  expect([a, x].map(({ control }) => control.state().notes('machines/').size)).toEqual([1, 0])
  const { state } = y.node
  expect(await state.map('prices').get('apple', { consistency: 'strong' })).toBe(3)
  expect(state.map('prices').consistency).toBe('strong')
  expect([state.map('scores').get('ann'), state.map('bytes').get('raw')]).toEqual([{ z: 1, best: 7 }, Uint8Array.of(1, 2)])
  expect([state.set('tags').values(), state.counter('visits').get(), state.register('motto').get()]).toEqual([['new'], 5, 'go'])
  if (IS_WHOLE) expect(await state.document('notes').read()).toEqual(NOTES)
  expect((await x.control.verify()).problems).toEqual([])
  expect(await decisions(x)).toEqual(expect.arrayContaining(['loop start', 'local backup.run', 'local backup.restore']))
})

test('a backup that would lack a workload fails, names it, and leaves nothing', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const b = await members.start('b')
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await eventually(() => b.node.run(counter(1), { id: 'far', durable: true }))
  await b.node.close()
  await eventually(() => expect(a.node.fleet.nodes().find(({ id }) => id === 'b')?.state).not.toBe('alive'))
  const to = join(members.home, 'backups')
  const attempt = a.node.operations.call('backup.run', { to }, { onEvent: () => members.skip(60_000) })
  await fails(attempt, 'it would lack the workload far: its node b does not answer')
  expect(readdirSync(to)).toEqual([])
  expect(a.control.stats().backups).toEqual([{ kind: 'backup', tenant: '', hasFailed: true, succeededMs: 0 }])
})

test('the workloads of a node outside the group are named as left out', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  await using guest = await startNode({ id: 'guest', dataDirectory: join(members.home, 'guest'), plaintext: true, join: [a.node.address] })
  await guest.run(counter(1), { id: 'own', durable: true })
  await eventually(() => expect(a.node.fleet.workloads()).toHaveLength(1))
  expect((await call(a, 'run', { to: join(members.home, 'backups') })).leftOut).toContain(
    'the workload own, whose node guest is not in the group',
  )
})

test('each damage to a backup is refused before anything changes, and the authority needs its passphrase', LONG, async () => {
  const members = new Members('a')
  const [identity, to, passphraseFile, other] = ['identity', 'backups', 'phrase', 'other'].map((name) => join(members.home, name)) as [
    string,
    string,
    string,
    string,
  ]
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  using tls = await openIdentity(identity)
  using trust = await openTrustStore(identity)
  const a = await members.start('a', { tls, trust, membership: identity, plaintext: false })
  await a.node.run(counter(1), { id: 'cart', durable: true })
  a.node.state.counter('visits').increment()
  const first = await call(a, 'run', { to })
  expect(first.leftOut).toEqual(["the authority's key, since no passphrase was given"])
  await fails(restoreAuthority(other, { from: to, passphraseFile }), 'taken without a passphrase')
  writeFileSync(passphraseFile, 'short\n')
  await fails(call(a, 'run', { to, passphraseFile }), '12 characters or more')
  writeFileSync(passphraseFile, '\ufeffcorrect horse battery\r\n')
  const namesIn = (id: string): string[] => readdirSync(join(to, id)).map((name) => join(id, name))
  const plain = await call(a, 'run', { to })
  const sealedBase = await call(a, 'run', { to, passphraseFile })
  const { id } = await call(a, 'run', { to, passphraseFile })
  for (const name of namesIn(id)) expect(readFileSync(join(to, name), 'latin1')).not.toContain('PRIVATE KEY')

  const empty = await new Members('x').start('x')
  const from = join(members.home, 'copy')
  const baseIn = (backup: string): string => namesIn(backup).find((name) => name.includes('workload')) ?? ''
  const flip = (path: string): void =>
    writeFileSync(
      path,
      readFileSync(path).map((byte, at, all) => (at === all.length >> 2 ? byte ^ 1 : byte)),
    )
  const refuses = async (name: string, damage: (path: string) => void, order: object): Promise<void> => {
    cpSync(to, from, { recursive: true })
    damage(join(from, name))
    const named = name.endsWith('manifest.json') ? dirname(name) : name
    await fails(call(empty, 'restore', { from, ...order }), named, 'ERR_CONTROL_BACKUP_DAMAGED')
  }
  const damages = [rmSync, flip, (path: string) => truncateSync(path, statSync(path).size >> 1)]
  for (const name of [...namesIn(plain.id), baseIn(first.id)]) for (const damage of damages) await refuses(name, damage, { at: plain.time })
  // Each of these derives a key, which is slow on purpose.
  for (const name of [baseIn(id), baseIn(sealedBase.id)]) await refuses(name, flip, { passphraseFile })
  await fails(call(a, 'drill', { from, passphraseFile }), 'workload/cart', 'ERR_CONTROL_BACKUP_DAMAGED')
  expect(a.control.stats().backups).toContainEqual({ kind: 'drill', tenant: '', hasFailed: true, succeededMs: 0 })
  expect([await empty.node.ownership.grants(), empty.node.state.counter('visits').get()]).toEqual([[], 0])
  expect(await (await empty.node.kv).get(empty.node.backups.restoringKey)).toBeUndefined()

  writeFileSync(passphraseFile, 'another long phrase')
  await fails(restoreAuthority(other, { from: to, passphraseFile }), 'is not the one of this backup')
  expect(existsSync(other)).toBe(false)
  writeFileSync(passphraseFile, 'correct horse battery')
  // A directory cannot be renamed onto a link.
  const linked = join(members.home, 'linked')
  mkdirSync(join(linked, 'empty'), { recursive: true })
  symlinkSync('empty', join(linked, 'link'))
  await expect(restoreAuthority(join(linked, 'link'), { from: to, passphraseFile })).rejects.toThrow('ENOTDIR')
  expect(readdirSync(linked).sort()).toEqual(['empty', 'link'])
  expect(await restoreAuthority(other, { from: to, passphraseFile })).toEqual({ id, node: 'a' })
  expect(hasAuthority(other)).toBe(true)
  await fails(restoreAuthority(linked, { from: to, passphraseFile }), 'is not empty')
  expect(await restoreAuthority(other, { from: to, passphraseFile })).toEqual({ id, node: 'a' })
  const stranger = join(members.home, 'stranger')
  await foundCluster(stranger, { cluster: trust.cluster, nodeId: 'a' })
  const files = readdirSync(stranger)
  await fails(restoreAuthority(stranger, { from: to, passphraseFile }), 'is a member of another cluster')
  expect(readdirSync(stranger)).toEqual(files)
})

test('a schedule that leaves the authority out says so, and fails the audit if it has a passphrase', LONG, async () => {
  const members = new Members('a')
  const identity = join(members.home, 'identity')
  const passphraseFile = join(members.home, 'phrase')
  writeFileSync(passphraseFile, 'correct horse battery')
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  renameSync(join(identity, 'authority'), join(members.home, 'authority'))
  using tls = await openIdentity(identity)
  using trust = await openTrustStore(identity)
  const a = await members.start('a', { tls, trust, membership: identity, plaintext: false })
  await a.node.run(counter(1), { id: 'cart', durable: true })
  await a.node.operations.call('secret.set', { workload: 'cart', secrets: { KEY: 'a secret value' } })
  const spec = { kind: 'backup', name: 'hourly', to: join(members.home, 'backups'), every: '1h', node: 'a' } as const
  const audit = async () =>
    ((await a.node.operations.call('audit.report', {})) as AuditEvidence).checks.find(({ name }) => name === 'backup')
  const lack = "the last backup of the schedule hourly lacks the authority's key, since a does not hold it"
  await a.control.apply([spec], { wait: true })
  expect(await audit()).toMatchObject({ facts: expect.arrayContaining([lack]), problems: [] })
  await a.control.apply([{ ...spec, passphraseFile }], { wait: true })
  expect(await stateOf(a, 'hourly')).toContain("lacks the authority's key, since a does not hold it")
  expect((await audit())?.problems).toEqual([lack])
  renameSync(join(members.home, 'authority'), join(identity, 'authority'))
  await call(a, 'run')
  expect(JSON.stringify(await audit())).not.toContain('lacks')
})

test('a spec takes backups on its schedule, keeps the last ones with their bases, and cannot come from afar', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const to = join(members.home, 'backups')
  const spec = { kind: 'backup', name: 'hourly', to, every: '1h', keep: 1, node: 'a' } as const
  await fails(a.control.apply([{ ...spec, node: undefined }]), '"node" is missing', 'ERR_CONTROL_SPEC')
  await fails(a.control.apply([{ ...spec, to: 'restic:rest:https://me:secret@host/' }]), 'must not have a password', 'ERR_CONTROL_SPEC')
  await fails(a.node.operations.call('spec.apply', { specs: [spec] }, { role: 'admin' }), 'from afar', 'ERR_CORE_DENIED')
  for (const verb of ['run', 'list', 'drill', 'restore'])
    await fails(a.node.operations.call(`backup.${verb}`, {}, { role: 'admin' }), 'from afar', 'ERR_CORE_DENIED')
  await a.node.run(counter(1), { id: 'cart', durable: true })
  await a.control.apply([spec], { wait: true })
  expect(await stateOf(a, 'hourly')).toMatch(/^written: the last backup is of/)
  const kindsAfter = async (hours: number, runs: number): Promise<readonly boolean[]> => {
    members.skip(hours * 3_600_000)
    await eventually(async () => expect((await decisions(a, 'hourly')).filter((one) => one === 'loop backup.run')).toHaveLength(runs))
    return (await call<{ backups: BackupReport[] }>(a, 'list')).backups.map(({ isDelta }) => isDelta)
  }
  expect(await kindsAfter(1, 2)).toEqual([false, true])
  expect((await kindsAfter(1, 3)).at(-1)).toBe(true)
  expect(await kindsAfter(24, 4)).toEqual([false])
  await writeNotes(a.node)
  const { bytes, place } = await call(a, 'run')
  expect(place).toBe(to)
  // The drill writes the document into a node of its own, and compares it.
  expect((await call(a, 'drill')).bytes).toBe(bytes)
  // Only the first backup of a place surely holds its parts whole, and not as deltas.
  const whole = await call(a, 'run', { to: join(members.home, 'whole') })
  expect(readFileSync(join(whole.place, whole.id, 'state'), 'latin1')).toContain(NOTES.long)
})

test("residence binds a backup and a restore, and a tenant's backup has nothing of another", LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const to = join(members.home, 'shop')
  await a.control.apply(
    [
      { kind: 'workload', name: 'shop/cart', program: counter(1) },
      { kind: 'workload', name: 'bank/ledger', program: counter(2) },
    ],
    { wait: true },
  )
  await (await a.node.kv).txn(['shop/key', 'bank/key'].map((put) => ({ put, value: put })))
  await a.control.setPaused(true)
  await declare(a, { kind: 'tenant', name: 'shop', jurisdictions: ['eu'] })
  await declare(a, { kind: 'tenant', name: 'bank', jurisdictions: ['ch'] })
  const ofShop = new ControlClient((name, args) => a.node.operations.call(name, args, { tenant: 'shop', role: 'deployer' }))
  await ofShop.apply([{ kind: 'workload', name: 'shop/later', program: counter(3) }])
  await ofShop.apply([{ kind: 'workload', name: 'shop/gone', program: counter(3) }])
  await (await a.node.kv).txn(stepsFor('shop/gone', { accepted: [], awayAt: 'paris' }, a.node.handOvers.holdKey('shop/gone')))
  const order = { to, tenant: 'shop', jurisdiction: 'eu' }
  await fails(call(a, 'run', { ...order, tenant: 'shoq' }), 'no tenant shoq')
  await fails(call(a, 'run', { ...order, jurisdiction: undefined }), `${to} is in no declared jurisdiction`)
  await fails(call(a, 'run', { ...order, jurisdiction: 'us' }), `the tenant shop must stay in eu, and ${to} is in us`)
  await fails(call(a, 'run', order), 'a, which would write the backup, is in no declared jurisdiction')
  await declare(a, { kind: 'node', name: 'a', jurisdiction: 'eu' })
  await fails(call(a, 'run', { ...order, tenant: undefined }), 'the tenant bank must stay in ch')
  expect(existsSync(to)).toBe(false)
  const { id, workloads } = await call(a, 'run', order)
  expect(workloads).toEqual(['shop/cart'])
  for (const name of readdirSync(join(to, id))) expect(readFileSync(join(to, id, name), 'latin1')).not.toContain('bank')

  // A copy under another name is bound as its original is, until it ends.
  await call(a, 'restore', { from: to, workload: 'shop/cart', as: 'copy' })
  expect(a.control.rules.jurisdictionsOf('copy')).toEqual(['eu'])
  await a.node.end('copy')
  await a.control.setPaused(false)
  await eventually(() => expect(a.control.rules.jurisdictionsOf('copy')).toBeUndefined())

  const x = await new Members('x').start('x')
  await fails(call(x, 'run', { to }), 'has the backups of shop')
  await fails(call(x, 'restore', { from: to }), 'shop/cart needs a member that is declared to be in eu')
  // A node takes the workload only if it knows its tenant before the specs are back.
  await declare(x, { kind: 'node', name: 'x', jurisdiction: 'eu', tenant: 'shop' })
  await call(x, 'restore', { from: to })
  await x.control.wait(['shop/cart', 'shop/later'].map((name) => ({ kind: 'workload', name })))
  expect((await (await x.node.kv).get('shop/key'))?.value).toHaveLength(8)
  expect(await x.node.operations.call('explain', { name: 'shop/gone' })).toMatchObject({ state: 'handed over' })
})
