import { BlockList, isIPv4 } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { type Address, DwcpError } from '@dwcp/interface'
import { parseAddress } from './peer-directory.js'

export const isAnyHost = (host: string): boolean => host === '0.0.0.0' || host === '::'

export const isLoopback = ({ host }: Address): boolean => host === 'localhost' || host === '::1' || host.startsWith('127.')

/** Reads `host` or `host:port`. Port 0 stands for the port on which the node listens. @throws `ERR_CORE_ADDRESS` */
export function parseAdvertised(given: Address | string): Address {
  const address = typeof given === 'string' ? parseAddress(/^(\[.+\]|[^:\s/]+)$/.test(given) ? `${given}:0` : given) : given
  if (!isAnyHost(address.host)) return address
  throw new DwcpError('ERR_CORE_ADDRESS', `no other node can connect to ${address.host}: advertise an address or the name of this host`)
}

/**
 * Chooses the host that a node announces if it listens on all addresses: the one in the network of a node that it contacts, or the only
 * one that it has. Any other choice is a guess.
 */
export function chooseHost(
  contacts: readonly Address[],
  interfaces: readonly Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'internal'>[] = listInterfaces(),
): { readonly host: string; readonly isGuess: boolean } {
  const external = interfaces.filter(({ address, internal }) => !internal && isIPv4(address))
  const near = external.find(({ address, cidr }) => {
    const network = new BlockList()
    network.addSubnet(address, Number(cidr?.split('/')[1] ?? 32))
    return contacts.some(({ host }) => isIPv4(host) && network.check(host))
  })
  return { host: (near ?? external[0])?.address ?? '127.0.0.1', isGuess: near === undefined && external.length !== 1 }
}

function listInterfaces(): readonly NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  } catch {
    // A sandbox may forbid the call, as systemd does with RestrictAddressFamilies.
    return []
  }
}
