import { isIP } from 'node:net'
import { checkArray, checkString } from '@dwcp/base'

const PATTERN = /^(?:(https?):\/\/)?(\*\.)?(\[[\da-f:.]+\]|[^\s/:@?#*\\,[\]]+)(?::(\d{1,5}))?\/?$/i

/** Makes the test of whether `fetch` may reach a URL. @throws TypeError, RangeError */
export function allowedHosts(patterns: readonly string[]): (url: URL) => boolean {
  checkArray('allowFetch', patterns)
  const tests = patterns.map(testOf)
  return (url) => (url.protocol === 'http:' || url.protocol === 'https:') && tests.some((isAllowed) => isAllowed(url))
}

/** Writes the same patterns as a machine's `allow` does, which knows only hosts and TCP ports. */
export const hostsAndPorts = (patterns: readonly string[]): readonly string[] =>
  patterns.map(parse).map(({ below, hostname, port }) => `${below}${hostname}:${port ?? '*'}`)

/** The addresses that patterns name literally, if `isAllowed` takes them in the place of a URL's host. `localhost` names loopback. */
export function namedAddresses(patterns: readonly string[], url: URL, isAllowed: (url: URL) => boolean): readonly string[] {
  const hosts = [url.hostname, ...patterns.map((pattern) => parse(pattern).hostname)]
  const addresses = hosts
    .filter((hostname) => isAllowed(Object.assign(new URL(url), { hostname })))
    .flatMap((hostname) => (/(^|\.)localhost$/.test(hostname) ? ['127.0.0.1', '::1'] : hostname.replace(/^\[|\]$/g, '')))
  return [...new Set(addresses.filter((address) => isIP(address) !== 0))].sort()
}

function testOf(pattern: string): (url: URL) => boolean {
  const { below, hostname, port, protocol } = parse(pattern)
  return (url) =>
    (below ? url.hostname.endsWith(`.${hostname}`) : url.hostname === hostname) &&
    (protocol === undefined || url.protocol === protocol) &&
    (port === undefined || (url.port === '' ? usualPort(url.protocol) : Number(url.port)) === port)
}

function parse(pattern: string): { below: string; hostname: string; protocol: string | undefined; port: number | undefined } {
  checkString('each of allowFetch', pattern)
  const [, scheme, below = '', name = '', digits] = PATTERN.exec(pattern) ?? []
  if (!URL.canParse(`http://${name}:${digits ?? ''}`) || name === '')
    throw new RangeError(`"${pattern}" is no host to allow: write example.com, example.com:8443, *.example.com or https://example.com`)
  // URL writes each name and address in one way, in the pattern as in what is fetched.
  const { hostname } = new URL(`http://${name}`)
  const protocol = scheme && `${scheme.toLowerCase()}:`
  const usual = protocol === undefined ? undefined : usualPort(protocol)
  return { below, hostname, protocol, port: digits === undefined ? usual : Number(digits) }
}

const usualPort = (protocol: string): number => (protocol === 'https:' ? 443 : 80)
