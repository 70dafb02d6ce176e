import { hash } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { startMembership } from '@dwcp/acp/swim'
import { createTransport } from '@dwcp/amst'
import { eventually } from '@dwcp/compliance'
import { encode } from '@msgpack/msgpack'
import { expect, test } from 'vitest'
import { nodeSigner } from '../../src/certificates/node-signer.ts'
import { enroll } from '../../src/entries/security.ts'
import { FEATURE_LEVEL, OLDEST_LEVEL } from '../../src/fleet/features.ts'
import { joinCluster } from '../../src/index.ts'
import { createPeerList } from '../../src/links/peer-directory.ts'
import { createAcquaintedCluster } from '../cluster.ts'
import { TestNodes } from './nodes.ts'

/** Fills a trust store up with members that have no node. */
async function fill(home: string, count: number): Promise<void> {
  const text = await readFile(join(home, 'trust'), 'utf8')
  const state = JSON.parse(text.slice(text.indexOf('\n')))
  const rights = { publicKey: 'A'.repeat(43), roles: [], domain: 'trusted', admittedAtMs: 0 }
  for (let at = state.members.length; at < count; at++)
    state.members.push({ nodeId: `n${at}`, keyId: `sha-256:${hash('sha256', `${at}`)}`, ...rights })
  const body = JSON.stringify(state)
  await writeFile(join(home, 'trust'), `dwcp-trust 1 sha-256:${hash('sha256', body)}\n${body}`)
}

test('the 10,001st member is refused while a node has 3.4.0, and its token works once that is upgraded', { timeout: 90_000 }, async () => {
  const [op, old] = await createAcquaintedCluster('old')
  if (!op || !old) throw new RangeError('two')
  await fill(op.home, 10_000)
  const nodes = new TestNodes()
  const listen = { enroll: async (request: string, binding: Uint8Array) => (await enroll(op.home, request, { binding })).bundle }
  const node = await nodes.start('op', { tls: op.identity, trust: op.trust, membership: op.home, listen })
  const security = { tls: old.identity, trust: old.trust }
  await using transport = await createTransport({ self: 'old', ...security, directory: createPeerList({ op: node.address }) })
  const room = { cpuMilli: 0, memoryBytes: 0 }
  const roles = { isDraining: false, isInGroup: false, hasJoined: true }
  await using gossip = startMembership(transport, { fleet: node.fleet.name, signer: nodeSigner(security) })
  const announce = async (level: number, version: string): Promise<void> => {
    gossip.update({ metadata: encode({ capacity: room, free: room, labels: {}, ...roles, level, version }) })
    gossip.join('op')
    await eventually(() => expect(node.fleet.nodes()).toContainEqual(expect.objectContaining({ id: 'old', version })))
  }
  const { token } = await op.trust.invite()
  const enter = () => joinCluster(join(nodes.home, 'new'), token, node.address, { nodeId: 'new' })

  await announce(OLDEST_LEVEL, '3.4.0')
  await expect(enter()).rejects.toThrow('10,000 while a node may run 3.4.0')
  await announce(FEATURE_LEVEL, '9.0.0')
  await enter()
  expect(op.trust.list().members).toHaveLength(10_001)
})
