import { loadWorkload } from '@dwcp/core/samples'
import { expect, test } from 'vitest'
import { TestNodes } from './nodes.ts'

test("a move to the node's own address says that the workload is there already", async () => {
  const a = await new TestNodes().start('a')
  await a.run(await loadWorkload('kv'), { id: 'store' })
  await expect(a.migrate('store', a.address)).rejects.toThrow('store is on a already')
})

test('two lone nodes that meet for a move become a fleet', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const b = await nodes.start('b')
  await a.run(await loadWorkload('kv'), { id: 'store' })
  await a.migrate('store', b.address)
  await expect.poll(() => a.fleet.workloads(), { timeout: 10_000 }).toMatchObject([{ id: 'store', node: 'b' }])
  await expect.poll(() => b.fleet.nodes(), { timeout: 10_000 }).toHaveLength(2)
})
