import { randomBytes } from 'node:crypto'
import { pipeBackend } from '@dwcp/native-rdma/pipe'
import { reservePort } from '@dwcp/sim'
import { describe, expect, test, vi } from 'vitest'
import { connectClient, type DwcpNode, formatAddress } from '../../src/index.ts'
import { kv, loadWorkload } from '../../src/samples.ts'
import { pipes } from '../counted-pipes.ts'
import { acquainted, eventually, TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'

vi.mock('@dwcp/native-rdma/pipe', async (original) => (await import('../counted-pipes.ts')).counted(await original()))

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
})
