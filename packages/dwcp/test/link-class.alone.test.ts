import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { loadWorkload } from '../src/entries/samples.ts'
import { startNode } from '../src/index.ts'

test('the links of a node are named by what was measured: loopback is a datacenter', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-core-'))
  onTestFinished(() => rm(root, { recursive: true }))
  // A link through shared memory is a datacenter link without a measurement.
  const options = { plaintext: true, carriers: [] }
  await using b = await startNode({ ...options, id: 'b', dataDirectory: join(root, 'b') })
  await using a = await startNode({ ...options, id: 'a', dataDirectory: join(root, 'a'), peers: { b: b.address } })
  await a.run(await loadWorkload('kv'), { id: 'w' })
  const isNamed = (): boolean => a.links().some((link) => link.peer === 'b' && link.mode === 'datacenter' && link.streams === 4)
  // A machine that is busy for a moment makes a path look slower: more traffic shows what it is.
  for (; !isNamed(); await sleep(50)) {
    await a.migrate('w', 'b')
    await b.migrate('w', 'a')
  }
  const link = a.links().find((each) => each.peer === 'b')
  expect(link).toMatchObject({ up: true, forced: false, security: 'plaintext' })
  expect(link?.bytesPerSecond).toBeGreaterThan(0.9e9 / 8)
  expect(link?.rttMs).toBeLessThan(10)
})
