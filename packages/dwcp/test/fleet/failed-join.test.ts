import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import type { DwcpNode, Health } from '../../src/internal.ts'
import { createCluster } from '../cluster.ts'
import { acquainted, TestNodes } from './nodes.ts'

vi.setConfig({ testTimeout: 90_000 })

const problemsOf = async (node: DwcpNode): Promise<readonly string[]> =>
  ((await node.operations.call('fleet', {})) as Health).problems.map(({ kind, message }) => `${kind} ${message}`)
const notJoined = (node: DwcpNode, why: RegExp): Promise<void> =>
  eventually(async () => {
    const [problem = ''] = await problemsOf(node)
    expect(problem).toMatch(/^join .*has joined no fleet, so check --join/)
    expect(problem).toMatch(why)
  })

test('a node whose address of join is silent has a problem, until a node listens there', async () => {
  const nodes = new TestNodes()
  const address = { host: '127.0.0.1', port: await reservePort() }
  const b = await nodes.start('b', { join: [address] })
  await notJoined(b, new RegExp(`127.0.0.1:${address.port} cannot be reached`))
  const a = await nodes.start('a', { listen: address })
  await acquainted(a, b)
  expect([await problemsOf(a), await problemsOf(b)]).toEqual([[], []])
})

test('a node that is refused, or has found another fleet, is no healthy fleet of one', async () => {
  const nodes = new TestNodes()
  const clusters = await Promise.all([createCluster(3_600_000), createCluster(3_600_000, 'stranger')])
  const [own, , foreign] = clusters.flat().map(({ identity, trust }) => ({ tls: identity, trust }))
  const op = await nodes.start('op', own)
  const plain = await nodes.start('plain', { join: [op.address] })
  await notJoined(plain, /at 127.0.0.1:\d+, .*TLS 1.3 only/)
  await notJoined(await nodes.start('stranger', { ...foreign, join: [op.address] }), /certificate/)
  await notJoined(await nodes.start('other', { cluster: 'other', join: [plain.address] }), /plain is in the fleet "dwcp"/)
  expect(await problemsOf(op)).toEqual([])
})
