import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import type { NodeOptions } from '@dwcp/core'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore } from '@dwcp/core/security'
import { systemClock } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import type { AuditEvidence, BackupReport } from '../src/internal.ts'
import { counter } from './counter.ts'
import { Members, type TestMember } from './members.ts'

const LONG = { timeout: 120_000 }
const DAY_MS = 86_400_000

const reportOf = async ({ node }: TestMember, args = {}): Promise<AuditEvidence> =>
  (await node.operations.call('audit.report', args)) as AuditEvidence

/** The problems of the checks that fail. */
async function failures(member: TestMember, args = {}): Promise<Record<string, string>> {
  const { checks, hasPassed } = await reportOf(member, args)
  const failed = checks.filter(({ problems }) => problems.length > 0)
  expect(hasPassed).toBe(failed.length === 0)
  return Object.fromEntries(failed.map(({ name, problems }) => [name, problems.join('\n')]))
}

/** Gives the options of a node with a certificate of seven days, of which `usedMs` are over. Nobody renews it. */
async function certify(home: string, nodeId: string, usedMs: number): Promise<Partial<NodeOptions>> {
  const directory = join(home, `${nodeId}.identity`)
  const clock = { ...systemClock, nowMs: () => Date.now() - usedMs }
  if (nodeId === 'a') await foundCluster(directory, { cluster: 'lab', nodeId, clock })
  else {
    using unsigned = await openIdentity(directory, { nodeId })
    const { bundle } = await enroll(join(home, 'a.identity'), await unsigned.request(), { clock, domain: 'trusted', roles: ['web'] })
    await installBundle(directory, bundle)
  }
  const tls = await openIdentity(directory)
  const trust = await openTrustStore(directory)
  onTestFinished(() => [tls, trust].forEach((opened) => opened[Symbol.dispose]()))
  return { tls, trust, plaintext: false }
}

test('a cluster that is in order passes, and each fault fails its own check', LONG, async () => {
  const members = new Members('a')
  const { home } = members
  const a = await members.start('a', await certify(home, 'a', 0))
  const to = join(home, 'backups')
  const store = await a.control.store
  await a.control.apply([{ kind: 'workload', name: 'cart', program: counter(1), replicas: 0 }], { wait: true })
  expect(await failures(a)).toEqual({ backup: 'the cluster has had no backup', drill: 'the cluster has had no drill' })
  const { auditHead } = (await a.node.operations.call('backup.run', { to, jurisdiction: 'us' })) as BackupReport
  await a.node.operations.call('backup.drill')
  await eventually(async () => expect(await failures(a, { head: auditHead })).toEqual({}))

  members.skip(3 * DAY_MS)
  expect(await failures(a)).toEqual({ backup: expect.stringContaining('more than 48 hours before this report') })
  expect(Object.keys(await failures(a, { backupWithinMs: 4 * DAY_MS, drillWithinMs: DAY_MS }))).toEqual(['drill'])
  members.skip(-3 * DAY_MS)

  const token = (expiresAt?: string): Promise<unknown> =>
    store.put('dwcp/tokens/root', JSON.stringify({ digest: 'secret', role: 'admin', createdAt: '2001-01-01', expiresAt }))
  await token()
  expect(await failures(a)).toEqual({ roles: expect.stringMatching(/^the token root is admin for all tenants, .* never expires$/) })
  await token('2999-01-01')
  expect(JSON.stringify(await reportOf(a))).toMatch(/^(?!.*secret).*"hasPassed":true.*the token root is admin/)

  // The rule comes after the workload and the backup.
  await a.control.setPaused(true)
  await a.control.apply([
    { kind: 'node', name: 'a', jurisdiction: 'us' },
    { kind: 'workload', name: 'cart', program: counter(1), replicas: 0, jurisdictions: ['eu'] },
  ])
  const residence = expect.stringMatching(/^cart is on a: it is in us.*\nthe last backup breaks a rule: .* must stay in eu.* is in us$/)
  expect(await failures(a)).toEqual({ residence })
  await expect(a.node.operations.call('backup.run', { to })).rejects.toThrow('must stay in eu')
  await expect(a.node.operations.call('backup.drill', { from: home })).rejects.toThrow('has no backup')
  const hasFailed = expect.stringContaining('has failed at')
  expect(await failures(a)).toEqual({ residence, backup: hasFailed, drill: hasFailed })

  // A log that was written anew is a sound chain. Only a head that was noted shows it.
  await store.delete({ prefix: 'dwcp/control/audit/' })
  for (let record = 0; record < 10; record++) await a.control.record({ who: 'forger', what: 'nothing' })
  expect((await a.control.verify()).problems).toEqual([])
  expect((await failures(a))['log']).toMatch(/^record \d+ is not the one of the last backup$/)
  expect((await failures(a, { head: auditHead }))['log']).toContain('no longer has the noted record')
})

test('the report asks each node, and what it cannot learn does not pass', LONG, async () => {
  const members = new Members('a')
  const optionsA = await certify(members.home, 'a', 6 * DAY_MS)
  const optionsB = await certify(members.home, 'b', 0)
  const a = await members.start('a', optionsA)
  const b = await members.start('b', optionsB)
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await a.node.run(counter(1), { id: 'cart', durable: { replicas: 1 } })
  await eventually(async () => expect(Object.keys(await failures(b))).toEqual(['certificates', 'backup', 'drill']))
  expect((await failures(b))['certificates']).toMatch(/^a: the certificate of this node ends on/)
  const facts = (await reportOf(a)).checks.flatMap((check) => check.facts)
  expect(facts).toContain('b takes only TLS 1.3, and has 1 link')
  expect(facts).toContain('b is admitted as trusted, with the roles web')
  expect(facts).toContain('cart has 2 of 2 copies: a, b')

  await b.node.close()
  await eventually(() => expect(a.node.fleet.nodes().find(({ id }) => id === 'b')?.state).not.toBe('alive'))
  expect(await failures(a)).toMatchObject({
    tls: 'b cannot be checked: it does not answer',
    copies: 'member b does not answer\ncart has 1 of 2 copies: a',
  })
})

test('refusals are summed up in one record for each minute', LONG, async () => {
  const clock = new ManualClock(Date.now())
  const a = await new Members('a').start('a', {}, { clock })
  const refuse = (nodeId: string): Promise<void> =>
    expect(a.node.operations.call('kv.put', { key: 'k' }, { principal: { nodeId, roles: [], domain: 'trusted' } })).rejects.toThrow(nodeId)
  for (let call = 0; call < 100; call++) {
    await refuse(call < 50 ? 'eve' : `other-${call}`)
    clock.jump(600)
  }
  await refuse('late')
  await a.control.close()
  const { entries } = await (await a.node.kv).range({ prefix: 'dwcp/control/audit/records/' })
  expect(entries.map(({ value }) => JSON.parse(Buffer.from(value).toString()))).toMatchObject([
    { what: 'refusals', details: { count: 100 }, why: expect.stringMatching(/^50 × peer:eve \(the right administer\), .*, 43 × others$/) },
    { what: 'refusals', why: '1 × peer:late (the right administer)' },
  ])
})
