import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { join } from 'node:path'
import { silentLogger } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'
import { openStage } from '../client/stage.ts'
import type Teller from './teller.ts'

const shared = await buildProgram(join(import.meta.dirname, 'teller.ts'))
const sleeping = await buildProgram(join(import.meta.dirname, 'sleeping-teller.ts'))
const WAIT = { timeout: 60_000 }
const toBank = (id: number, workMs?: number) => ({ id, workload: 'bank', object: '', ...(workMs !== undefined && { workMs }) })
const outcomesOn = (node: DwcpNode) => async () => (await node.program<Teller>('shop').look()).outcomes
const takenOn = (node: DwcpNode) => async () => (await node.program<Teller>('bank').look()).taken

function listening() {
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (_: unknown, text: string) => void warnings.push(text), child: () => logger }
  return { logger, waits: () => warnings.filter((text) => text.startsWith('its calls to bank wait')) }
}

test('without a group, a new call waits for a durable workload whose node was down when its own started', async () => {
  const stage = openStage()
  const b = await stage.node('b')
  const first = await stage.node('a', { join: [b.address] })
  await Promise.all([first.run(shared, { id: 'shop', durable: true }), b.run(shared, { id: 'bank', durable: true })])
  await expect.poll(() => first.fleet.workloads().length, WAIT).toBe(2)
  await first.close()
  await b.close()
  const { logger, waits } = listening()
  const a = await stage.node('a', { logger })
  await a.program<Teller>('shop').send({ id: 0, workload: 'nobody', object: '' })
  await expect.poll(outcomesOn(a), WAIT).toEqual([[0, 'ERR_CORE_UNKNOWN_WORKLOAD']])
  await a.program<Teller>('shop').send(toBank(1, 1))
  await expect.poll(waits, WAIT).toEqual(['its calls to bank wait: the node of that workload is down'])
  await stage.node('b', { join: [a.address] })
  await expect.poll(outcomesOn(a), WAIT).toContainEqual([1, 'done 1'])
})

test('a call that a stopped program may have begun waits for its start, also after a restart, and a new one is refused', async () => {
  const stage = openStage()
  const first = listening()
  let node = await stage.node('a', { logger: first.logger })
  for (const id of ['shop', 'bank']) await node.run(shared, { id, durable: true })
  await node.program<Teller>('shop').send(toBank(1))
  await expect.poll(takenOn(node), WAIT).toEqual([1])
  await node.operations.call('stop', { workload: 'bank' })
  await expect.poll(first.waits, WAIT).toEqual([expect.stringContaining('bank is stopped')])
  await node.program<Teller>('shop').send(toBank(2))
  await expect.poll(outcomesOn(node), WAIT).toEqual([[2, 'ERR_CORE_STOPPED']])
  await node.close()
  const second = listening()
  node = await stage.node('a', { logger: second.logger })
  await expect.poll(second.waits, WAIT).toHaveLength(1)
  await node.operations.call('start', { workload: 'bank' })
  await node.program<Teller>('bank').open()
  await expect.poll(outcomesOn(node), WAIT).toContainEqual([1, 'done 1'])
  expect(await takenOn(node)()).toEqual([1])
})

test.for(['a shared heap', 'objects that sleep'])('a call from %s waits for room in its callee, and counts once', async (kind) => {
  const stage = openStage()
  const b = await stage.node('b', { wasm: { maxClients: 8 } })
  let a = await stage.node('a', { join: [b.address] })
  await Promise.all([a.run(kind === 'a shared heap' ? shared : sleeping, { id: 'shop', durable: true }), b.run(shared, { id: 'bank' })])
  const bank = b.program<Teller>('bank')
  const waiting = Promise.allSettled(Array.from({ length: 40 }, () => bank.take(0)))
  await expect(bank.take(0)).rejects.toMatchObject({ details: { isFull: true } })
  let sends = 0
  const count = (event: unknown) => void (sends += Number(Object(event).caller.nodeId === 'a' && Object(event).workload === 'bank'))
  subscribe('dwcp:request', count)
  onTestFinished(() => void unsubscribe('dwcp:request', count))
  await a.program<Teller>('shop').send(toBank(1, 1))
  await expect.poll(() => sends, WAIT).toBeGreaterThan(1)
  await a.close()
  a = await stage.node('a', { join: [b.address] })
  await bank.open()
  await waiting
  await expect.poll(outcomesOn(a), WAIT).toEqual([[1, 'done 1']])
  expect((await takenOn(b)()).filter((id) => id === 1)).toEqual([1])
})

test('errors say where a callee threw, why a feed has begun anew, and whether a call may have been carried out', async () => {
  const stage = openStage()
  const node = await stage.node('a', { listen: { port: await reservePort() } })
  for (const id of ['shop', 'agent', 'bank']) await node.run(shared, { id })
  const shop = node.program<Teller>('shop')
  const stack = await shop.relay(['agent', 'bank']).catch((error: Error) => error.stack)
  expect(stack).toMatch(
    /^RangeError: refused 3\n {4}at take \(teller\.ts:27:\d+\) \[bank]\n {4}at relay \(.*\) \[agent]\n {4}at relay \(.*\)$/,
  )

  const ann = node.program<Teller>('shop', 'ann')
  await ann.take(1, 1)
  await ann.leave()
  const read = ann.took.entries({ from: 1 })[Symbol.asyncIterator]().next()
  await expect(read).rejects.toMatchObject({ code: 'ERR_PROGRAM_FEED_GAP', message: expect.stringContaining('its object was deleted') })

  const gone = await stage.node('b', { join: [node.address] })
  await gone.run(shared, { id: 'lost' })
  const lost = (await stage.client([gone], { resendMs: 10 })).program<Teller>('lost')
  const open = lost.take(1).catch((error: unknown) => error)
  await lost.look()
  await gone.migrate('lost', node.address)
  await node.close()
  await stage.node('a', { listen: { port: node.address.port } })
  expect(await open).toMatchObject({ code: 'ERR_CORE_WORKLOAD_ENDED', details: { isOutcomeUnknown: true } })
  expect(await lost.look().catch(({ details }) => details)).toEqual({ workload: 'lost', reason: expect.any(String) })
})
