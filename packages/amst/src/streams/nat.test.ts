import { expect, test } from 'vitest'
import { crossesNat } from './nat.js'

test.each([
  ['192.168.1.10', '198.51.100.1', true],
  ['::ffff:10.0.0.5', '::ffff:198.51.100.1', true],
  ['172.31.0.2', '172.32.0.1', true],
  ['100.127.0.2', '100.128.0.1', true],
  ['192.168.1.10', '10.0.0.5', false],
  ['192.168.1.10', '127.0.0.1', false],
  ['127.0.0.1', '127.0.0.1', false],
  ['198.51.100.2', '198.51.100.1', false],
  ['2001:db8::2', '2001:db8::1', false],
])('a connection from %s to %s crosses a NAT: %s', (localAddress, remoteAddress, expected) => {
  expect(crossesNat({ localAddress, remoteAddress })).toBe(expected)
})
