// One member or shard that is sick holds up nothing else.
import { expect, test } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { inGroup, operate, says, soon } from './in-group.ts'
import { passes, RUN_MS } from './products.ts'

const NAMES = ['ann', 'bob', 'cy', 'dan', 'eve', 'fay', 'gil', 'hal', 'ida']

function putClass({ products }: Fleet, on: NodeHost, version: number): string {
  const source = `import { env } from '@dwcp/core/program'
    export default class { count = 0; read() { return [${version}, env.RATE ?? ''].join(' ').trim() } }`
  on.put(`c${version}.wasm`, products.today.buildClass(source))
  return `c${version}.wasm`
}

const read = (on: NodeHost, name: string): Promise<string> => on.call((node) => Object(node).program('c', name, { timeoutMs: 5000 }).read())

/** Runs three shards without replicas, `sick` on `b` and the others on `a`. @returns an object of `c~2` */
async function startShards(fleet: Fleet, a: NodeHost, b: NodeHost, sick: string): Promise<string> {
  await says(a, `start ${putClass(fleet, a, 1)} --id c --durable --replicas 0 --shards 3`, 0)
  await says(a, `migrate ${sick} --to ${b.name} --exceed-downtime`, 0)
  for (const name of NAMES) await read(a, name)
  const { objects } = await operate<{ objects: { name: string; shard: string }[] }>(a, 'objects', { workload: 'c' })
  return objects.find(({ shard }) => shard === 'c~2')?.name ?? expect.unreachable()
}

inGroup('a backup is taken while a member hangs', async (fleet, a, _b, c) => {
  c.host.isFrozen = true
  await soon(fleet, () => says(a, 'fleet', 0, /n2.*gone/))
  await says(a, 'backup run --to backups', 0)
})

inGroup('a new client reaches the sound shards while the first one hangs, and when it is lost', async (fleet, a, b, c) => {
  const name = await startShards(fleet, a, b, 'c')
  b.host.isFrozen = true
  expect(await read(c, name)).toBe('1')
  b.cutPower()
  await soon(fleet, () => says(a, `cluster bury ${b.name} --force --yes`, 0))
  await says(a, `call c read --object ${name} --timeout 5s`, 0, '1')
  await says(a, 'call c read --timeout 5s', 1, /lost/)
})

inGroup('a dry run, an upgrade and a setting reach the shards behind one that is down', async (fleet, a, b) => {
  const name = await startShards(fleet, a, b, 'c~1')
  const switchOn = b.cutPower()
  await soon(fleet, () => says(a, 'fleet', 0, /n1.*gone/))
  await says(a, `upgrade c ${putClass(fleet, a, 2)} --dry-run`, 0, /c~1 was not tried/)
  await says(a, 'upgrade c c2.wasm', 1, /c~1 could not be upgraded \(the other shards run the new program/)
  await says(a, 'env set c RATE=7', 1, /c~1 does not have the change/)
  expect(await read(a, name)).toBe('2 7')
  await switchOn()
  await soon(fleet, () => says(a, 'upgrade c c2.wasm', 0))
})

inGroup('the dry run before a rollback does not wait for one shard after the other', async (fleet, a, b, c) => {
  await says(a, `start ${putClass(fleet, a, 1)} --id c --durable --replicas 0 --shards 3`, 0)
  for (const [index, to] of [b, c].entries()) await says(a, `migrate c~${index + 1} --to ${to.name} --exceed-downtime`, 0)
  fleet.network.impair({ from: [a.host], to: [b.host, c.host], delayMs: 300 })
  const msOf = async (workload: string): Promise<number> => {
    const { nowMs } = fleet.simulation
    await says(a, `upgrade ${workload} ${putClass(fleet, a, 2)} --dry-run`, 0)
    return fleet.simulation.nowMs - nowMs
  }
  const inTurnMs = (await msOf('c~1')) + (await msOf('c~2'))
  expect(await msOf('c')).toBeLessThan(0.7 * inTurnMs)
})

test.each([1, 2, 3])('a sleeper fails over to a starved replica in about 30 s, with the seed %i', { timeout: RUN_MS }, async (seed) => {
  const steps = [{ do: 'start', as: { kind: 'class' as const } }, { do: 'settle' }, { do: 'time a sleeper with a starved replica' }]
  const { story } = await passes({ fleet: { nodes: 3, sleepAfterMs: 2000 }, steps }, { seed })
  expect(story.join('\n')).toMatch(/fails over from a sleeper to a starved replica after/)
})
