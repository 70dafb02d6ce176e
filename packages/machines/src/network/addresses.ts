// The addresses that a guest sees, and the entries of "ports" and "allow". An IPv4 address is a number here.
import { isIPv4, isIPv6 } from 'node:net'
import { FORBIDDEN_IPV4 } from '@dwcp/base'

/** A port of a node that leads to a port of a guest. */
export interface PublishedPort {
  readonly host: string
  /** 0 lets the system choose. */
  readonly port: number
  readonly guestPort: number
}

/** An entry of "allow". It has a `name`, which may be `*` or begin with `*.`, or a `range`. Without a `port`, it allows all. */
export interface AllowedHost {
  readonly name?: string
  readonly range?: Range
  readonly port?: number
}

interface Range {
  readonly first: number
  readonly count: number
}

export const PORT_FORMS = 'a TCP port such as "6379", "16379:6379" or "0.0.0.0:16379:6379"'
export const ALLOW_FORMS = 'a host and a TCP port, such as "example.com:443", "*.example.com:443", "10.1.0.0/16:5432" or "*:*"'

export const addressOf = (text: string): number => text.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
export const addressText = (address: number): string => [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join('.')
export const isIn = ({ count, first }: Range, address: number): boolean => address >= first && address < first + count

/** All guests have the same addresses, which are those of QEMU's user network. */
export const GUEST: number = addressOf('10.0.2.15')
export const GATEWAY: number = addressOf('10.0.2.2')
export const NAME_SERVER: number = addressOf('10.0.2.3')
/** The domain of the machines' names, which guests append to a name without a dot. */
export const DOMAIN = 'internal'
/** The socket in a machine's directory on which its QEMU waits for the node. */
export const CABLE_SOCKET = 'net.sock'
export const GUEST_MAC = '52:54:00:12:34:56'
/** Frames travel in the nodes' own streams, so they can be large. That saves the guest's processor. */
export const MTU_BYTES = 9000
/** The ranges in which other machines, the doors of clients, and allowed names appear to a guest. */
export const MACHINES: Range = rangeOf('100.64.0.0', 11)
export const DOORS: Range = rangeOf('100.96.0.0', 11)
export const NAMES: Range = rangeOf('198.18.0.0', 15)
const FORBIDDEN: readonly Range[] = FORBIDDEN_IPV4.map(([first, bits]) => rangeOf(first, bits))
const PORT = /^(?:(?:(?:\[([^\]]+)\]|([^:]+)):)?(\d{1,5}):)?(\d{1,5})(?:\/tcp)?$/i
const ALLOWED = /^(?:([\d.]+)(?:\/(\d\d?))?|(\*|(?:\*\.)?[\w-]+(?:\.[\w-]+)*)):(\*|\d{1,5})$/
const MAX_PORT = 65535

export const isForbidden = (address: number): boolean => FORBIDDEN.some((range) => isIn(range, address))

/** The address of a name within a range. It follows from the name alone (FNV-1a), so no table has to move with a machine. */
export function addressIn({ count, first }: Range, name: string): number {
  return first + ((Buffer.from(name).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0) % count)
}

/** A name without the {@link DOMAIN}. */
export const withoutDomain = (name: string): string => (name.endsWith(`.${DOMAIN}`) ? name.slice(0, -DOMAIN.length - 1) : name)

/** The host name of a guest, by the name of its workload. */
export const hostnameOf = (id: string): string => id.replaceAll(/[^A-Za-z0-9-]/g, '-').slice(0, 63)

/** Reads an entry of "ports". It is undefined for any other text. */
export function parsePort(text: string): PublishedPort | undefined {
  const [, six, four = '127.0.0.1', outer, inner] = PORT.exec(text) ?? []
  const host = six ?? (four.toLowerCase() === 'localhost' ? '127.0.0.1' : four)
  const port = Number(outer ?? inner)
  const guestPort = Number(inner)
  const isRight = (six === undefined ? isIPv4(host) : isIPv6(host)) && port <= MAX_PORT && guestPort > 0 && guestPort <= MAX_PORT
  return isRight ? { host, port, guestPort } : undefined
}

/** Reads an entry of "allow". It is undefined for any other text. */
export function parseAllowed(text: string): AllowedHost | undefined {
  const [, first = '', bits = '32', name, digits] = ALLOWED.exec(text) ?? []
  if (digits !== '*' && !(Number(digits) > 0 && Number(digits) <= MAX_PORT)) return undefined
  const port = digits === '*' ? {} : { port: Number(digits) }
  if (name !== undefined) return { name: name.toLowerCase(), ...port }
  return isIPv4(first) && Number(bits) <= 32 ? { range: rangeOf(first, Number(bits)), ...port } : undefined
}

/** Whether an entry of "allow" names nothing but what no guest may reach. */
export function allowsNothing({ name, range }: AllowedHost): boolean {
  if (range === undefined) return name === 'localhost'
  return FORBIDDEN.some((each) => isIn(each, range.first) && isIn(each, range.first + range.count - 1))
}

function rangeOf(text: string, bits: number): Range {
  const count = 2 ** (32 - bits)
  return { first: Math.floor(addressOf(text) / count) * count, count }
}
