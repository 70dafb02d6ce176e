import type { Socket } from 'node:net'

/** The private networks of RFC 1918, and the one that providers use behind their own NAT (RFC 6598). */
const PRIVATE = /^(10|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./

/**
 * The longest rest of a stream across a NAT, which may forget a flow after 30 s. It ends a little before the third of the keep-alive
 * intervals of 5 s, so that pings are 15 s apart.
 */
export const NAT_REST_MS = 14_000

/** A router that restarts or gets a new address drops its flows without a word, so a stream is given up after this many missed pings. */
export const NAT_MISSED_PINGS = 2

/** An IPv4 address as the host's interfaces list it. A socket that listens on `::` shows it as `::ffff:192.0.2.1`. */
export const plainHost = (host: string): string => host.replace(/^::ffff:(?=\d+\.)/i, '')

/** Whether a connection leads from a private address to a public one, which only a NAT makes possible. */
export function crossesNat({ localAddress = '', remoteAddress = '' }: Pick<Socket, 'localAddress' | 'remoteAddress'>): boolean {
  const remote = plainHost(remoteAddress)
  return PRIVATE.test(plainHost(localAddress)) && !PRIVATE.test(remote) && !remote.startsWith('127.')
}
