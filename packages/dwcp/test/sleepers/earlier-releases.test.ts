// DWCP_FOURTH_RELEASE names a build of 3.1.0, whose shards have other rules at their limit.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'

const RELEASED = join(process.env['DWCP_FOURTH_RELEASE'] ?? 'none', 'packages/dwcp/dist/index.js')
const LONG = { timeout: 300_000 }

test.skipIf(!existsSync(RELEASED))('a shard that 3.1.0 has filled has every file', LONG, async () => {
  const { filesOf, fill, module, wasm } = await import('./full-shard.ts')
  const stage = openStage()
  const older = await stage.node('a', { wasm }, await import(pathToFileURL(RELEASED).href))
  await older.run(module, { id: 'files', durable: true })
  const model = await fill((name, lengthBytes) => filesOf(older, name).put(lengthBytes))
  await older.close()
  const upgraded = await stage.node('a', { wasm })
  for (const [name, sizes] of model) expect(await filesOf(upgraded, name).sizes()).toEqual(sizes)
  expect(await filesOf(upgraded, 'user-0').text()).toHaveLength(900_000)
})
