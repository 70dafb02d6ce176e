// DWCP_THIRD_RELEASE names a build of 3.0.0, whose clusters run in this process beside today's. `npm run test:released` runs this.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { type Build, type Cluster, Clusters } from './clusters.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const LONG = { timeout: 300_000, skip: RELEASED === '' }

async function loadReleased(): Promise<Build> {
  const load = (name: string): Promise<object> => import(pathToFileURL(join(RELEASED, 'packages', name, 'dist/index.js')).href)
  return Object.assign({}, ...(await Promise.all(['dwcp', 'control', 'federation'].map(load))))
}

const read = async ({ first }: Cluster): Promise<number | undefined> =>
  kv.decode((await first.node.request('store', kv.get('n'))).payload).value[0]

test('a workload goes to a released cluster and back, also after an upgrade there, and shards wait for its last member', LONG, async () => {
  const released = await loadReleased()
  const old = new Set(['x', 'y'])
  const clusters = new Clusters()
  const [lab, paris] = await Promise.all([
    clusters.start('lab'),
    clusters.start('paris', ['x', 'y'], { borders: ['x'], buildOf: (id) => (old.has(id) ? released : undefined) }),
  ])
  await clusters.link(lab, paris, { quota: { workloads: 5 } })
  const { node } = lab.first
  await node.run(await loadWorkload('kv'), { id: 'store', durable: true })
  await node.request('store', kv.put('n', Uint8Array.of(7)))
  await node.run(await buildProgram(join(import.meta.dirname, 'cart.ts')), { id: 'cart', shards: 2, durable: true })

  await node.fleet.migrate('store', 'cluster:paris', { downtimeMs: 20_000 })
  expect(await read(paris)).toBe(7)
  await paris.first.node.fleet.migrate('store', 'cluster:lab')
  expect(await read(lab)).toBe(7)
  await expect(node.fleet.migrate('cart', 'cluster:paris')).rejects.toThrow('not that of one durable program')

  // Today's version now reads the record that the released one has stored.
  old.delete('x')
  await clusters.restart(paris, 'x')
  await clusters.linked(lab, paris)
  await node.fleet.migrate('store', 'cluster:paris')
  expect(await read(paris)).toBe(7)
  await expect(node.fleet.migrate('cart', 'cluster:paris')).rejects.toThrow('the member y has an older version')
  expect(await node.programs.call({ workload: 'cart', object: 'x' }, 'add', [])).toBe(1)
})
