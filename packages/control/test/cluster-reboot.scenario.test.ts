// All hosts of a cluster go down, and come back in either order. Their QEMUs run only their firmware.
import { existsSync, readFileSync } from 'node:fs'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { type Host, OPTIONS, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

const SOON = { timeout: 60_000, interval: 100 }
const NAMES = ['declared', 'durable', 'manual']

test('machines run again after a shutdown and after a power cut of the whole cluster', OPTIONS, async () => {
  const members = new Members('a', 'b')
  const open = async (first: string, second: string) => [
    await startHost(members, first, { here: first }),
    await startHost(members, second, { here: second }),
  ]
  let hosts = await open('a', 'b')
  const named = (id: string) => hosts.find(({ node }) => node.id === id) as Host
  const pids = () => NAMES.map((name) => Number(readFileSync(named('b').fileOf(name, 'pid'), 'utf8')))
  const allRun = async () => {
    const shown = () => NAMES.map((name) => named('b').node.workloads(name)[0]?.status)
    await expect.poll(shown, SOON).toEqual(NAMES.map(() => 'running'))
    await expect.poll(() => named('a').node.operations.call('fleet', {}), SOON).toMatchObject({ problems: [] })
  }
  for (const host of hosts) host.define({ disks: [{ size: '1MiB' }], args: ['-nodefaults', '-bios', 'rom'] })
  const nodeLabels = { here: 'b' }
  await eventually(() => named('a').control.apply([{ kind: 'workload', name: 'declared', machine: 'db', nodeLabels }], { wait: true }))
  await named('b').node.run({ machine: 'db' }, { id: 'manual' })
  await named('b').node.run({ machine: 'db' }, { id: 'durable', nodeLabels, durable: { replicas: 0 } })
  await allRun()

  for (const isOrderly of [true, false]) {
    const former = pids()
    if (isOrderly) await named('b').node.drain({ only: 'durable', timeoutMs: 1000, shutdownTimeoutMs: 100 })
    await Promise.all(hosts.map(({ control, node }) => control.close().then(() => node.close())))
    if (!isOrderly) for (const pid of former) process.kill(pid, 'SIGKILL')
    await expect.poll(() => former.filter((pid) => existsSync(`/proc/${pid}/fd/3`)), SOON).toEqual([])
    hosts = await (isOrderly ? open('b', 'a') : open('a', 'b'))
    await allRun()
    expect(pids().filter((pid) => former.includes(pid))).toEqual([])
  }
})
