import { eventually } from '@dwcp/compliance'
import { kv } from '@dwcp/core/samples'
import { expect, test } from 'vitest'
import { type Cluster, Clusters } from './clusters.ts'

const TERMS = { quota: { workloads: 9 } }
const SPEC = { kind: 'workload', name: 'cart', program: 'kv' } as const

async function declare({ first, name }: Cluster): Promise<void> {
  await first.control.apply([SPEC], { wait: true })
  await first.node.request('cart', kv.put('whose', Buffer.from(name)))
}

const whose = async ({ first }: Cluster): Promise<string> =>
  Buffer.from(kv.decode((await first.node.request('cart', kv.get('whose'))).payload).value).toString()

async function hand(from: Cluster, to: Cluster): Promise<void> {
  await eventually(async () => expect(await from.first.control.explain('cart')).toMatchObject({ state: 'running' }))
  await from.first.node.fleet.migrate('cart', `cluster:${to.name}`)
}

test('a workload comes home by way of other clusters, and no namesake takes its place', { timeout: 240_000 }, async () => {
  const clusters = new Clusters()
  const [lab, paris, rome] = await Promise.all([clusters.start('lab'), clusters.start('paris'), clusters.start('rome')])
  await Promise.all([clusters.link(lab, paris, TERMS), clusters.link(paris, rome, TERMS), clusters.link(rome, lab, TERMS)])
  await Promise.all([declare(lab), declare(rome)])
  await hand(lab, paris)
  await expect(hand(rome, lab)).rejects.toThrow('the name cart belongs to another workload, which it has handed to paris')
  expect(await whose(rome)).toBe('rome')

  await rome.first.control.delete('cart', { wait: true })
  await hand(paris, rome)
  await hand(rome, lab)
  expect(await whose(lab)).toBe('lab')

  // A later workload of that name is another one. Only a cluster that had the first from lab takes it.
  await lab.first.control.delete('cart', { wait: true })
  await declare(lab)
  await expect(hand(lab, rome)).rejects.toThrow('the name cart belongs to another workload, which it has handed to lab')
  await hand(lab, paris)
})
