// What `dwcp fleet` says of hidden nodes, and which duties they get. A node is hidden here because nobody listens on the port that it announces.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore, revokeMember } from '@dwcp/core/security'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { openMonitor } from '@dwcp/telemetry'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { lastObject, type Run, run } from './command-line.ts'

vi.setConfig({ testTimeout: 240_000 })

const eventually = eventuallyWithin(120_000, 100)
const nowhere = async (): Promise<{ host: string; port: number }> => ({ host: '127.0.0.1', port: await reservePort() })

let home: string
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'dwcp-links-'))
  onTestFinished(() => rmSync(home, { recursive: true, force: true }))
})

async function start(id: string, options: Partial<NodeOptions>): Promise<DwcpNode> {
  const node = await startNode({ id, dataDirectory: join(home, id), mode: 'datacenter', control: true, ...options })
  onTestFinished(() => node.close())
  return node
}

/** The first name founds the cluster. */
async function identityOf(nodeId: string, founder: string): Promise<Partial<NodeOptions>> {
  const at = (id: string): string => join(home, `id-${id}`)
  if (nodeId === founder) await foundCluster(at(nodeId), { cluster: 'lab', nodeId })
  else {
    using identity = await openIdentity(at(nodeId), { nodeId })
    await installBundle(at(nodeId), (await enroll(at(founder), await identity.request(), { domain: 'trusted' })).bundle)
  }
  const tls = await openIdentity(at(nodeId))
  const trust = await openTrustStore(at(nodeId))
  onTestFinished(() => [tls, trust].forEach((one) => one[Symbol.dispose]()))
  return { tls, trust, membership: at(nodeId) }
}

const fleetOn = (id: string, ...words: readonly string[]): Promise<Run> => run('fleet', '--dir', join(home, id), ...words)

async function metricsOf(node: DwcpNode): Promise<string> {
  using monitor = openMonitor(node)
  return (await monitor.pages['/metrics']()).body
}

test('two hidden nodes without TLS fail the check on every node, do not hold up a flush, and pass once they can be dialled', async () => {
  const p = await start('p', { plaintext: true })
  const addresses = { a: await nowhere(), b: await nowhere() }
  const a = await start('a', { plaintext: true, join: [p.address], advertise: addresses.a })
  const b = await start('b', { plaintext: true, join: [p.address], advertise: addresses.b })
  await eventually(() => expect(a.fleet.nodes().map(({ id }) => id)).toEqual(['a', 'b', 'p']))
  expect(a.fleet.nodes().map(({ mode }) => mode)).toEqual([undefined, undefined, 'datacenter'])
  a.state.map('map').set('key', 'value')
  expect(await a.state.flush({ signal: AbortSignal.timeout(120_000) })).toEqual({ copies: 1 })
  for (const id of ['a', 'b', 'p'])
    await eventually(async () => {
      const { status, stdout } = await fleetOn(id, '--check')
      expect(stdout).toMatch(/^! a cannot reach b: b does not answer at 127.0.0.1:\d+, and a relay needs TLS\. .*--advertise$/m)
      expect(status).toBe(1)
    })
  await eventually(async () => {
    expect((await fleetOn('a')).stdout).toMatch(/^b .* unreachable /m)
    expect(lastObject(await fleetOn('p', '--json'))).toMatchObject({ relayed: [], unreachable: [{ from: 'a', to: 'b' }] })
    expect(await metricsOf(b)).toContain('dwcp_indirect_peers{state="unreachable"} 1')
  })
  // Both orders wait 10 s for an answer.
  if (IS_WHOLE) {
    const module = await loadWorkload('kv')
    await a.run(module, { id: 'here' })
    const orders = [() => a.migrate('here', 'b'), () => a.run(module, { id: 'there', on: 'b' })]
    await Promise.all(orders.map((order) => eventually(() => expect(order()).rejects.toThrow(/cannot reach [ab]: .* a relay needs TLS/))))
  }

  for (const [node, { host, port }] of [
    [a, addresses.a],
    [b, addresses.b],
  ] as const) {
    const target = node.address.port
    const forwarder = createServer((outer) => {
      const inner = connect(target, host)
      for (const socket of [outer, inner])
        socket.on('error', () => undefined).on('close', () => [outer, inner].forEach((one) => one.destroy()))
      outer.pipe(inner).pipe(outer)
    })
    onTestFinished(() => void forwarder.close())
    await once(forwarder.listen(port, host), 'listening')
  }
  for (const id of ['a', 'b', 'p']) await eventually(async () => expect(await fleetOn(id, '--check')).toMatchObject({ status: 0 }))
})

test('a relayed link is shown and is no problem, and the lead and the copies go to the node that needs no relay', async () => {
  const group = { members: ['a', 'b', 'p'] }
  const p = await start('p', { ...(await identityOf('p', 'p')), group })
  const hidden = async (id: string): Promise<DwcpNode> =>
    start(id, { ...(await identityOf(id, 'p')), group, join: [p.address], advertise: await nowhere() })
  const a = await hidden('a')
  const b = await hidden('b')
  await eventually(async () => {
    const { status, stdout } = await fleetOn('a', '--check')
    expect(stdout).toMatch(/^b .* alive, hidden .* datacenter, relayed by p /m)
    expect(stdout).toMatch(/^p +a ↔ b$/m)
    expect(status).toBe(0)
    expect(lastObject(await fleetOn('p', '--json'))).toMatchObject({ relayed: [{ from: 'a', to: 'b', relay: 'p' }], unreachable: [] })
    expect(await metricsOf(b)).toContain('dwcp_indirect_peers{state="relayed"} 1')
  })

  await eventually(() => p.group.transferLeadership('b'))
  const { term } = p.group.status()
  await eventually(() => expect(p.group.status().role).toBe('leader'))
  expect(p.group.status().term).toBeGreaterThan(term)

  // By name and by the number of its copies, b would come first.
  const module = await loadWorkload('kv')
  await eventually(() => expect(a.fleet.nodes().map(({ state }) => state)).toEqual(['alive', 'alive', 'alive']))
  await a.run(module, { id: 'store', durable: { replicas: 1 } })
  await eventually(() => expect(a.workloads()[0]?.durable?.keepers).toEqual(['a', 'p']))
})

test('the check of a revoked node says that the others refuse it', async () => {
  const p = await start('p', await identityOf('p', 'p'))
  const a = await start('a', { ...(await identityOf('a', 'p')), join: [p.address] })
  await eventually(() => expect(a.fleet.nodes().map(({ id }) => id)).toEqual(['a', 'p']))
  await revokeMember(join(home, 'id-p'), 'a')
  await eventually(async () => {
    const { status, stdout } = await fleetOn('a', '--check')
    expect(stdout).toMatch(
      /^! a: other nodes refuse this one, .* on p\. .*move its identity directory away, and join again with a new token$/m,
    )
    expect(status).toBe(1)
  })
})
