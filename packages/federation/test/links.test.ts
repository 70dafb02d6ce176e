import { expect, test } from 'vitest'
import { Clusters, eventually } from './clusters.ts'

test('two clusters link once each has applied the card of the other, and share room, prices and exported workloads', async () => {
  const clusters = new Clusters()
  const [lab, paris] = await Promise.all([clusters.start('lab', ['a', 'b'], { borders: ['a'] }), clusters.start('paris', ['a'])])
  await clusters.apply(lab, paris)
  const seenBy = async (index: number): Promise<unknown> => (await lab.members[index]?.federation.peers())?.[0]
  await eventually(async () => expect(await seenBy(1)).toMatchObject({ isLinked: false, why: expect.stringContaining('does not trust') }))

  const prices = { usdPerCoreHour: 0.03 }
  await clusters.apply(paris, lab, { prices })
  await clusters.linked(lab, paris)
  const offer = { room: [{ cpuMilli: 4000, memoryBytes: 2 ** 30 }], prices, admits: [], exported: 0 }
  expect(await seenBy(1)).toMatchObject({ name: 'paris', why: 'by a', ageMs: 0, offer })

  await clusters.apply(paris, lab, { quota: { workloads: 2 }, tenants: { shop: { quota: { cpu: 1 } } } })
  await paris.first.control.apply([
    { kind: 'node', name: 'a', jurisdiction: 'eu' },
    { kind: 'workload', name: 'cart', program: 'kv', export: true, demand: { cpu: 1, memory: '256MiB' } },
    { kind: 'workload', name: 'secret', program: 'kv', demand: { cpu: 0.5, memory: '256MiB' } },
  ])
  const next = {
    room: [{ cpuMilli: 2500, memoryBytes: 2 ** 29, jurisdiction: 'eu' }],
    admits: [{ quota: { workloads: 2 } }, { tenant: 'shop', quota: { cpu: 1 } }],
    exported: 1,
  }
  await eventually(async () => {
    expect(await seenBy(0)).toMatchObject({ offer: next, workloads: [{ name: 'cart', isRunning: true }] })
    expect(await seenBy(1)).toMatchObject({ offer: next })
  })
  expect((await lab.first.control.explain('paris')).state).toBe('linked')
})
