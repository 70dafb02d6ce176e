// Whoever controls a name chooses its addresses, so a name that a workload may call could lead it to the node's own host.
import type { LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { BlockList, isIPv6 } from 'node:net'

type Subnet = readonly [first: string, prefixBits: number]

/** The host itself, link-local addresses such as a cloud's metadata service, and what is no host. */
export const FORBIDDEN_IPV4: readonly Subnet[] = [
  ['0.0.0.0', 8],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['224.0.0.0', 3],
]
/** The same kinds. The last one is the metadata service of EC2, which is not link-local. */
const FORBIDDEN_IPV6: readonly Subnet[] = [
  ['::', 127],
  ['fe80::', 10],
  ['ff00::', 8],
  ['fd00:ec2::254', 128],
]

/**
 * Looks a name up, and leaves out the addresses that it must not lead to. Connect to what it gives, since a second look-up may differ.
 *
 * @param family - 0 stands for IPv4 and IPv6.
 * @param named - The addresses that the user has allowed literally, which are never left out.
 */
export async function lookUpPermitted(
  name: string,
  family: 0 | 4,
  named: readonly string[] = [],
): Promise<{ readonly permitted: LookupAddress[]; readonly refused: readonly string[] }> {
  // Such a list also matches an IPv4 address that is written as one of IPv6.
  const forbidden = new BlockList()
  for (const [first, prefixBits] of [...FORBIDDEN_IPV4, ...FORBIDDEN_IPV6]) forbidden.addSubnet(first, prefixBits, typeOf(first))
  const isRefused = (address: string): boolean => !named.includes(address) && forbidden.check(address, typeOf(address))
  const found = await lookup(name, { family, all: true })
  return { permitted: found.filter(({ address }) => !isRefused(address)), refused: found.map(({ address }) => address).filter(isRefused) }
}

const typeOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4')
