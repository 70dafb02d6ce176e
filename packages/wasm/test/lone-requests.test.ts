import { expect, test } from 'vitest'
import { createWasmDriver, kv, loadWorkload } from '../src/index.ts'

test('requests that come one by one are each answered once, whatever their length and whatever comes in between', async () => {
  await using driver = createWasmDriver()
  await using workload = await driver.run({ id: 'store', module: await loadWorkload('kv') })
  await workload.start()
  let sequence = 0
  const ask = async (payload: Uint8Array) => kv.decode(await workload.request({ client: 'a', sequence: ++sequence, payload }))
  let former: Uint8Array | undefined
  for (let round = 0; round < 300; round++) {
    // Some requests and answers are too long for the memory that the threads share.
    const value = new Uint8Array(round % 7 === 0 ? 4090 + (round % 10) : round).fill(round)
    expect((await ask(kv.cas('key', former, value))).status).toBe('done')
    if (round % 11 === 0) await expect(workload.request({ client: 'a', sequence: 0, payload: value })).rejects.toThrow('no longer kept')
    const [found] = await Promise.all([ask(kv.get('key')), round % 5 === 0 && workload.stats()])
    expect(Buffer.compare(found.value, value)).toBe(0)
    former = value
  }
})
