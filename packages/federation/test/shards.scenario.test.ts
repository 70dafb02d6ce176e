import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type Cluster, Clusters } from './clusters.ts'

const TERMS = { quota: { workloads: 6 } }
const OBJECTS = Array.from({ length: 12 }, (_, at) => `object-${at}`)

let close: () => Promise<void>
let clusters: Clusters
let lab: Cluster
let paris: Cluster
let program: Uint8Array

beforeAll(async () => {
  clusters = new Clusters((end) => (close = end))
  ;[lab, paris] = await Promise.all([clusters.start('lab', ['a', 'b'], { borders: ['a'] }), clusters.start('paris')])
  await clusters.link(lab, paris, TERMS)
  program = await buildProgram(join(import.meta.dirname, 'tally.ts'))
}, 180_000)
afterAll(() => close())

const call = ({ first }: Cluster, workload: string, object: string, method: string, ...args: unknown[]): Promise<unknown> =>
  first.node.programs.call({ workload, object }, method, args)
const addToAll = (cluster: Cluster, workload: string): Promise<unknown> =>
  Promise.all(OBJECTS.map((object) => call(cluster, workload, object, 'add')))
const running = ({ first }: Cluster): readonly string[] =>
  first.node.workloads().flatMap(({ id, state }) => (state === 'running' ? id : []))

test('a hand-over of shards that breaks off starts none empty, keeps the calls between them, and is finished by the same order', async () => {
  const { control, node } = lab.first
  await control.apply([{ kind: 'workload', name: 'tally', program, shards: 3, replicas: 0 }], { wait: true })
  await addToAll(lab, 'tally')
  await clusters.apply(paris, lab, { quota: { workloads: 2 } })
  await expect(node.fleet.migrate('tally', 'cluster:paris')).rejects.toThrow('would pass its quota of 2 workloads')
  await clusters.apply(paris, lab, TERMS)

  const { handOvers } = paris.first.control
  const admit = handOvers.admit.bind(handOvers)
  vi.spyOn(handOvers, 'admit').mockImplementationOnce(admit).mockRejectedValueOnce(new Error('the disk is full'))
  await expect(node.fleet.migrate('tally', 'cluster:paris')).rejects.toThrow(/the disk is full.*1 of the 3 shards of tally are in paris/)
  const expectSplit = (cluster: Cluster, name: string, other: string): Promise<unknown> =>
    eventually(async () =>
      expect(await cluster.first.control.explain(name)).toMatchObject({
        state: 'waiting',
        why: expect.stringContaining(`was last in the cluster ${other}`),
      }),
    )
  for (const name of ['tally', 'tally~2']) await expectSplit(paris, name, 'lab')
  await expectSplit(lab, 'tally', 'paris')
  // The shards that are still to come keep their share of the quota.
  await clusters.apply(paris, lab, { quota: { workloads: 3 } })
  await node.run(program, { id: 'extra', durable: true })
  await expect(node.fleet.migrate('extra', 'cluster:paris')).rejects.toThrow('it would have 4')
  await node.end('extra')
  await clusters.apply(paris, lab, TERMS)

  await paris.first.node.fleet.migrate('tally~1', 'cluster:lab')
  await eventually(async () => expect((await paris.first.control.explain('tally')).state).toBe('handed over'))
  await node.fleet.migrate('tally~1', 'cluster:paris')
  await expectSplit(paris, 'tally', 'lab')
  // The main object, which is in lab, now calls an object of each shard.
  await call(lab, 'tally', '', 'relay', 'tally', OBJECTS)
  await eventually(async () => expect(await call(lab, 'tally', '', 'relayed')).toContain(2))
  expect(running(paris)).toEqual(['tally~1'])

  const report = await node.fleet.migrate('tally', 'cluster:paris')
  expect(report).toMatchObject({ workload: 'tally', to: 'cluster:paris' })
  await eventually(async () => expect(await call(paris, 'tally', '', 'relayed')).toEqual(OBJECTS.map(() => 2)))
  expect(await addToAll(paris, 'tally')).toEqual(OBJECTS.map(() => 3))
  expect(paris.first.control.specs().find(({ name }) => name === 'tally')).toMatchObject({ shards: 3 })

  await paris.first.node.fleet.migrate('tally', 'cluster:lab')
  expect(await addToAll(lab, 'tally')).toEqual(OBJECTS.map(() => 4))
  await eventually(async () => expect((await control.explain('tally~2')).state).toBe('running'))
  await eventually(() => expect(running(paris)).toEqual([]))
}, 180_000)

test('a shard without a spec comes back alone, none joins a namesake, and a deletion frees the names of all', async () => {
  const { control, node } = lab.first
  const start = (): Promise<unknown> => node.run(program, { id: 'loose', shards: 2, durable: true })
  await start()
  await addToAll(lab, 'loose')
  await node.fleet.migrate('loose', 'cluster:paris')
  await paris.first.node.fleet.migrate('loose~1', 'cluster:lab')
  await eventually(async () => expect((await control.explain('loose')).state).toBe('waiting'))
  await node.fleet.migrate('loose~1', 'cluster:paris')
  expect(await addToAll(paris, 'loose')).toEqual(OBJECTS.map(() => 2))

  await node.run(program, { id: 'twin', shards: 2, durable: true })
  await node.fleet.migrate('twin~1', 'cluster:paris')
  await control.delete('twin')
  await node.end('twin')
  await node.run(program, { id: 'twin', shards: 2, durable: true })
  await expect(paris.first.control.handOvers.admit(...(await firstShardOf('twin')))).rejects.toThrow('shards of another program named twin')
}, 180_000)

/** What lab would send in order to have the first shard of a program admitted. */
async function firstShardOf(name: string): Promise<Parameters<Cluster['first']['control']['handOvers']['admit']>> {
  const { program: module, ...manifest } = await lab.first.control.handOvers.papers(name, new AbortController().signal)
  return [{ id: crypto.randomUUID(), cluster: 'lab', life: 'x' }, manifest, module]
}
