import { expect, test } from 'vitest'
import { allowedHosts } from './allowed-hosts.js'

test.each([
  [
    'Example.com',
    ['https://example.com/a', 'http://EXAMPLE.com:81'],
    ['https://a.example.com', 'https://example.com.test', 'ftp://example.com'],
  ],
  ['example.com:443', ['https://example.com'], ['http://example.com', 'https://example.com:444', 'https://example.com@other.test']],
  ['*.example.com', ['https://a.b.example.com'], ['https://example.com', 'https://anexample.com']],
  ['https://example.com/', ['https://example.com:443/a'], ['http://example.com:443', 'https://example.com:8443']],
  ['bücher.example', ['https://xn--bcher-kva.example'], ['https://bucher.example']],
  ['[::1]:80', ['http://[0::1]/'], ['http://localhost']],
])('%s allows what it names, and nothing else', (pattern, allowed, refused) => {
  const isAllowed = allowedHosts([pattern])
  expect([...allowed, ...refused].filter((url) => isAllowed(new URL(url)))).toEqual(allowed)
})

test.each(['', '*', 'example.com/api', 'a.test,b.test', 'example.com:99999', 'me@example.com', 'ftp://example.com'])(
  '"%s" is refused',
  (pattern) => {
    expect(() => allowedHosts([pattern])).toThrow('is no host to allow')
  },
)
