// A class that 3.0.0 built is upgraded to one that is built today. `npm run test:released` runs this.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { buildText, Host } from './host.ts'
import { STORING } from './web/stored.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''

test.skipIf(RELEASED === '')('URLs, queries and headers in the heap of a released program are carried', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp released '))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'main.ts'), STORING)
  const { buildProgram } = await import(pathToFileURL(join(RELEASED, 'packages/program/dist/index.js')).href)
  const former = new Host(await buildProgram(join(folder, 'main.ts')))
  former.call('fill')
  expect(former.upgrade(await buildText(STORING)).call('read')).toEqual(['https://a/b?c=1#d', '1', ['1', 'ä b'], ['a=1', 'b=2'], 'b', true])
})
