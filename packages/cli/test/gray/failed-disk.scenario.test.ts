import { setTimeout as delay } from 'node:timers/promises'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { FleetView } from '../../src/control/fleet-view.ts'
import { HOSTS, type HostName } from '../machines/three-hosts.ts'
import { GrayCluster } from './gray-cluster.ts'
import { goThrough } from './gray-faults.ts'
import { buildGrayTools, canRunGrayLab } from './gray-tools.ts'

const LATER = { timeout: 60_000, interval: 200 }

test.skipIf(!canRunGrayLab)(
  'a node whose disk hangs stops leading and gets nothing new, and what has no replica waits for it',
  { timeout: 300_000 },
  async () => {
    await using tools = await buildGrayTools()
    await using cluster = new GrayCluster(tools, 'program', 1)
    await cluster.open()
    const { hosts, nodes } = cluster
    const [bad] = cluster.hostsIn('leader') as [HostName]
    const good = HOSTS.find((name) => name !== bad) as HostName
    const fleet = () => nodes.call<FleetView>(good, 'fleet')
    const alone = async () => (await fleet()).workloads.find(({ id }) => id === 'alone')
    await nodes.call(bad, 'run-durable', { program: 'kv', id: 'alone', replicas: 0 })
    await expect.poll(alone, LATER).toMatchObject({ status: 'running' })
    const epoch = (await alone())?.epoch

    hosts[bad].set('syncsHang', 1)
    await expect.poll(alone, LATER).toMatchObject({ status: 'blocked', durable: { reason: expect.stringContaining('no sync for 10 s') } })
    await expect.poll(async () => (await fleet()).problems, LATER).toContainEqual(expect.objectContaining({ kind: 'disk', node: bad }))
    await expect.poll(async () => (await fleet()).group?.leader ?? bad, LATER).not.toBe(bad)
    expect(await nodes.call(bad, 'status')).toMatchObject({ disks: [{ fault: 'failed', syncMs: expect.toSatisfy((ms) => ms >= 9000) }] })
    await expect(nodes.call(good, 'run', { program: 'kv', id: 'new', on: bad })).rejects.toThrow('its disk has failed')
    await expect(nodes.call(bad, 'run', { program: 'kv', id: 'new' })).rejects.toThrow('its disk has failed')
    const placed = await nodes.call(good, 'run-durable', { program: 'kv', id: 'new', on: 'auto', replicas: 2 })
    expect(placed).toMatchObject({ status: 'degraded', reason: `${bad}: its disk has failed` })

    hosts[bad].set('syncsHang', 0)
    await cluster.heal(90_000)
    expect(await alone()).toMatchObject({ status: 'running', node: bad, epoch })
  },
)

test.skipIf(!canRunGrayLab).concurrent.for([
  ['machine', 'freeze'],
  ['machine', 'syncs-hang'],
  ['program', 'syncs-hang'],
] as const)('a %s fails over after %s, although its replica was silent for a moment', { timeout: 300_000 }, async ([kind, fault]) => {
  await using tools = await buildGrayTools()
  await using cluster = new GrayCluster(tools, kind, 1)
  await cluster.open()
  const [owner] = cluster.hostsIn('owner')
  const [replica] = cluster.hostsIn('keeper')
  const silence = async () => {
    cluster.nodes.hold((from, to) => from === replica && to === owner)
    await delay(1800)
    cluster.nodes.hold(undefined)
  }
  await Promise.all([goThrough(cluster, fault, 'owner', new SeededRandom(1)), silence()])
  expect(cluster.hostsIn('owner')).toEqual([replica])
})
