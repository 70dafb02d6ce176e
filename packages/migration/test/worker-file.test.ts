import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createWasmDriver, kv, loadWorkload } from '../src/index.ts'

test('a program runs with the worker file of this package, as the README of 3.4.0 tells applications to give it', async () => {
  const driver = createWasmDriver({ workerFile: join(import.meta.dirname, '../dist/wasm-worker.js') })
  await using workload = await driver.run({ id: 'store', module: await loadWorkload('kv') })
  await workload.start()
  await workload.request({ client: 'me', sequence: 1, payload: kv.put('name', Uint8Array.of(7)) })
  expect(kv.decode(await workload.request({ client: 'me', sequence: 2, payload: kv.get('name') })).value).toEqual(Uint8Array.of(7))
})
