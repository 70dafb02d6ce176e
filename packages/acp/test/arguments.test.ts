import { createMemoryNetwork } from '@dwcp/compliance'
import { NO_COUNT, NO_DELAY, NO_OBJECT, NO_STRING, unrefused } from '@dwcp/sim'
import { expect, test } from 'vitest'
import * as acp from '../src/internal.ts'
import { startMembership } from '../src/swim.ts'
import { Journal } from './group/journal.ts'

const NO_INTEGER = [...NO_COUNT, 0.5, Infinity, 2 ** 53]
const NO_NAMES = [null, 'ab', [7], {}]
const NO_BYTES = [undefined, null, 7, {}, [1], new Uint16Array(1), new ArrayBuffer(1)]
const NO_SELECTION = [undefined, null, 7, {}, { prefix: 7 }, { from: 'a', to: 7 }]
const NO_SIGNAL = [7, {}, new AbortController()]
const NO_LOCK = [undefined, null, Number.NaN, {}, ['a']]
const NO_PART = [...NO_OBJECT, {}]

const join = (options: object = {}): Promise<acp.Group> =>
  acp.joinGroup({
    members: ['a'],
    transport: createMemoryNetwork().transport('a'),
    storage: 'memory',
    electionTimeoutMs: 100,
    heartbeatMs: 20,
    ...options,
  })

test('each export refuses wrong arguments', async () => {
  await using group = await join()
  const start = (options: object) => startMembership(createMemoryNetwork().transport('a'), { fleet: 'f', ...options })
  await using membership = start({})
  const log = group.mount('journal', new Journal())
  const ofGroup = (name: string, values: readonly unknown[]) => [name, (value: never) => join({ [name]: value }), values] as const
  const exports = [
    ['checkEvidence', acp.checkEvidence, [...NO_STRING, '']],
    ['createMemoryWal', acp.createMemoryWal, NO_PART],
    ['joinGroup', acp.joinGroup, [undefined, ...NO_PART]],
    ['openKv', acp.openKv, [undefined, ...NO_PART, { etcd: 7 }, { etcd: { endpoints: 'http://127.0.0.1' } }]],
    ['openLmdbWal', acp.openLmdbWal, NO_STRING],
    ['openWal', acp.openWal, NO_STRING],
    ['operatorSigner', acp.operatorSigner, [...NO_STRING, 'no key']],
    ['ownershipOf', (place: never) => acp.ownershipOf(place, 'a'), [undefined, ...NO_PART]],
    ['whyBeyondLimits', (limits: never) => acp.whyBeyondLimits('a', limits, { partition: 'kv', command: Uint8Array.of(0) }), NO_OBJECT],
  ] as const
  expect(Object.keys(acp).sort()).toEqual(exports.map(([name]) => name))
  const found = await unrefused([
    ...exports,
    ...['members', 'operators'].map((name) => ofGroup(name, NO_NAMES)),
    ...['transport', 'storage', 'clock', 'logger'].map((name) => ofGroup(name, NO_PART)),
    ...['cluster', 'name', 'protocol', 'recoverFromCluster'].map((name) => ofGroup(name, NO_STRING.slice(1))),
    ...['electionTimeoutMs', 'heartbeatMs'].map((name) => ofGroup(name, NO_DELAY)),
    ...['appendBytes', 'appendsInFlight', 'entriesInFlight', 'snapshotEntries', 'commandsPerSignature'].map((name) =>
      ofGroup(name, [0, ...NO_COUNT]),
    ),
    ofGroup('leaseDriftRatio', [1, ...NO_COUNT]),
    ['mount', (name) => group.mount(name, new Journal()), NO_STRING],
    ['machine', (machine) => group.mount('other', machine), NO_PART],
    ['command', (command) => log.propose(command, { id: 'x', version: 1 }), [...NO_BYTES, 'text']],
    ['id', (id) => log.propose(Uint8Array.of(1), { id, version: 1 }), NO_STRING],
    ['query', (query) => log.read(query), [...NO_BYTES, 'text']],
    ['reconfigure', (changes) => group.reconfigure(changes), [undefined, ...NO_OBJECT, { add: 'bc' }, { remove: [7] }, { protocol: 7 }]],
    ['startNextEpoch', (members) => group.startNextEpoch(members, { reason: '' }), NO_NAMES],
    ['transferLeadership', (to) => group.transferLeadership(to), NO_STRING],
    ['segmentBytes', (segmentBytes) => acp.openWal('unused', { segmentBytes }), [0, Infinity, '4096', ...NO_COUNT]],
    ['epoch', (epoch) => acp.createMemoryWal().log({ cluster: 'c', group: 'g', epoch }), NO_INTEGER],
    ['roles', (roles) => acp.openKv(group, { roles }), NO_NAMES],
    ['self', (self) => acp.ownershipOf(group, self), NO_STRING],
    ['timeoutMs', (timeoutMs) => acp.ownershipOf(group, 'a', { timeoutMs }), NO_DELAY],
    ['failureTimeoutMs', (failureTimeoutMs) => acp.ownershipOf(group, 'a', { failureTimeoutMs }), NO_DELAY],
    ['onPartition', (onPartition) => acp.ownershipOf(group, 'a', { onPartition }), ['Stop', true]],
    ['startMembership', (transport) => startMembership(transport, { fleet: 'f' }), NO_PART],
    ['fleet', (fleet) => start({ fleet }), NO_STRING],
    ['probeIntervalMs', (probeIntervalMs) => start({ tuning: { probeIntervalMs } }), NO_DELAY],
    ['metadata', (metadata) => membership.update({ metadata }), [...NO_BYTES.slice(1), 'text', new Uint8Array(1025)]],
    ['join', (peer) => membership.join(peer), NO_STRING],
    ['exclude', (peer) => membership.exclude(peer), NO_STRING],
    ['onChange', (listener) => membership.onChange(listener), NO_PART],
  ])
  expect(found).toEqual([])
})

test('the store refuses wrong arguments, and stores nothing of them', async () => {
  await using group = await join()
  await using kv = await acp.openKv(group)
  const before = await kv.status()
  const found = await unrefused([
    ['key', (key) => kv.put(key, 'v'), [...NO_STRING, '\ud800']],
    ['value', (value) => kv.put('k', value), [...NO_BYTES, 'half \ud800']],
    ['options', (options) => kv.put('k', 'v', options), NO_OBJECT],
    ['signal', (signal) => kv.put('k', 'v', { signal }), NO_SIGNAL],
    ['lease of put', (lease) => kv.put('k', 'v', { lease }), [7, {}, { id: -1 }]],
    ['get', (key) => kv.get(key), NO_SELECTION],
    ['revision', (revision) => kv.get('k', { revision }), NO_INTEGER],
    ['stale', (stale) => kv.get('k', { stale }), ['false']],
    ['limit', (limit) => kv.range({ prefix: '' }, { limit }), NO_INTEGER],
    ['delete', (selection) => kv.delete(selection), NO_SELECTION],
    ['steps', (steps) => kv.txn(steps), [undefined, ...NO_PART, [null], [{}], [{ put: 'k' }]]],
    ['if', (conditions) => kv.txn([], { if: conditions }), [...NO_PART, [null], [{ key: 'k', field: 'size', is: '=', to: 1 }]]],
    ['to', (to) => kv.txn([], { if: [{ key: 'k', field: 'version', is: '=', to }] }), NO_INTEGER],
    ['lease', (options) => kv.lease(options), [undefined, ...NO_PART, { ttlMs: 1000, onRenewed: 7 }]],
    ['ttlMs', (ttlMs) => kv.lock('l', { ttlMs }), [0, 2 ** 40, ...NO_INTEGER]],
    ['lock', (name) => kv.lock(name), NO_LOCK],
    ['elect', (value) => kv.elect('e', value), NO_BYTES],
    ['leader', (name) => kv.leader(name), NO_LOCK],
    ['watch', (selection) => kv.watch(selection), NO_SELECTION],
    ['from', (from) => kv.watch('k', { from }), NO_INTEGER],
    ['compact', (revision) => kv.compact(revision), [undefined, ...NO_INTEGER]],
    ['configure', (settings) => kv.configure(settings), [...NO_OBJECT, { administrators: 'root' }, { revisionKept: 5 }, { access: [{}] }]],
    ['storeBytesMax', (storeBytesMax) => kv.configure({ storeBytesMax }), NO_INTEGER],
    ['as', (roles) => kv.as(roles), NO_NAMES],
    ['backup', (revision) => kv.backup({ revision }), NO_INTEGER],
    ['restore', (backup) => kv.restore(backup), [...NO_BYTES, 'text', new Uint8Array(1)]],
  ])
  expect(found).toEqual([])
  expect(await kv.status()).toEqual(before)
})

test('what JavaScript callers give beside the types still works', async () => {
  await using group = await join({ logger: { warn() {}, info() {} } })
  await using kv = await acp.openKv(group)
  await kv.put('k', 'v')
  expect(await kv.range('k', { stale: null, keysOnly: 1 } as never)).toMatchObject({ entries: [{ key: 'k' }] })
  await using _lock = await kv.lock(7 as never, { onRenewed: null } as never)
  await kv.configure({ revisionsKept: 5000, comment: 'from a file' } as never)
  expect((await kv.status()).settings?.revisionsKept).toBe(5000)
})
