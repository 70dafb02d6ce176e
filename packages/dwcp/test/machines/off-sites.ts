// A fleet of nodes with a machine that has a disk, for the tests of machines that are off.
import { execFileSync } from 'node:child_process'
import { eventually } from '@dwcp/compliance'
import { expect } from 'vitest'
import type { NodeOptions } from '../../src/index.ts'
import { acquainted } from '../fleet/nodes.ts'
import { openSite, type Site } from './tiny-machines.ts'

export const DISK = { size: '8MiB' }

/** Starts a and b. */
export async function twoSites({
  isGroup = false,
  definition = {},
  node: more = {},
}: {
  isGroup?: boolean
  definition?: object
  node?: Partial<NodeOptions>
} = {}): Promise<readonly [Site, Site]> {
  const node: Partial<NodeOptions> = { mode: 'datacenter', ...(isGroup && { group: { members: ['a', 'b'] } }), ...more }
  const a = await openSite('a', { definition: { disks: [DISK], ...definition }, node })
  const contact = isGroup ? { peers: { a: a.node.address } } : { join: [a.node.address] }
  const b = await openSite('b', { definition: { disks: [DISK], ...definition }, node: { ...node, ...contact } })
  await acquainted(a.node, b.node)
  return [a, b]
}

export const start = (site: Site, options: object = {}): Promise<unknown> =>
  site.node.operations.call('run-machine', { machine: 'vm', ...options })

/** The guest of these tests is deaf to its power button. */
export const stop = (site: Site): Promise<unknown> => site.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })

/** Boots the machine, and fills the first MiB of its disk with a byte. */
export async function runAndWrite(site: Site, byte: number): Promise<void> {
  await start(site)
  await site.onDisk(`write -P ${byte} 0 1M`)
  await site.onDisk('flush')
}

export function byteOf({ disk }: Pick<Site, 'disk'>): number {
  return Number.parseInt(String(execFileSync('qemu-io', ['-r', '-U', '-c', 'read -v 64k 1', disk])).split(/\s+/)[1] ?? '', 16)
}

/** Waits until each of the sites lists the machine as off on these nodes, and on no other. */
export async function expectOff(sites: readonly Site[], ...nodes: readonly string[]): Promise<void> {
  await eventually(() => {
    for (const site of sites) expect(site.node.fleet.off().map(({ node }) => node)).toEqual(nodes)
  })
}
