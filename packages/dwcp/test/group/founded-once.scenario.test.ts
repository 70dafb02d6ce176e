import { mkdtemp, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readGroupSettings } from '@dwcp/security'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore, revokeMember } from '../../src/entries/security.ts'
import { type DwcpNode, type NodeGroupOptions, startNode } from '../../src/index.ts'

const WAIT = { timeout: 60_000 }
const LONG = { timeout: 180_000 }

/** The identities and directories of "a", "b" and "c". */
async function openHosts() {
  const home = await mkdtemp(join(tmpdir(), 'dwcp-once-'))
  onTestFinished(() => rm(home, { recursive: true, force: true }))
  const identityOf = (id: string): string => join(home, `${id}.identity`)
  const ports = { a: await reservePort(), b: await reservePort(), c: await reservePort() }
  await foundCluster(identityOf('a'), { cluster: 'lab', nodeId: 'a' })
  for (const nodeId of ['b', 'c']) {
    using identity = await openIdentity(identityOf(nodeId), { nodeId })
    await installBundle(identityOf(nodeId), (await enroll(identityOf('a'), await identity.request())).bundle)
  }
  const start = async (id: keyof typeof ports, group: Partial<NodeGroupOptions> = {}): Promise<DwcpNode> => {
    const membership = identityOf(id)
    const tls = await openIdentity(membership)
    const trust = await openTrustStore(membership)
    const node = await startNode({
      id,
      tls,
      trust,
      membership,
      dataDirectory: join(home, id),
      listen: { host: '127.0.0.1', port: ports[id] },
      join: id === 'a' ? [] : [`127.0.0.1:${ports.a}`],
      group: { members: id === 'a' ? ['a'] : [], ...group },
    })
    onTestFinished(() => node.close())
    return node
  }
  const wipe = (id: string): Promise<void> => rm(join(home, id), { recursive: true })
  const revoke = (id: string): Promise<unknown> => revokeMember(identityOf('a'), id)
  const hasBegun = (id: string): Promise<void> => expect.poll(() => readGroupSettings(identityOf(id)).begun, WAIT).toBeDefined()
  return { home, start, wipe, revoke, hasBegun }
}

/** A group with TLS that "a" has begun alone, and to which it has added "b" and "c". */
async function openCluster() {
  const { start, wipe, revoke } = await openHosts()
  const a = await start('a')
  await (await a.kv).put('colour', 'red')
  const [b, c] = await Promise.all([start('b'), start('c')])
  await a.operations.call('group.reconfigure', { add: ['b', 'c'] })
  for (const node of [b, c]) {
    await expect.poll(() => node.group.status().members, WAIT).toMatchObject({ incoming: { length: 3 }, outgoing: [] })
    await expect.poll(() => node.fleet.nodes(), WAIT).toHaveLength(3)
  }
  return { a, b, c, start, wipe, revoke }
}

const whyClosed = (node: DwcpNode): Promise<string> => node.operations.call('whoami').then(() => '', String)
const recover = (node: DwcpNode, ...lost: string[]): Promise<void> =>
  expect.poll(() => node.operations.call('group.recover', { lost }), WAIT).toMatchObject({ lost })

test('the first host begins no second group when it has lost its data, and votes again', LONG, async () => {
  const { a, b, c, start, wipe } = await openCluster()
  await Promise.all([a.close(), b.close(), c.close()])
  await wipe('a')
  // The second start finds a directory, but still no log.
  for (const protocol of ['auto', 'raft'] as const) {
    await using alone = await start('a', { protocol })
    expect(alone.group.status().members.incoming).toEqual([])
  }
  const [back, second] = await Promise.all([start('a'), start('b'), start('c')])
  expect(await (await back.kv).get('colour')).toBeDefined()
  await expect.poll(() => back.group.logEnd?.(), WAIT).toBeDefined()
  await second.close()
  await (await back.kv).put('shape', 'round')
})

test('the only member does not begin empty when its data is missing, except under a new name', LONG, async () => {
  const { hasBegun, home, start, wipe } = await openHosts()
  const first = await start('a')
  await (await first.kv).put('colour', 'red')
  await hasBegun('a')
  await first.close()
  await rename(join(home, 'a'), join(home, 'unmounted'))
  // The second start finds a directory, but still no log.
  for (const protocol of ['auto', 'raft'] as const) await expect(start('a', { protocol })).rejects.toThrow(/only member.*--cluster/)
  const next = await start('a', { cluster: 'next' })
  expect(await (await next.kv).get('colour')).toBeUndefined()
  await next.close()
  await wipe('a')
  await rename(join(home, 'unmounted'), join(home, 'a'))
  expect(await (await (await start('a')).kv).get('colour')).toBeDefined()
})

test('a first member that has lost its data catches up, and all of them do not begin their group again', LONG, async () => {
  const { hasBegun, start, wipe } = await openHosts()
  const members = ['a', 'b', 'c'] as const
  const startAll = (): Promise<DwcpNode[]> => Promise.all(members.map((id) => start(id, { members })))
  const first = await startAll()
  await (await first[0]?.kv)?.put('colour', 'red')
  for (const id of members) await hasBegun(id)
  await Promise.all(first.map((node) => node.close()))
  await wipe('c')
  const second = await startAll()
  expect(await (await second[2]?.kv)?.get('colour')).toBeDefined()
  await Promise.all(second.map((node) => node.close()))
  for (const id of members) await wipe(id)
  for (const node of await startAll()) expect(node.group.status().members.incoming).toEqual([])
})

test.each(['recovered', 'begun under a new name'])('a revoked majority stops for good where the group was %s', LONG, async (how) => {
  const { a, b, c, start, wipe, revoke } = await openCluster()
  await Promise.all([b.close(), c.close()])
  if (how === 'recovered') await recover(a, 'b', 'c')
  else {
    await a.close()
    await wipe('a')
    await (await (await start('a', { cluster: 'next' })).kv).put('colour', 'blue')
  }
  for (const id of ['b', 'c']) await revoke(id)
  for (const lost of await Promise.all([start('b'), start('c')])) {
    await expect.poll(() => whyClosed(lost), WAIT).toContain('was given up as lost')
    await lost.close()
  }
  await expect(start('b')).rejects.toMatchObject({ code: 'ERR_CORE_NO_MEMBER' })
})

test('a member that was replaced is no longer listed, and stops when it comes back', LONG, async () => {
  const { a, c, start, revoke } = await openCluster()
  await c.close()
  await expect.poll(() => a.operations.call('fleet'), WAIT).toMatchObject({ nodes: [{}, {}, { id: 'c', state: 'gone' }] })
  await a.operations.call('group.reconfigure', { remove: ['c'] })
  await expect.poll(() => a.operations.call('fleet'), WAIT).toMatchObject({ nodes: [{ id: 'a' }, { id: 'b' }] })
  await revoke('c')
  const back = await start('c')
  await expect.poll(() => whyClosed(back), WAIT).toContain('was removed from its group, and its key is revoked')
})
