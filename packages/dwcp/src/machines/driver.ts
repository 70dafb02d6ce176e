import { statSync } from 'node:fs'
import { join } from 'node:path'
import { whyNotHere } from '@dwcp/base'
import { DwcpError, type HostingDriver } from '@dwcp/interface'
import type { LibvirtRelay, LibvirtRelayOptions, QemuDriverOptions } from '@dwcp/machines/internal'
import type { KindOptions } from '../kinds/kinds.js'
import type { Rulebook } from '../rulebook.js'

/** What a node adds to the driver of machines. */
export type MachineHooks = Pick<QemuDriverOptions, 'secretsOf'>

/** Carries the migrations of libvirt's domains. */
export type Relay = LibvirtRelay

/** Loads the driver of virtual machines, which other nodes never do. @throws RangeError, `ERR_CORE_UNSUPPORTED` */
export async function openMachineDriver(
  definitions: string,
  {
    allowBridge,
    baselineStoreBytes,
    dataDirectory,
  }: KindOptions & { readonly dataDirectory: string; readonly baselineStoreBytes?: number },
  { allow, rules, secretsOf }: MachineHooks & Pick<QemuDriverOptions, 'allow'> & { readonly rules: Rulebook },
): Promise<HostingDriver> {
  requireLinux('virtual machines')
  if (statSync(definitions, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new RangeError(`machines is ${definitions}, which is no folder: give the one that has definitions such as db.json`)
  const { createQemuDriver } = await import('@dwcp/machines')
  return createQemuDriver({
    definitions,
    directory: join(dataDirectory, 'machines'),
    allow,
    allowBridge,
    async whyNoBridge(id, bridge) {
      // A failover may come before a node that has just started has read the specs. It must not wait for newer ones.
      if (id.includes('/')) await rules.refresh('')
      return rules.whyNoBridge(id, bridge)
    },
    secretsOf,
    baselineSpaceBytes: baselineStoreBytes,
  })
}

export async function openRelay(options: LibvirtRelayOptions): Promise<Relay> {
  requireLinux('the domains of libvirt')
  return new (await import('@dwcp/machines/internal')).LibvirtRelay(options)
}

function requireLinux(what: string): void {
  const problem = whyNotHere(what)
  if (problem !== undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', problem)
}
