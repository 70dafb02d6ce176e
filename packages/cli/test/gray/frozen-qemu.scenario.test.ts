// Disks that hang are in failed-disk.scenario.test.ts of @dwcp/sim.
import { setTimeout as delay } from 'node:timers/promises'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { GrayCluster } from './gray-cluster.ts'
import { goThrough } from './gray-faults.ts'
import { buildGrayTools, canRunGrayLab } from './gray-tools.ts'

test.skipIf(!canRunGrayLab)('a frozen QEMU fails over, although its replica was silent for a moment', { timeout: 300_000 }, async () => {
  await using tools = await buildGrayTools()
  await using cluster = new GrayCluster(tools, 'machine', 1)
  await cluster.open()
  const [owner] = cluster.hostsIn('owner')
  const [replica] = cluster.hostsIn('keeper')
  const silence = async () => {
    cluster.nodes.hold((from, to) => from === replica && to === owner)
    await delay(1800)
    cluster.nodes.hold(undefined)
  }
  await Promise.all([goThrough(cluster, 'freeze', 'owner', new SeededRandom(1)), silence()])
  expect(cluster.hostsIn('owner')).toEqual([replica])
})
