import { randomBytes } from 'node:crypto'
import { eventually } from '@dwcp/compliance'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { reservePort } from '@dwcp/sim'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient, type DwcpNode, formatAddress } from '../../src/index.ts'
import { pipes } from '../counted-pipes.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'

// Test files share their modules, and these must see the counted pipes.
vi.hoisted(() => vi.resetModules())
afterAll(() => void vi.resetModules())
vi.mock('@dwcp/native-rdma/internal/pipe', async (original) => (await import('../counted-pipes.ts')).counted(await original()))

const program = await loadWorkload('kv')
const VALUES = Array.from({ length: 12 }, () => randomBytes(900_000))
const VALUE_BYTES = VALUES.length * 900_000
const statusOn = (node: DwcpNode) => node.workloads().find(({ id }) => id === 'store')

async function fill(node: DwcpNode): Promise<void> {
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  for (const [index, value] of VALUES.entries()) await client.request('store', kv.put(`${index}`, value))
}

async function expectValues(node: DwcpNode): Promise<void> {
  await eventually(() => expect(statusOn(node)?.state).toBe('running'))
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  for (const [index, value] of VALUES.entries())
    expect(value.equals(kv.decode((await client.request('store', kv.get(`${index}`))).payload).value)).toBe(true)
}

describe.skipIf(pipeBackend().kind !== 'native')('a large durable program', { timeout: 90_000 }, () => {
  test('moves through a pipe while it is asked, and goes on from the disk of its target', async () => {
    const nodes = new TestNodes()
    const a = await nodes.start('a')
    const options = { join: [a.address], listen: { port: await reservePort() } }
    const b = await nodes.start('b', options)
    await acquainted(a, b)
    await a.run(program, { id: 'store', durable: true })
    await fill(a)
    const counter = await Counter.connect([a, b].map(({ address }) => formatAddress(address)))
    await counter.during(() => a.migrate('store', 'b'))
    expect(pipes.receivedBytes).toBeGreaterThan(VALUE_BYTES)
    expect(nodes.warnings.filter((line) => line.includes('pipe'))).toEqual([])
    await b.close()
    await expectValues(await nodes.start('b', options))
    await counter.raise()
  })

  test('sends only what has changed on its way back', async () => {
    const nodes = new TestNodes()
    const a = await nodes.start('a')
    const b = await nodes.start('b', { join: [a.address] })
    await acquainted(a, b)
    await a.run(program, { id: 'store', durable: true })
    await fill(a)
    await a.migrate('store', 'b')
    expect((await b.migrate('store', 'a')).wireBytes).toBeLessThan(VALUE_BYTES / 4)
    expect(pipes.receivedBytes).toBeGreaterThan(2 * VALUE_BYTES)
    await expectValues(a)
  })

  test.each([
    { how: 'through lanes', mode: 'datacenter', failsToReceive: false, isPiped: true },
    { how: 'through the session if the pipe fails', mode: 'datacenter', failsToReceive: true, isPiped: false },
    { how: 'through the session on a slow link', mode: 'internet', failsToReceive: false, isPiped: false },
  ] as const)('is copied whole to its keeper $how, which takes over with all of it', async ({ failsToReceive, isPiped, mode }) => {
    const nodes = new TestNodes()
    const options = { mode, group: { members: ['a', 'b', 'c'], electionTimeoutMs: 500, heartbeatMs: 50 } }
    const a = await nodes.start('a', options)
    const b = await nodes.start('b', { ...options, peers: { a: a.address } })
    const c = await nodes.start('c', { ...options, peers: { a: a.address, b: b.address } })
    await acquainted(a, b, c)
    await a.run(program, { id: 'store', durable: { replicas: 1 } })
    await fill(a)
    const keeper = statusOn(a)?.durable?.keepers.includes('b') ? b : c
    pipes.failsToReceive = failsToReceive
    // An upgrade writes a whole checkpoint. The custom section gives the same code another digest.
    await a.upgrade('store', Uint8Array.from([...program, 0, 2, 1, 120]))
    expect(pipes.receivedBytes > VALUE_BYTES).toBe(isPiped)
    await a.close()
    await expectValues(keeper)
  })
})
