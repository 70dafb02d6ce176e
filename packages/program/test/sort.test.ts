import { expect, test } from 'vitest'
import { buildClass, buildText, Host } from './host.ts'
import { compare } from './web/compare.ts'
import { sorting } from './web/sort-subject.ts'

test('sort and toSorted give the order of Node, whatever the comparator', { timeout: 600_000 }, async () => {
  expect(await compare(new Host(await buildClass('sorting')), 'sorting', sorting, 150)).toBe(0)
})

test('a long list with a consistent comparator takes few steps', async () => {
  const source = `export default class { go() { return Array.from({ length: 25_000 }, (_, at) => (at * 7919) % 25_000).sort((a, b) => b - a)[1] } }`
  expect(new Host(await buildText(source)).call('go')).toBe(24_998)
})
