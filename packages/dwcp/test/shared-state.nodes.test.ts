import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { checkLinearizable, History, type KeyValueInput, type KeyValueOutput, keyValueModel, reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type DwcpNode, type NodeOptions, startNode } from '../src/index.ts'
import { createCluster } from './cluster.ts'
import { acquainted } from './fleet/nodes.ts'

const STRONG = { consistency: 'strong' } as const
vi.setConfig({ testTimeout: 300_000 })

function newHome() {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-shared-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const start = async (id: string, options: Partial<NodeOptions> = {}) => {
    const node = await startNode({
      id,
      dataDirectory: join(home, id),
      plaintext: options.tls === undefined,
      mode: 'datacenter',
      ...options,
    })
    onTestFinished(() => node.close())
    return node
  }
  return { home, start }
}

async function newGroup() {
  const { home, start } = newHome()
  const ports = { a: await reservePort(), b: await reservePort(), c: await reservePort() }
  const peers = Object.fromEntries(Object.entries(ports).map(([id, port]) => [id, `127.0.0.1:${port}`]))
  const group = { members: Object.keys(ports), snapshotEntries: 16 }
  return {
    home,
    start,
    member: (id: keyof typeof ports) => start(id, { listen: { port: ports[id] }, peers, group }),
  }
}

test('nodes share state over TLS, also after the flag has switched one to v1', async () => {
  const { home, start } = newHome()
  const secure = (await createCluster(3_600_000, 'b')).map((one) => ({ tls: one.identity, trust: one.trust, membership: one.home }))
  const flags = join(home, 'flags.json')
  writeFileSync(flags, '{}')
  const op = await start('op', { ...secure[0], flags })
  expect(existsSync(join(home, 'op', 'state'))).toBe(false)
  const b = await start('b', { ...secure[1], join: [op.address] })
  await acquainted(op, b)
  op.state.map('players').set('ann', { score: 3 })
  expect(await op.state.flush()).toEqual({ copies: 1 })
  expect(b.state.map('players').get('ann')).toEqual({ score: 3 })
  writeFileSync(flags, '{ "enableV3StateSync": false }')
  await eventually(() => expect(op.flags().flags.enableV3StateSync).toBe(false))
  for (const { state } of [op, b]) state.counter('visits').increment()
  await Promise.all([op.state.flush(), b.state.flush()])
  await Promise.all([op.close(), b.close()])
  const { state } = await start('op', secure[0])
  expect([state.maps(), state.counter('visits').get()]).toEqual([['players'], 2])
})

test('strong calls are linearizable across both switches and a restart of the leader', async () => {
  const { start, member } = await newGroup()
  const nodes = await Promise.all([member('a'), member('b'), member('c')])
  const out = await start('out', { join: [nodes[0].address] })
  await acquainted(...nodes, out)
  out.state.map('m').set('ann', { score: 3 })
  await out.state.flush()
  expect(await nodes[2].state.map('m').get('ann', STRONG)).toEqual({ score: 3 })

  const history = new History<KeyValueInput, KeyValueOutput>(() => performance.now())
  let written = 0
  const client = async ({ id, state }: DwcpNode) => {
    const map = state.map<number>('m')
    for (let step = 0; step < (process.env['DWCP_WHOLE'] ? 200 : 4); step += 1) {
      const key = `k${step % 2}`
      const value = ++written
      history.call(id, { kind: 'get', key }).answered(await map.get(key, STRONG))
      const put = history.call(id, { kind: 'put', key, value })
      await map.set(key, value, STRONG)
      put.answered(undefined)
    }
  }
  await Promise.all([...nodes.map(client), nodes[0].state.map('m').setConsistency('strong')])
  await eventually(() => expect(out.state.map('m').consistency).toBe('strong'))
  expect(() => out.state.map('m').set('ann', 0)).toThrow('"out" is in none')
  const leader = nodes.find(({ group }) => group.status().role === 'leader') ?? nodes[0]
  const others = nodes.filter((node) => node !== leader)
  await Promise.all([...others.map(client), leader.close()])
  const back = await member(leader.id as 'a')
  await Promise.all([...[...others, back].map(client), back.state.map('m').setConsistency('eventual')])
  expect(checkLinearizable(history.operations(), keyValueModel)).toEqual({ isLinearizable: true })
  const entries = await back.state.map('m').entries(STRONG)
  expect(entries.map(([key]) => key)).toEqual(['ann', 'k0', 'k1'])
  await eventually(() => expect(out.state.map('m').entries()).toEqual(entries))
})
