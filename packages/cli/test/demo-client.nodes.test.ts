import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { connectClient, type DwcpNode, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { reservePort } from '@dwcp/sim'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { loadProgram } from '../src/commands/program-source.ts'
import { type ControlCaller, createCaller } from '../src/connection/call.ts'
import { runClientProcess } from '../src/demo/client-process.ts'
import { createDemoClient } from '../src/demo/demo-client.ts'
import type { Conversation, Proof } from '../src/demo/demo-options.ts'
import { createChainTester } from '../src/demo/testers.ts'
import { planWorkloads } from '../src/demo/workload-plan.ts'

let home: string
let node: DwcpNode
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-client-'))
  node = await startNode({ id: 'only', dataDirectory: home })
})
afterAll(async () => {
  await node.close()
  await rm(home, { recursive: true, force: true })
})

/** Runs the demo's client in this process, controlled as by the demo. */
function openClient(): { readonly caller: ControlCaller; readonly ended: Promise<void> } {
  const orders = new PassThrough()
  const answers = new PassThrough()
  const ended = runClientProcess({ input: orders, output: answers })
  return { caller: createCaller({ input: answers, output: orders }, 'the client'), ended }
}

test('talks to every workload, counts, and proves all of their state', async () => {
  const { caller, ended } = openClient()
  const nodes = [`${node.address.host}:${node.address.port}`]
  const plan = planWorkloads({ bytes: 4 * 2 ** 20, dirtyBytesPerSecond: 2 ** 20 })
  const filled: unknown[] = []
  for (const { id, order, ...each } of plan) {
    await node.run((await loadProgram('file' in each ? each.file : each.program)).module, { id, seed: 1 })
    await caller.call(
      'begin',
      { nodes, plaintext: false, order: { ...order, ledgerBytes: 64 * 1024 } },
      { onEvent: (event) => filled.push(event) },
    )
  }
  expect(filled).toContainEqual({ done: 64 * 1024, of: 64 * 1024 })

  const watching = new AbortController()
  let heard = 0
  const watched = caller.call(
    'watch',
    {},
    {
      signal: watching.signal,
      onEvent({ answered }) {
        heard = Number(answered)
        watching.abort()
      },
    },
  )
  for (const { id } of plan) {
    await caller.call('settle', { workload: id, answers: 20, maxMs: 10_000 })
    const talk = (await caller.call('turn', { workload: id })) as Conversation
    expect(talk).toMatchObject({ lost: 0, repeated: 0, wrong: 0 })
    expect(talk.answered).toBeGreaterThanOrEqual(20)
    const proof = (await caller.call('verify', { workload: id })) as Proof
    expect(proof.verified, proof.text).toBe(true)
  }
  await watched
  expect(heard).toBeGreaterThan(0)
  await expect(caller.call('turn', { workload: 'nobody' })).rejects.toMatchObject({ code: 'ERR_CLI_CONTROL' })
  await expect(caller.call('begin', { nodes: 7 })).rejects.toMatchObject({ code: 'ERR_CLI_CONTROL' })

  const whole = (await caller.call('end')) as Conversation
  expect(whole.answered).toBeGreaterThanOrEqual(60)
  expect(whole.latencyMs.p50).toBeGreaterThan(0)
  caller.close()
  await ended
})

test('the client gives up a request at once when the demo is gone', async () => {
  const input = new PassThrough()
  const output = new PassThrough()
  const args = { nodes: [`127.0.0.1:${await reservePort()}`], plaintext: false, order: planWorkloads({ workload: 'kv' })[0]?.order }
  input.end(`${JSON.stringify({ id: 1, op: 'begin', args })}\n`)
  const [answer] = await Promise.all([text(output), runClientProcess({ input, output })])
  expect(JSON.parse(answer)).toMatchObject({ id: 1, error: { code: 'ERR_CLI_INTERRUPTED' } })
})

test('a plan refuses amounts out of range and has what was asked for, the main workload first', () => {
  expect(planWorkloads({}).map(({ order }) => order.program)).toEqual(['simulation', 'hash-chain', 'kv', 'room'])
  expect(planWorkloads({ workload: 'kv' })).toMatchObject([{ program: 'kv', order: { ledgerBytes: 8 * 2 ** 20 } }])
  expect(planWorkloads({ dirtyBytesPerSecond: 0 })[0]?.order.memory).toMatchObject({ pages: 16_384, changingPages: 0, pagesPerSecond: 0 })
  expect(() => planWorkloads({ bytes: 4095 })).toThrow(RangeError)
})

test('a proof that takes its time is not overtaken by the requests that go on', { timeout: 60_000 }, async () => {
  await node.run(await loadWorkload('hash-chain'), { id: 'overtaken' })
  await using client = await connectClient({ nodes: [node.address] })
  const chain = createChainTester()
  const late = async (reply: Uint8Array) => demo.settle(5, 200).then(() => reply)
  const verify: typeof chain.verify = (ask, onProgress) => chain.verify((payload) => ask(payload).then(late), onProgress)
  const demo = createDemoClient(client, 'overtaken', { ...chain, verify }, new AbortController().signal)
  await demo.begin(() => undefined)
  const proof = await demo.verify(() => undefined)
  expect(await demo.end()).toMatchObject({ lost: 0, repeated: 0, wrong: 0 })
  expect(proof.verified, proof.text).toBe(true)
})
