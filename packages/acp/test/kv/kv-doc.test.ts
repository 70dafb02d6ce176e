import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const doc = await readFile(fileURLToPath(new URL('../../../../docs/operating/control-options.md', import.meta.url)), 'utf8')

test('the page has a row for each error code', async () => {
  const source = await readFile(fileURLToPath(new URL('../../src/kv/kv-error.ts', import.meta.url)), 'utf8')
  const codes = new Set([...source.matchAll(/'(ERR_KV_\w+)'/g)].map(([, code]) => code))
  expect([...doc.matchAll(/^\| `(ERR_KV_\w+)` \|/gm)].map(([, code]) => code)).toEqual([...codes])
})
