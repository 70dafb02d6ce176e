import { expect, test } from 'vitest'
import { Keepers, openDurableStore } from '../src/durable.ts'
import * as migration from '../src/index.ts'

const { createJournalOwnership, createMigrator, createWasmDriver, hashChain, kv, replay, simulation } = migration
const wrong = (value: unknown): never => value as never
const bytes = new Uint8Array(1)
const transport = { self: 'a', send() {}, receive() {}, receiveObject() {} }
const parts = { transport, codec: { encoder() {}, decoder() {} }, ownership: { current() {} }, drivers: [], onArrived() {} }
const wal = { log: () => ({ recover: async () => ({ unknownFrom: 0 }) }), logs: () => [], close() {} }
const journal = { get() {}, write() {} }

const CALLS: readonly (readonly [string, string, () => unknown])[] = [
  ['createMigrator', 'options', () => createMigrator(wrong(undefined))],
  ['createMigrator', 'codec', () => createMigrator(wrong({ ...parts, codec: undefined }))],
  ['createMigrator', 'drivers', () => createMigrator(wrong({ ...parts, drivers: {} }))],
  ['createMigrator', 'limits.maxArrivals', () => createMigrator(wrong({ ...parts, limits: { maxArrivals: -1 } }))],
  ['checkMigrateOptions', 'downtimeMs', () => migration.checkMigrateOptions({ downtimeMs: wrong('100') })],
  ['resolveLimits', 'limits.stallTimeoutMs', () => migration.resolveLimits({ stallTimeoutMs: 2 ** 31 })],
  ['createPrecopyPolicy', 'maxRounds', () => migration.createPrecopyPolicy(wrong({ downtimeMs: 1 }))],
  ['createPrecopyPolicy', 'downtimeMs', () => migration.createPrecopyPolicy(wrong({ downtimeMs: -1, maxRounds: 1 }))],
  ['openJournal', 'directory', () => migration.openJournal(wrong(7))],
  ['createJournalOwnership', 'journal', () => createJournalOwnership('a', wrong({ transport }))],
  ['createJournalOwnership', 'inquiryTimeoutMs', () => createJournalOwnership('a', wrong({ journal, transport, inquiryTimeoutMs: 0 }))],
  ['customSection', 'module', () => migration.customSection(wrong('kv'), 'name')],
  ['moduleTraits', 'module', () => migration.moduleTraits(wrong('kv'))],
  ['planMigrations', 'next', () => migration.planMigrations(bytes, wrong('kv'))],
  ['findChangedVariables', 'former', () => migration.findChangedVariables(wrong('kv'), new Uint8Array(0), new ArrayBuffer(0))],
  ['instantiateSleepers', 'module', () => migration.instantiateSleepers(wrong('kv'), {})],
  ['laneName', 'client', () => migration.laneName(wrong(undefined), 1)],
  ['laneName', 'lane', () => migration.laneName('a', Number.NaN)],
  ['openDurableStore', 'wal must', () => openDurableStore('store', wrong({}))],
  ['openDurableStore', 'directory', () => openDurableStore(wrong(7), wrong({ wal }))],
  ['recover', 'epoch', async () => (await openDurableStore('store', wrong({ wal }))).recover('w', Number.NaN)],
  ['Keepers', 'options.store', () => new Keepers(wrong({ transport, ownership: { watchDurable() {}, allKnown: () => [] } }))],
  ['loadWorkload', 'name', () => migration.loadWorkload(wrong('../kv'))],
  ['workloadPath', 'name', () => migration.workloadPath(wrong(undefined))],
  ['replay', 'module', () => replay(wrong('kv'), [])],
  ['replay', 'inputs', () => replay(bytes, wrong(7))],
  ['replay', 'maxClients', () => replay(bytes, [], { maxClients: 0 })],
  ['createWasmDriver', 'dirtyTracking', () => createWasmDriver({ dirtyTracking: wrong('fast') })],
  ['createWasmDriver', 'sliceMs', () => createWasmDriver({ sliceMs: Number.POSITIVE_INFINITY })],
  ['createWasmDriver', 'module', () => createWasmDriver().run({ id: 'w', module: wrong('kv') })],
  ['createWasmDriver', 'id', () => createWasmDriver().run(wrong({ module: bytes }))],
  ['createPageTree', 'pageBytes', () => migration.createPageTree(wrong({ hashPages() {} }), [wrong({ pageBytes: 0 })])],
  ['hashChain', 'linksPerSecond', () => hashChain.pace(-1)],
  ['hashChain', 'reply', () => hashChain.decode(wrong({ payload: bytes }))],
  ['HashChainVerifier', 'links', () => new migration.HashChainVerifier().verify(wrong({ links: Number.POSITIVE_INFINITY }))],
  ['kv', 'key', () => kv.get(wrong(undefined))],
  ['kv', 'value', () => kv.put('key', wrong('text'))],
  ['kv', 'value', () => kv.cas('key', wrong('text'), bytes)],
  ['simulation', 'pages', () => simulation.configure({ pages: 2 ** 32, changingPages: 0, pagesPerSecond: 0, seed: 1 })],
  ['simulation', 'count', () => simulation.expectedChecksum(wrong({ changingPages: 1 }), 0, Number.POSITIVE_INFINITY, 0)],
]

test.each(CALLS)('%s names a wrong %s', async (_export, name, call) => {
  const error = await (async () => call())().catch((cause: unknown) => cause)
  expect(error).toMatchObject({ name: expect.stringMatching(/^(Type|Range)Error$/), message: expect.stringContaining(name) })
})

test('each function of the package is tried above', () => {
  const functions = Object.entries(migration).flatMap(([name, value]) => (typeof value === 'function' ? [name] : []))
  expect(functions.filter((name) => !CALLS.some(([tried]) => tried === name))).toEqual([])
})
