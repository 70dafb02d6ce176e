import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadWorkload } from '@dwcp/wasm'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type DwcpNode, startNode } from '../src/index.ts'

let root: string
let module: Uint8Array
const open: DwcpNode[] = []
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'dwcp-names-'))
  module = await loadWorkload('kv')
})
afterEach(async () => {
  for (const node of open.splice(0)) await node.close()
  await rm(root, { recursive: true })
})

async function start(id: string): Promise<DwcpNode> {
  const node = await startNode({ id, dataDirectory: join(root, id), plaintext: true })
  open.push(node)
  return node
}
const isTaken = (why: RegExp): object => expect.objectContaining({ code: 'ERR_OWNERSHIP_EPOCH', message: expect.stringMatching(why) })

test('a name is free again once the workload has ended, however far it went', async () => {
  const a = await start('a')
  const b = await start('b')
  const c = await start('c')
  await a.run(module, { id: 'w' })
  await a.migrate('w', b.address)
  await expect(a.run(module, { id: 'w' })).rejects.toEqual(isTaken(/it is on b; end it there/))
  await b.migrate('w', c.address)
  await expect(a.run(module, { id: 'w' })).rejects.toEqual(isTaken(/it is on c; end it there/))
  await c.end('w')
  expect(await a.run(module, { id: 'w' })).toMatchObject({ state: 'running' })
})

test('a name is free although the node on which its workload has ended is down', async () => {
  const a = await start('a')
  const b = await start('b')
  await a.run(module, { id: 'w' })
  await a.migrate('w', b.address)
  await b.close()
  await expect.poll(() => a.workloads()).toMatchObject([{ state: 'ended', cause: 'node-closed' }])
  expect(await a.run(module, { id: 'w' })).toMatchObject({ state: 'running', epoch: 3 })
})

test('a node that cannot be asked keeps the name, and the error says which; it is free when that one is back', async () => {
  const a = await start('a')
  const b = await start('b')
  await a.run(module, { id: 'w', durable: true })
  await a.migrate('w', b.address)
  await b.close()
  await expect(a.run(module, { id: 'w' })).rejects.toEqual(isTaken(/it moved to b, which does not say .*; start b, or choose another name/))
  await (await start('b')).end('w')
  expect(await a.run(module, { id: 'w' })).toMatchObject({ state: 'running' })
})
