import { expect, test } from 'vitest'
import { openDurableStore } from '../src/durable.ts'
import * as wasm from '../src/internal.ts'

const { createWasmDriver, hashChain, kv, replay, simulation } = wasm
const wrong = (value: unknown): never => value as never
const bytes = new Uint8Array(1)
const wal = { log: () => ({ recover: async () => ({ unknownFrom: 0 }) }), logs: () => [], close() {} }

const CALLS: readonly (readonly [string, string, () => unknown])[] = [
  ['customSection', 'module', () => wasm.customSection(wrong('kv'), 'name')],
  ['moduleTraits', 'module', () => wasm.moduleTraits(wrong('kv'))],
  ['planMigrations', 'next', () => wasm.planMigrations(bytes, wrong('kv'))],
  ['findChangedVariables', 'former', () => wasm.findChangedVariables(wrong('kv'), new Uint8Array(0), new ArrayBuffer(0))],
  ['instantiateSleepers', 'module', () => wasm.instantiateSleepers(wrong('kv'), {})],
  ['laneName', 'client', () => wasm.laneName(wrong(undefined), 1)],
  ['laneName', 'lane', () => wasm.laneName('a', Number.NaN)],
  ['openDurableStore', 'wal must', () => openDurableStore('store', wrong({}))],
  ['openDurableStore', 'directory', () => openDurableStore(wrong(7), wrong({ wal }))],
  ['recover', 'epoch', async () => (await openDurableStore('store', wrong({ wal }))).recover('w', Number.NaN)],
  ['loadWorkload', 'name', () => wasm.loadWorkload(wrong('../kv'))],
  ['workloadPath', 'name', () => wasm.workloadPath(wrong(undefined))],
  ['replay', 'module', () => replay(wrong('kv'), [])],
  ['replay', 'inputs', () => replay(bytes, wrong(7))],
  ['replay', 'maxClients', () => replay(bytes, [], { maxClients: 0 })],
  ['createWasmDriver', 'dirtyTracking', () => createWasmDriver({ dirtyTracking: wrong('fast') })],
  ['createWasmDriver', 'sliceMs', () => createWasmDriver({ sliceMs: Number.POSITIVE_INFINITY })],
  ['createWasmDriver', 'module', () => createWasmDriver().run({ id: 'w', module: wrong('kv') })],
  ['createWasmDriver', 'id', () => createWasmDriver().run(wrong({ module: bytes }))],
  ['createPageTree', 'pageBytes', () => wasm.createPageTree(wrong({ hashPages() {} }), [wrong({ pageBytes: 0 })])],
  ['hashChain', 'linksPerSecond', () => hashChain.pace(-1)],
  ['hashChain', 'reply', () => hashChain.decode(wrong({ payload: bytes }))],
  ['HashChainVerifier', 'links', () => new wasm.HashChainVerifier().verify(wrong({ links: Number.POSITIVE_INFINITY }))],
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
  const functions = Object.entries(wasm).flatMap(([name, value]) => (typeof value === 'function' ? [name] : []))
  expect(functions.filter((name) => !CALLS.some(([tried]) => tried === name))).toEqual([])
})
