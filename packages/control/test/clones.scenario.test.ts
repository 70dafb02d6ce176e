// What the clones of a file's machine take from its "args".
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { call, type Host, OPTIONS, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const BARE = ['-nodefaults', '-bios', 'rom']
const disks = [{ size: '1MiB' }]
const argsOf = (host: Host, machine: string): string =>
  readFileSync(`/proc/${Number(readFileSync(host.fileOf(machine, 'pid'), 'utf8'))}/cmdline`, 'utf8').replaceAll('\0', ' ')
const clone = ({ node }: Host, workload: string, as: string): Promise<unknown> => node.operations.call('snapshot.clone', { workload, as })

test('a clone runs beside its original with a display and a UUID of its own, and so does its own clone', OPTIONS, async () => {
  const a = await startHost(new Members('a'), 'a')
  const display = (await reservePort()) - 5900
  a.define({ disks, args: [...BARE, '-vnc', `127.0.0.1:${display}`, '-uuid', '0f8e1c2a-3b4d-4e5f-8a6b-7c8d9e0f1a2b'] })
  await eventually(() => a.node.run({ machine: 'db' }))
  expect(await clone(a, 'db', 'twin')).toMatchObject({ isRunning: true, notes: [expect.stringContaining('the VNC display of twin is')] })
  const twin = argsOf(a, 'twin')
  // The display of a clone that is off stays its own.
  await a.node.operations.call('stop', { workload: 'twin', timeoutMs: 0 })
  expect(await clone(a, 'twin', 'third')).toMatchObject({ isRunning: true })
  await a.node.operations.call('start', { workload: 'twin' })
  expect(argsOf(a, 'twin')).toBe(twin)
  for (const option of [/-vnc \S+/, /-uuid \S+/])
    expect(new Set(['db', 'twin', 'third'].map((machine) => option.exec(argsOf(a, machine))?.[0])).size).toBe(3)
})

test('on a LAN, a clone without cloud-init stays off until it is started, and each copy has its own MAC address', OPTIONS, async () => {
  const members = new Members('a')
  const a = await startHost(members, 'a')
  const to = join(members.home, 'backups')
  const lan = ['-netdev', 'stream,id=lan,server=on,addr.type=unix,addr.path=lan.sock']
  a.define({ disks, args: [...BARE, ...lan, '-device', 'virtio-net-pci,romfile=,netdev=lan,mac=52:54:00:12:34:01'] })
  await eventually(() => a.node.run({ machine: 'db' }))
  const macOf = (machine: string): string | undefined => /mac=(\S+)/.exec(argsOf(a, machine))?.[1]
  const macs = new Set([macOf('db')])
  await call(a, 'run', { to })
  expect(await clone(a, 'db', 'twin')).toMatchObject({
    isRunning: false,
    notes: expect.arrayContaining([expect.stringMatching(/^twin stays off.*no drive for cloud-init/)]),
  })
  // Its original may come back from the same backup.
  await a.node.operations.call('stop', { workload: 'db', timeoutMs: 0 })
  await a.node.operations.call('delete-disks', { workload: 'db' })
  expect((await call(a, 'restore', { from: to, workload: 'db', as: 'copy' })).note).toContain('copy stays off')
  expect(a.node.fleet.off()).toMatchObject([{ isStopped: true }, { isStopped: true }])
  for (const machine of ['twin', 'copy']) {
    await a.node.operations.call('run-machine', { machine })
    macs.add(macOf(machine))
  }
  expect(macs.size).toBe(3)
})
