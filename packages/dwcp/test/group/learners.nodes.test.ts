import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { invitedToGroup } from '@dwcp/security'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { enroll, foundCluster, openIdentity, openTrustStore } from '../../src/entries/security.ts'
import { joinCluster, type NodeOptions } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

vi.setConfig({ testTimeout: 90_000 })

test('the first durable workload, long command and strong write need no learner, which applies them when it comes', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'] } })
  await eventually(() => a.group.reconfigure({ addLearners: ['away'] }))
  await a.run(await loadWorkload('kv'), { id: 'w', durable: { replicas: 0 } })
  await (await a.kv).put('long', new Uint8Array(600_000))
  await a.state.map('players').set('ann', 1, { consistency: 'strong' })

  const away = await nodes.start('away', { group: { members: [] }, join: [a.address] })
  expect((await (await away.kv).get('long'))?.value).toHaveLength(600_000)
  expect(await away.state.map('players').get('ann', { consistency: 'strong' })).toBe(1)
  expect(await away.ownership.current('w')).toMatchObject({ owner: 'a', keepers: ['a'] })
})

test('a member that was started without its group gets no workload, which the group would not know of', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'] } })
  const loose = await nodes.start('loose', { join: [a.address] })
  await acquainted(a, loose)
  await eventually(() => a.group.reconfigure({ addLearners: ['loose'] }))
  const program = await loadWorkload('kv')
  const refusal = { code: 'ERR_CORE_NO_ROOM', message: expect.stringContaining('without --group') }
  await expect(a.run(program, { id: 'w', on: 'loose', durable: { replicas: 0 } })).rejects.toMatchObject(refusal)
  await a.run(program, { id: 'w' })
  await expect(a.migrate('w', 'loose')).rejects.toMatchObject(refusal)
  expect(loose.workloads()).toEqual([])
})

test('tokens for the group add voters until there are five, and then learners', async () => {
  const nodes = new TestNodes()
  const homeOf = (id: string): string => join(nodes.home, `${id}.identity`)
  const start = async (id: string, options: Partial<NodeOptions>) => {
    const tls = await openIdentity(homeOf(id))
    const trust = await openTrustStore(homeOf(id))
    onTestFinished(() => [tls, trust].forEach((one) => one[Symbol.dispose]()))
    return { trust, node: await nodes.start(id, { tls, trust, membership: homeOf(id), ...options }) }
  }
  await foundCluster(homeOf('a'), { cluster: 'lab', nodeId: 'a' })
  const { node: a, trust } = await start('a', {
    group: { members: ['a'] },
    listen: { enroll: async (request, binding) => (await enroll(homeOf('a'), request, { binding })).bundle },
  })
  for (const nodeId of 'bcdefg') await joinCluster(homeOf(nodeId), (await trust.invite({ group: true })).token, a.address, { nodeId })
  for (const id of 'bcdefg') await start(id, { group: { members: [] }, join: [a.address] })
  await eventually(() => expect(invitedToGroup(homeOf('a'), Date.now())).toEqual([]))
  const { incoming, learners } = a.group.status().members
  expect([incoming.length, learners.length]).toEqual([5, 2])
})
