// What becomes of machines when their hosts go down. Each guest notes a B when it boots, and an S when it shuts down.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { politeArgs, politeFirmware } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import type { DrainOptions, DrainReport } from '../../src/index.ts'
import { answer, expectSameDisks, killHost, openTrio, SOON, type Trio, whole } from './kept-sites.ts'
import { host, openSite, type Site } from './tiny-machines.ts'

const SHUT_DOWN = [{ workload: 'vm', outcome: 'shut down' }]
const lifeOn = ({ definitions }: Site): Promise<string> => readFile(join(definitions, 'life'), 'utf8').catch(() => '')
const hasQemu = async (site: Site): Promise<boolean> => existsSync(`/proc/${await site.pid()}/fd/3`)

async function goDown({ node }: Site, options: DrainOptions = {}): Promise<DrainReport> {
  const report = await node.drain({ only: 'durable', timeoutMs: 60_000, shutdownTimeoutMs: 60_000, ...options })
  await node.close()
  return report
}

/** Runs the machine on the first of three members. */
async function running(durable: false | { readonly replicas: number }): Promise<Trio> {
  const trio = await openTrio({ args: politeArgs('life') })
  const [a] = trio.sites
  for (const { definitions } of trio.sites) await writeFile(join(definitions, 'rom'), politeFirmware())
  await a.node.run({ machine: 'vm' }, { id: 'vm', durable })
  if (durable) await whole(a)
  await expect.poll(() => lifeOn(a), SOON).toBe('B')
  for (const { node } of trio.sites) await expect.poll(() => node.fleet.workloads().length, SOON).toBe(1)
  return trio
}

/** Lets no move to these sites end. @returns the site that the first one has reached */
function holdMoves(...sites: readonly Site[]): Promise<Site> {
  const reached = Promise.withResolvers<Site>()
  for (const site of sites)
    site.hooks.wrap = (target) => ({
      import: (chunks) =>
        target.import(
          (async function* () {
            for await (const chunk of chunks) {
              reached.resolve(site)
              yield chunk
              await new Promise((resolve) => setTimeout(resolve, 1000))
            }
          })(),
        ),
    })
  return reached.promise
}

describe.skipIf(host.problem !== undefined)('when a host goes down', { timeout: 180_000 }, () => {
  test('with the whole cluster, its replicas wait for its last writes, and it boots with them again', async () => {
    const { sites } = await running({ replicas: 2 })
    const [a, b, c] = sites
    await a.onDisk('write -P 7 0 1M')
    const others = Promise.all([b, c].map(async (site) => [(await goDown(site)).shutDown, await lifeOn(a)]))
    expect(await goDown(a)).toMatchObject({ moved: [], shutDown: SHUT_DOWN })
    expect(await others).toEqual([b, c].map(() => [[], 'BS']))
    await Promise.all(sites.map((site) => site.restart()))
    await expect.poll(() => lifeOn(a), SOON).toBe('BSB')
    await whole(a)
    await answer(a)
    await a.onDisk('flush')
    await expectSameDisks(a, `${b.directory}.kept`)
  })

  test('after the others, it shuts down without a majority, whatever it writes, and boots again', async () => {
    const { sites } = await running({ replicas: 1 })
    const [a, b, c] = sites
    await Promise.all([b.node.close(), c.node.close()])
    await a.onDisk('write -P 7 0 24M')
    await a.onDisk('write -P 7 24M 24M')
    expect(await goDown(a)).toMatchObject({ shutDown: SHUT_DOWN })
    expect([await lifeOn(a), await hasQemu(a)]).toEqual(['BS', false])
    await Promise.all(sites.map((site) => site.restart()))
    await expect.poll(async () => (await Promise.all(sites.map(lifeOn))).join(''), SOON).toBe('BSB')
  })

  test.for(['source', 'target'])('as the %s of a move, that is cancelled', async (role) => {
    const { sites } = await running(false)
    const [a, b] = sites
    const reached = holdMoves(b)
    const move = a.node.migrate('vm', 'b').catch(String)
    await reached
    const { shutDown } = await goDown(role === 'source' ? a : b)
    expect(await move).toContain('is shutting down')
    expect([shutDown, await lifeOn(a), await hasQemu(b)]).toEqual(role === 'source' ? [SHUT_DOWN, 'BS', false] : [[], 'B', false])
    if (role === 'target') expect(await a.status()).toBe('running')
  })

  test('a durable machine whose move takes too long shuts down, and its replica boots it with its last writes', async () => {
    const { named, sites } = await running({ replicas: 1 })
    const [a, b, c] = sites
    const replica = named((await whole(a))[0])
    void holdMoves(b, c)
    await a.onDisk('write -P 7 0 1M')
    expect(await goDown(a, { timeoutMs: 1000 })).toMatchObject({ moved: [], shutDown: SHUT_DOWN })
    await expect.poll(() => lifeOn(replica), SOON).toBe('B')
    await expectSameDisks(replica, a.directory).catch(() => expectSameDisks(replica, `${a.directory}.kept`))
    await a.restart()
    await whole(replica)
    expect(await lifeOn(a)).toBe('BS')
  })

  test.for(['shuts down', 'loses its power'])('a replica that is only drained boots a machine whose host %s', async (how) => {
    const { named, sites } = await running({ replicas: 1 })
    const [a, b, c] = sites
    const replica = named((await whole(a))[0])
    for (const { node } of [b, c]) node.fleet.setDraining(true)
    await expect.poll(() => a.node.fleet.nodes().filter(({ isDraining }) => isDraining).length, SOON).toBe(2)
    // The owner must not wait for the machine that the replica then runs, for which this test has no time.
    if (how === 'shuts down') expect(await goDown(a, { shutdownTimeoutMs: 600_000 })).toMatchObject({ moved: [], shutDown: SHUT_DOWN })
    else await killHost(a)
    await expect.poll(() => lifeOn(replica), SOON).toBe('B')
  })

  test.for(['goes', 'is'])('a machine that is stopped while its host %s down stays off', async (when) => {
    const { sites } = await running(false)
    const [a, b] = sites
    const stop = () => b.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })
    const statusOn = ({ node }: Site) => node.fleet.off()[0]?.status
    // A guest that stands still does not hear the button.
    await a.monitor('stop')
    const down = goDown(a, { shutdownTimeoutMs: when === 'goes' ? 60_000 : 500 })
    if (when === 'goes') await expect.poll(() => b.node.fleet.workloads()[0]?.status, SOON).toBe('stopping')
    else {
      await down
      await expect.poll(() => b.node.fleet.nodes().find(({ id }) => id === 'a')?.state, SOON).toBe('gone')
      expect(statusOn(b)).toBe('pending')
    }
    await stop()
    await down
    expect(statusOn(b)).toBe('stopped')
    await a.restart()
    await expect.poll(() => statusOn(a), SOON).toBe('stopped')
    expect(await lifeOn(a)).not.toMatch(/B.*B/)
    await b.node.operations.call('start', { workload: 'vm' })
    await expect.poll(() => lifeOn(a), SOON).toMatch(/^BS?B$/)
  })

  test('the plug of a guest that does not react is pulled, and it boots again', async () => {
    const a = await openSite('a', { definition: { disks: [{ size: '1MiB' }] } })
    await a.run()
    await expect(a.node.drain({ shutdownTimeoutMs: 86_400_001 })).rejects.toThrow('at most a day')
    expect((await goDown(a, { shutdownTimeoutMs: 500 })).shutDown).toEqual([{ workload: 'vm', outcome: 'plug pulled' }])
    expect(await hasQemu(a)).toBe(false)
    await a.restart()
    await expect.poll(() => a.status().catch(String), SOON).toBe('running')
  })
})
