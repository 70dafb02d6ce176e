import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { DwcpNode } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

const LEARNERS = ['l1', 'l2', 'l3', 'l4', 'l5', 'l6']
const fanOut = 2

test('learners behind a feeder run durable workloads, outlive it, hear of their removal and get a vote', { timeout: 120_000 }, async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'], fanOut } })
  const learners = await Promise.all(LEARNERS.map((id) => nodes.start(id, { group: { members: [], fanOut }, join: [a.address] })))
  await acquainted(a, ...learners)
  await eventually(() => a.group.reconfigure({ addLearners: LEARNERS }))
  const fedBy = ({ id }: DwcpNode): DwcpNode[] => learners.filter(({ group }) => group.status().feeder === id)
  await eventually(() => expect(fedBy(a).map((one) => fedBy(one).length)).toEqual([2, 2]))
  const [feeder = a, other = a] = fedBy(a)
  const [writer = a, reader = a] = fedBy(feeder)
  const [removed = a] = fedBy(other)

  await writer.run(await loadWorkload('kv'), { id: 'w', durable: { replicas: 0 } })
  expect(await reader.ownership.current('w')).toMatchObject({ owner: writer.id })
  expect(await reader.operations.call('group.status')).toMatchObject({ leader: 'a', feeder: feeder.id, hasMajority: true })

  await feeder.close()
  await (await writer.kv).put('key', 'value')
  expect(Buffer.from((await (await reader.kv).get('key'))?.value ?? []).toString()).toBe('value')

  await a.group.reconfigure({ remove: [removed.id] })
  const told = (): string[] => nodes.warnings.filter((line) => line.includes('was removed from the group'))
  await eventually(() => expect(told()).toContainEqual(expect.stringMatching(`^${removed.id}: `)))

  await a.group.reconfigure({ add: [reader.id] })
  await (await writer.kv).put('key', 'with two voters')
  expect(a.group.status()).toMatchObject({ members: { incoming: ['a', reader.id] }, newcomers: [] })
})

test('the leader names a learner that gossip lists as alive, and that no feeder reaches', { timeout: 120_000 }, async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a', { group: { members: ['a'], fanOut: 10 } })
  const learner = await nodes.start('l', { group: { members: [], fanOut: 10 }, join: [a.address] })
  await acquainted(a, learner, await nodes.start('deaf', { join: [a.address] }))
  // Only a large group goes by gossip.
  const absent = Array.from({ length: 15 }, (_, at) => `x${at}`)
  await eventually(() => a.group.reconfigure({ addLearners: ['deaf', 'l', ...absent] }))
  await eventually(async () => expect(await a.operations.call('group.status')).toMatchObject({ answering: ['a', 'l'] }))
})
