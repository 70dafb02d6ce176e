// Machines whose only disks are gone, on real QEMUs that run only their firmware.
import { readdirSync, readFileSync, renameSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import type { Health } from '@dwcp/core/internal'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore, revokeMember } from '@dwcp/core/security'
import { expect, onTestFinished, test } from 'vitest'
import { timeOf } from '../src/backup/manifest.ts'
import { givenUpDisks, giveUpDisks } from '../src/loop/known-disks.ts'
import { LIVE, Store } from '../src/store/store.ts'
import { call, type Host, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const DISK = 'disk-0.qcow2'

const problemsOf = async ({ node }: Host): Promise<string> =>
  ((await node.operations.call('fleet', {})) as Health).problems.map(({ message }) => message).join('\n')

interface Machine {
  readonly isDeclared?: boolean
  readonly durable?: boolean
  readonly isStopped?: boolean
}

// One step, since a running node may write into a folder that is being emptied.
const wipe = (host: Host): void => renameSync(host.fileOf('db', '.'), join(host.folder, 'wiped'))

/** Backs up a machine, cuts the power of its host, and starts that again after `harm`. */
async function harmed(members: Members, { durable = true, isDeclared, isStopped }: Machine, harm: (host: Host) => void): Promise<Host> {
  const a = await startHost(members, 'a')
  a.define({ disks: [{ size: '1MiB' }] })
  // Later backups build on the first, which therefore stays in any case.
  await eventually(() => call(a, 'run', { to: join(members.home, 'backups') }))
  if (isDeclared) await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db', durable }], { wait: true }))
  else await a.node.run({ machine: 'db' }, { id: 'db', durable })
  await (await openMonitor(a)).onDisk(0, 'write -P 5 0 4k')
  await call(a, 'run', { to: join(members.home, 'backups') })
  const pid = Number(readFileSync(a.fileOf('db', 'pid'), 'utf8'))
  if (isStopped) await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await a.control.close()
  await a.node.close()
  if (!isStopped) process.kill(pid, 'SIGKILL')
  await eventually(() => expect(() => readFileSync(`/proc/${pid}/exe`)).toThrow('ENOENT'))
  harm(a)
  return startHost(members, 'a')
}

test.for([
  ['a declared machine', { isDeclared: true }],
  ['a machine without a spec', {}],
] as const)('%s on a wiped host is lost, holds up no backup, and is restored as advised', OPTIONS, async ([, machine]) => {
  const members = new Members('a')
  const a = await harmed(members, machine, wipe)
  await eventually(async () => expect(await problemsOf(a)).toMatch(/db is lost.*--workload db --in-place/))
  const [, at] = /--at ([^\s)]+)/.exec(await problemsOf(a)) ?? []
  expect((await call(a, 'run', { to: join(members.home, 'backups'), keep: 1 })).leftOut).toContain('the workload db, which is lost')
  await a.node.operations.call('backup.restore-in-place', { workload: 'db', at })
  await eventually(async () => expect([a.node.workloads('db')[0]?.status, await problemsOf(a)]).toEqual(['running', '']))
  expect(a.read('db', DISK)[0]).toBe(5)
})

test.for([
  ['a stopped durable machine', { isStopped: true }],
  ['a declared machine that is not durable', { isDeclared: true, durable: false }],
  ['a machine that is neither', { durable: false }],
] as const)('%s on a wiped host gets no blank disks, and keeps its last backup', OPTIONS, async ([, machine]) => {
  const members = new Members('a')
  const to = join(members.home, 'backups')
  const a = await harmed(members, machine, wipe)
  await eventually(async () => expect(await problemsOf(a)).toMatch(/^db is lost.*--workload db .*$/))
  const [, at] = /--at ([^\s)]+)/.exec(await problemsOf(a)) ?? []
  await expect(a.node.run({ machine: 'db' }, { id: 'db' })).rejects.toThrow('no node has the disks of db any more')
  await call(a, 'run', { to, keep: 1 })
  expect((await call(a, 'run', { to, keep: 1 })).leftOut).toContain('the workload db, which is lost')
  await a.node.operations.call('backup.restore-in-place', { workload: 'db', at })
  await eventually(async () => expect([a.node.workloads('db')[0]?.status, await problemsOf(a)]).toEqual(['running', '']))
  expect(a.read('db', DISK)[0]).toBe(5)

  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  const { notice } = (await a.node.operations.call('losses', { workload: 'db', step: 'delete-disks' })) as { notice: string }
  expect(notice).toContain(`the newest backup with db is of ${at}`)
  await a.node.operations.call('delete-disks', { workload: 'db' })
  await eventually(async () => expect(await problemsOf(a)).toBe(''))
})

test('a stopped durable machine without a backup is lost with its disks, until it is given up', OPTIONS, async () => {
  const a = await startHost(new Members('a'), 'a')
  a.define({ disks: [{ size: '1MiB' }] })
  await a.node.run({ machine: 'db' }, { id: 'db', durable: true })
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await eventually(async () => expect(await (await a.node.kv).get(`${LIVE}had-disks/db`)).toBeDefined())
  wipe(a)
  await eventually(async () => expect(await problemsOf(a)).toMatch(/db is lost.*dwcp end db/))
  await a.node.operations.call('end', { workload: 'db' })
  await eventually(async () => expect(await problemsOf(a)).toBe(''))
  await a.node.run({ machine: 'db' }, { id: 'db' })
})

test('a declared machine that is neither durable nor in a backup waits for its missing folder', OPTIONS, async () => {
  const members = new Members('a')
  const first = await startHost(members, 'a')
  first.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => first.control.apply([{ kind: 'workload', name: 'db', machine: 'db' }], { wait: true }))
  const monitor = await openMonitor(first)
  await monitor.onDisk(0, 'write -P 5 0 4k')
  await monitor.onDisk(0, 'flush')
  await eventually(async () => expect(await (await first.node.kv).get(`${LIVE}had-disks/db`)).toBeDefined())
  const folder = first.fileOf('db', '.')
  const pid = Number(readFileSync(first.fileOf('db', 'pid'), 'utf8'))
  await first.control.close()
  await first.node.close()
  process.kill(pid, 'SIGKILL')
  await eventually(() => expect(() => readFileSync(`/proc/${pid}/exe`)).toThrow('ENOENT'))
  wipe(first)
  const second = await startHost(members, 'a')
  await eventually(async () => expect(await problemsOf(second)).toMatch(/db is lost.*put its files back and restart a/))
  await second.control.close()
  await second.node.close()
  renameSync(join(first.folder, 'wiped'), folder)
  const a = await startHost(members, 'a')
  await eventually(async () => expect([a.node.workloads('db')[0]?.status, await problemsOf(a)]).toEqual(['running', '']))
  expect(a.read('db', DISK)[0]).toBe(5)
})

test.for([true, false])('a machine whose host was given up is listed once, as lost (durable: %s)', OPTIONS, async (durable) => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b', { here: 'b' })
  for (const host of [a, b]) host.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  const spec = { kind: 'workload', name: 'db', machine: 'db', nodeLabels: { here: 'b' }, ...(durable && { durable, replicas: 0 }) } as const
  await eventually(() => a.control.apply([spec], { wait: true }))
  await call(a, 'run', { to: join(members.home, 'backups') })
  await b.control.close()
  await b.node.close()
  await eventually(() => a.node.ownership.declareNodeDead('b'))
  await eventually(async () => {
    const { down, off, problems, workloads } = (await a.node.operations.call('fleet', {})) as Health &
      Record<'off' | 'workloads', unknown[]>
    expect([...down, ...off, ...workloads]).toEqual([{ id: 'db', uid: expect.any(String), node: 'b', status: 'lost', isDurable: durable }])
    expect(problems.filter(({ workload }) => workload === 'db')).toMatchObject([{ message: expect.stringContaining('--in-place --from') }])
  })
})

/** Starts a machine on a, and moves it to b, which leaves an old copy. */
async function movedToB(members: Members): Promise<readonly [Host, Host]> {
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b')
  for (const host of [a, b]) host.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await eventually(() => a.node.run({ machine: 'db' }, { id: 'db' }))
  const monitor = await openMonitor(a)
  await monitor.onDisk(0, 'write -P 5 0 4k')
  await call(a, 'run', { to: join(members.home, 'backups') })
  await monitor.onDisk(0, 'write -P 6 0 4k')
  await eventually(() => a.node.fleet.migrate('db', 'b'))
  return [a, b]
}

async function silence(host: Host, witness: Host): Promise<void> {
  await host.control.close()
  await host.node.close()
  await eventually(() => expect(witness.node.fleet.nodes().find(({ id }) => id === host.node.id)?.state).toBe('gone'))
}

async function lostWithB(members: Members): Promise<Host> {
  const [a, b] = await movedToB(members)
  await silence(b, a)
  await eventually(() => a.node.ownership.declareNodeDead('b'))
  await eventually(async () => expect(await problemsOf(a)).toMatch(/db is lost.*--workload db --in-place.*an old copy is on a/))
  return a
}

test('a lost machine is restored as advised on the node that has its old copy', OPTIONS, async () => {
  const a = await lostWithB(new Members('a'))
  expect(await a.node.operations.call('backup.restore-in-place', { workload: 'db' })).toMatchObject({
    replaces: [expect.stringContaining('its old copy on a is replaced')],
  })
  await eventually(() => expect(a.node.workloads('db')[0]?.status).toBe('running'))
  expect(a.read('db', DISK)[0]).toBe(5)
})

test('the disks of a lost machine can be given up, which frees its name', OPTIONS, async () => {
  const a = await lostWithB(new Members('a'))
  expect(await a.node.operations.call('delete-disks', { workload: 'db' })).toMatchObject({
    deleted: [{ node: 'a' }, { node: 'b', isNewest: true, isGivenUp: true }],
    kept: [],
  })
  await eventually(async () => expect(await problemsOf(a)).not.toContain('db'))
  expect(a.node.fleet.off()).toEqual([])
  await a.node.run({ machine: 'db' }, { id: 'db' })
  expect(a.read('db', DISK)[0]).toBe(0)
})

test('the disks of a stopped machine on a silent host can be given up once its key is revoked', OPTIONS, async () => {
  const members = new Members('a')
  const identityOf = (id: string) => join(members.home, `${id}.identity`)
  await foundCluster(identityOf('a'), { cluster: 'lab', nodeId: 'a' })
  using request = await openIdentity(identityOf('b'), { nodeId: 'b' })
  await installBundle(identityOf('b'), (await enroll(identityOf('a'), await request.request())).bundle)
  const start = async (id: string) =>
    startHost(members, id, {}, { plaintext: false, tls: await openIdentity(identityOf(id)), trust: await openTrustStore(identityOf(id)) })
  const a = await start('a')
  const b = await start('b')
  for (const host of [a, b]) host.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await eventually(() => b.node.run({ machine: 'db' }, { id: 'db' }))
  await b.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await eventually(() => expect(a.node.fleet.off()).toMatchObject([{ node: 'b' }]))
  await silence(b, a)
  const deleteDisks = () => a.node.operations.call('delete-disks', { workload: 'db' })
  await expect(deleteDisks()).rejects.toThrow('are on b, which does not answer')
  await revokeMember(identityOf('a'), 'b')
  expect(await eventually(deleteDisks)).toMatchObject({ deleted: [{ node: 'b', isGivenUp: true }], kept: [] })
  await a.node.run({ machine: 'db' }, { id: 'db' })
})

test('two deletions of one name at the same moment both keep their notes', async () => {
  const members = new Members('a')
  const { node } = await members.start('a')
  const closing = new AbortController()
  onTestFinished(() => closing.abort())
  const store = new Store(() => node.kv, members.clock, closing.signal)
  void store.mirror(() => undefined)
  await Promise.all(['b', 'c'].map((disks) => giveUpDisks(store, 'db', [disks])))
  expect(givenUpDisks(store, 'db').toSorted()).toEqual(['b', 'c'])
})

test('the disks on the silent host that a machine has failed over from do not bring it back once it is deleted', OPTIONS, async () => {
  const members = new Members('a', 'b', 'c')
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b')
  const c = await startHost(members, 'c')
  for (const host of [a, b, c]) host.define({ disks: [{ size: '1MiB' }] })
  await eventually(() => c.node.run({ machine: 'db' }, { id: 'db', durable: true }))
  await eventually(() => expect(a.node.ownership.known('db')?.keepers).toHaveLength(2))
  await eventually(() => expect(a.node.backups.machines.list()).toMatchObject([{ node: 'c' }]))
  const pid = Number(readFileSync(c.fileOf('db', 'pid'), 'utf8'))
  await silence(c, a)
  process.kill(pid, 'SIGKILL')
  await eventually(() => expect(a.node.fleet.workloads()).toMatchObject([{ node: expect.not.stringMatching('c'), status: 'running' }]))
  await eventually(() => expect(a.node.ownership.known('db')?.keepers?.toSorted()).toEqual(['a', 'b']))
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await eventually(() => expect(a.node.fleet.off()[0]?.copies?.keepers).toHaveLength(2))
  expect(await a.node.operations.call('delete-disks', { workload: 'db' })).toMatchObject({ kept: [{ node: 'c' }] })
  for (const host of [a, b]) await eventually(() => expect(host.node.backups.machines.list()).toEqual([]))
  await a.node.run({ machine: 'db' }, { id: 'db' })
  // When that host is back, its disks are no rival of the new ones.
  const back = await startHost(members, 'c')
  await eventually(() => expect(a.node.backups.machines.describeCopies?.('db')).toBe('all its writes are on a'))
  await eventually(async () =>
    expect(await a.node.backups.machines.holders?.('db')).toMatchObject([{ isNewest: true }, { node: 'c', isNewest: false }]),
  )
  await eventually(() => expect(back.node.backups.machines.list()).toMatchObject([{ node: 'a' }]))
})

test('a lost machine that is restored on a node without its labels starts on the node with them', OPTIONS, async () => {
  const members = new Members('a', 'b')
  const a = await startHost(members, 'a')
  const b = await startHost(members, 'b', { here: 'b' })
  for (const host of [a, b]) host.define({ disks: [{ size: '1MiB' }] })
  const spec = { kind: 'workload', name: 'db', machine: 'db', nodeLabels: { here: 'b' }, durable: true, replicas: 0 } as const
  await eventually(() => a.control.apply([spec], { wait: true }))
  await call(a, 'run', { to: join(members.home, 'backups') })
  const pid = Number(readFileSync(b.fileOf('db', 'pid'), 'utf8'))
  await b.control.close()
  await b.node.close()
  process.kill(pid, 'SIGKILL')
  await eventually(() => expect(() => readFileSync(`/proc/${pid}/exe`)).toThrow('ENOENT'))
  wipe(b)
  await startHost(members, 'b', { here: 'b' })
  await eventually(async () => expect(await problemsOf(a)).toContain('db is lost'))
  expect(await a.node.operations.call('backup.restore-in-place', { workload: 'db' })).not.toHaveProperty('note')
  await eventually(() => expect(a.node.fleet.workloads()).toMatchObject([{ node: 'b', status: 'running' }]))
})

test('a machine whose only disk is damaged holds up no backup, keeps its last one, and can be restored', OPTIONS, async () => {
  const members = new Members('a')
  const to = join(members.home, 'backups')
  const a = await harmed(members, {}, (host) => truncateSync(host.fileOf('db', DISK), 100))
  const [, first = ''] = readdirSync(to)
  await eventually(async () => expect(await problemsOf(a)).toContain('db has failed'))
  expect((await call(a, 'run', { to, keep: 1 })).leftOut).toContainEqual(expect.stringContaining('the workload db, which has failed'))
  expect(JSON.stringify(await call(a, 'run', { to, keep: 1, dryRun: true }))).not.toContain(first)
  for (const operation of ['end', 'delete-disks']) await a.node.operations.call(operation, { workload: 'db' })
  await call(a, 'restore', { workload: 'db', at: timeOf(first) })
  expect(a.read('db', DISK)[0]).toBe(5)
})
