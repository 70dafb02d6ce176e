import { cp, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { answer, durableOn, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, type Site } from './tiny-machines.ts'

/** The epoch and the index of the mark that the group has. */
async function markOf({ node }: Site): Promise<readonly number[]> {
  const entry = await (await node.kv).get('dwcp/durable/vm')
  return String(Buffer.from(entry?.value ?? []))
    .split(' ')
    .slice(1)
    .map(Number)
}

/** Lets the guest write and be heard, until the group has a later mark. */
async function workUntilMarked(owner: Site): Promise<void> {
  await expect.poll(() => markOf(owner), SOON).toHaveLength(2)
  const before = await markOf(owner)
  const work = async (): Promise<readonly number[]> => {
    await owner.onDisk('write -P 7 0 4k')
    await answer(owner)
    return markOf(owner)
  }
  await expect.poll(work, { ...SOON, interval: 250 }).not.toEqual(before)
}

/** @returns what puts the machines of a site back as they are now */
async function snapshot({ definitions, directory }: Site): Promise<() => Promise<void>> {
  const machines = dirname(directory)
  const copy = join(definitions, 'snapshot')
  await cp(machines, copy, { recursive: true, filter: (path) => !/\.(sock|pid)$/.test(path) })
  return async () => {
    await rm(machines, { recursive: true })
    await cp(copy, machines, { recursive: true })
  }
}

describe.skipIf(host.problem !== undefined)('after all hosts were down, a durable machine', { timeout: 90_000 }, () => {
  test.for([0, 1])('with %i replicas boots from sound copies, and from old ones only when it is revived', async (replicas) => {
    const { sites } = await openTrio()
    const [a] = sites
    await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 1000, replicas } })
    await whole(a)
    await answer(a)
    // The copy of the owner is the oldest, so a keeper takes over before the mark is read.
    const restores = [await snapshot(a)]
    await a.onDisk('write -P 6 0 4k')
    await answer(a)
    restores.push(...(await Promise.all(sites.slice(1).map(snapshot))))
    await workUntilMarked(a)
    const powerCut = async (owner: Site, meanwhile: () => Promise<unknown>): Promise<void> => {
      await Promise.all(sites.map((site) => (site === owner ? killHost(site) : site.node.close())))
      await meanwhile()
      await Promise.all(sites.map((site) => site.restart()))
    }
    const ownerWith = async (condition: string): Promise<Site> => {
      const find = (): Site | undefined => sites.find((site) => durableOn(site)?.condition === condition)
      let found: Site | undefined
      await expect.poll(() => (found = find()), SOON).toBeDefined()
      return found as Site
    }

    await powerCut(a, () => Promise.resolve())
    await powerCut(await ownerWith('running'), () => Promise.all(restores.map((restore) => restore())))
    const down = await ownerWith('failed')
    expect(down.node.workloads('vm')[0]?.reason).toContain('is an old one, since the group has seen a later state')
    expect(await Promise.all(sites.map((site) => site.status().catch(() => 'off')))).toEqual(['off', 'off', 'off'])
    await expect(a.node.operations.call('start', { workload: 'vm' })).rejects.toThrow('revive vm')
    const listed = { off: [], unloaded: [{ id: 'vm', node: down.node.id, status: 'failed' }] }
    for (const { node } of sites) await expect.poll(() => node.operations.call('fleet'), SOON).toMatchObject(listed)
    await a.node.operations.call('revive', { workload: 'vm' })
    const owner = await ownerWith('running')
    await owner.expectRunning()
    await answer(owner)
  })
})
