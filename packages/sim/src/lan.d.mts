import type { Socket } from 'node:dgram'

/** The hosts of the lab. Each has a bridge `br0` on the LAN, and a card on a second network for its node. */
export type LanHost = 'a' | 'b' | 'c'

/** Three hosts and a switch, each in namespaces of its own. Closing the lab, or the end of this process, ends all that runs in them. */
export interface LanLab extends AsyncDisposable {
  /**
   * Wraps a command line to run it on a host, or on the switch. That is also a client of the LAN, as 10.0.2.2 and fd00:2::2, and has the
   * address 10.9.0.254 on the second network.
   */
  command(place: LanHost | 'switch', command: readonly string[]): readonly string[]
  /** Runs a script there, and returns what it has printed. */
  shell(place: LanHost | 'switch', script: string): string
  /** The address of a host on the second network. */
  addressOf(host: LanHost): string
  /** Cuts one host off from the second network, or none. It stays on the LAN. */
  cut(host: LanHost | undefined): void
  /** Starts dnsmasq, which leases addresses from 10.0.2.100 on and advertises fd00:2::/64. @returns a function that reads the leases */
  serveDhcp(): () => readonly { readonly mac: string; readonly address: string }[]
  /** Returns a port of this process's loopback whose connections go on from the switch to that address. */
  forward(host: string, port: number): Promise<number>
  /** Returns a socket of the switch. */
  udp(type: 'udp4' | 'udp6'): Promise<Socket>
  /** Calls `listener` whenever the switch hears a MAC address from another host than before. */
  watch(listener: (mac: string, host: LanHost) => void): void
}

/** Whether this process can open the lab: it is root, and has iproute2, dnsmasq, gcc and QEMU's bridge helper. */
export const canOpenLan: boolean

/**
 * Opens the lab. Each user of its hosts may put a QEMU on `br0`, as after the set-up of the manual.
 *
 * @param directory - An existing folder for the lab's files.
 * @param shared - Files and folders that the hosts see in that folder too, by their names there, for users who cannot reach the originals.
 */
export function openLan(directory: string, shared?: Readonly<Record<string, string>>): Promise<LanLab>

/**
 * Adds the servers of lan-guest.c to the `initrd` of the test guest in this folder. They run with the kernel argument `rdinit=/lan-init`,
 * and the guest then takes another address than 10.0.2.15 from the argument `address=`.
 */
export function addLanServers(folder: string): void
