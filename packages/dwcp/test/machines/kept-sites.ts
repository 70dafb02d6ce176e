// Three members of a group with tiny machines. Each reaches the others through relays, so that a test can cut one off.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished } from 'vitest'
import type { DurableStatus, NodeOptions } from '../../src/index.ts'
import { openRelay, type Relay } from '../group/relay.ts'
import { openSite, qemuImg, type Site } from './tiny-machines.ts'

const NAMES = ['a', 'b', 'c']
export const SOON = { timeout: 30_000, interval: 20 }

export interface Trio {
  readonly sites: readonly [Site, Site, Site]
  named(id: string | undefined): Site
  setCut(site: Site, isCut: boolean): void
  /** How many bytes all relays have passed. */
  passedBytes(): number
  /** Lets a function change what all relays pass. */
  tamper(change: (piece: Buffer) => void): void
}

export async function openTrio(
  definition: Record<string, unknown> = {},
  options: Partial<NodeOptions> | ((id: string) => Partial<NodeOptions>) = {},
): Promise<Trio> {
  const ports = await Promise.all(NAMES.map(() => reservePort()))
  const relays: { readonly ends: readonly string[]; readonly relay: Relay }[] = []
  const open = async (id: string, index: number): Promise<Site> => {
    const peers: Record<string, { host: string; port: number }> = {}
    for (const [at, other] of NAMES.entries()) {
      if (other === id) continue
      const relay = await openRelay(ports[at] as number, () => undefined)
      onTestFinished(async () => relay[Symbol.asyncDispose]())
      relays.push({ ends: [id, other], relay })
      peers[other] = { host: '127.0.0.1', port: relay.port }
    }
    const node = {
      listen: { host: '127.0.0.1', port: ports[index] as number },
      peers,
      group: { cluster: 'kept', members: NAMES, electionTimeoutMs: 500, heartbeatMs: 50 },
      ...(typeof options === 'function' ? options(id) : options),
    }
    return openSite(id, { definition: { disks: [{ size: '64MiB' }], ports: [], ...definition }, node })
  }
  const sites = (await Promise.all(NAMES.map(open))) as unknown as Trio['sites']
  return {
    sites,
    named: (id) => sites.find(({ node }) => node.id === id) as Site,
    setCut(site, isCut) {
      for (const { relay } of relays.filter(({ ends }) => ends.includes(site.node.id))) {
        relay.isDown = isCut
        if (isCut) relay.cut()
      }
    },
    tamper(change) {
      for (const { relay } of relays) relay.tamper = change
    },
    passedBytes: () => relays.reduce((sum, { relay }) => sum + relay.passedBytes, 0),
  }
}

export const durableOn = ({ node }: Site): DurableStatus | undefined => node.workloads().find(({ id }) => id === 'vm')?.durable

/** Waits until the machine runs on a site with all its copies. @returns the other keepers */
export async function whole(site: Site): Promise<readonly string[]> {
  await expect.poll(() => durableOn(site)?.condition, SOON).toBe('running')
  await expect.poll(() => durableOn(site)?.keepers.length === durableOn(site)?.wanted, SOON).toBe(true)
  return durableOn(site)?.keepers.filter((id) => id !== site.node.id) ?? []
}

/** Resolves when a frame that the guest sent now would go out. */
export async function answer({ node }: Site): Promise<void> {
  await (node.workload('vm', 'qemu') as unknown as { cable: { gate(): Promise<void> | undefined } }).cable.gate()
}

export async function killHost(site: Site): Promise<void> {
  const pid = await site.pid()
  await site.node.close()
  process.kill(pid, 'SIGKILL')
}

/** Whether a site keeps a copy for another owner. */
export const keeps = ({ directory }: Site): boolean => existsSync(join(`${directory}.kept`, 'kept.json'))

/** Compares the disks of two sites, of which the first may be in use. */
export async function expectSameDisks(running: Site, other: string, name = 'disk-0.qcow2'): Promise<void> {
  expect(await qemuImg('compare', '-U', join(running.directory, name), join(other, name))).toContain('identical')
}
