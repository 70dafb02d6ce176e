// The 8 KiB by which the memory of a machine without a file is larger for the sake of some hosts.
import { readFileSync, writeFileSync } from 'node:fs'
import { freemem } from 'node:os'
import { join } from 'node:path'
import type { HostTraits } from '@dwcp/interface'
import { openDiskImage } from '@dwcp/machines'
import { describe, expect, test } from 'vitest'
import { acquainted } from '../fleet/nodes.ts'
import { durableOn, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { start, stop } from './off-sites.ts'
import { host, openSite, type Site } from './tiny-machines.ts'

const KIB = 16 << 10
const MOVE = { downtimeMs: 10_000 }
const withoutVersion = ({ qemu: _version, ...traits }: HostTraits): HostTraits => traits

async function create(site: Site, options: object = {}, memory = `${KIB}KiB`): Promise<void> {
  const path = join(site.definitions, 'os.raw')
  writeFileSync(path, Buffer.alloc(1 << 20))
  await site.node.run({ machine: 'vm', diskImage: await openDiskImage(path), memory, disk: '4MiB' }, options)
}

/** The memory that the machine's QEMU was given. */
async function kibOn(site: Site): Promise<number> {
  const words = readFileSync(`/proc/${await site.pid()}/cmdline`, 'utf8').split('\0')
  return Number.parseInt(words[words.indexOf('-m') + 1] ?? '', 10)
}

async function joining(first: Site, id: string, traits?: (own: HostTraits) => HostTraits): Promise<Site> {
  const site = await openSite(id, { node: { join: [first.node.address] }, ...(traits && { traits }) })
  await acquainted(first.node, site.node)
  return site
}

describe.skipIf(host.problem !== undefined || Number.parseInt(host.version ?? '', 10) < 9)('the padding', { timeout: 60_000 }, () => {
  test('is kept for a node whose QEMU is not known and through a move, and is lost at the first boot after it is known', async () => {
    let isUnknown = true
    const a = await openSite('a')
    const b = await joining(a, 'b', (own) => (isUnknown ? withoutVersion(own) : own))
    await create(a)
    expect(await kibOn(a)).toBe(KIB + 8)
    isUnknown = false
    await b.restart()
    await expect
      .poll(() => a.node.fleet.nodes().every(({ state, traits }) => state === 'alive' && traits?.['qemu']?.['qemu']), SOON)
      .toBe(true)
    await a.node.migrate('vm', 'b', MOVE)
    expect(await kibOn(b)).toBe(KIB + 8)

    await stop(b)
    await start(b)
    expect(await kibOn(b)).toBe(KIB)
    await b.node.migrate('vm', 'a', MOVE)
    expect(await kibOn(a)).toBe(KIB)
    await a.restart()
    await expect.poll(() => a.node.workloads().length, SOON).toBe(1)
    await a.node.migrate('vm', b.node.address, MOVE)
    expect(await kibOn(b)).toBe(KIB)
  })

  test.skipIf(freemem() < 14 * 2 ** 30)('keeps a large machine from moving, and the refusal names the machine and the remedy', async () => {
    const a = await openSite('a')
    await joining(a, 'b', withoutVersion)
    await create(a, {}, '13GiB')
    await expect(a.node.migrate('vm', 'b', MOVE)).rejects.toThrow(/the machine vm cannot move: .*stop and start it/)
  })

  test('comes back at the first boot after a node has joined that emulates with an old QEMU', async () => {
    const a = await openSite('a')
    await create(a)
    expect(await kibOn(a)).toBe(KIB)
    await joining(a, 'b', ({ kvm: _features, ...own }) => ({ ...own, qemu: '8.2.2' }))
    await stop(a)
    await start(a)
    expect(await kibOn(a)).toBe(KIB + 8)
  })

  test('is left out of a durable machine, also on its replica after a move and after a failover', async () => {
    const { named, sites } = await openTrio()
    const [a] = sites
    await Promise.all(sites.slice(1).map(({ node }) => acquainted(a.node, node)))
    await create(a, { durable: { takeOverMs: 1000, replicas: 1 } })
    const second = named((await whole(a))[0])
    await a.node.migrate('vm', second.node.id, MOVE)
    expect(await kibOn(second)).toBe(KIB)
    const third = named((await whole(second))[0])
    await killHost(second)
    await expect.poll(() => durableOn(third)?.condition, SOON).toMatch(/^(running|short of copies)$/)
    expect(await kibOn(third)).toBe(KIB)
  })
})
