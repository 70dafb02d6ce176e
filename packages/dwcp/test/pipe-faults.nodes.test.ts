import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { startProcess } from '@dwcp/sim/process'
import { describe, expect, test } from 'vitest'
import { startNode } from '../src/index.ts'
import { hasPipes, openLaneProxy } from './lane-proxy.ts'
import { checked, fastPair, runFilled } from './there-and-back.ts'

describe.runIf(hasPipes)('a program on a fast link', { timeout: 60_000 }, () => {
  test.each([
    ['cut', 'tls'],
    ['flip', 'plaintext'],
    ['hold', 'plaintext'],
  ] as const)('arrives whole through the session after a %s in a lane: %s', async (fault, security) => {
    const [first, second] = await fastPair(security)
    await using a = await startNode(fault === 'hold' ? { ...first, limits: { stallTimeoutMs: 3000 } } : first)
    await using b = await startNode(second)
    await runFilled(a)
    const proxy = await openLaneProxy(b.address, fault)
    const report = await a.migrate('w', proxy.address, { exceedDowntime: true })
    await proxy.struck
    expect(report.lanes).toBeUndefined()
    await checked(b)
  })

  test('goes to a node without the addon and comes back', async () => {
    const [first, { dataDirectory, id }] = await fastPair('plaintext')
    await using a = await startNode(first)
    const env = { DWCP_NATIVE: 'off', DWCP_TEST_MODE: 'datacenter' }
    await using b = startProcess([process.execPath, join(import.meta.dirname, 'node-process.mjs')], { env, stdout: 'ignore' })
    const port = await reservePort()
    const peers = { [a.id]: `127.0.0.1:${a.address.port}` }
    await b.ask({ method: 'start', argument: { id, dataDirectory, port, peers, trace: `${dataDirectory}-trace` } })
    await runFilled(a)
    expect((await a.migrate('w', { host: '127.0.0.1', port }, { exceedDowntime: true })).lanes).toBeUndefined()
    expect(await b.ask({ method: 'migrate', argument: { workload: 'w', to: a.id } })).toHaveProperty('epoch')
    await checked(a)
  })
})
