// A checkpoint may come in pieces that all use one buffer, as the files of a backup do.
import type { DurableWorkload } from '@dwcp/wasm/durable'
import { expect, test } from 'vitest'
import { Counter, KV, newDirectory, openStore, run, started } from './store-lab.ts'

/** The module lies within the first piece, so that nothing has to copy it in order to join it. */
const PIECE_BYTES = KV.length + 1000

async function checkpointOf(workload: DurableWorkload): Promise<() => AsyncIterable<Uint8Array>> {
  const parts: Uint8Array[] = []
  await workload.copy(async (bytes) => {
    for await (const part of bytes) parts.push(Buffer.from(part))
  })
  const whole = Buffer.concat(parts)
  expect(whole.length).toBeGreaterThan(2 * PIECE_BYTES)
  return async function* () {
    const buffer = Buffer.alloc(PIECE_BYTES)
    for (let at = 0; at < whole.length; at += PIECE_BYTES) yield buffer.subarray(0, whole.copy(buffer, 0, at))
    buffer.fill(0xa5)
  }
}

test('a workload that went back to a lent checkpoint outlives a restart, with what it has answered since', async () => {
  const directory = newDirectory()
  const counter = new Counter()
  {
    await using store = await openStore(directory)
    const workload = await run(store)
    await counter.raise(workload, 2)
    const checkpoint = await checkpointOf(workload)
    await workload.revert(checkpoint, { isFromBackup: true })
    await counter.raise(workload)
  }
  await using store = await openStore(directory)
  const workload = await started(store.recover('w', 1))
  expect(Buffer.from(workload.module ?? []).equals(KV)).toBe(true)
  await counter.raise(workload)
})

test('a lent checkpoint is restored, rehearsed and kept for another node', async () => {
  await using source = await openStore()
  await using store = await openStore()
  const workload = await run(source)
  const counter = new Counter()
  await counter.raise(workload, 2)
  const checkpoint = await checkpointOf(workload)
  expect(await store.rehearse(checkpoint(), 'drill')).toMatchObject({ program: workload.program })
  await store.disk('w').checkpoint(checkpoint())
  for (const copy of [await started(store.recover('w', 2)), await started(store.restore(checkpoint(), { id: 'copy', epoch: 1 }))])
    await new Counter('c', counter.told).raise(copy)
})
