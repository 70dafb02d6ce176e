import { checkArray, checkString } from '@dwcp/base'

const PATTERN = /^(?:(https?):\/\/)?(\*\.)?(\[[\da-f:.]+\]|[^\s/:@?#*\\,[\]]+)(?::(\d{1,5}))?\/?$/i

/** Makes the test of whether `fetch` may reach a URL. @throws TypeError, RangeError */
export function allowedHosts(patterns: readonly string[]): (url: URL) => boolean {
  checkArray('allowFetch', patterns)
  const tests = patterns.map(testOf)
  return (url) => (url.protocol === 'http:' || url.protocol === 'https:') && tests.some((isAllowed) => isAllowed(url))
}

function testOf(pattern: string): (url: URL) => boolean {
  checkString('each of allowFetch', pattern)
  const [, scheme, below, name = '', digits] = PATTERN.exec(pattern) ?? []
  if (!URL.canParse(`http://${name}:${digits ?? ''}`) || name === '')
    throw new RangeError(`"${pattern}" is no host to allow: write example.com, example.com:8443, *.example.com or https://example.com`)
  // URL writes each name and address in one way, in the pattern as in what is fetched.
  const { hostname } = new URL(`http://${name}`)
  const protocol = scheme && `${scheme.toLowerCase()}:`
  const port = digits === undefined ? protocol && usualPort(protocol) : Number(digits)
  return (url) =>
    (below ? url.hostname.endsWith(`.${hostname}`) : url.hostname === hostname) &&
    (protocol === undefined || url.protocol === protocol) &&
    (port === undefined || (url.port === '' ? usualPort(url.protocol) : Number(url.port)) === port)
}

const usualPort = (protocol: string): number => (protocol === 'https:' ? 443 : 80)
