import { loadWorkload } from '@dwcp/core/samples'
import { expect, test } from 'vitest'
import { TestNodes } from './nodes.ts'

test("a move to the node's own address says that the workload is there already", async () => {
  const a = await new TestNodes().start('a')
  await a.run(await loadWorkload('kv'), { id: 'store' })
  await expect(a.migrate('store', a.address)).rejects.toThrow('store is on a already')
})
