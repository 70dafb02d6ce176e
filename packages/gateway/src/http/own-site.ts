import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { gatewayError } from '../errors.js'

const LOOPBACK = /^(([\w-]+\.)*localhost|(::ffff:)?127(\.\d+){3}|::1)$/

export const isLoopback = (host: string): boolean => LOOPBACK.test(host)

function nameOf(authority: string): string {
  const parts = /^(?:\[(.*)\]|([^:]*))(?::\d*)?$/.exec(authority)
  return (parts?.[1] ?? parts?.[2] ?? '').toLowerCase()
}

/**
 * A loopback port is private, but each page in a browser on this machine can send to it. This refuses pages of other sites, also those
 * whose name was pointed at loopback. Any port passes, because a tunnel may change it.
 *
 * @throws `ERR_GATEWAY_FORBIDDEN`
 */
export function requireOwnSite({ headers, method }: Pick<IncomingMessage, 'headers' | 'method'>, hosts: readonly string[]): void {
  const { host = 'localhost', origin } = headers
  const name = nameOf(host)
  // What a proxy passes on is public.
  if (hosts.includes(name)) return
  if (!isLoopback(name) && isIP(name) === 0)
    throw gatewayError('ERR_GATEWAY_FORBIDDEN', `this port does not answer to the name "${host}": behind a proxy, give it with --http-host`)
  const isLink = method === 'GET' && headers['sec-fetch-dest'] === 'document'
  const from = origin === undefined ? undefined : nameOf(origin.replace(/^https?:\/\//, ''))
  if (from === undefined ? headers['sec-fetch-site'] === 'cross-site' && !isLink : from !== name && !isLoopback(from))
    throw gatewayError('ERR_GATEWAY_FORBIDDEN', 'this port takes no requests from pages of other sites')
}

/** Whether a request shows that a proxy has passed it on. nginx without options adds no header, and is known by its HTTP/1.0. */
export const isForwarded = ({ headers, httpVersion }: IncomingMessage): boolean =>
  httpVersion === '1.0' || Object.keys(headers).some((name) => /^(via|forwarded|x-forwarded-.*|x-real-ip)$/.test(name))
