import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { connectClient, type DwcpNode, formatAddress, type WorkloadClient } from '../../src/index.ts'
import { holding } from '../durable/holding-program.ts'
import { TestNodes } from '../fleet/nodes.ts'

vi.setConfig({ testTimeout: 90_000 })
const CLASS = holding({ source: 'a' })
const DURABLE = { id: 'w', durable: true } as const

async function clientOf(...nodes: readonly DwcpNode[]): Promise<WorkloadClient> {
  const client = await connectClient({ nodes: nodes.map(({ address }) => formatAddress(address)), plaintext: true, maxOpenRequests: 2 })
  onTestFinished(() => client.close())
  return client
}

const ask = async (client: Pick<WorkloadClient, 'request'>, what: string, options = {}): Promise<number | undefined> =>
  (await client.request('w', Buffer.from(what), { timeoutMs: 60_000, ...options })).payload[0]

test.each([false, true])(
  'held requests block no later ones, count once, and keep no move or end waiting (durable: %s)',
  async (durable) => {
    const nodes = new TestNodes()
    const a = await nodes.start('a')
    const b = await nodes.start('b', { join: [a.address] })
    await a.run(holding(), { id: 'w', durable })
    const client = await clientOf(a)
    const held = Array.from({ length: 6 }, () => ask(client, 'hold').catch((error: unknown) => error))
    expect(await ask(client, 'count')).toBe(7)
    await a.migrate('w', b.address)
    expect([await ask(client, 'release'), await held[0]]).toEqual([7, 7])
    await eventually(async () => expect((await b.drain()).moved).toHaveLength(1))
    expect([await ask(client, 'release'), await held[1]]).toEqual([7, 7])
    await a.end('w')
    expect(await Promise.all(held.slice(2))).toMatchObject(held.slice(2).map(() => ({ code: expect.stringMatching(/ENDED|STATE/) })))
  },
)

test('repetitions of a held request reach the workload once, and a closing node does not wait for it', async () => {
  const nodes = new TestNodes()
  const options = { listen: { port: await reservePort() } }
  const a = await nodes.start('a', options)
  await a.run(CLASS, DURABLE)
  const caller = { name: 'ann', sequence: 1 }
  const clients = [await clientOf(a), await clientOf(a)] as const
  await eventually(() => expect(ask(clients[0], 'hold', { caller, timeoutMs: 100 })).rejects.toThrow('has taken it and not answered yet'))
  const handed: unknown[] = []
  const note = (event: unknown): number => handed.push(event)
  subscribe('dwcp:request', note)
  onTestFinished(() => void unsubscribe('dwcp:request', note))
  const repeated = clients.flatMap((client) => [ask(client, 'hold', { caller }), ask(client, 'hold', { caller })])
  expect([await ask(clients[0], 'look'), await ask(clients[1], 'look'), handed.length]).toEqual([1, 1, 2])
  await a.close()
  await nodes.start('a', options)
  expect([await ask(clients[0], 'release'), ...(await Promise.all(repeated))]).toEqual([1, 1, 1, 1, 1])
})

test('a class is the same program whichever version has built it, and takes the requests of its node from no client', async () => {
  const a = await new TestNodes().start('a')
  await a.run(CLASS, DURABLE)
  expect(await a.run(holding({ source: 'a', builder: 'next' }), DURABLE)).toMatchObject({ isNew: false })
  for (const other of [holding({ source: 'b' }), holding()])
    await expect(a.run(other, DURABLE)).rejects.toMatchObject({ code: 'ERR_CORE_OTHER_PROGRAM' })
  for (const client of [a, await clientOf(a)]) await expect(ask(client, '!result')).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  await a.upgrade('w', holding())
  expect([await ask(a, '!result'), await a.run(holding(), DURABLE)]).toMatchObject([0, { isNew: false }])
})

test('a class that is not durable ends with its trap', async () => {
  const a = await new TestNodes().start('a')
  await a.run(CLASS, { id: 'w' })
  const results = await Promise.allSettled([ask(a, 'hold'), ask(a, 'boom')])
  expect(results).toMatchObject(results.map(() => ({ reason: { code: 'ERR_WORKLOAD_TRAPPED', message: expect.stringContaining('boom') } })))
  await eventually(() => expect(a.workloads()).toMatchObject([{ state: 'ended', reason: expect.stringMatching(/^failed: .*boom$/) }]))
})
