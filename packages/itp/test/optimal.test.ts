import { seededRandom } from '@dwcp/base'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { createPlacer, type UtilisationPolicy } from '../src/index.js'
import { allocationBound, placeOptimally } from '../src/optimal.js'
import { gpu, node, task } from './made-up.js'

const gpusOf = (wanted: readonly { readonly gpu?: { readonly count: number; readonly milli: number } }[]): number =>
  wanted.reduce((sum, one) => sum + (one.gpu ? one.gpu.count * one.gpu.milli : 0), 0)

test('finds what no rule that takes tasks as they come can', async () => {
  const nodes = [node('a', { gpus: [gpu('T4')] }), node('b', { gpus: [gpu('T4')] })]
  const tasks = [300, 300, 700, 700].map((milli, at) => task(`${at}`, { gpu: { count: 1, milli } }))
  const { isProven, placed } = await placeOptimally(tasks, nodes)
  expect(isProven).toBe(true)
  expect(placed).toHaveLength(4)
  expect(new Set(placed.filter((one) => Number(one.task) > 1).map((one) => one.node)).size).toBe(2)
  expect(await allocationBound(tasks, nodes)).toBeCloseTo(100)
})

test('every policy is near the optimum of small clusters, and none beyond it', async () => {
  const random = seededRandom(5)
  const policies: readonly UtilisationPolicy[] = ['first-fit', 'best-fit', 'dot-product', 'fgd', 'fgd-coarse', 'learned']
  const reached = new Map(policies.map((policy) => [policy, 0]))
  let best = 0
  for (let cluster = 0; cluster < (IS_WHOLE ? 6 : 2); cluster += 1) {
    const nodes = Array.from({ length: 4 }, (_, at) =>
      node(`${at}`, { gpus: Array.from({ length: 2 }, () => gpu(at === 0 ? 'A100' : 'T4')) }),
    )
    const tasks = Array.from({ length: 18 }, (_, at) => {
      const milli = random() < 0.2 ? 1000 : 100 * Math.ceil(9 * random())
      return task(`${at}`, { demand: { cpuMilli: 1000 * Math.ceil(5 * random()), memoryBytes: 1e9 }, gpu: { count: 1, milli } })
    })
    const { placed } = await placeOptimally(tasks, nodes, { timeoutMs: 20_000 })
    const optimum = gpusOf(tasks.filter(({ id }) => placed.some((one) => one.task === id)))
    expect((await allocationBound(tasks, nodes)) * 80 + 1e-3).toBeGreaterThanOrEqual(optimum)
    best += optimum
    for (const policy of policies) {
      const placer = createPlacer({ policy, workload: tasks })
      const fleet = placer.fleet()
      for (const one of nodes) fleet.upsert(one)
      const given = gpusOf(tasks.filter((one) => 'node' in placer.place(one, fleet)))
      expect(given).toBeLessThanOrEqual(optimum)
      reached.set(policy, (reached.get(policy) ?? 0) + given)
    }
  }
  for (const given of reached.values()) expect(given / best).toBeGreaterThan(0.8)
})

test('says where it does not go', async () => {
  const nodes = Array.from({ length: 100 }, (_, at) => node(`${at}`))
  const tasks = Array.from({ length: 101 }, (_, at) => task(`${at}`))
  await expect(placeOptimally(tasks, nodes)).rejects.toMatchObject({ code: 'ERR_ITP_TOO_LARGE' })
  await expect(placeOptimally([task('1', { gang: 'all' })], nodes)).rejects.toMatchObject({ code: 'ERR_ITP_NOT_SUPPORTED' })
})
