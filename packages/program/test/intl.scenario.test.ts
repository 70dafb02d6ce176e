import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { buildClass, Host } from './host.ts'
import { compare } from './web/compare.ts'
import { subjects } from './web/intl-subjects.ts'
import { subjects as libraries } from './web/library-subjects.ts'

const warnings: string[] = []
const host = new Host(await buildClass('intl', { onWarning: (text) => void warnings.push(text) }))
const { madeWith } = JSON.parse(String(gunzipSync(readFileSync(new URL('../guest/intl/tables.json.gz', import.meta.url)))))

// Each version of Node and of ICU writes some dates in another way.
describe.skipIf(madeWith.icu !== process.versions['icu'] || !process.versions.node.startsWith(`${madeWith.node}.`))('as in Node', () => {
  test.each([
    ['dates', 300, 0.5],
    ['numbers', 300, 0.25],
    ['collation', 600, 0.2],
    ['casing', 200, 0.15],
    ['decoders', 200, 0],
  ])('random calls for %s come out so, or are refused', async (name, seeds, mostRefused) => {
    expect(await compare(host, name, subjects[name] as never, seeds)).toBeLessThanOrEqual(mostRefused)
  })

  test('luxon counts and writes in time zones', async () => {
    expect(await compare(host, 'luxon', libraries['luxon'] as never, 30)).toBe(0)
  })
})

test.each(['cron-parser', 'croner'])('%s finds the times that it finds in Node, also when clocks change', async (name) => {
  expect(await compare(host, name, libraries[name] as never, 15)).toBe(0)
  expect(host.call('trace', name, 0)).toEqual([[expect.any(String), expect.stringMatching(/\d{13}/)]])
})

test('these libraries build without a warning', () => {
  expect(warnings).toEqual([])
})
