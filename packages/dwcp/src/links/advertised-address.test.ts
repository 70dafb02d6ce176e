import { expect, test } from 'vitest'
import { chooseHost, doubtAbout, isAnyHost, isLoopback, parseAdvertised, plainHost } from './advertised-address.ts'

const hosts = (...all: string[]): { host: string }[] => all.map((host) => ({ host }))
const interfacesOf = (...cidrs: string[]): Parameters<typeof chooseHost>[1] =>
  cidrs.map((cidr) => ({ address: cidr.split('/')[0] ?? '', cidr, internal: false }))

test('each way to write a host is understood', () => {
  const loopbacks = hosts('127.0.1.1', '::1', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1', 'LocalHost', 'a.localhost')
  expect([...loopbacks, ...hosts('127.example', '2001:db8::1', '::', 'mylocalhost')].filter(isLoopback)).toEqual(loopbacks)
  expect(['0.0.0.0', '::', '::0', '::1', '0'].filter(isAnyHost)).toEqual(['0.0.0.0', '::', '::0'])
  expect(plainHost('::ffff:192.0.2.1')).toBe('192.0.2.1')
  for (const given of ['2001:db8::1', '[2001:db8::1]']) expect(parseAdvertised(given)).toEqual({ host: '2001:db8::1', port: 0 })
})

test('a node that listens on all addresses announces one of the family by which it joins', () => {
  const interfaces = interfacesOf('172.17.0.1/16', 'fe80::2/64', '2001:db8::2/64')
  for (const contact of ['2001:db8::1', '2001:db8:1::1'])
    expect(chooseHost(hosts(contact), interfaces, true)).toEqual({ host: '2001:db8::2', isGuess: false })
  expect(chooseHost(hosts('192.0.2.1'), interfaces, true)).toEqual({ host: '172.17.0.1', isGuess: false })
  expect(chooseHost(hosts('2001:db8::1'), interfaces, false)).toEqual({ host: '172.17.0.1', isGuess: true })
  expect(chooseHost([], interfacesOf('2001:db8::2/64'), true)).toEqual({ host: '2001:db8::2', isGuess: false })
})

test.each([
  ['west.example', '127.0.1.1', '127.0.1.1', [], 'west.example is the loopback address 127.0.1.1'],
  ['west.example', '::1', '::1', [], 'west.example is the loopback address ::1'],
  ['127.0.0.1', '127.0.0.1', '127.0.0.1', ['192.0.2.1'], 'a loopback address'],
  ['::', '::', '::1', ['2001:db8::1'], 'announces [::1]:7400, a loopback address'],
  ['0.0.0.0', '0.0.0.0', '2001:db8::2', [], 'takes no IPv6'],
  ['fe80::2%eth0', 'fe80::2%eth0', 'fe80::2%eth0', [], 'another name on other machines'],
  ['localhost', '127.0.0.1', '127.0.0.1', ['::1'], undefined],
  ['0.0.0.0', '0.0.0.0', 'west.example', ['192.0.2.1'], undefined],
  ['127.0.0.1', '127.0.0.1', 'proxy.example', ['192.0.2.1'], undefined],
])('a node that listens on %s, which is %s, and announces %s to %j', (named, bound, host, others, said) => {
  const doubt = doubtAbout({ address: { host, port: 7400 }, isGuess: false }, { named, bound }, () => hosts(...others))
  expect(doubt).toEqual(said && expect.stringContaining(said))
})
