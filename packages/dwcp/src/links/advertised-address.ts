import { lookup } from 'node:dns/promises'
import { BlockList, isIP, isIPv4, isIPv6 } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { unlessAborted } from '@dwcp/base'
import { type Address, DwcpError } from '@dwcp/interface'
import { formatAddress, parseAddress } from './peer-directory.js'

type Host = Address | Pick<Address, 'host'>
type Interface = Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'internal'>

/** The address that the fleet is told. */
export interface Advertised {
  readonly address: Address
  readonly isGuess: boolean
}

/** A name server that does not answer must not hold up the start of a node. */
const LOOKUP_MS = 1000

export const isAnyHost = (host: string): boolean => /^(0\.0\.0\.0|[0:]*:[0:]*)$/.test(host)

export const isLoopback = ({ host }: Host): boolean =>
  /(^|\.)localhost\.?$/i.test(host) || /^[0:]*:0*1$/.test(host) || (isIPv4(plainHost(host)) && plainHost(host).startsWith('127.'))

/** Whether a host is an address that means something only in its own network, as one behind NAT does. A name is not. */
export function isPrivate({ host }: Host): boolean {
  const plain = plainHost(host)
  if (isIPv4(plain)) return /^(10|127|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./.test(plain)
  return isLoopback({ host }) || /^(f[cd][\da-f]{2}|fe[89ab][\da-f]):/i.test(host)
}

/** A socket that listens on `::` shows an IPv4 address as `::ffff:192.0.2.1`, which a host without IPv6 cannot dial. */
export const plainHost = (host: string): string => host.replace(/^::ffff:(?=\d+\.)/i, '')

/** Reads `host` or `host:port`. Port 0 stands for the port on which the node listens. @throws `ERR_CORE_ADDRESS` */
export function parseAdvertised(given: Address | string): Address {
  const withPort = (text: string): string => (isIPv6(text) ? `[${text}]:0` : /^(\[.+\]|[^:\s/]+)$/.test(text) ? `${text}:0` : text)
  const address = typeof given === 'string' ? parseAddress(withPort(given)) : given
  if (!isAnyHost(address.host)) return address
  throw new DwcpError('ERR_CORE_ADDRESS', `no other node can connect to ${address.host}: advertise an address or the name of this host`)
}

/** The IP addresses of a host; none if its name is not resolved in time. */
export async function resolveHost({ host }: Host): Promise<readonly Host[]> {
  if (isIP(host) !== 0) return [{ host }]
  const found = await unlessAborted(AbortSignal.timeout(LOOKUP_MS), lookup(host, { all: true })).catch(() => [])
  return found.map(({ address }) => ({ host: address }))
}

export const hasIPv6 = (): boolean => listInterfaces().some(({ address }) => isIPv6(address))

/** Whether another machine with these addresses can be reached only by IPv6. */
export const needsIPv6 = (hosts: readonly Host[]): boolean => hosts.length > 0 && hosts.every((one) => isIPv6(one.host) && !isLoopback(one))

/**
 * Chooses the host that a node announces if it listens on all addresses: the one in the network of a node that it contacts, or the only
 * one that it has of their family. Any other choice is a guess.
 */
export function chooseHost(
  contacts: readonly Host[],
  interfaces: readonly Interface[] = listInterfaces(),
  listensOnIPv6 = false,
): { readonly host: string; readonly isGuess: boolean } {
  // A link-local address means nothing without the interface of the one who dials it.
  const usable = interfaces.filter(
    ({ address, internal }) => !internal && (isIPv4(address) || (listensOnIPv6 && !/^fe[89ab]/i.test(address))),
  )
  const near = usable.find(({ address, cidr }) => {
    const network = new BlockList()
    const family = isIPv4(address) ? 'ipv4' : 'ipv6'
    network.addSubnet(address, Number(cidr?.split('/')[1] ?? (isIPv4(address) ? 32 : 128)), family)
    return contacts.some(({ host }) => isIP(host) === isIP(address) && network.check(host, family))
  })
  if (near !== undefined) return { host: near.address, isGuess: false }
  const alike = usable.filter(({ address }) => isIPv6(address) === needsIPv6(contacts))
  const isClear = alike.length === 1 || (contacts.length === 0 && usable.length === 1)
  return { host: (alike[0] ?? usable[0])?.address ?? '127.0.0.1', isGuess: !isClear }
}

/**
 * Says why other machines may not reach a node at the address that it announces. Undefined if nothing speaks against it.
 *
 * @param listening - The host that the node was told to listen on, and the one that this has turned out to be.
 * @param others - Gives the hosts of the nodes that it has met, or is to join. They may be many, and are seldom needed.
 */
export function doubtAbout(
  { address, isGuess }: Advertised,
  listening: { readonly named: string; readonly bound: string },
  others: () => readonly Host[],
): string | undefined {
  const { bound } = listening
  const ofName = doubtAboutName(listening)
  if (ofName !== undefined) return ofName
  const announces = `this node announces ${formatAddress(address)}`
  if (isLoopback(address) && !others().every(isLoopback))
    return `${announces}, a loopback address, which other machines cannot reach: set "listen" or "advertise" to an address of this host`
  if (isIPv6(address.host) && isIPv4(bound) && !isLoopback(address))
    return `${announces}, but listens on ${bound}, which takes no IPv6: listen on :: unless a proxy forwards to it`
  if (address.host.includes('%')) return `${announces}, whose interface has another name on other machines: set "advertise"`
  return isGuess && others().length > 0 ? `${announces}, which is a guess: set "advertise" if others cannot reach it there` : undefined
}

/** Debian gives a host's own name a loopback address. A relay hides that mistake, and does not mend it. */
export function doubtAboutName({ named, bound }: { readonly named: string; readonly bound: string }): string | undefined {
  if (isLoopback({ host: bound }) && !isLoopback({ host: named }) && !/localhost|loopback/i.test(named))
    return `${named} is the loopback address ${bound} on this host, so no other machine can reach this node: listen on 0.0.0.0 or ::, and set "advertise" to ${named}`
  return undefined
}

/** Says why a node that cannot be dialled has no home, and what to do about it. */
export function whyNoHome(address: Address, hasTls: boolean): string {
  const hidden = `other nodes cannot dial this one at ${formatAddress(address)}`
  const otherwise = 'or set "advertise" to an address at which they can'
  return hasTls
    ? `${hidden}, and it reaches no relay: let a node that all can dial be one, ${otherwise}`
    : `${hidden}, and a relay needs TLS: give each node an identity, ${otherwise}`
}

/** The addresses that this host has now. */
export function listInterfaces(): readonly NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  } catch {
    // A sandbox may forbid the call, as systemd does with RestrictAddressFamilies.
    return []
  }
}
