// In a fleet of this size, most pairs of nodes have no session.

import { eventually } from '@dwcp/compliance'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { DwcpNode } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

const isLinked = (one: DwcpNode, other: DwcpNode) => one.links(other.id)[0]?.up === true

test.runIf(IS_WHOLE)('a node without a session can be added, and is not taken for dead', { timeout: 180_000 }, async () => {
  const nodes = new TestNodes()
  const seed = await nodes.start('seed')
  const join = [seed.address]
  const others: DwcpNode[] = []
  for (let count = 0; count < 30; count++) others.push(await nodes.start(`n${count}`, { join, group: { members: [] } }))
  const leader = await nodes.start('leader', { join, group: { members: ['leader'] } })
  await acquainted(seed, leader, ...others)
  await eventually(() => expect(leader.group.status().role).toBe('leader'))
  expect(others.some((one) => !isLinked(leader, one))).toBe(true)
  await leader.operations.call('group.reconfigure', { learn: others.map(({ id }) => id) })
  for (const one of others) await eventually(() => expect(one.group.status().members.learners).toHaveLength(others.length))

  const [owner = leader] = others
  await eventually(async () => owner.run(await loadWorkload('kv'), { id: 'store' }))
  const [first, second] = others.filter((one) => one !== owner && !isLinked(one, owner))
  await expect(first?.operations.call('group.bury', { node: owner.id })).rejects.toMatchObject({ code: 'ERR_CORE_NODE_RUNNING' })
  const message = expect.stringContaining('store would be stranded')
  await expect(second?.operations.call('group.reconfigure', { remove: [owner.id] })).rejects.toMatchObject({ message })
})
