// The places where the copy of a program can go bad. Those of machines are in ../machines/bad-copies.scenario.test.ts.
import { randomBytes } from 'node:crypto'
import { statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { silentLogger } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload, simulation } from '../../src/entries/samples.ts'
import { connectClient, type DwcpNode, formatAddress, type NodeOptions } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import { buildRoom } from '../sleepers/builds.ts'
import type Room from '../sleepers/room.ts'
import { copyProblems, FILE_FAULTS, findings, listCopies } from './file-faults.ts'

const [store, rooms] = await Promise.all([loadWorkload('kv'), buildRoom()])
const NAMES = ['a', 'b', 'c']
const SOON = { timeout: 60_000, interval: 100 }
const LONG = { timeout: 240_000 }
const FAULTS = ['deleted', 'cut', 'changed'] as const

async function openStage(names: readonly string[], options: Partial<NodeOptions> = {}) {
  const home = new TestNodes()
  /** The copies that a check has found bad, as `WORKLOAD on NODE`. */
  const found = new Set<string>()
  const error = (fields: { workload?: string; node?: string }, message?: string) =>
    void (message?.startsWith('a copy is bad') && found.add(`${fields.workload} on ${fields.node}`))
  const ports = await Promise.all(names.map(() => reservePort()))
  const start = (id: string) =>
    home.start(id, {
      listen: { host: '127.0.0.1', port: ports[names.indexOf(id)] as number },
      peers: Object.fromEntries(names.flatMap((peer, at) => (peer === id ? [] : [[peer, `127.0.0.1:${ports[at]}`]]))),
      ...(names.length > 1 && { group: { members: names } }),
      logger: { ...silentLogger, error },
      verifyBytesPerSecond: 0,
      ...options,
    })
  const nodes = await Promise.all(names.map(start))
  await acquainted(...nodes)
  const client = await connectClient({ nodes: nodes.map(({ address }) => formatAddress(address)), plaintext: true })
  onTestFinished(() => client.close())
  const durableOf = (id: string) => nodes.flatMap((node) => node.workloads().find((one) => one.id === id)?.durable ?? [])[0]
  const values = new Map<string, string>()
  return {
    a: nodes[0] as DwcpNode,
    nodes,
    found,
    start,
    durableOf,
    /** Starts a workload on a, and gives it a value by which its files can be found. Only with `isLogged` does no checkpoint have that. */
    async run(id: string, { isShard = false, isLogged = false, replicas = Math.min(1, nodes.length - 1) } = {}) {
      const value = randomBytes(24).toString('hex')
      values.set(id, value)
      await nodes[0]?.run(isShard ? rooms : store, { id, durable: { takeOverMs: 10_000, replicas } })
      await (isShard ? client.program<Room>(id, value).add(value) : client.request(id, kv.put('key', Buffer.from(value))))
      // A stop writes a whole image, and so does the start after it.
      if (!isLogged) for (const order of ['stop', 'start']) await nodes[0]?.operations.call(order, { workload: id })
    },
    /** The file on a node that has the value of a workload, and the last place of that. */
    async placeOf(id: string, node: string, ending = '.image'): Promise<readonly [string, number]> {
      const directory = join(home.home, node, 'durable')
      // An image that was just replaced is still there for a moment.
      const madeMs = (name: string) => statSync(join(directory, name), { throwIfNoEntry: false })?.birthtimeMs ?? 0
      const files = (await readdir(directory, { recursive: true })).toSorted((one, other) => madeMs(other) - madeMs(one))
      // The pages of a snapshot replace those of its image.
      const endings = ending === '.image' ? ['.snapshot', ending] : [ending]
      for (const name of endings.flatMap((end) => files.filter((one) => one.endsWith(end)))) {
        const at = (await readFile(join(directory, name)).catch(() => Buffer.of())).lastIndexOf(values.get(id) as string)
        if (at >= 0) return [join(directory, name), at]
      }
      throw new Error(`${node} has no ${ending} with the value of ${id}`)
    },
    async expectValue(id: string, isShard = false) {
      const [value] = isShard
        ? await client.program<Room>(id, values.get(id) as string).list()
        : [Buffer.from(kv.decode((await client.request(id, kv.get('key'), { timeoutMs: SOON.timeout })).payload).value).toString()]
      expect(value, id).toBe(values.get(id))
    },
  }
}

test.for([
  { conditions: ['running', 'stopped', 'shard'], sleepAfterMs: 0 },
  { conditions: ['asleep'], sleepAfterMs: 200 },
])('a deleted, cut or changed copy is replaced on the owner and on a keeper: $conditions', LONG, async ({ conditions, sleepAfterMs }) => {
  const { a, durableOf, expectValue, found, nodes, placeOf, run } = await openStage(NAMES, { wasm: { sleepAfterMs } })
  const places = conditions.flatMap((condition) =>
    ['owner', 'keeper'].flatMap((role) =>
      FAULTS.map((fault) => ({ id: `${condition}-${role}-${fault}`, condition, role, fault, node: '' })),
    ),
  )
  for (const { condition, id } of places) {
    await run(id, { isShard: condition === 'shard' })
    if (condition === 'stopped') await a.operations.call('stop', { workload: id })
  }
  const isWhole = (id: string) => durableOf(id)?.keepers.length === 2 && durableOf(id)?.condition === 'running'
  await expect.poll(() => places.filter(({ id }) => !isWhole(id) || (sleepAfterMs > 0 && !durableOf(id)?.isAsleep)), SOON).toEqual([])
  expect(await findings(a)).toEqual([])
  for (const place of places) {
    place.node = durableOf(place.id)?.keepers[place.role === 'owner' ? 0 : 1] as string
    await FILE_FAULTS[place.fault](...(await placeOf(place.id, place.node)))
  }
  const named = (some: typeof places) => some.map(({ id, node }) => `${id} on ${node}`).sort()
  // Nobody asks for these. The files of a sleeper are checked only each minute.
  await expect
    .poll(() => [...found].sort(), { ...SOON, timeout: 2 * SOON.timeout })
    .toEqual(named(places.filter(({ fault }) => fault !== 'changed')))
  const bad = named(places.filter(({ fault }) => fault === 'changed')).map((one) => `${one}: bad`)
  expect(await findings(nodes[2] as DwcpNode)).toEqual(expect.arrayContaining(bad))
  expect([...found].sort()).toEqual(named(places))

  await expect.poll(() => places.filter(({ id }) => !isWhole(id)), SOON).toEqual([])
  const { copies } = (await a.operations.call('copies.verify')) as Awaited<ReturnType<typeof listCopies>>
  for (const { condition, id } of places) {
    const counted = copies.filter(({ role, workload }) => workload === id && role !== 'spare')
    expect(counted).toMatchObject(['owner', 'replica'].map((role) => ({ role, state: 'healthy', verifiedMs: expect.any(Number) })))
    if (condition === 'stopped') await a.operations.call('start', { workload: id })
    await expectValue(id, condition === 'shard')
  }
})

test('without a replica, the memory mends a bad image and a bad log, and what it cannot mend is a problem', LONG, async () => {
  const { a, expectValue, placeOf, run, start } = await openStage(['a'])
  for (const ending of ['.image', '.wal'])
    for (const fault of FAULTS) {
      const id = `${fault}${ending}`
      await run(id, { isLogged: ending === '.wal' })
      await FILE_FAULTS[fault](...(await placeOf(id, 'a', ending)))
      await findings(a, id)
      expect(await findings(a, id)).toEqual([])
      await placeOf(id, 'a', ending)
    }
  await run('rooms', { isShard: true })
  const [image, at] = await placeOf('rooms', 'a')
  await FILE_FAULTS.changed(image, at)
  expect(await findings(a)).toEqual(['rooms on a: bad'])
  await expect.poll(() => copyProblems(a), SOON).toEqual([expect.stringContaining('the copy of rooms is bad')])
  await FILE_FAULTS.changed(image, at)
  expect(await findings(a)).toEqual([])
  await expect.poll(() => copyProblems(a), SOON).toEqual([])

  await a.close()
  await start('a')
  for (const ending of ['.image', '.wal']) for (const fault of FAULTS) await expectValue(`${fault}${ending}`)
})

test('the background finds a changed byte, and the copies are listed while their owner is gone', LONG, async () => {
  const { a, durableOf, found, nodes, placeOf, run } = await openStage(NAMES, { verifyBytesPerSecond: 64 << 20 })
  await run('store')
  const first = durableOf('store')?.keepers[1] as string
  await FILE_FAULTS.changed(...(await placeOf('store', first)))
  await expect.poll(() => [...found], SOON).toEqual([`store on ${first}`])
  const replica = async () => (await listCopies(a)).copies.find(({ role, state }) => role === 'replica' && state === 'healthy')?.node
  await expect.poll(replica, SOON).toBeDefined()
  const id = await replica()
  await findings(a)
  // Without a majority, nobody takes over.
  const keeper = nodes.find((node) => node.id === id) as DwcpNode
  await Promise.all(nodes.filter((node) => node !== keeper).map((node) => node.close()))
  const { copies, unanswered } = await listCopies(keeper, 'store')
  expect(unanswered.map(({ node }) => node).sort()).toEqual(NAMES.filter((name) => name !== id))
  expect(copies).toContainEqual(expect.objectContaining({ node: 'a', state: 'unknown' }))
  expect(copies).toContainEqual(expect.objectContaining({ node: id, state: 'healthy', verifiedMs: expect.any(Number) }))
  expect(await findings(keeper)).toContain('store on a: not verified')
})

test('checkpoints that are taken during a check do not make a copy look bad', LONG, async () => {
  const { a, found } = await openStage(NAMES)
  await a.run(await loadWorkload('simulation'), { id: 'busy', durable: { replayMs: 5, takeOverMs: 10_000 } })
  await using client = await connectClient({ nodes: [formatAddress(a.address)], plaintext: true })
  await client.request('busy', simulation.configure({ pages: 6_000, changingPages: 6_000, pagesPerSecond: 5_000, seed: 1 }))
  await expect.poll(async () => simulation.decode((await client.request('busy', simulation.status())).payload).filled, SOON).toBe(6_000)
  for (let round = 0; round < 5; round++) expect(await findings(a)).toEqual([])
  expect([...found]).toEqual([])
})

test('a drained replica gives its copy up only when the one that stays was read and replaced', LONG, async () => {
  const { a, durableOf, found, nodes, placeOf, run } = await openStage([...NAMES, 'd'])
  await run('job', { replicas: 2 })
  const [, staying = '', leaving] = durableOf('job')?.keepers ?? []
  await expect.poll(() => placeOf('job', staying), SOON).toBeDefined()
  await FILE_FAULTS.changed(...(await placeOf('job', staying)))
  expect(await nodes.find(({ id }) => id === leaving)?.drain()).toEqual({ moved: [], stayed: [], copies: [] })
  expect([...found]).toEqual([`job on ${staying}`])
  await expect.poll(() => findings(a), SOON).toEqual([])
})
