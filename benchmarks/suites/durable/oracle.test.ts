import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectClient, formatAddress, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { expect, onTestFinished, test } from 'vitest'
import { checkEpochs, ownCounter, sharedCounter } from './oracle.js'

test('the oracle notices a lost request, a repeated one, and two copies that both answer', async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'dwcp-oracle-'))
  onTestFinished(() => rm(dataDirectory, { recursive: true }))
  await using node = await startNode({ id: 'a', dataDirectory, plaintext: true })
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  for (const id of ['one', 'other']) await node.run(await loadWorkload('kv'), { id })
  const inTurn = (...copies: string[]) => ({ request: (_: string, payload: Uint8Array) => client.request(copies.shift() ?? '', payload) })

  const forgetful = ownCounter(inTurn('one', 'one', 'other'), '', 'key')
  await forgetful()
  await forgetful()
  await expect(forgetful()).rejects.toThrow('lost')
  const twice = { request: (id: string, payload: Uint8Array) => client.request(id, payload).then(() => client.request(id, payload)) }
  await expect(ownCounter(twice, 'other', 'key')()).rejects.toThrow('repeated')
  await expect(Promise.all(sharedCounter([inTurn('one'), inTurn('other')], '').map((probe) => probe()))).rejects.toThrow('given twice')
  expect(() => checkEpochs('w@1 a\nw@2 b\nw@2 b\nw@2 a\n')).toThrow('w@2 ran on b and on a')
})
