import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '@dwcp/amst'
import { credentialWarnings } from '@dwcp/base'
import { type Clock, silentLogger, systemClock } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as security from '../src/entries/security.ts'
import * as core from '../src/index.ts'

const DAY_MS = 86_400_000
const POLL = { timeout: 20_000, interval: 20 }

const offBy = (ms: number): Clock => ({ ...systemClock, nowMs: () => Date.now() + ms })

/** Makes the identities of a cluster with a clock that is off by `offMs`. "op" holds the authority. @returns the directory of a name. */
async function clusterOf(offMs: number, ...names: readonly string[]): Promise<(name: string) => string> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-renewal-'))
  onTestFinished(() => rm(root, { recursive: true, force: true }))
  const at = (name: string): string => join(root, name)
  const clock = offBy(offMs)
  await security.foundCluster(at('op'), { cluster: 'lab', nodeId: 'op', clock })
  for (const nodeId of names) {
    using identity = await security.openIdentity(at(nodeId), { nodeId })
    await security.installBundle(at(nodeId), (await security.enroll(at('op'), await identity.request(), { clock })).bundle, { clock })
  }
  return at
}

async function start(home: string, more: Partial<core.NodeOptions> = {}): Promise<core.DwcpNode & { readonly log: string[] }> {
  const tls = await security.openIdentity(home)
  const trust = await security.openTrustStore(home)
  const log = new Array<string>()
  const warn = ({ error }: { error?: unknown }, message: string): void => void log.push(`${message} ${String(error)}`)
  const node = await core.startNode({
    id: tls.nodeId,
    dataDirectory: join(home, 'node'),
    tls,
    trust,
    membership: home,
    logger: { ...silentLogger, warn },
    ...more,
  })
  onTestFinished(() => node.close())
  return Object.assign(node, { log })
}

const problemsOf = async (node: core.DwcpNode): Promise<string[]> =>
  ((await node.operations.call('fleet')) as { problems: { kind: string }[] }).problems.map(({ kind }) => kind)
const alive = (node: core.DwcpNode): string[] => node.fleet.nodes().flatMap(({ id, state }) => (state === 'alive' ? id : []))

test.each([
  ['was switched off for eight days', -8 * DAY_MS],
  ['was certified by a clock that was ahead by months', 100 * DAY_MS],
])('a cluster that %s comes back by itself', { timeout: 30_000 }, async (_, offMs) => {
  const at = await clusterOf(offMs, 'a')
  const op = await start(at('op'))
  const a = await start(at('a'), { join: [op.address] })
  await vi.waitFor(() => expect(alive(a)).toEqual(['a', 'op']), POLL)
  await vi.waitFor(async () => expect(await problemsOf(a)).toEqual([]), POLL)
})

test('a late member finds the second holder through a node without the authority', { timeout: 30_000 }, async () => {
  const at = await clusterOf(-8 * DAY_MS, 'a', 'b', 'holder')
  using trust = await security.openTrustStore(at('op'))
  using ofA = await security.openTrustStore(at('a'))
  await ofA.accept(trust.statements())
  await security.acceptAuthority(at('holder'), await security.shareAuthority(at('op'), 'holder'))
  const holder = await start(at('holder'))
  const a = await start(at('a'), { join: [holder.address] })
  const b = await start(at('b'), { join: [a.address] })
  await vi.waitFor(() => expect(alive(b)).toContain('a'), POLL)
})

test('a renewal brings the authorities, the revocations, the changed rights of the member, and no other admission than that of its issuer', async () => {
  const at = await clusterOf(-8 * DAY_MS, 'a', 'gone', 'other', 'holder')
  const clock = offBy(-8 * DAY_MS)
  using identity = await security.openIdentity(at('a'))
  await security.enroll(at('op'), await identity.request(), { roles: ['edge'], clock })
  await security.revokeMember(at('op'), 'gone')
  await security.rotateAuthority(at('op'))
  await security.acceptAuthority(at('holder'), await security.shareAuthority(at('op'), 'holder'))
  using ofOp = await security.openTrustStore(at('op'))
  using ofHolder = await security.openTrustStore(at('holder'))
  await ofHolder.accept(ofOp.statements())
  const holder = await start(at('holder'))
  await core.renewCertificate(at('a'), holder.address)
  using trust = await security.openTrustStore(at('a'))
  expect(trust.authorities()).toEqual(ofOp.authorities())
  expect(trust.list()).toMatchObject({
    members: [{ nodeId: 'op' }, { nodeId: 'a', roles: ['edge'] }, { nodeId: 'holder' }],
    revoked: [{ nodeId: 'gone' }],
  })
  await start(at('a'), { join: [holder.address] })
  await vi.waitFor(() => expect(trust.statements().toSorted()).toEqual(ofHolder.statements().toSorted()), POLL)
})

test('a node that nobody renews says so in its log and in the health of its fleet', async () => {
  const at = await clusterOf(-6 * DAY_MS, 'a')
  const a = await start(at('a'))
  await vi.waitFor(async () => expect(await problemsOf(a)).toEqual(['certificate']), POLL)
  expect(a.log.join('\n')).toMatch(/could not renew the certificate, which is valid until \d{4}-/)
  expect(a.log.join('\n')).toMatch(/the certificate of this node ends on \d{4}-/)
})

test('an expired key can only renew, a revoked one cannot, and a wrong clock is named at both ends', async () => {
  const at = await clusterOf(-8 * DAY_MS, 'a', 'gone', 'leaked')
  await security.revokeMember(at('op'), 'gone')
  const authority = await security.openAuthority(at('op'))
  await authority.revoke({ serial: authority.issued().at(-1)?.serial ?? '' })
  const op = await start(at('op'))
  using tls = await security.openIdentity(at('a'))
  await vi.waitFor(
    () => expect(connect(op.address, { nodeId: 'a', tls })).rejects.toThrow("caller's certificate has expired by the clock"),
    POLL,
  )
  expect(op.log.join('\n')).toContain('a caller was refused for the dates of its certificate')
  await expect(core.renewCertificate(at('gone'), op.address)).rejects.toMatchObject({ code: 'ERR_SECURITY_NOT_ADMITTED' })
  await expect(core.renewCertificate(at('leaked'), op.address)).rejects.toThrow('your last certificate was revoked')
  await expect(core.renewCertificate(at('a'), op.address, { clock: offBy(-3 * 3_600_000) })).rejects.toThrow('is 3 hours ahead of this one')
  expect(op.log.join('\n')).toContain('the clock of a is 3 hours behind this one')

  // A join that is refused leaves no identity, so another name can be chosen.
  using trust = await security.openTrustStore(at('op'))
  await expect(core.joinCluster(at('new'), `${(await trust.invite()).token}x`, op.address)).rejects.toMatchObject({
    code: 'ERR_SECURITY_TOKEN',
  })
  expect(security.hasIdentity(at('new'))).toBe(false)
})

test('a node warns before its certificate and its authority end, and when they are out of date', async () => {
  const at = await clusterOf(0)
  using tls = await security.openIdentity(at('op'))
  const saidAfter = (days: number): string[] => credentialWarnings({ tls }, Date.now() + days * DAY_MS).map(({ message }) => message)
  expect(saidAfter(5)).toEqual([])
  expect(saidAfter(6)).toEqual([expect.stringMatching(/this node ends on \d{4}-/)])
  expect(saidAfter(8)).toEqual([expect.stringMatching(/expired on .* correct the clock/)])
  expect(saidAfter(-1)).toEqual([expect.stringMatching(/is not valid before .* correct the clock/)])
  expect(saidAfter(1800)[1]).toMatch(/the authority ends on/)
})
