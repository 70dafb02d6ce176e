import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Logger, silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload } from '../src/entries/samples.ts'
import { connectClient, formatAddress, startNode } from '../src/index.ts'

test('clients are not listed as links, and nodes that close in order warn of nothing', async () => {
  const home = await mkdtemp(join(tmpdir(), 'dwcp-close-'))
  onTestFinished(() => rm(home, { recursive: true, force: true }))
  const warnings: string[] = []
  const warn = (_details: unknown, message?: string): void => void warnings.push(message ?? '')
  const logger: Logger = { ...silentLogger, warn, error: warn }
  const b = await startNode({ id: 'b', dataDirectory: join(home, 'b'), plaintext: true, logger })
  const a = await startNode({ id: 'a', dataDirectory: join(home, 'a'), plaintext: true, logger, peers: { b: b.address } })
  await a.run(await loadWorkload('kv'), { id: 'store' })
  const client = await connectClient({ nodes: [formatAddress(a.address)], plaintext: true })
  await client.request('store', kv.put('key', new Uint8Array(1)))
  await a.workload('store')?.migrate('b')
  expect(a.links().map(({ peer }) => peer)).toEqual(['b'])
  await client[Symbol.asyncDispose]()
  await a[Symbol.asyncDispose]()
  await b[Symbol.asyncDispose]()
  expect(warnings).toEqual([])
})
