import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { Members } from './members.ts'

test('workloads and their copies return to a site that was drained', { timeout: 180_000 }, async () => {
  const members = new Members('a', 'b', 'c')
  const a = await members.start('a', { labels: { zone: 'east' } })
  await members.start('b', { labels: { zone: 'east' } })
  await members.start('c', { labels: { zone: 'west' } })
  await eventually(() => expect(a.node.fleet.nodes().filter(({ kinds, state }) => kinds && state === 'alive')).toHaveLength(3))
  const grants = (): ReturnType<typeof a.node.ownership.allKnown> => a.node.ownership.allKnown()
  await a.control.apply([{ kind: 'node', name: 'c', drain: true }], { wait: true })
  await eventually(() => expect(a.node.fleet.nodes().find(({ id }) => id === 'c')?.isDraining).toBe(true))
  await a.control.apply([{ kind: 'workload', name: 'w', program: 'kv', count: 3 }], { wait: true })
  expect(grants().flatMap(({ keepers }) => keepers)).not.toContain('c')

  await a.control.delete('c', { kind: 'node' })
  await eventually(() => {
    members.skip(1000)
    expect(new Set(grants().map(({ owner }) => owner)).size).toBe(3)
  })
  const moves = (await a.control.records({ limit: 100 })).filter(({ what, why }) => what === 'move' && why !== undefined)
  expect(moves.map(({ why }) => why)).toContainEqual(expect.stringMatching(/^[ab] has 2 workloads of its spec, and c has none$/))
  await eventually(() =>
    expect(grants().map(({ keepers = [] }) => keepers.length === 2 && keepers.includes('c'))).toEqual([true, true, true]),
  )
})
