import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { type Control, type PoolSpec, startControl } from '@dwcp/control'
import { type DwcpNode, joinCluster, type NodeOptions, startNode } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { enroll, foundCluster, openIdentity, openTrustStore } from '@dwcp/core/security'
import { type Clock, type MachineProvider, systemClock } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { type CostReport, type RentingOptions, startCloud } from '../src/internal.ts'
import { type Boot, readUserData } from '../src/providers/cloud-init.ts'

interface Member {
  readonly node: DwcpNode
  readonly control: Control
  cloud: AsyncDisposable
  close(): Promise<void>
}

/** The loops tick twenty times as often. Deadlines stay as they are. */
const tickClock: Clock = { ...systemClock, after: (delayMs, run) => systemClock.after(delayMs / 20, run) }
const POOL: PoolSpec = {
  kind: 'pool',
  name: 'burst',
  provider: 'local',
  machines: [{ type: 'cheap', cpu: 1, memory: '1GiB', usdPerHour: 0.03, spot: true }],
  limits: { nodes: 2, usdPerHour: 1 },
  wait: '0s',
  idle: '1h',
}

test('spot machines join over TLS as learners, keep no copy for others, and are drained, removed and revoked by a restarted renter', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-cloud-'))
  const members = new Map<string, Member>()
  const boots: Boot[] = []
  onTestFinished(async () => {
    await Promise.all([...members.values()].map((member) => member.close()))
    await rm(home, { recursive: true, force: true })
  })
  const start = async (id: string, options: Partial<NodeOptions>, renting?: RentingOptions): Promise<Member> => {
    const membership = join(home, id)
    const tls = await openIdentity(membership)
    const trust = await openTrustStore(membership)
    const node = await startNode({
      id,
      dataDirectory: join(home, `${id}-data`),
      tls,
      trust,
      membership,
      mode: 'datacenter',
      ...options,
    })
    const control = startControl(node, { tickClock })
    const member: Member = {
      node,
      control,
      cloud: startCloud(node, control, { tickClock, renting }),
      async close() {
        for (const one of [member.cloud, node, control]) await one[Symbol.asyncDispose]()
        for (const one of [tls, trust]) one[Symbol.dispose]()
        members.delete(id)
      },
    }
    members.set(id, member)
    return member
  }
  const provider: MachineProvider = {
    list: async () => [...members.keys()].slice(1).map((name) => ({ id: name, name })),
    async create({ name, userData }) {
      const boot = readUserData(userData)
      const { address, token } = boot
      const labels = Object.fromEntries((boot.node.at(boot.node.indexOf('--labels') + 1) ?? '').split(',').map((pair) => pair.split('=')))
      boots.push(boot)
      await joinCluster(join(home, name), token, address, { nodeId: name })
      await start(name, { group: { members: [] }, join: [address], labels, capacity: { cpuMilli: 1000, memoryBytes: 2 ** 30 } })
      return { id: name, name }
    },
    destroy: async (id) => members.get(id)?.close(),
  }
  const identity = join(home, 'a')
  const renting = { identity, provider: () => provider }
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  const listen = { enroll: async (request: string, binding: Uint8Array) => (await enroll(identity, request, { binding })).bundle }
  const a = await start('a', { group: { members: ['a'] }, capacity: { cpuMilli: 1000, memoryBytes: 2 ** 30 }, listen }, renting)
  const { control, node } = a
  const cost = async (): Promise<CostReport> => (await node.operations.call('cost', {})) as CostReport
  const keepers = (name: string): readonly string[] | undefined => node.ownership.known(name)?.keepers

  const workload = (name: string, replicas: number) => ({ kind: 'workload', name, program: 'kv', replicas, demand: { cpu: 1 } }) as const
  await control.apply([POOL, workload('a-first', 0), workload('x', 1), workload('y', 1)], { wait: true })
  const [one = '', other = ''] = ['x', 'y'].map((name) => node.ownership.known(name)?.owner)
  expect([keepers('x'), keepers('y')]).toEqual([
    [one, 'a'],
    [other, 'a'],
  ])
  expect(node.group.status().members).toMatchObject({ incoming: ['a'], learners: expect.toSatisfy((all: string[]) => all.length === 2) })
  await node.request('x', kv.put('key', Buffer.from('kept')))
  await eventually(async () => expect((await cost()).pools).toMatchObject([{ name: 'burst', usdPerHour: 0.06 }]))
  const { address = '', name = '', token = '' } = boots[0] ?? {}
  await expect(joinCluster(join(home, 'again'), token, address, { nodeId: name })).rejects.toThrow(/used/)
  const stored = (await (await control.store).range({ prefix: 'dwcp/' })).entries.map(({ value }) => Buffer.from(value).toString()).join()
  expect([stored.includes(name), stored.includes(token)]).toEqual([true, false])

  // Without the pause, the vote could be taken away again before the call has seen that it was given.
  await control.setPaused(true)
  await node.group.reconfigure({ add: [one] })
  await control.setPaused(false)
  await eventually(() => expect(node.group.status().members).toMatchObject({ incoming: ['a'], outgoing: [] }))

  // A move from one spot machine to the other leaves a copy behind, which must not take the place of the one on a.
  await control.delete('y', { wait: true })
  await eventually(() => node.fleet.migrate('x', other))
  await eventually(() => expect(keepers('x')).toEqual([other, 'a']))

  await a.cloud[Symbol.asyncDispose]()
  // While a is still full, the machine of x may be drained in favour of the empty one.
  await control.delete('a-first', { wait: true })
  await control.apply([{ ...POOL, idle: '0s' }])
  a.cloud = startCloud(node, control, { tickClock, renting })
  // The last machine has the only other copy of x, so it stays until x needs none.
  await eventually(() => expect([...members.keys()]).toEqual(['a', other]))
  expect(Buffer.from(kv.decode((await node.request('x', kv.get('key'))).payload).value ?? []).toString()).toBe('kept')
  await control.delete('x', { wait: true })
  await eventually(async () => expect((await cost()).machines).toEqual([]))
  using trust = await openTrustStore(identity)
  expect([[...members.keys()], node.group.status().members.learners, trust.list().members.length]).toEqual([['a'], [], 1])
  expect((await control.get()).specs.map((spec) => spec.name)).toEqual(['burst'])

  await a.cloud[Symbol.asyncDispose]()
  a.cloud = startCloud(node, control, { tickClock })
  await eventually(async () => expect((await control.explain('burst')).why).toContain('no member rents machines'))
}, 120_000)
