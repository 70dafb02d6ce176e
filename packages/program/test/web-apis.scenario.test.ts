import { expect, test } from 'vitest'
import { buildClass, buildText, Host } from './host.ts'
import { compare } from './web/compare.ts'
import { STORING } from './web/stored.ts'
import { subjects } from './web/subjects.ts'

const host = new Host(await buildClass('web'))

test.each(Object.entries(subjects))('random calls of %s come out as in Node', async (name, subject) => {
  expect(await compare(host, name, subject, 200)).toBe(0)
})

test('a URL takes a host with a port after one that it has refused', async () => {
  const source = `export default class { set(...hosts) { return hosts.reduce((url, host) => Object.assign(url, { host }), new URL('http://a/')).href } }`
  expect(new Host(await buildText(source)).call('set', '%', 'b:81')).toBe('http://b:81/')
})

test('an upgrade carries URLs and headers, and a query stays tied to its URL', async () => {
  const module = await buildText(STORING)
  const former = new Host(module)
  for (const method of ['fill', 'tie']) former.call(method)
  expect(former.upgrade(module).call('read')).toEqual(['https://a/b?c=1&e=2#d', '1', [], ['a=1', 'b=2'], 'b', true])
})
