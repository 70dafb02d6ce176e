// QEMU gives a guest a card unless its arguments name a network, and behind that card 10.0.2.2 is the host's loopback. Guests know that card,
// and a live move needs the same hardware on both nodes, so it stays and leads nowhere.
import { QEMU_COMMAND_MS, unlessAborted } from '@dwcp/base'
import * as v from 'valibot'
import type { MachineDefinition } from './definition.js'
import type { Qmp } from './qmp.js'

/** QEMU's own default, with `restrict`. The guest still gets an address by DHCP, so its boot does not wait for one. */
export const CLOSED_CARD: readonly string[] = ['-net', 'nic', '-net', 'user,restrict=on']

/** Whether nothing in a definition names a network, or rules one out. */
export function hasDefaultCard({ args, bridge, durable, ports }: MachineDefinition): boolean {
  return (ports ?? bridge) === undefined && !durable && !args.some((argument) => /^--?(nic|net|netdev|nodefaults)$/.test(argument))
}

/** A QEMU outlives its node, so one that 3.4.0 has started may still have the open card. The guest's own link stays up. */
export async function closeDefaultCard(qmp: Qmp, definition: MachineDefinition): Promise<void> {
  if (!hasDefaultCard(definition)) return
  const late = AbortSignal.timeout(QEMU_COMMAND_MS)
  const networks = await unlessAborted(late, qmp.query(v.string(), 'human-monitor-command', { 'command-line': 'info network' }))
  const name = /hub0port\d+: (\S+): .*type=user,.*restrict=off/.exec(networks)?.[1]
  if (name !== undefined) await unlessAborted(late, qmp.call('set_link', { name, up: false }))
}
