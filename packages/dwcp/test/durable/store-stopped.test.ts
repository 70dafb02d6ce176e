import { expect, test } from 'vitest'
import { Counter, NEXT_KV, newDirectory, openStore, run, started } from './store-lab.ts'

const STOPPED = { code: 'ERR_WORKLOAD_STOPPED' }

test('a stop is in the checkpoint, so a recovery and a restore keep it', async () => {
  const directory = newDirectory()
  const counter = new Counter()
  const parts = [] as Uint8Array[]
  {
    await using store = await openStore(directory)
    const workload = await run(store)
    await counter.raise(workload, 2)
    await workload.setStopped?.('order')
    await expect(workload.upgrade(NEXT_KV)).rejects.toMatchObject(STOPPED)
    await workload.copy(async (bytes) => {
      for await (const part of bytes) parts.push(Buffer.from(part))
    })
  }
  async function* checkpoint(): AsyncGenerator<Uint8Array> {
    yield* parts
  }
  await using store = await openStore(directory)
  for (const workload of [await started(store.recover('w', 1)), await started(store.restore(checkpoint(), { id: 'copy', epoch: 1 }))]) {
    const client = new Counter('c', counter.told)
    await expect(client.raise(workload)).rejects.toMatchObject(STOPPED)
    await workload.setStopped?.(undefined)
    await client.raise(workload)
  }
})

test('a move whose manifest is from before a stop is refused, since its target would run the program', async () => {
  await using store = await openStore()
  const workload = await run(store)
  expect((await workload.describe()).requires).not.toHaveProperty('stopped')
  await workload.setStopped?.('spec')
  const chunks = workload.export({} as never)[Symbol.asyncIterator]()
  await expect(chunks.next()).rejects.toThrow('while its move was being prepared')
  expect((await workload.describe()).requires).toHaveProperty('stopped')
})
