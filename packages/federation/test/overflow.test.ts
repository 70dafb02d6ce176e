import { eventually } from '@dwcp/compliance'
import { kv } from '@dwcp/core/samples'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Cluster, Clusters } from './clusters.ts'

const clusters = new Clusters(afterAll)
let lab: Cluster
let paris: Cluster
let rome: Cluster
beforeAll(async () => {
  ;[lab, paris, rome] = await Promise.all([clusters.start('lab'), clusters.start('paris'), clusters.start('rome')])
  await Promise.all([
    clusters.link(lab, paris, { quota: { workloads: 5 }, prices: { usdPerCoreHour: 0.05 } }),
    clusters.link(lab, rome, { quota: { workloads: 1 }, prices: { usdPerCoreHour: 0.02 } }),
  ])
}, 120_000)

const declare = (name: string, cpu: number, peers?: readonly string[], wait = true): Promise<unknown> =>
  lab.first.control.apply([{ kind: 'workload', name, program: 'kv', demand: { cpu }, peers }], { wait })

test('auto hands a workload over to the cheapest peer that its spec allows and that takes it', async () => {
  const { control, node } = lab.first
  await Promise.all([
    declare('home', 0.1),
    declare('far', 0.1, ['oslo']),
    declare('one', 1, ['paris', 'rome']),
    declare('two', 1, ['paris', 'rome']),
  ])
  await expect(node.fleet.migrate('home', 'auto')).rejects.toMatchObject({ code: 'ERR_CORE_NO_ROOM' })
  await expect(node.fleet.migrate('far', 'auto')).rejects.toThrow('nor at a peer (cluster:oslo: its card was not applied)')
  const reason = 'no other node has room; its spec allows rome, which has room for it, for $0.02 an hour'
  expect(await node.fleet.migrate('one', 'auto')).toMatchObject({ to: 'cluster:rome', placement: { reason } })
  expect((await control.explain('one')).records).toContainEqual(expect.objectContaining({ who: 'auto', why: reason }))
  expect(await node.fleet.migrate('two', 'auto')).toMatchObject({
    to: 'cluster:paris',
    placement: { refused: { 'cluster:rome': expect.stringContaining('quota') } },
  })
})

test('the loop hands a workload over so that a waiting one can start, and explains it', async () => {
  const { control, node } = lab.first
  await declare('guest', 2, ['paris'])
  await node.request('guest', kv.put('n', Uint8Array.of(7)))
  expect((await control.explain('guest')).nodes['cluster:paris']).toBe('its spec allows paris, which has room for it, for $0.1 an hour')
  await declare('large', 3, undefined, false)
  await eventually(async () => {
    clusters.skippedMs += 200
    expect((await control.explain('large')).state).toBe('running')
  })
  const { records, state } = await control.explain('guest')
  expect(state).toBe('handed over')
  expect(records).toContainEqual(expect.objectContaining({ who: 'loop', why: expect.stringContaining('large waits for its place on a') }))
  expect([...kv.decode((await paris.first.node.request('guest', kv.get('n'))).payload).value]).toEqual([7])
})
