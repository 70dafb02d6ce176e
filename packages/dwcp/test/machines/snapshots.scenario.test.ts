// Snapshots and clones of real QEMU machines.
import { existsSync } from 'node:fs'
import { cp, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { machineDirectory } from '@dwcp/machines/internal'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import type { CopiesReport, NodeRules, OperationCaller } from '../../src/internal.ts'
import { answer, expectSameDisks, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { byteOf, DISK, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

interface Listed {
  readonly name: string
  readonly node: string
  readonly storedBytes: number
  readonly isOfFormerDisks: boolean
  readonly stays?: string
}

const OPTIONS = { timeout: 180_000, skip: host.problem !== undefined }
const MIB = 1 << 20

const call = <Result = Listed>(site: Site, verb: string, args: object = {}, caller?: OperationCaller): Promise<Result> =>
  site.node.operations.call(`snapshot.${verb}`, { workload: 'vm', ...args }, caller) as Promise<Result>
const list = async (site: Site): Promise<readonly Listed[]> => (await call<{ snapshots: Listed[] }>(site, 'list')).snapshots

const placesOn = async (site: Site): Promise<readonly string[]> => (await list(site)).map(({ name, node }) => `${name} on ${node}`)
const folderOf = (site: Site): string => machineDirectory(join(dirname(site.directory), '.snapshots'), 'vm')
const problemsOn = ({ node }: Site): readonly string[] =>
  node.fleet.reportedProblems?.().flatMap(({ kind, message }) => (kind === 'snapshot' ? [message] : [])) ?? []

const obey = ({ node }: Site, rules: Partial<NodeRules>): void =>
  node.obey({
    refresh: async () => undefined,
    tenant: () => undefined,
    limitsOf: () => undefined,
    whyNotOn: () => undefined,
    withinQuota: (_, put) => put(),
    ...rules,
  })

async function findingsOn({ node }: Site): Promise<readonly string[]> {
  const { findings = [] } = (await node.operations.call('copies.verify')) as CopiesReport
  return findings.flatMap((one) => (one.reason.includes('snapshot') ? `${one.node}: ${one.outcome}: ${one.reason}` : []))
}

async function doorsOf({ node }: Site): Promise<readonly number[]> {
  const { doors } = (await node.operations.call('status')) as { doors: { ports: { port: number; problem?: string }[] }[] }
  return doors.flatMap(({ ports }) => ports.filter(({ problem }) => problem === undefined).map(({ port }) => port))
}

async function write(site: Site, byte: number): Promise<void> {
  await site.onDisk(`write -P ${byte} 64k 4k`)
  await site.onDisk('flush')
}

test('later snapshots store only the changes, follow their machine, and each is restored from any node', OPTIONS, async () => {
  const [a, b] = await twoSites()
  await runAndWrite(a, 1)
  const pid = await a.pid()
  const taken = [await call(b, 'take', { name: 'one' })]
  await write(a, 2)
  taken.push(await call(a, 'take', { name: 'two' }))
  expect(await a.pid()).toBe(pid)
  await a.expectRunning()
  await a.node.fleet.migrate('vm', 'b', { exceedDowntime: true })
  await expect.poll(() => a.node.fleet.snapshotHolders?.(), SOON).toEqual([{ workload: 'vm', node: 'b' }])
  await write(b, 3)
  taken.push(await call(b, 'take', { name: 'three' }))
  await write(b, 4)
  await stop(b)
  taken.push(await call(a, 'take', { name: 'four' }))
  expect(taken.map(({ node, storedBytes }) => [node, Math.floor(storedBytes / 4096)])).toEqual([
    ['a', 256],
    ['a', 1],
    ['b', 1],
    ['b', 1],
  ])
  await expect(call(b, 'take', { name: 'one' })).rejects.toMatchObject({
    message: expect.stringContaining('delete it, or choose another name'),
    details: { reason: 'name-taken' },
  })
  await expect(call(b, 'delete', { name: 'none' })).rejects.toMatchObject({ code: 'ERR_CORE_SNAPSHOT', details: { reason: 'missing' } })

  await call(b, 'delete', { name: 'one' })
  expect(await call(a, 'restore', { name: 'three' })).toMatchObject({ node: 'b', isRunning: false })
  expect([byteOf(b), b.node.fleet.off()[0]?.isStopped]).toEqual([3, true])
  await start(a)
  expect(await call(a, 'restore', { name: 'two' })).toMatchObject({ node: 'b', isRunning: true, notes: [] })
  await b.expectRunning()
  expect(byteOf(b)).toBe(2)
  expect((await call(b, 'take', { name: 'five' })).storedBytes).toBeLessThan(4096)
  // The old copy on a is in the way of nothing.
  await b.node.fleet.migrate('vm', 'a', { exceedDowntime: true })
  expect(byteOf(a)).toBe(2)

  await stop(a)
  expect(await a.node.operations.call('delete-disks', { workload: 'vm', dryRun: true })).toMatchObject({
    effects: expect.arrayContaining([expect.stringMatching(/snapshot five of vm .* would be deleted/)]),
  })
  await b.node.operations.call('delete-disks', { workload: 'vm' })
  expect([await list(b), existsSync(folderOf(a)), existsSync(folderOf(b))]).toEqual([[], false, false])
})

test('a drain carries snapshots, and what a crash has left on both nodes is listed and deleted as one', OPTIONS, async () => {
  const [a, b] = await twoSites()
  await runAndWrite(a, 1)
  for (const name of ['one', 'two', 'three']) await call(a, 'take', { name })
  const saved = join(a.definitions, 'saved')
  await cp(folderOf(a), saved, { recursive: true })
  expect(await a.node.drain()).not.toHaveProperty('snapshots')
  expect([await placesOn(a), existsSync(folderOf(a))]).toEqual([['one on b', 'two on b', 'three on b'], false])

  b.node.fleet.setDraining(true)
  await cp(saved, folderOf(a), { recursive: true })
  await a.restart()
  await expect.poll(() => a.node.fleet.nodes('b')[0]?.isDraining, SOON).toBe(true)
  await expect.poll(() => placesOn(a), SOON).toEqual(['one on b', 'two on b', 'three on b'])
  await call(a, 'delete', { name: 'one' })
  await call(a, 'delete', { name: 'three', on: 'a' })
  expect(await a.node.drain()).toMatchObject({ snapshots: ['vm'] })
  expect(await call(a, 'list', { isLocal: true })).toMatchObject({
    snapshots: [{ name: 'two', stays: 'b may not have them: it is draining' }],
  })
  b.node.fleet.setDraining(false)
  await expect.poll(() => existsSync(folderOf(a)), SOON).toBe(false)
  expect(await placesOn(b)).toEqual(['two on b', 'three on b'])
})

test('a shutdown does not wait for snapshots, and damage or a name that is taken shows as a problem', OPTIONS, async () => {
  const [a, b] = await twoSites()
  await runAndWrite(a, 1)
  await call(a, 'take', { name: 'one' })
  expect(await a.node.drain({ timeoutMs: 30_000, shutdownTimeoutMs: 0 })).toMatchObject({ moved: [{ to: 'b' }] })
  await a.node.close()
  expect(await readdir(folderOf(a))).toEqual([expect.stringContaining('.one.')])
  await write(b, 2)
  await call(b, 'take', { name: 'one' })
  await a.restart()
  await expect.poll(() => problemsOn(b), SOON).toEqual([expect.stringContaining('b has another snapshot named one')])

  await using file = await open(join(folderOf(b), String((await readdir(folderOf(b)))[0])), 'r+')
  await file.write(Buffer.of(9), 0, 1, 8192)
  await expect.poll(() => problemsOn(b), SOON).toContainEqual(expect.stringContaining('snapshots of vm are damaged'))
  await call(b, 'delete', { name: 'one', on: 'b' })
  await expect.poll(async () => [await placesOn(b), problemsOn(b)], SOON).toEqual([['one on b'], []])
  await call(b, 'restore', { name: 'one' })
  expect(byteOf(b)).toBe(1)
})

test('snapshots go to no node that may not have their machine, and rest while that node moves it', OPTIONS, async () => {
  const [a, b, c] = (await openTrio()).sites
  await eventually(() => runAndWrite(a, 1))
  await call(a, 'take', { name: 'one' })
  const forbidOn = (site: Site, why: string | undefined): void => obey(site, { whyNotOn: (_, id) => (id === 'b' ? why : undefined) })
  const whyStays = async (): Promise<string | undefined> => (await list(a))[0]?.stays
  b.hooks.wrap = (target) => ({
    start(grant) {
      for (const site of [a, b]) forbidOn(site, `${site.node.id} knows a rule`)
      return target.start(grant)
    },
  })
  await a.node.fleet.migrate('vm', 'b', { exceedDowntime: true })
  await expect.poll(whyStays, SOON).toBe('b may not have them: a knows a rule')
  forbidOn(a, undefined)
  await expect.poll(whyStays, SOON).toContain('may not be on b: b knows a rule')
  expect(existsSync(folderOf(b))).toBe(false)

  const reached = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  c.hooks.wrap = () => ({
    async prepare() {
      reached.resolve()
      await released.promise
      throw new Error('the move is refused')
    },
  })
  const move = b.node.migrate('vm', 'c').catch(String)
  await reached.promise
  forbidOn(b, undefined)
  const isUnderWay = async (): Promise<boolean> => (await readdir(dirname(b.directory))).some((name) => name.endsWith('.snapshot'))
  await expect.poll(isUnderWay, SOON).toBe(true)
  await new Promise((resolve) => setTimeout(resolve, 1000))
  expect([await isUnderWay(), existsSync(folderOf(b))]).toEqual([true, false])
  released.resolve()
  await move
  await expect.poll(() => placesOn(a), SOON).toEqual(['one on b'])
})

test('a verification that is ordered finds a changed byte and a missing file on another node', OPTIONS, async () => {
  const [a, b] = await twoSites({ node: { verifyBytesPerSecond: 0 } })
  await runAndWrite(a, 1)
  await call(a, 'take', { name: 'one' })
  expect(await findingsOn(b)).toEqual([])
  const path = join(folderOf(a), String((await readdir(folderOf(a)))[0]))
  await writeFile(path, (await readFile(path)).fill(9, 8192, 8193))
  expect(await findingsOn(b)).toEqual([expect.stringContaining('a: bad: the snapshot one is damaged')])
  await rm(path)
  expect(await findingsOn(b)).toEqual([expect.stringContaining('is missing')])
  await expect.poll(() => problemsOn(b), SOON).toEqual([expect.stringContaining('is missing')])
  await call(b, 'delete', { name: 'one' })
  await expect.poll(async () => [await list(b), problemsOn(b)], SOON).toEqual([[], []])
})

test('after a failover, snapshots are named as only on their node, and follow when that is back', OPTIONS, async () => {
  const trio = await openTrio()
  const [a] = trio.sites
  await eventually(() => start(a, { durable: { replicas: 1 } }))
  const heir = trio.named((await whole(a))[0])
  await write(a, 1)
  await call(a, 'take', { name: 'one' })
  await expect.poll(() => heir.node.fleet.snapshotHolders?.(), SOON).toHaveLength(1)
  await killHost(a)
  await expect.poll(() => heir.node.workloads()[0]?.state, SOON).toBe('running')
  const { operations } = heir.node
  const sole = { snapshots: [{ workload: 'vm', node: 'a', names: ['one'] }] }
  expect(await operations.call('group.survey', { without: ['a'] })).toMatchObject(sole)
  const named = { effects: expect.arrayContaining(['only a has these snapshots of vm: one']) }
  expect(await operations.call('group.reconfigure', { remove: ['a'], dryRun: true })).toMatchObject(named)
  await eventually(async () => expect(await operations.call('group.bury', { node: 'a', dryRun: true })).toMatchObject(named))
  expect(await findingsOn(heir)).toEqual(['a: not verified: its snapshots were not read: it does not answer'])
  await a.restart()
  await expect.poll(() => existsSync(folderOf(a)), SOON).toBe(false)
  expect(await placesOn(heir)).toEqual([`one on ${heir.node.id}`])
})

test('the snapshot on a node that was silent at a deletion does not pass for one of the next machine', OPTIONS, async () => {
  const trio = await openTrio()
  const [a] = trio.sites
  await eventually(() => start(a, { durable: { replicas: 1 } }))
  const heir = trio.named((await whole(a))[0])
  await call(a, 'take', { name: 'old' })
  await killHost(a)
  await expect.poll(() => heir.node.workloads()[0]?.state, SOON).toBe('running')
  await stop(heir)
  // A control plane keeps this record.
  const givenUp: string[] = []
  obey(heir, { giveUpDisks: async (_, disks) => givenUp.push(...disks) > 0, isGivenUp: (_, disks) => givenUp.includes(disks) })
  await eventually(() => heir.node.operations.call('delete-disks', { workload: 'vm' }))
  await eventually(() => start(heir))
  await a.restart()
  await expect.poll(() => heir.node.fleet.nodes('a')[0]?.state, SOON).toBe('alive')
  await expect.poll(() => list(heir), SOON).toMatchObject([{ name: 'old', isOfFormerDisks: true }])
  const refusal = { message: expect.stringContaining('of an earlier machine'), details: { reason: 'other-machine' } }
  await expect(call(heir, 'restore', { name: 'old' })).rejects.toMatchObject(refusal)
  await expect(call(heir, 'clone', { name: 'old', as: 'twin' })).rejects.toMatchObject(refusal)
  await call(heir, 'take', { name: 'old' })
  expect(await call(heir, 'restore', { name: 'old' })).toMatchObject({ isRunning: true })
})

test('a tenant learns that its snapshot is damaged, and not where the node keeps it', OPTIONS, async () => {
  const a = await openSite('a', { definition: { disks: [DISK] } })
  const workload = 'shop/vm'
  await a.node.run({ machine: 'vm' }, { id: workload })
  onTestFinished(async () => void (await a.node.operations.call('end', { workload })))
  await call(a, 'take', { workload, name: 'one' })
  const folder = machineDirectory(dirname(folderOf(a)), workload)
  for (const name of await readdir(folder)) if (name.endsWith('.snapshot')) await writeFile(join(folder, name), 'rot')
  const listFor = async (caller?: OperationCaller): Promise<string> => JSON.stringify(await call(a, 'list', { workload }, caller))
  expect(await listFor()).toContain(folder)
  const told = await listFor({ role: 'deployer', tenant: 'shop' })
  expect(told).toContain('"problem":')
  expect(told).not.toContain('.snapshots')
})

test('a restore that fails or is cancelled leaves the guest running, and a tenant reaches no foreign snapshot', OPTIONS, async () => {
  const a = await openSite('a', { definition: { disks: [DISK] } })
  await runAndWrite(a, 1)
  await call(a, 'take', { name: 'one' })
  await write(a, 2)
  const pid = await a.pid()
  await a.define({ disks: [] })
  await expect(call(a, 'restore', { name: 'one' })).rejects.toThrow('does not list the disk')
  await a.define({ disks: [DISK] })
  const cancel = new AbortController()
  const restoring = call(a, 'restore', { name: 'one' }, { signal: cancel.signal })
  const watch = setInterval(() => existsSync(`${a.directory}.restoring`) && cancel.abort(new Error('cancelled')), 1)
  await expect(restoring.finally(() => clearInterval(watch))).rejects.toThrow('cancelled')
  expect([await a.pid(), byteOf(a), existsSync(`${a.directory}.restoring`)]).toEqual([pid, 2, false])

  const tenant = { role: 'deployer', tenant: 'shop' } as const
  for (const verb of ['take', 'list', 'restore', 'delete'])
    await expect(call(a, verb, verb === 'list' ? {} : { name: 'one' }, tenant)).rejects.toThrow('there is no workload vm')
  expect(await a.node.operations.call('snapshot.list', {}, tenant)).toMatchObject({ snapshots: [] })
  await expect(call(a, 'clone', { as: 'shop/vm' }, tenant)).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  await expect(call(a, 'take', {}, { role: 'caller' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })

  await stop(a)
  await a.node.operations.call('delete-disks', { workload: 'vm', on: 'a' })
  await runAndWrite(a, 3)
  expect(await list(a)).toMatchObject([{ name: 'one', isOfFormerDisks: true }])
})

test('a clone runs beside its original, with its own port and cloud-init identity', OPTIONS, async () => {
  const port = await reservePort()
  const a = await openSite('a', { definition: { disks: [{ ...DISK, base: 'base.raw' }], ports: [`${port}:80`], cloudInit: {} } })
  await writeFile(join(a.definitions, 'base.raw'), Buffer.alloc(2 * MIB, 7))
  const directoryOf = (id: string): string => machineDirectory(dirname(a.directory), id)
  onTestFinished(async () => {
    for (const workload of ['then', 'now', 'third']) await a.node.operations.call('stop', { workload, timeoutMs: 0 }).catch(() => undefined)
  })
  await runAndWrite(a, 1)
  await call(a, 'take', { name: 'one' })
  await write(a, 2)
  expect(await call(a, 'clone', { as: 'then', name: 'one' })).toMatchObject({ isRunning: true })
  const given = await reservePort()
  expect(await call(a, 'clone', { as: 'now', ports: [`${given}:80`] })).toMatchObject({ notes: [`the ports of now are ${given}:80`] })
  await expect(call(a, 'clone', { as: 'now' })).rejects.toThrow('the name now is in use on a')

  expect(byteOf({ disk: join(directoryOf('then'), 'disk-0.qcow2') })).toBe(1)
  await expectSameDisks(a, directoryOf('now'))
  expect(new Set(await doorsOf(a)).size).toBe(3)
  const seeds = new Map<string, string>()
  for (const id of ['vm', 'then', 'now']) {
    const raw = join(a.definitions, 'seed.raw')
    await qemuImg('convert', '-U', join(directoryOf(id), 'cloud-init.qcow2'), raw)
    const seed = JSON.parse(/\{"instance-id".*?\}/.exec(await readFile(raw, 'latin1'))?.[0] ?? '')
    seeds.set(seed['instance-id'], seed['local-hostname'])
  }
  expect([...seeds.values()]).toEqual(['vm', 'then', 'now'])

  // The port of a clone that is off stays its own.
  await a.node.operations.call('stop', { workload: 'then', timeoutMs: 0 })
  await eventually(() => expect(doorsOf(a)).resolves.toHaveLength(2))
  await call(a, 'clone', { as: 'third' })
  await a.node.operations.call('start', { workload: 'then' })
})

test('a durable machine is restored after a failover, and no replica brings back what it had before', OPTIONS, async () => {
  const trio = await openTrio()
  const [a, b, c] = trio.sites
  await eventually(() => start(a, { durable: { replicas: 2, whenFewer: 'go on' } }))
  await whole(a)
  await write(a, 1)
  await a.node.fleet.migrate('vm', 'b', { exceedDowntime: true })
  await whole(b)
  await answer(b)
  await killHost(b)
  const ownerOf = (): Site | undefined => [a, c].find(({ node }) => node.workload('vm', 'qemu') !== undefined)
  await expect.poll(() => ownerOf()?.node.workloads()[0]?.state, SOON).toBe('running')
  const [owner, other] = ownerOf() === a ? [a, c] : [c, a]
  await call(other, 'take', { name: 'one' })
  await write(owner, 2)
  await answer(owner)
  expect(await call(other, 'restore', { name: 'one' })).toMatchObject({ node: owner.node.id, isRunning: true })
  expect(byteOf(owner)).toBe(1)
  await expect.poll(() => owner.node.workloads()[0]?.durable?.keepers.length, SOON).toBe(2)
  await write(owner, 3)
  await stop(owner)
  await expect.poll(() => owner.node.fleet.off()[0]?.copies?.keepers.length, SOON).toBe(2)
  expect(byteOf(other)).toBe(3)

  // The copy was equal, and would be booted in place of disks that are gone.
  expect(await call(other, 'restore', { name: 'one' })).toMatchObject({ notes: ['vm has no replica until it starts'] })
  await rename(owner.disk, `${owner.disk}.aside`)
  await expect(start(other)).rejects.toThrow(/has lost/)
  await rename(`${owner.disk}.aside`, owner.disk)
  await start(other)
  expect([ownerOf()?.node.id, byteOf(owner)]).toEqual([owner.node.id, 1])
})
