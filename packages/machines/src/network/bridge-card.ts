// The card of a guest on a bridge (docs/internals/wire/bridges.md). QEMU holds its tap device, which it gets from qemu-bridge-helper.
import { hash } from 'node:crypto'
import { readdirSync, readlinkSync } from 'node:fs'

/** A MAC address that is administered locally. It may come from another node, and becomes part of an argument of QEMU. */
export const MAC: RegExp = /^02(:[0-9a-f]{2}){5}$/
/** The name of the tap device within QEMU. */
export const NETDEV = 'dwcp-lan'
/** Each tap device is opened through this. */
export const TUN = '/dev/net/tun'

/** The first MAC address of the machine with this uid. */
export const macOf = (uid: string): string => `02${hash('sha256', uid).slice(0, 10).replaceAll(/../g, ':$&')}`

/** The arguments of QEMU for that card. A QEMU that only checks a definition has no `mac`, and its card leads nowhere. */
export function bridgeCard(bridge: string, mac: string | undefined, isGated: boolean): readonly string[] {
  // Hosts would have to have a ROM alike.
  const device = 'virtio-net-pci,romfile='
  if (mac === undefined) return ['-nic', 'none', '-device', device]
  return [
    ['-netdev', `bridge,id=${NETDEV},br=${bridge}`, '-device', `${device},netdev=${NETDEV},mac=${mac}`],
    // The target of a move would announce the guest once that has arrived, before it is known to belong there.
    ['-global', 'migration.announce-rounds=0'],
    // This filter discards each frame of the guest that no filter of the node has taken.
    isGated
      ? ['-chardev', 'null,id=dwcp-nowhere', '-object', `filter-redirector,id=dwcp-drop,netdev=${NETDEV},queue=rx,outdev=dwcp-nowhere`]
      : [],
  ].flat()
}

/** The descriptors by which a QEMU holds its tap devices. */
export function tapDescriptorsOf(pid: number): readonly number[] {
  const isTap = (name: string): boolean => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${name}`) === TUN
    } catch {
      // QEMU has closed that one meanwhile.
      return false
    }
  }
  return readdirSync(`/proc/${pid}/fd`).filter(isTap).map(Number)
}
