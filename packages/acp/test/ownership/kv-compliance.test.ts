// The compliance suite for ownership in a key-value store: our own in memory, and a real etcd.
import { type OwnershipLab, ownershipCompliance } from '@dwcp/compliance'
import { systemClock } from '@dwcp/interface'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type Kv } from '../../src/kv/kv.ts'
import { openKv } from '../../src/open-kv.ts'
import { type GroupOwnership, type GroupOwnershipOptions, ownershipOf } from '../../src/ownership/group-ownership.ts'
import { Cable } from '../etcd-server/cable.ts'
import { type EtcdServer, isInstalled, startEtcd } from '../etcd-server/etcd-server.ts'
import { MemoryGroup } from '../kv/memory-group.ts'
import { MEMBERS } from './lab.ts'

async function labOver(open: () => Promise<Kv>): Promise<OwnershipLab> {
  const places = new Map<string, { readonly kv: Kv; readonly ownership: GroupOwnership }>()
  const start = async (id: string): Promise<void> => {
    const kv = await open()
    places.set(id, { kv, ownership: ownershipOf(kv, id) })
  }
  for (const id of MEMBERS) await start(id)
  return {
    of(id) {
      const place = places.get(id)
      if (place === undefined) throw new RangeError(`no node "${id}"`)
      return place.ownership
    },
    // These nodes have no connections to each other.
    cut: () => undefined,
    heal: () => undefined,
    async restart(id) {
      await places.get(id)?.kv.close()
      await start(id)
    },
    async close() {
      for (const { kv } of places.values()) await kv.close()
    },
  }
}

ownershipCompliance('a key-value store', () => {
  const group = new MemoryGroup(systemClock)
  return labOver(() => openKv(group.join()))
})

let etcd: EtcdServer | undefined
beforeAll(async () => {
  if (isInstalled) etcd = await startEtcd(1)
})
afterAll(() => etcd?.[Symbol.asyncDispose]())

let stores = 0
const openEtcd = (prefix: string, endpoints = etcd?.endpoints ?? []): Promise<Kv> =>
  openKv({ etcd: { endpoints, prefix, timeoutMs: 10_000 } })

if (isInstalled)
  ownershipCompliance('etcd', () => {
    stores += 1
    const prefix = `${stores}/`
    return labOver(() => openEtcd(prefix))
  })

/** Opens ownership on a node whose connection to etcd can be broken. */
async function wired(
  id: string,
  prefix: string,
  options: GroupOwnershipOptions = {},
): Promise<{ cable: Cable; ownership: GroupOwnership }> {
  const cable = new Cable(etcd?.endpoints[0] ?? '')
  onTestFinished(() => cable[Symbol.asyncDispose]())
  const kv = await openEtcd(prefix, [await cable.open()])
  onTestFinished(() => kv.close())
  return { cable, ownership: ownershipOf(kv, id, { timeoutMs: 10_000, ...options }) }
}

test.runIf(isInstalled)('over etcd, a transfer whose answer was lost is settled by asking', async () => {
  const a = await wired('a', 'lost/')
  const b = await wired('b', 'lost/')
  await a.ownership.activate(await a.ownership.create('w'))
  // Only the transfer writes a record, so this request's answer is lost.
  a.cable.lostAnswerTo = '"request_put"'
  await expect(a.ownership.transfer('w', 1, 'b')).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_OUTCOME_UNKNOWN' })
  expect(await a.ownership.current('w')).toMatchObject({ owner: 'b', epoch: 2 })
  expect(await b.ownership.activate({ workload: 'w', epoch: 2, owner: 'b', active: false })).toMatchObject({ active: true })
})

test.runIf(isInstalled)('over etcd, a dead node is buried by another, and a node that comes back ends what it ran', async () => {
  const a = await wired('a', 'dead/')
  const b = await wired('b', 'dead/')
  const many = Array.from({ length: 100 }, (_, at) => `w${at}`)
  await Promise.all(many.map(async (workload) => b.ownership.activate(await b.ownership.create(workload))))
  await a.ownership.activate(await a.ownership.create('given'))
  await a.ownership.transfer('given', 1, 'b')
  const held = a.ownership.hold({ workload: 'w7', epoch: 1, owner: 'b', active: true })[Symbol.asyncIterator]().next()
  expect(await a.ownership.declareNodeDead('b')).toBe(100)
  expect(await held).toMatchObject({ value: { kind: 'lost', reason: expect.stringContaining('declared dead') } })
  expect(await a.ownership.current('given')).toEqual({ workload: 'given', epoch: 3, owner: 'a', active: false })
  expect(await a.ownership.create('w7')).toMatchObject({ epoch: 2 })
  const again = await wired('a', 'dead/')
  expect(await again.ownership.endFormerRun()).toBe(2)
  expect((await again.ownership.grants()).filter(({ ended }) => ended === undefined)).toEqual([])
})

test.runIf(isInstalled)('over etcd, what a node said before it was declared dead is void', async () => {
  const a = await wired('a', 'void/')
  const b = await wired('b', 'void/')
  const grant = await b.ownership.activate(await b.ownership.create('w'))
  await a.ownership.declareNodeDead('b')
  await expect(b.ownership.transfer('w', grant.epoch, 'a')).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
})

test.runIf(isInstalled)('over etcd, a node that is cut off finds out', async () => {
  const { cable, ownership } = await wired('a', 'cut/', { failureTimeoutMs: 1000, onPartition: 'stop' })
  const grant = await ownership.activate(await ownership.create('w'))
  const held = ownership.hold(grant)[Symbol.asyncIterator]().next()
  cable.isSilent = true
  expect(await held).toMatchObject({ value: { kind: 'lost', reason: expect.stringContaining('has not answered') } })
})
