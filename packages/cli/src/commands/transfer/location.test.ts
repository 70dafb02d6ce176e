import { expect, onTestFinished, test } from 'vitest'
import { parseLocation } from './location.ts'

test.each([
  ['nas:backups', 'nas', 'backups'],
  ['me@nas:', 'me@nas', ''],
  ['me@nas:/srv/a:b', 'me@nas', '/srv/a:b'],
  ['me@nas:~/backups', 'me@nas', 'backups'],
  ['me@nas:~', 'me@nas', ''],
  ['me@nas:~//etc', 'me@nas', 'etc'],
  ['me@nas:~you/x', 'me@nas', '~you/x'],
  ['me@nas:a/~/b', 'me@nas', 'a/~/b'],
  ['me@corp@nas:x', 'me@corp@nas', 'x'],
  ['me@[::1]:v6', 'me@::1', 'v6'],
  ['[fe80::1%eth0]:/x', 'fe80::1%eth0', '/x'],
])('%s is a path over ssh', (text, host, path) => {
  expect(parseLocation(text)).toEqual({ kind: 'ssh', host, path })
})

test('dwcp:// is a server, with nothing in its path decoded', () => {
  expect(parseLocation('dwcp://[::1]:5/~/a%20b')).toEqual({ kind: 'served', address: { host: '::1', port: 5 }, path: '~/a%20b' })
  expect(parseLocation('dwcp://nas')).toEqual({ kind: 'served', address: { host: 'nas', port: 7410 }, path: '' })
})

test.each(['backups', '-oProxyCommand=x:y', '[-oProxyCommand=x]:y', '/a/b', 'http://x'])('%s is neither', (text) => {
  expect(() => parseLocation(text)).toThrow(expect.objectContaining({ code: 'ERR_CLI_USAGE' }))
})

test('a drive is no host on Windows, and a host of one letter stays one elsewhere', () => {
  const real = process.platform
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: real }))
  Object.defineProperty(process, 'platform', { value: 'linux' })
  expect(parseLocation('c:/x')).toEqual({ kind: 'ssh', host: 'c', path: '/x' })
  Object.defineProperty(process, 'platform', { value: 'win32' })
  for (const path of ['C:\\x', 'c:/x', 'D:x', '\\\\?\\C:\\x']) expect(() => parseLocation(path)).toThrow('is a path on this computer')
  expect(parseLocation('me@c:C:\\x')).toEqual({ kind: 'ssh', host: 'me@c', path: 'C:\\x' })
})
