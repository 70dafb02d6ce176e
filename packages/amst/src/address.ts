import { isIP } from 'node:net'
import { checkObject, checkString, readAddress } from '@dwcp/base'
import type { Address } from '@dwcp/interface'
import { checkPort } from './check-options.js'

/** Reads `host:port`. @throws RangeError for anything else, and for port 0, which nobody can connect to. */
export function parseAddress(address: Address | string): Address {
  if (typeof address !== 'string') {
    checkObject('address', address)
    checkString('address.host', address.host)
    checkPort('address.port', address.port, 1)
    return address
  }
  const read = readAddress(address)
  if (!read || read.port === 0) throw new RangeError(`"${address}" is no address: write host:port or [ipv6]:port`)
  return read
}

/** Whether the text is an IP address with a port. Host names are refused, so that a peer cannot make this node look names up. */
export function isLiteral(text: string): boolean {
  const read = readAddress(text)
  return read !== undefined && read.port > 0 && isIP(read.host) !== 0
}
