// The view and the statuses keep their lists. Random news is fed to them, and they are compared with lists that are made from scratch.
import { seededIntegers } from '@dwcp/base'
import { encodeEnding, type Grant } from '@dwcp/interface/internal'
import { createReputation } from '@dwcp/security/reputation'
import { ManualClock } from '@dwcp/sim'
import { encode } from '@msgpack/msgpack'
import { expect, test } from 'vitest'
import { deriveStatus } from '../workloads/workload-status.ts'
import { FleetStatuses } from './fleet-statuses.ts'
import type { PublishedWorkload } from './fleet-types.ts'
import { FleetView } from './fleet-view.ts'
import { siteOf, WAITS_FOR_DISK } from './node-filter.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const ROOM = { cpuMilli: 1000, memoryBytes: 1000 }
const PROFILE = { capacity: ROOM, free: ROOM, labels: {}, isDraining: false, isInGroup: true, hasJoined: true, level: 99 }
const DURABLE = { condition: 'running', keepers: ['n0'], wanted: 1 }
const NOTHING = { [Symbol.dispose]() {} }

function openFleet(hasGroup = true) {
  const clock = new ManualClock()
  const members = new Map<string, { id: string; state: string; address: string; metadata: Uint8Array; instance: number }>()
  const entries = new Map<string, { owner: string; key: string; value?: unknown }>()
  const local = { modes: new Map(), domains: new Map(), own: new Map(), arriving: new Set<string>(), connected: new Set<string>() }
  const grants = new Map<string, Grant>()
  const listeners = { member: [] as ((member: unknown) => void)[], record: [] as ((entry: unknown) => void)[] }
  const reads = { count: 0 }
  const reputation = createReputation({ clock })
  const parts = {
    clock,
    reputation,
    network: { transport: { self: 'self' }, advertised: {}, links: { knownMode: (id: string) => local.modes.get(id) } },
    domains: { of: (id: string) => local.domains.get(id) },
    membership: {
      members: () => [...members.values()],
      member: (id: string) => (reads.count++, members.get(id)),
      instanceOf: (id: string) => members.get(id)?.instance,
      onChange: (listener: () => void) => (listeners.member.push(listener), NOTHING),
    },
    ownMetadata: () => PROFILE,
    ownRecords: (list: string) => new Map(list === 'workloads' ? local.own : []),
  }
  const records = { entries: () => [...entries.values()], onChange: (listener: () => void) => (listeners.record.push(listener), NOTHING) }
  const view = new FleetView(parts as never, records as never)
  const ownership = { changeCount: 0, known: (id: string) => (reads.count++, grants.get(id)) }
  const status = (id: string) => {
    const { ended, owner } = grants.get(id) ?? {}
    const state = ended ? 'ended' : owner === 'self' ? 'running' : 'moved'
    return { id, state, status: deriveStatus({ state, activity: local.arriving.has(id) ? 'migrating' : undefined }) }
  }
  const openStatuses = (): FleetStatuses =>
    new FleetStatuses({
      self: 'self',
      hasGroup,
      view,
      ownership,
      table: { status },
      off: () => [],
      isConnected: (id: string) => local.connected.has(id),
      migrator: {
        arrival: (id: string) => (local.arriving.has(id) ? Promise.resolve() : undefined),
        isBusy: () => local.arriving.size > 0,
      },
    } as never)
  return {
    ...local,
    clock,
    members,
    reads,
    reputation,
    view,
    openStatuses,
    claim(id: string, state: string | undefined, profile = {}, instance = 1) {
      if (state === undefined) members.delete(id)
      else members.set(id, { id, state, address: '127.0.0.1:1', metadata: encode({ ...PROFILE, ...profile }), instance })
      for (const listener of listeners.member) listener({ id })
    },
    publish(owner: string, key: string, value: unknown) {
      entries.set(`${owner} ${key}`, { owner, key, value })
      for (const listener of listeners.record) listener({ owner, key, value })
    },
    grant(workload: string, grant: Omit<Grant, 'workload'> | undefined) {
      if (grant === undefined) grants.delete(workload)
      else grants.set(workload, { workload, ...grant })
      ownership.changeCount++
    },
  }
}

function plainWorkloads({ own, view }: ReturnType<typeof openFleet>): readonly PublishedWorkload[] {
  const all: PublishedWorkload[] = [
    ...[...own.values()].map(({ workload }) => ({ ...workload, node: 'self' })),
    ...view.workloadsOfOthers(),
  ]
  const listed = all.filter((one) => !all.some(({ epoch, from, id }) => id === one.id && from === one.node && epoch >= one.epoch))
  return listed.flatMap((one) => {
    const fault = one.durable && view.metadata(one.node)?.disk
    if (fault && listed.some(({ epoch, id }) => id === one.id && epoch > one.epoch)) return []
    if (fault !== 'failed') return [one]
    const durable = { ...one.durable, condition: 'held up', reason: WAITS_FOR_DISK } as never
    return [{ ...one, durable, status: deriveStatus({ ...one, durable, status: undefined }) }]
  })
}

const inOrder = (all: readonly PublishedWorkload[]) =>
  all.toSorted((one, other) => `${one.id} ${one.node}`.localeCompare(`${other.id} ${other.node}`))

test.each([true, false])(`the kept lists and counts equal those made from scratch (group: %s, seed ${SEED})`, (hasGroup) => {
  const below = seededIntegers(SEED)
  const pick = <T>(...choices: readonly T[]): T => choices[below(choices.length)] as T
  const fleet = openFleet(hasGroup)
  const { view } = fleet
  const statuses = fleet.openStatuses()
  const node = (): string => `n${below(4)}`
  const toggle = (set: Set<string>, id: string): unknown => set.delete(id) || set.add(id)
  const workloadOf = (id: string) => ({
    id,
    epoch: pick(1, 1, 2),
    demand: ROOM,
    status: pick('running', 'sleeping'),
    ...pick({}, { durable: DURABLE }, { kind: 'qemu' }),
    ...pick({}, {}, { from: pick(node(), 'self') }),
  })
  const disksOf = (id: string) => ({
    id,
    kind: 'qemu',
    identity: String(below(9)).repeat(32),
    generation: 1,
    replaces: [],
    standing: 'own',
    fields: {},
    sizeBytes: 1,
    isOff: false,
    isStopped: false,
  })
  const profile = () => ({
    isInGroup: below(5) > 0,
    labels: { zone: pick('a', 'b') },
    ...pick({}, {}, {}, { disk: pick('full', 'failed') }),
  })
  const changes: readonly ((id: string, home: string) => unknown)[] = [
    () => fleet.claim(node(), pick('alive', 'alive', 'alive', 'suspect', 'gone', undefined), profile(), pick(1, 1, 2)),
    (id, home) => fleet.publish(home, `workloads/${id}`, { workload: workloadOf(id), ...pick({}, { instance: 1 }) }),
    (id) => fleet.publish(node(), `workloads/${id}`, undefined),
    (id, home) => fleet.publish(home, `disks/${id}`, pick(undefined, { disks: disksOf(id) })),
    () => fleet.publish(node(), 'traits', pick(undefined, { traits: { qemu: { bridges: pick('br0', 'br1') } } })),
    (id, home) => fleet.publish(home, 'warnings', pick(undefined, { warnings: [], unloaded: [{ id, status: 'failed' }] })),
    (id, owner) =>
      fleet.grant(id, pick(undefined, { owner, epoch: pick(1, 2), active: true, ...pick({}, {}, { ended: encodeEnding('stopped', '') }) })),
    (id) => {
      if (!fleet.own.delete(`workloads/${id}`) && below(3) === 0) fleet.own.set(`workloads/${id}`, { workload: workloadOf(id) })
      // The publisher tells of own records only a moment later.
      if (below(2) === 0) view.report(`workloads/${id}`, 'self')
    },
    (id) => (fleet.arriving.size > 0 ? fleet.arriving.clear() : fleet.arriving.add(id)),
    () => toggle(fleet.connected, node()),
    () => fleet.modes.set(node(), pick(undefined, 'hybrid', 'internet')),
    () => fleet.domains.set(node(), pick(undefined, 'trusted', 'untrusted')),
    () => (below(2) === 0 ? fleet.reputation.suspect('n1') : fleet.clock.goTo(fleet.clock.nowMs() + 1000)),
  ]
  const seen = new Set<string>()
  for (let round = 0; round < 2000; round++) {
    for (let left = below(3); left >= 0; left--) {
      const at = below(4)
      pick(...changes)(`w${at}`, below(4) === 0 ? node() : `n${at}`)
    }
    const nodes = [...fleet.members.keys(), 'self'].sort().flatMap((id) => view.named(id))
    expect(view.nodes()).toEqual(nodes)
    for (const state of ['alive', 'suspect', 'gone'] as const)
      expect(view.count(state)).toBe(nodes.filter((one) => !one.isSelf && one.state === state).length)
    expect(view.census.siteCount).toBe(new Set(nodes.filter(({ isSelf, state }) => !isSelf && state === 'alive').map(siteOf)).size)
    const published = statuses.published()
    const workloads = view.workloads()
    expect(inOrder(workloads)).toEqual(inOrder(plainWorkloads(fleet)))
    expect(workloads.map(({ id }) => id)).toEqual(workloads.map(({ id }) => id).sort())
    expect(published).toEqual(fleet.openStatuses().published())
    for (const one of published) seen.add(one.status).add(one.uid ? 'uid' : '')
    if (nodes.some(({ traits }) => traits)) seen.add('traits')
  }
  expect([...seen]).toEqual(expect.arrayContaining(['running', 'unreachable', 'migrating', 'blocked', 'uid', 'traits']))
})

test('a claim and a record cost as many look-ups among 2,000 nodes as among 20', () => {
  const costs = [20, 2000].map((count) => {
    const fleet = openFleet()
    const statuses = fleet.openStatuses()
    const publish = (at: number, status: string): void =>
      fleet.publish(`n${at}`, `workloads/w${at}`, { workload: { id: `w${at}`, epoch: 1, demand: ROOM, status } })
    for (let at = 0; at < count; at++) {
      fleet.claim(`n${at}`, 'alive')
      fleet.grant(`w${at}`, { owner: `n${at}`, epoch: 1, active: true })
      publish(at, 'running')
    }
    const read = () => [fleet.view.nodes(), statuses.published()] as const
    const former = new Set<object>(read().flat())
    fleet.reads.count = 0
    fleet.claim('n3', 'suspect')
    publish(5, 'sleeping')
    const renewed = read().flatMap((list) => list.filter((one) => !former.has(one)).map(({ id }) => id))
    expect(renewed).toEqual(['n3', 'self', 'w3', 'w5'])
    return fleet.reads.count
  })
  expect(costs[1]).toBe(costs[0])
})

test('a caller that reorders its list changes no other', () => {
  const { claim, view } = openFleet()
  claim('n0', 'alive')
  ;(view.nodes() as unknown[]).reverse()
  expect(view.nodes().map(({ id }) => id)).toEqual(['n0', 'self'])
})
