import { constants } from 'node:fs'
import { expect, test } from 'vitest'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import type { Run } from '../../src/fleet/run-state.ts'
import { HOME } from '../../src/system/file-table.ts'
import { passes, RUN_MS } from './products.ts'
import { withTrio } from './trio.ts'

test('a program that has ended with its node does not count as running when that node is back', { timeout: RUN_MS }, async () => {
  const ending = async ({ fleet }: Run): Promise<void> => {
    const [a, b] = fleet.nodes as [NodeHost, NodeHost]
    const status = (): unknown => b.peek((node) => node.workloads().find(({ id }) => id === 'w')?.status)
    expect(status()).toBe('running')
    const start = a.stop('SIGKILL')
    await fleet.simulation.sleep(10_000)
    void start()
    const seen = new Set()
    for (let ms = 0; ms < 3000; ms++) seen.add(await fleet.simulation.sleep(1).then(status))
    expect([...seen]).not.toContain('running')
    expect(status()).toBe('ended')
  }
  const steps = [{ do: 'settle' }, { do: 'start', on: 'n0', as: { kind: 'program', isDurable: false } }, { do: 'settle' }] as const
  await passes({ fleet: { nodes: 3 }, steps }, { ending })
})

test('a machine that has failed over is not listed on its former owner when that is back', { timeout: RUN_MS }, () =>
  withTrio({ kind: 'machine' }, async (trio) => {
    const places = (): unknown =>
      trio.c.peek((node) =>
        Object(node)
          .fleet.workloads()
          .map(({ node: place }: { node: string }) => place),
      )
    trio.fault('kill', 'a')
    await trio.pass(10_000)
    expect(places()).toEqual([trio.b.name])
    trio.end()
    for (let ms = 0; ms < 3000; ms += 5) expect(await trio.run.fleet.simulation.sleep(5).then(places)).toEqual([trio.b.name])
  }),
)

test('a directory that a killed process has made and not synced is synced before a copy in it counts', { timeout: RUN_MS }, () =>
  withTrio({}, async (trio) => {
    const { host, name } = trio.c
    const path = `${HOME}/.local/state/dwcp/${name}/durable`
    trio.fault('kill', 'c')
    host.disk.rename([host.disk.place(path, 'mkdir'), host.disk.newInode(constants.S_IFDIR | 0o700)])
    trio.end()
    trio.fault('cut replication', 'ab')
    await trio.until(10_000, () => trio.keepers('a') === 'ac')
    expect([...host.disk.walk(path)].map(([file]) => file.endsWith('.wal') && host.disk.whyNotStored(file)).join()).not.toContain('name')
  }),
)
