import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload } from '../src/entries/samples.ts'
import { type DwcpNode, type NodeOptions, startNode } from '../src/index.ts'
import { createCluster } from './cluster.ts'

const hasAddon = process.platform === 'linux' && existsSync(new URL('../../native-rdma/build/Release/dwcp_native.node', import.meta.url))
process.env['DWCP_RDMA_PROVIDER'] ??= 'tcp;ofi_rxm'

async function nodeOf(id: string, options: Partial<NodeOptions>): Promise<DwcpNode> {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'dwcp-carriers-'))
  const node = await startNode({ id, dataDirectory, ...(!options.tls && { plaintext: true }), ...options })
  onTestFinished(async () => {
    await node.close()
    await rm(dataDirectory, { recursive: true })
  })
  return node
}

/** Moves a store with a megabyte that would compress well. */
async function move(from: DwcpNode, to: DwcpNode): ReturnType<DwcpNode['migrate']> {
  await from.run(await loadWorkload('kv'), { id: 'store' })
  const value = new Uint8Array(50_000).fill(7)
  const ask = (node: DwcpNode, sequence: number, payload: Uint8Array) =>
    node.workload('store')?.request({ client: 'test', sequence, payload })
  for (let key = 1; key <= 20; key += 1) await ask(from, key, kv.put(String(key), value))
  const report = await from.migrate('store', to.address)
  expect(kv.decode((await ask(to, 21, kv.get('20'))) ?? new Uint8Array())).toMatchObject({ value })
  return report
}

const carrierOf = (node: DwcpNode, peer: string) => expect.poll(() => node.links(peer)[0]?.carrier, { timeout: 10_000 })

test.runIf(hasAddon)('nodes of one host use shared memory, and encode nothing', async () => {
  const a = await nodeOf('a', {})
  const b = await nodeOf('b', {})
  const { wireBytes } = await move(a, b)
  expect(wireBytes).toBeGreaterThan(1_000_000)
  expect([a.links('b'), b.links('a')]).toMatchObject([0, 1].map(() => [{ carrier: 'shared-memory', mode: 'datacenter' }]))
})

test.runIf(hasAddon && existsSync('/usr/include/rdma/fabric.h'))('nodes use RDMA if that is all that both allow', async () => {
  const a = await nodeOf('a', {})
  const b = await nodeOf('b', { carriers: ['rdma'] })
  await move(a, b)
  await carrierOf(a, 'b').toBe('rdma')
})

test('a node can insist on TCP, and refuses a carrier that does not exist', async () => {
  const a = await nodeOf('a', { carriers: [] })
  const b = await nodeOf('b', {})
  await move(a, b)
  await carrierOf(b, 'a').toBe('tcp')
  await expect(nodeOf('c', { carriers: ['udp' as 'rdma'] })).rejects.toThrow('carriers has "udp"')
})

test.runIf(hasAddon).each([
  ['peer', 'shared-memory'],
  ['guest', 'tcp'],
])('with TLS, the link to "%s" goes by %s, since a guest is outside the trusted domain', async (name, carrier) => {
  const [op, member] = await createCluster(3_600_000, name)
  if (!op || !member) throw new Error('the cluster lacks a member')
  const a = await nodeOf('op', { tls: op.identity, trust: op.trust })
  await move(a, await nodeOf(name, { tls: member.identity, trust: member.trust }))
  expect(a.links(name)).toMatchObject([{ carrier, security: 'tls1.3' }])
})
