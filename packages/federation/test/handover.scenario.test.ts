import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import type { EffectContext } from '@dwcp/core'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { addTokenOperations, serveApi, serveProgram } from '@dwcp/gateway'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type Cluster, Clusters, type Member } from './clusters.ts'

const TERMS = { quota: { workloads: 20 }, gateway: 'https://api.example.com/', sites: { cart: 'https://cart.example.com' } }
const SMALL = { cpu: 0.01, memory: '16MiB' }

let close: () => Promise<void>
let clusters: Clusters
let lab: Cluster
let paris: Cluster
/** The first charge never ends, so it is pending when its class leaves. */
const charges: string[] = []

beforeAll(async () => {
  clusters = new Clusters((end) => (close = end))
  const effects = {
    charge(this: EffectContext): Promise<string> {
      return charges.push(this.idempotencyKey) === 1 ? new Promise(() => undefined) : Promise.resolve('paid')
    },
  }
  ;[lab, paris] = await Promise.all([
    clusters.start('lab', ['a', 'b', 'c'], { borders: ['a', 'b'], node: { effects } }),
    clusters.start('paris', ['a'], { node: { effects } }),
  ])
  await clusters.link(lab, paris, TERMS)
}, 120_000)
afterAll(() => close())

const member = ({ members }: Cluster, id: string | undefined): Member => members.find(({ node }) => node.id === id) ?? expect.unreachable()
const stateOf = async ({ control }: Member, name: string): Promise<string> => (await control.explain(name)).state
const read = async ({ node }: Member, name: string): Promise<number | undefined> =>
  kv.decode((await node.request(name, kv.get('n'))).payload).value[0]

async function startKv(name: string, on = 'a'): Promise<void> {
  await lab.first.node.run(await loadWorkload('kv'), { id: name, on, durable: true, demand: { cpuMilli: 10 } })
  await lab.first.node.request(name, kv.put('n', Uint8Array.of(7)))
}

test('a class goes to another cluster and back, with its spec, its answers and its pending effect', async () => {
  const here = lab.first
  const there = paris.first
  const spec = { kind: 'workload', name: 'cart', program: await buildProgram(join(import.meta.dirname, 'cart.ts')) } as const
  await here.control.apply([spec], { wait: true })
  const call = ({ node }: Member, method: string, sequence?: number): Promise<unknown> =>
    node.programs.call({ workload: 'cart' }, method, [], sequence === undefined ? {} : { caller: { name: 'till', sequence } })
  await call(here, 'charge')
  await eventually(() => expect(charges).toHaveLength(1))
  // A caller goes on all the while, and repeats the call that is refused in the other cluster.
  let sequence = 0
  const calling = (async () => {
    for (;;) expect(await call(here, 'add', ++sequence)).toBe(sequence)
  })().catch((error: unknown) => error)

  expect(await member(lab, 'c').node.fleet.migrate('cart', 'cluster:paris')).toMatchObject({ workload: 'cart', to: 'cluster:paris' })
  expect(await calling).toMatchObject({ code: 'ERR_CORE_HANDED_OVER', details: { cluster: 'paris' } })
  expect(await call(there, 'add', sequence - 1)).toBe(sequence - 1)
  expect(await call(there, 'add', sequence)).toBe(sequence)
  await eventually(async () => expect(await call(there, 'look')).toEqual(['paid']))
  expect(charges).toEqual([charges[0], charges[0]])
  await eventually(async () => expect(await stateOf(there, 'cart')).toBe('running'))

  await here.control.apply([spec], { wait: true })
  expect(await here.control.explain('cart')).toMatchObject({ state: 'handed over', why: expect.stringContaining('paris') })
  await expect(here.node.run(spec.program, { id: 'cart', durable: true })).rejects.toMatchObject({ code: 'ERR_CORE_HANDED_OVER' })
  using _tokens = addTokenOperations(here.node)
  const { token } = (await here.node.operations.call('token.create', { name: 'till', role: 'caller' })) as { token: string }
  await using api = await serveApi(here.node)
  await using site = await serveProgram(here.node, 'cart')
  const headers = { authorization: `Bearer ${token}` }
  const answers = [
    await fetch(`${api.url}/v1/workloads/cart/calls/add?object=x`, { method: 'POST', headers, redirect: 'manual' }),
    await fetch(`${site.url}/shelf?a=1`, { redirect: 'manual' }),
  ]
  expect(answers.map((answer) => `${answer.status} ${answer.headers.get('location')}`)).toEqual([
    '307 https://api.example.com/v1/workloads/cart/calls/add?object=x',
    '307 https://cart.example.com/shelf?a=1',
  ])

  await there.node.fleet.migrate('cart', 'cluster:lab')
  expect((await here.node.ownership.current('cart'))?.keepers).toHaveLength(2)
  expect(await call(here, 'add', sequence)).toBe(sequence)
  expect(await call(here, 'add')).toBe(sequence + 1)
  expect(await stateOf(there, 'cart')).toBe('handed over')
  await there.control.delete('cart', { wait: true })
  expect(await there.node.run(await loadWorkload('kv'), { id: 'cart', durable: true })).toMatchObject({ isNew: true })
  await expect(here.node.fleet.migrate('cart', 'cluster:paris')).rejects.toThrow('it has a workload named cart already')
  expect(await call(here, 'add')).toBe(sequence + 2)
}, 120_000)

test('a workload stays where it is unless the quota, its jurisdictions and its copies allow the move', async () => {
  const { control, node } = lab.first
  const refusal = (name: string, to = 'paris'): Promise<string> =>
    node.fleet.migrate(name, `cluster:${to}`).then(String, (error: Error) => error.message)
  await control.apply(['a', 'b', 'c'].map((name) => ({ kind: 'node', name, jurisdiction: 'eu' }) as const))
  await control.apply([{ kind: 'tenant', name: 'shop', jurisdictions: ['eu'] }])
  const workload = { kind: 'workload', program: 'kv', demand: SMALL } as const
  const specs = [
    { ...workload, name: 'shop/list', count: 2 },
    { ...workload, name: 'twice', replicas: 1 },
    { ...workload, name: 'plain', durable: false },
  ]
  await control.apply(specs, { wait: true })
  await node.request('shop/list-0', kv.put('n', Uint8Array.of(7)))

  expect(await refusal('twice', 'rome')).toContain('there is no peer rome')
  expect(await refusal('plain')).toContain('no durable program')
  expect(await refusal('twice')).toContain('it can keep only 1 of the 2 copies')
  expect(await refusal('shop/list-0')).toContain('has no quota for the tenant shop')
  await clusters.apply(paris, lab, { ...TERMS, tenants: { shop: { quota: { workloads: 1 } } } })
  expect(await refusal('shop/list-0')).toContain('there is no tenant shop')
  await paris.first.control.apply([{ kind: 'tenant', name: 'shop' }])
  expect(await refusal('shop/list-0')).toContain('shop/list-0 must stay in eu')
  await paris.first.control.apply([{ kind: 'node', name: 'a', jurisdiction: 'eu' }])
  await paris.first.control.apply([{ kind: 'tenant', name: 'shop', quota: { memory: '1MiB' } }])
  expect(await refusal('shop/list-0')).toContain('the tenant shop would pass its quota of 1MiB')
  await paris.first.control.apply([{ kind: 'tenant', name: 'shop' }])
  await node.fleet.migrate('shop/list-0', 'cluster:paris')
  expect(await read(paris.first, 'shop/list-0')).toBe(7)
  expect(paris.first.control.rules.jurisdictionsOf('shop/list-0')).toEqual(['eu'])
  expect(await refusal('shop/list-1')).toContain('lab would pass its quota of 1 workloads')
  await eventually(() => expect(paris.first.control.specs().map(({ name }) => name)).not.toContain('twice'))
  expect(await read(lab.first, 'twice')).toBeUndefined()
}, 120_000)

test('a program that is always busy is handed over from a member without a link', async () => {
  await lab.first.node.run(await loadWorkload('hash-chain'), { id: 'chain', on: 'c', durable: true })
  const slices = (await member(lab, 'c').node.workload('chain')?.stats())?.slices ?? Infinity
  expect(await lab.first.node.fleet.migrate('chain', 'cluster:paris')).toMatchObject({ from: 'c' })
  expect((await paris.first.node.workload('chain')?.stats())?.slices).toBeGreaterThan(slices)
  await paris.first.control.delete('chain', { wait: true })
  expect(await stateOf(lab.first, 'chain')).toBe('handed over')
}, 120_000)

test('the other border node leaves an offer alone while the target is slow to accept it', async () => {
  const { handOvers } = paris.first.control
  const decide = handOvers.decide.bind(handOvers)
  vi.spyOn(handOvers, 'decide').mockImplementationOnce((...call) => delay(600).then(() => decide(...call)))
  await startKv('slow')
  await lab.first.node.fleet.migrate('slow', 'cluster:paris')
  expect(await read(paris.first, 'slow')).toBe(7)
}, 120_000)

test('a downtime that cannot be kept leaves the workload running here, unless it may be exceeded', async () => {
  const { fleet } = lab.first.node
  await startKv('hasty')
  await expect(fleet.migrate('hasty', 'cluster:paris', { downtimeMs: 1 })).rejects.toMatchObject({ code: 'ERR_MIGRATION_NOT_CONVERGING' })
  expect(await read(lab.first, 'hasty')).toBe(7)
  await fleet.migrate('hasty', 'cluster:paris', { downtimeMs: 1, exceedDowntime: true })
  expect(await read(paris.first, 'hasty')).toBe(7)
}, 120_000)

test('a class that sleeps is handed over although the target takes a checkpoint of its copy on the way', async () => {
  const here = lab.first.node
  const there = paris.first.node
  const add = (node: Member['node']): Promise<unknown> => node.programs.call({ workload: 'tally', object: 'x' }, 'add', [])
  await here.run(await buildProgram(join(import.meta.dirname, 'tally.ts')), { id: 'tally', durable: true })
  const receive = there.handOvers.receive.bind(there.handOvers)
  let calls = 0
  vi.spyOn(there.handOvers, 'receive').mockImplementationOnce(async (...call) => {
    const copy = await receive(...call)
    return {
      safe: () => copy.safe(),
      async replay(records) {
        await copy.replay(records)
        // The first message has no records, and the second has those of the first call.
        if (calls === 2) return
        if (calls++ === 1) await (there.workload('tally') as unknown as { checkpoint(): Promise<void> }).checkpoint()
        await add(here)
      },
    }
  })
  await here.fleet.migrate('tally', 'cluster:paris')
  expect(await add(there)).toBe(3)
}, 120_000)

/** Cuts the link in the middle of a hand-over: before the target has decided, or after it has accepted. */
async function cutOff(name: string, isAccepted: boolean): Promise<void> {
  const { handOvers } = paris.first.control
  const decide = Object.getPrototypeOf(handOvers).decide.bind(handOvers)
  const isCut = Promise.withResolvers<void>()
  const spy = vi.spyOn(handOvers, 'decide').mockImplementation(async (...call) => {
    // A question about an earlier offer may still arrive.
    if (call[0] !== name || call[2] !== 'accept') return decide(...call)
    spy.mockRestore()
    if (isAccepted) await decide(...call)
    clusters.cut(lab, paris)
    isCut.resolve()
    if (!isAccepted) throw new Error('the node has failed')
    return true
  })
  await startKv(name)
  const error = await lab.first.node.fleet.migrate(name, 'cluster:paris').catch((thrown) => thrown)
  expect(error.code, error.message).toBe('ERR_OWNERSHIP_OUTCOME_UNKNOWN')
  await isCut.promise
  expect(await lab.first.control.explain(name)).toMatchObject({ state: 'paused', why: expect.stringContaining('paris') })
}

test('a partition leaves offers paused through a take-over, and they end when the clusters meet, without the node that made them', async () => {
  await cutOff('taken', true)
  clusters.heal(lab, paris)
  await eventually(async () => expect(await stateOf(lab.first, 'taken')).toBe('handed over'))
  await clusters.linked(lab, paris)
  await cutOff('kept', false)
  await expect(lab.first.control.delete('kept')).rejects.toThrow('not settled yet')
  await lab.first.close()
  const other = member(lab, 'b')
  await eventually(() => {
    const keeper = member(lab, other.node.ownership.known('kept')?.owner)
    expect(keeper.node.id).not.toBe('a')
    expect(keeper.node.workloads().find(({ id }) => id === 'kept')).toMatchObject({ state: 'settling', reason: expect.any(String) })
  })
  await expect(other.node.request('kept', kv.get('n'), { timeoutMs: 200 })).rejects.toMatchObject({ code: 'ERR_CORE_NO_ANSWER' })
  clusters.heal(lab, paris)
  expect(await read(other, 'kept')).toBe(7)
  expect(await read(paris.first, 'taken')).toBe(7)
  await expect(read(other, 'taken')).rejects.toMatchObject({ code: 'ERR_CORE_HANDED_OVER' })
  await eventually(() => expect(paris.first.node.ownership.known('kept')?.ended).toContain('given up'))
  await clusters.restart(lab, 'a')
  await clusters.linked(lab, paris)
}, 120_000)

test('an administrator reclaims what was offered to a cluster that is lost', async () => {
  const { control, node } = lab.first
  const reclaim = (): Promise<unknown> => node.operations.call('peer.reclaim', { workload: 'lost' })
  await expect(reclaim()).rejects.toThrow('waits for no other cluster')
  await cutOff('lost', false)
  await expect(reclaim()).rejects.toThrow('delete its card')
  await control.delete('paris', { kind: 'peer' })
  expect(await reclaim()).toEqual({ cluster: 'paris' })
  expect(await read(lab.first, 'lost')).toBe(7)
}, 120_000)
