import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { connect, disconnect } from '../src/client.js'
import { serveProgram } from '../src/index.js'
import type { Guest } from './chat.js'
import { WAIT } from './harness.js'

test('sockets stay open while their workload sleeps, and a message wakes it', { timeout: 90_000 }, async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'dwcp-gateway-'))
  onTestFinished(() => rm(dataDirectory, { recursive: true }))
  await using node = await startNode({ id: 'a', dataDirectory, plaintext: true, wasm: { sleepAfterMs: 50 } })
  await node.run(await buildProgram(join(import.meta.dirname, 'chat.ts')), { id: 'chat', durable: true })
  await using gateway = await serveProgram(node, 'chat', { sockets: { method: 'join' } })
  const enter = (name: string) => connect<Guest>(`${gateway.url}/sockets/a?name=${name}`, { WebSocket })
  const ann = await enter('ann')
  const bob = await enter('bob')
  const heard = bob.said[Symbol.asyncIterator]()
  for (const count of [1, 2]) {
    const next = heard.next()
    await vi.waitFor(() => expect(node.workloads()[0]?.durable?.isAsleep).toBe(true), WAIT)
    expect([await ann.say('hello'), (await next).value]).toEqual([count, 'ann:hello'])
  }
  for (const guest of [ann, bob]) disconnect(guest)
})
