// The uids of real QEMU machines, and the orders that name them.
import { existsSync } from 'node:fs'
import { eventually } from '@dwcp/compliance'
import { loadWorkload } from '@dwcp/core/samples'
import { expect, onTestFinished, test } from 'vitest'
import { acquainted } from '../fleet/nodes.ts'
import { killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { byteOf, DISK, expectOff, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, openSite, type Site } from './tiny-machines.ts'

const OPTIONS = { timeout: 180_000, skip: host.problem !== undefined }
const refusal = (reason: string): object => ({ details: { reason } })
const order = (site: Site, name: string, args: object = {}): Promise<unknown> =>
  site.node.operations.call(name, { workload: 'vm', ...args })
const uidOn = ({ node }: Site, name = 'vm'): string | undefined =>
  [...node.fleet.workloads(), ...node.fleet.off()].find(({ id }) => id === name)?.uid

async function expectUid(sites: readonly Site[], uid: string | undefined): Promise<void> {
  expect(uid).toMatch(/^[0-9a-f-]{36}$/)
  for (const site of sites) await expect.poll(() => uidOn(site), SOON).toBe(uid)
}

test('a machine keeps its uid until its disks are deleted, and a clone has another', OPTIONS, async () => {
  const sites = await twoSites()
  const [a, b] = sites
  const { uid } = (await start(a)) as { uid: string }
  await order(b, 'snapshot.take', { name: 'one', uid, expectedNode: 'a' })
  await order(b, 'fleet-migrate', { to: 'b', uid, exceedDowntime: true })
  await b.restart()
  await expectUid(sites, uid)
  await acquainted(a.node, b.node)
  await order(a, 'snapshot.restore', { name: 'one', uid, expectedNode: 'b' })
  await order(a, 'snapshot.clone', { as: 'twin', uid })
  onTestFinished(async () => void (await b.node.end('twin')))
  expect([undefined, uid]).not.toContain(uidOn(b, 'twin'))
  await order(a, 'stop', { timeoutMs: 0, uid })
  await expectOff(sites, 'b')
  await expectUid(sites, uid)
  await expect(order(a, 'start', { expectedNode: 'a' })).rejects.toMatchObject(refusal('other-node'))
  await expect(a.node.run({ machine: 'vm', expectedUid: 'another' })).rejects.toMatchObject(refusal('other-uid'))
  await order(a, 'start', { uid, expectedNode: 'b' })
  await stop(b)
  expect(await start(a, { useDisks: 'force' })).toMatchObject({ uid, owner: 'a' })
  await stop(a)
  await order(b, 'delete-disks', { uid })

  expect(await start(a)).not.toMatchObject({ uid })
  await order(a, 'snapshot.take', { name: 'one' })
  const orders = [
    ['pause'],
    ['end'],
    ['snapshot.take'],
    ['snapshot.restore', { name: 'one' }],
    ['snapshot.delete', { name: 'one' }],
  ] as const
  for (const [name, args] of orders) await expect(order(b, name, { ...args, uid })).rejects.toMatchObject(refusal('other-uid'))
  await stop(a)
  await expectOff(sites, 'a')
  for (const name of ['start', 'delete-disks']) await expect(order(b, name, { uid })).rejects.toMatchObject(refusal('other-uid'))
  expect(existsSync(a.disk)).toBe(true)
})

test('a machine without disks keeps its uid through a move and a stop, but not past its end', OPTIONS, async () => {
  const sites = await twoSites({ definition: { disks: [] } })
  const [a, b] = sites
  const { uid } = (await start(a)) as { uid: string }
  await a.node.migrate('vm', 'b', { exceedDowntime: true })
  await expectUid(sites, uid)
  await stop(b)
  expect(await start(b)).toMatchObject({ uid })
  await order(b, 'end', { uid })
  expect([undefined, uid]).not.toContain(((await start(b)) as { uid: string }).uid)
})

test('a durable machine keeps its uid through a failover', OPTIONS, async () => {
  const trio = await openTrio()
  const [a, ...others] = trio.sites
  await eventually(() => start(a, { durable: { replicas: 1 } }))
  const heir = trio.named((await whole(a))[0])
  const uid = uidOn(a)
  await killHost(a)
  await expect.poll(() => heir.node.workloads()[0], SOON).toMatchObject({ state: 'running', uid })
  await expectUid(others, uid)
})

test('where two fleets have become one, no order for a machine that is off reaches its namesake', OPTIONS, async () => {
  const e = await openSite('e', { definition: { disks: [DISK] } })
  const f = await openSite('f', { definition: { disks: [DISK] } })
  await runAndWrite(e, 1)
  await runAndWrite(f, 2)
  await order(f, 'snapshot.take', { name: 'of-f' })
  await e.node.run(await loadWorkload('kv'), { id: 'store' })
  await e.node.migrate('store', f.node.address, { exceedDowntime: true })
  await acquainted(e.node, f.node)
  const uidOfF = () => e.node.fleet.workloads().find(({ id, node }) => id === 'vm' && node === 'f')?.uid
  await expect.poll(uidOfF, SOON).toBeDefined()
  expect(await order(e, 'snapshot.take', { name: 'from-afar', uid: uidOfF() })).toMatchObject({ node: 'f' })
  const { uid } = e.node.workloads().find(({ id }) => id === 'vm') ?? {}
  for (const [name, args] of [['snapshot.delete'], ['snapshot.clone', { as: 'twin' }]] as const) {
    await expect(order(e, name, { name: 'of-f', ...args })).rejects.toMatchObject(refusal('ambiguous'))
    await expect(order(e, name, { name: 'of-f', uid, ...args })).rejects.toMatchObject(refusal('other-uid'))
  }
  await expect(order(e, 'snapshot.restore', { name: 'of-f', uid: uidOfF() })).rejects.toMatchObject(refusal('name-taken'))
  await stop(e)
  await expect.poll(() => e.node.fleet.workloads().map(({ id }) => id), SOON).toEqual(['store', 'vm'])
  await expect(order(e, 'end')).rejects.toMatchObject(refusal('off'))
  expect(await stop(e)).toMatchObject({ node: 'e', outcome: 'was off' })
  await expect(order(e, 'snapshot.restore', { name: 'of-f' })).rejects.toMatchObject(refusal('other-machine'))
  await f.expectRunning()
  await stop(f)
  await expect(order(e, 'delete-disks')).rejects.toMatchObject(refusal('ambiguous'))
  await order(e, 'delete-disks', { on: 'e' })
  expect([existsSync(e.disk), byteOf(f)]).toEqual([false, 2])
})
