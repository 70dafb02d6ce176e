import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { DwcpNode, Health } from '../../src/internal.ts'
import { TestNodes } from '../fleet/nodes.ts'

const copiesOn = (node: DwcpNode): Record<string, string> =>
  Object.fromEntries(node.workloads().map(({ id, durable }) => [id, `${durable?.keepers.length}/${durable?.wanted}`]))
const problemsOf = async (node: DwcpNode): Promise<readonly string[]> =>
  ((await node.operations.call('status')) as Health).problems.map(({ message }) => message)

test('the default number of replicas follows a growing group, and the status says why a copy is missing', {
  timeout: 120_000,
}, async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'] }, labels: { tier: 'gold' } })
  const kv = await loadWorkload('kv')
  await a.run(kv, { id: 'default', durable: true })
  await a.run(kv, { id: 'none', durable: { replicas: 0 } })
  await a.run(kv, { id: 'picky', durable: { replicas: 1 }, nodeLabels: { tier: 'gold' } })
  expect(copiesOn(a)).toEqual({ default: '1/1', none: '1/1', picky: '1/2' })
  expect(await problemsOf(a)).toEqual([expect.stringContaining('it has 1 of 2 (the group has no further member')])

  for (const id of ['b', 'c']) {
    await nodes.start(id, { group: { members: [] }, join: [a.address] })
    await eventually(() => a.operations.call('group.reconfigure', { add: [id] }))
  }
  await eventually(() => expect(copiesOn(a)).toEqual({ default: '2/2', none: '1/1', picky: '1/2' }))
  const why = 'it has 1 of 2 (b: it lacks the label tier=gold; c: it lacks the label tier=gold)'
  await eventually(async () => expect(await problemsOf(a)).toEqual([expect.stringContaining(why)]))
})
