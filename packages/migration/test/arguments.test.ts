import * as wasm from '@dwcp/wasm'
import { expect, test } from 'vitest'
import * as migration from '../src/internal.ts'
import { Replicator } from '../src/internal-durable.ts'

const { createJournalOwnership, createMigrator } = migration
const wrong = (value: unknown): never => value as never
const transport = { self: 'a', send() {}, receive() {}, receiveObject() {} }
const parts = { transport, codec: { encoder() {}, decoder() {} }, ownership: { current() {} }, drivers: [], onArrived() {} }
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
  ['Replicator', 'options.store', () => new Replicator(wrong({ transport, ownership: { watchDurable() {}, allKnown: () => [] } }))],
]

test.each(CALLS)('%s names a wrong %s', async (_export, name, call) => {
  const error = await (async () => call())().catch((cause: unknown) => cause)
  expect(error).toMatchObject({ name: expect.stringMatching(/^(Type|Range)Error$/), message: expect.stringContaining(name) })
})

test('each function of the package is tried above', () => {
  const functions = Object.entries(migration).flatMap(([name, value]) => (typeof value === 'function' && !(name in wasm) ? [name] : []))
  expect(functions.filter((name) => !CALLS.some(([tried]) => tried === name))).toEqual([])
})
