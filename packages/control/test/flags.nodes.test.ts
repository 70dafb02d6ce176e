import { eventually } from '@dwcp/compliance'
import type { FleetFlags } from '@dwcp/core/internal'
import { loadWorkload } from '@dwcp/core/samples'
import { expect, test } from 'vitest'
import type { Rollout } from '../src/internal.ts'
import { decisions, Members, type TestMember } from './members.ts'

// The buckets of a, b and c are 20, 77 and 58.
const call = ({ node }: TestMember, name: string, args = {}) =>
  node.operations.call(name, args, { user: 'ann' }) as Promise<FleetFlags & { rollout: Rollout }>
const percentageOn = ({ node }: TestMember): number => node.flags().flags.v3RolloutPercentage
const rolloutOn = async (member: TestMember): Promise<Rollout> => (await call(member, 'flags.rollout-status')).rollout

test('a rollout raises the percentage step by step, and stops at the kill switch', async () => {
  const [a, b, c] = await new Members('a', 'b', 'c').three()
  const { rollout } = await call(b, 'flags.rollout', { steps: [10, 60, 100], waitMs: 20 })
  expect(rollout.steps.map(({ nodes }) => nodes)).toEqual([[], ['a', 'c'], ['b']])
  await eventually(async () => expect(await rolloutOn(c)).toMatchObject({ state: 'done', step: 2 }))
  expect((await call(a, 'flags')).orders.map(({ flags }) => flags.v3RolloutPercentage)).toEqual([10, 60, 100])

  await call(b, 'flags.rollout', { steps: [30, 100], waitMs: 600_000 })
  await expect(call(c, 'flags.rollout', { steps: [50], waitMs: 1 })).rejects.toThrow('a rollout is running')
  await call(c, 'flags.kill')
  await eventually(async () => expect(await rolloutOn(a)).toMatchObject({ state: 'stopped', reason: 'the kill switch was used on c' }))
  await expect(call(a, 'flags.rollout', { steps: [50], waitMs: 1 })).rejects.toThrow('the kill switch is on')
  await expect(call(a, 'flags.rollout', { steps: [50, 50], waitMs: 1 })).rejects.toThrow('the steps must rise')
  await expect(call(a, 'flags.rollout-stop')).rejects.toThrow('no rollout is running')
})

test('a new leader carries a rollout on, and goes back when the new nodes fail requests', async () => {
  const all = await new Members('a', 'b', 'c').three()
  const [a] = all
  await a.node.run(await loadWorkload('kv'), { id: 'store' })
  await call(a, 'flags.rollout', { steps: [30, 100], waitMs: 600_000 })
  await eventually(() => expect(all.map(percentageOn)).toEqual([30, 30, 30]))
  const leader = all.find(({ control }) => control.stats().isLeader)
  await leader?.control.close()
  const other = all.find((member) => member !== leader) ?? a
  await eventually(async () => {
    await expect(a.node.request('store', new Uint8Array(1_100_000))).rejects.toMatchObject({ code: 'ERR_WORKLOAD_LIMIT' })
    expect(await rolloutOn(other)).toMatchObject({ state: 'went back', reason: expect.stringContaining('the nodes with v3 failed') })
  })
  expect(all.map(percentageOn)).toEqual([0, 0, 0])
})

test('an order without a majority is recorded afterwards, once, also if its node is gone by then', async () => {
  const members = new Members('a', 'b', 'c', 'd', 'e')
  const a = await members.start('a')
  const b = await members.start('b')
  await eventually(() => expect(b.node.fleet.nodes().filter(({ kinds }) => kinds)).toHaveLength(2))
  await call(b, 'flags.kill', { reason: 'a drill' })
  await call(b, 'flags.restore')
  await b.node.close()
  const [c] = await Promise.all(['c', 'd', 'e', 'b'].map((id) => members.start(id)))
  await eventually(async () => expect(await decisions(c ?? a, 'flags')).toEqual(['ann flags.kill', 'ann flags.restore']))
  expect((await a.control.records({ subject: 'flags' }))[0]).toMatchObject({ why: 'a drill', details: { on: 'b' } })
})
