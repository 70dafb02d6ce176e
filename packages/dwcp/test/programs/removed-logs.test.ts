import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { TestNodes } from '../fleet/nodes.ts'

test('a log warns of a member that is down, and no longer when that has been removed', { timeout: 120_000 }, async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'] } })
  const add = async (id: string) => {
    const node = await nodes.start(id, { group: { members: [] }, join: [a.address] })
    await eventually(() => a.operations.call('group.reconfigure', { add: [id] }))
    return node
  }
  await add('b')
  const c = await add('c')
  await a.run(await loadWorkload('kv'), { id: 'store' })
  const warnings = async (): Promise<string[]> => {
    const heard: string[] = []
    await Array.fromAsync(a.logs('store', { onWarning: (text) => heard.push(text) }))
    return heard
  }
  await c.close()
  await eventually(async () => expect(await warnings()).toEqual(['any lines that were logged on c are missing: it is gone']))
  await eventually(() => a.operations.call('group.reconfigure', { remove: ['c'] }))
  expect(a.fleet.nodes().find(({ id }) => id === 'c')?.state).toBe('gone')
  expect(await warnings()).toEqual([])
})
