import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { quotaOf } from '@dwcp/control'
import { connectClient } from '@dwcp/core'
import { foundCluster, openIdentity, revokeMember, rotateAuthority } from '@dwcp/core/security'
import { connect } from '@dwcp/core/transfer'
import type { TlsCredentials } from '@dwcp/interface'
import * as v from 'valibot'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { EntrySchema } from '../src/entry.ts'
import { type PeerStatus, startFederation } from '../src/index.ts'
import { type Cluster, Clusters } from './clusters.ts'

// The tests go on from one another. In lab only a is a border node, and in paris both are.
const clusters = new Clusters(afterAll)
let lab: Cluster
let paris: Cluster
beforeAll(async () => {
  ;[lab, paris] = await Promise.all([clusters.start('lab', ['a', 'b'], { borders: ['a'] }), clusters.start('paris', ['a', 'b'])])
}, 120_000)

const parisAt = async (member: number): Promise<PeerStatus | undefined> => (await lab.members[member]?.federation.peers())?.[0]
const linked = (): readonly string[] | undefined => lab.first.federation.border?.linked('paris')

/** The credentials of a member of paris, with which it trusts lab. */
async function credentialsOf(member: number): Promise<TlsCredentials> {
  using identity = await openIdentity(paris.members[member]?.directory ?? '')
  const { cert, key } = identity.credentials()
  return { cert, key, ca: (await lab.first.federation.card()).authority }
}

const callLab = async (nodeId: string, tls: TlsCredentials): Promise<void> =>
  (
    await connect(lab.first.federation.address ?? '', { nodeId, tls, trust: paris.first.federation.border?.trust ?? expect.unreachable() })
  ).close()

/** A handshake that a busy host has let time out is no answer, and is repeated. A call that is accepted gives undefined. */
const refusalOf = (call: () => Promise<void>): Promise<unknown> =>
  eventually(() => call().catch((error) => (error.code === 'ERR_AMST_HANDSHAKE' ? Promise.reject(error) : error.code)))

test('two clusters link once each has applied the card of the other, which admits nothing', async () => {
  expect(await lab.members[1]?.federation.card()).toMatchObject({ kind: 'peer', name: 'lab', nodes: { a: expect.any(String) } })
  await clusters.apply(lab, paris)
  await eventually(async () => expect(await parisAt(1)).toMatchObject({ isLinked: false, why: expect.stringContaining('present card') }))
  await clusters.apply(paris, lab)
  await clusters.linked(lab, paris)
  expect(await parisAt(1)).toMatchObject({ name: 'paris', why: 'by a', ageMs: 0, offer: { admits: [], exported: 0 } })
  expect((await lab.first.control.explain('paris')).state).toBe('linked')
  expect(quotaOf(paris.first.control.borders.card('lab') ?? expect.unreachable(), undefined)).toBeUndefined()
})

test('the catalogue has room, prices, quotas and exported workloads, and agrees again after a partition', async () => {
  clusters.cut(lab, paris)
  await eventually(async () =>
    expect(await parisAt(1)).toMatchObject({ isLinked: false, ageMs: expect.any(Number), offer: { exported: 0 } }),
  )
  const prices = { usdPerCoreHour: 0.03 }
  await clusters.apply(paris, lab, { prices, tenants: { shop: { quota: { cpu: 1 } } } })
  const workload = { kind: 'workload', program: 'kv', durable: false, demand: { cpu: 1, memory: '256MiB' } } as const
  await paris.first.control.apply(
    [
      { kind: 'node', name: 'a', jurisdiction: 'eu' },
      { ...workload, name: 'cart', export: true },
      { ...workload, name: 'secret' },
    ],
    { wait: true },
  )
  expect(await parisAt(0)).toMatchObject({ isLinked: false, workloads: [] })
  clusters.heal(lab, paris)
  const free = { cpuMilli: 3000, memoryBytes: 3 * 2 ** 28 }
  const offer = { room: [{ ...free, jurisdiction: 'eu' }, free], prices, admits: [{ tenant: 'shop', quota: { cpu: 1 } }], exported: 1 }
  await eventually(async () => {
    expect(await parisAt(0)).toMatchObject({ isLinked: true, offer, workloads: [{ name: 'cart', isRunning: true }] })
    expect(await parisAt(1)).toMatchObject({ isLinked: true, offer })
  })
  const card = paris.first.control.borders.card('lab') ?? expect.unreachable()
  expect([undefined, 'shop', 'bank', 'constructor'].map((tenant) => quotaOf(card, tenant))).toEqual([
    undefined,
    { cpu: 1 },
    undefined,
    undefined,
  ])
})

test('a foreign node reaches nothing of the fleet', async () => {
  const { transport } = paris.first.federation.border ?? expect.unreachable()
  const send = (channel: string, text: string): Promise<unknown> =>
    transport.sendObject('lab.a', channel, Buffer.from(text), { class: 'sync' })
  for (const channel of ['acp', 'ass.sync', 'fleet-calls', 'images', 'trust-statements', 'certificate-request', 'migration/state'])
    await expect(send(channel, '{}')).rejects.toThrow('nobody receives')

  // Its certificate has the name of a member of lab.
  const tls = await credentialsOf(1)
  await expect(connect(lab.first.node.address, { nodeId: 'b', tls })).rejects.toMatchObject({ code: 'ERR_AMST_TLS' })
  await using client = await connectClient({ nodes: [lab.first.node.address], tls })
  await expect(client.request('cart', Buffer.from('x'))).rejects.toMatchObject({ code: 'ERR_AMST_TLS' })
  expect(lab.first.node.fleet.nodes().map(({ id }) => id)).toEqual(['a', 'b'])
  expect(lab.first.node.fleet.workloads()).toEqual([])
})

test('an entry has no text that could steer a terminal, and no list without a bound that the store would get', () => {
  const offer = { revision: 1, room: [], admits: [], exported: 0 }
  const isEntry = (changes: object): boolean => v.is(EntrySchema, { offer, workloads: [], statements: [], ...changes })
  expect(isEntry({})).toBe(true)
  expect(isEntry({ workloads: [{ name: '\u001b[2J', isRunning: true }] })).toBe(false)
  expect(isEntry({ offer: { ...offer, room: Array.from({ length: 17 }, () => ({ cpuMilli: 1, memoryBytes: 1 })) } })).toBe(false)
  expect(isEntry({ statements: Array(65).fill('') })).toBe(false)
})

test('the authority of one peer cannot speak for another, nor for a node that its card does not name', async () => {
  const openssl = (words: string): unknown => execFileSync('openssl', words.split(' '), { cwd: clusters.home, stdio: 'pipe' })
  const read = (file: string): string => readFileSync(join(clusters.home, file), 'utf8')
  const make = 'req -x509 -newkey ed25519 -nodes -config /dev/null'
  openssl(`${make} -keyout ca.key -out ca.pem -subj /CN=rome -addext basicConstraints=CA:TRUE -addext subjectAltName=URI:dwcp://rome`)
  await lab.first.control.apply([{ kind: 'peer', name: 'rome', authority: read('ca.pem'), nodes: { a: '127.0.0.1:1' } }])
  const { ca } = await credentialsOf(0)
  const callAs = (cluster: string, node: string): Promise<void> => {
    openssl(
      `${make} -keyout key -out pem -subj /CN=${node} -CA ca.pem -CAkey ca.key -addext subjectAltName=URI:dwcp://${cluster}/node/${node}`,
    )
    return callLab(`${cluster}.${node}`, { key: read('key'), cert: read('pem'), ca })
  }
  await eventually(() => callAs('rome', 'a'))
  for (const [cluster, node] of [
    ['paris', 'a'],
    ['lab', 'b'],
    ['rome', 'b'],
  ] as const)
    expect(await refusalOf(() => callAs(cluster, node))).toBe('ERR_AMST_UNTRUSTED')
  await lab.first.control.delete('rome', { kind: 'peer' })
})

test('rotations and revocations are passed on, and are remembered through a restart', async () => {
  const statements = (): number => lab.first.control.borders.all().get('a')?.peers[0]?.statements.length ?? 0
  // After the second rotation, the certificate of paris.a no longer leads to the authority in the card.
  for (const count of [2, 4]) {
    await rotateAuthority(paris.first.directory)
    await eventually(() => expect(statements()).toBe(count))
  }
  await eventually(() => expect(linked()).toEqual(['paris.a', 'paris.b']))
  const revoked = await credentialsOf(1)
  await revokeMember(paris.first.directory, 'b')
  await eventually(() => expect([linked(), statements() > 4]).toEqual([['paris.a'], true]))
  expect(Object.keys((await paris.first.federation.card()).nodes)).toEqual(['a'])

  await clusters.restart(lab, 'a')
  await eventually(() => expect(linked()).toEqual(['paris.a']))
  expect(await refusalOf(() => callLab('paris.b', revoked))).toBe('ERR_AMST_UNTRUSTED')
})

test('deleting a card ends its sessions', async () => {
  await lab.first.control.delete('paris', { kind: 'peer' })
  await eventually(() => expect(paris.first.federation.border?.linked('lab')).toEqual([]))
  expect(await lab.first.federation.peers()).toEqual([])
})

test('wrong cards and setups are refused, and a member that is started without a port leaves the card', async () => {
  const { control, directory, federation, node } = lab.first
  const card = await federation.card()
  await expect(control.apply([card])).rejects.toThrow('this cluster has that name itself')
  await expect(control.apply([{ ...card, name: 'oslo' }])).rejects.toThrow('"authority" is not that of a cluster oslo')
  await expect(control.apply([{ ...card, name: 'a.b' }])).rejects.toThrow('has no dot')
  await expect(control.apply([{ ...card, nodes: { a: 'nowhere' } }])).rejects.toThrow('must be an address')
  await federation.close()

  const dotted = join(clusters.home, 'dotted')
  await foundCluster(dotted, { cluster: 'example.com', nodeId: 'a' })
  await expect(startFederation(node, control, { directory: dotted, listen: { host: '127.0.0.1', port: 0 } })).rejects.toThrow('has a dot')
  await expect(startFederation(node, control, {} as never)).rejects.toThrow('directory')
  await using _inland = await startFederation(node, control, { directory })
  await eventually(() => expect(lab.members[1]?.federation.card()).rejects.toMatchObject({ code: 'ERR_FEDERATION_SETUP' }))
})
