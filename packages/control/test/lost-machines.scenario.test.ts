// Machines whose only disks are gone, on real QEMUs that run only their firmware.
import { readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import type { Health } from '@dwcp/core'
import { expect, test } from 'vitest'
import { timeOf } from '../src/backup/manifest.ts'
import { call, type Host, OPTIONS, openMonitor, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const DISK = 'disk-0.qcow2'

const problemsOf = async ({ node }: Host): Promise<string> =>
  ((await node.operations.call('fleet', {})) as Health).problems.map(({ message }) => message).join('\n')

/** Backs up a durable machine, cuts the power of its host, and starts that again after `harm`. */
async function harmed(members: Members, isDeclared: boolean, harm: (host: Host) => void): Promise<Host> {
  const a = await startHost(members, 'a')
  a.define({ disks: [{ size: '1MiB' }] })
  if (isDeclared) await eventually(() => a.control.apply([{ kind: 'workload', name: 'db', machine: 'db', durable: true }], { wait: true }))
  else await a.node.run({ machine: 'db' }, { id: 'db', durable: true })
  await (await openMonitor(a)).onDisk(0, 'write -P 5 0 4k')
  await call(a, 'run', { to: join(members.home, 'backups') })
  const pid = Number(readFileSync(a.fileOf('db', 'pid'), 'utf8'))
  await a.control.close()
  await a.node.close()
  process.kill(pid, 'SIGKILL')
  await eventually(() => expect(() => readFileSync(`/proc/${pid}/exe`)).toThrow('ENOENT'))
  harm(a)
  return startHost(members, 'a')
}

test.for([
  ['a declared machine', true],
  ['a machine without a spec', false],
] as const)('%s on a wiped host is lost, holds up no backup, and is restored as advised', OPTIONS, async ([, isDeclared]) => {
  const members = new Members('a')
  const a = await harmed(members, isDeclared, (host) => rmSync(host.fileOf('db', '.'), { recursive: true }))
  await eventually(async () => expect(await problemsOf(a)).toMatch(/db is lost.*--workload db --in-place/))
  const [, at] = /--at ([^\s)]+)/.exec(await problemsOf(a)) ?? []
  expect((await call(a, 'run', { to: join(members.home, 'backups'), keep: 1 })).leftOut).toContain('the workload db, which is lost')
  await a.node.operations.call('backup.restore-in-place', { workload: 'db', at })
  await eventually(async () => expect([a.node.workloads('db')[0]?.status, await problemsOf(a)]).toEqual(['running', '']))
  expect(a.read('db', DISK)[0]).toBe(5)
})

test('a machine whose only disk is damaged holds up no backup, keeps its last one, and can be restored', OPTIONS, async () => {
  const members = new Members('a')
  const to = join(members.home, 'backups')
  const a = await harmed(members, false, (host) => truncateSync(host.fileOf('db', DISK), 100))
  const [first = ''] = readdirSync(to)
  await eventually(async () => expect(await problemsOf(a)).toContain('db has failed'))
  expect((await call(a, 'run', { to, keep: 1 })).leftOut).toContainEqual(expect.stringContaining('the workload db, which has failed'))
  expect(JSON.stringify(await call(a, 'run', { to, keep: 1, dryRun: true }))).not.toContain(first)
  for (const operation of ['end', 'delete-disks']) await a.node.operations.call(operation, { workload: 'db' })
  await call(a, 'restore', { workload: 'db', at: timeOf(first) })
  expect(a.read('db', DISK)[0]).toBe(5)
})
