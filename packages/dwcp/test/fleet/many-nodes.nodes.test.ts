// A real node among others that only gossip, and that note each call and refuse it.
import { join } from 'node:path'
import { startMembership } from '@dwcp/acp/swim'
import { connect, createTransport } from '@dwcp/amst'
import { eventually } from '@dwcp/compliance'
import { silentLogger, systemClock } from '@dwcp/interface'
import { decode, encode } from '@msgpack/msgpack'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { digestOf } from '../../src/flags/flag-orders.ts'
import { FEATURE_LEVEL } from '../../src/fleet/features.ts'
import { type DwcpNode, formatAddress } from '../../src/index.ts'
import { CLIENT_SERVICE } from '../../src/links/link-monitor.ts'
import { createPeerList } from '../../src/links/peer-directory.ts'
import { LogBook } from '../../src/logs/log-book.ts'
import { acquainted, states, TestNodes } from './nodes.ts'

vi.setConfig({ testTimeout: 90_000 })

const module = await loadWorkload('kv')
const OTHERS = 36
const others = Array.from({ length: OTHERS }, (_, at) => `n${at}`)

/** Writes a line to a node's part of the log of `w`. */
async function logOn({ home }: TestNodes, self: string, text: string): Promise<void> {
  await using book = new LogBook({ self, directory: join(home, self, 'logs'), clock: systemClock, logger: silentLogger })
  book.take('w', { text, timeMs: Date.now(), isFailure: false })
}

/** The others hold their refusals back until no further call has come for a while, so that all calls which can overlap do. */
async function surround(node: DwcpNode) {
  const asked = new Set<string>()
  const mostAtOnce = new Map<string, number>()
  const held = new Map<string, { kind: string; refuse: () => void }>()
  let timer: NodeJS.Timeout | undefined
  const release = (): void => {
    for (const { refuse } of held.values()) refuse()
    held.clear()
  }
  onTestFinished(() => clearTimeout(timer))
  const room = { cpuMilli: 0, memoryBytes: 0 }
  const roles = { isDraining: false, isInGroup: true, hasJoined: true }
  const flags = { digest: digestOf([]), v1: 0 }
  const metadata = encode({ capacity: room, free: room, labels: {}, ...roles, flags, level: FEATURE_LEVEL, version: '9.0.0' })
  const directory = createPeerList({ [node.id]: node.address })
  for (const self of others) {
    const transport = await createTransport({ self, plaintext: true, listen: { host: '127.0.0.1' }, directory, streams: () => 1 })
    const address = `127.0.0.1:${transport.address?.port}`
    const gossip = startMembership(transport, { fleet: 'dwcp', address, metadata })
    gossip.onChange((member) => directory.learn(member.id, { host: '127.0.0.1', port: Number(member.address.split(':')[1]) }))
    onTestFinished(() => gossip.close().then(() => transport.close()))
    transport.receive('fleet-calls', ({ nodeId }, bytes) => {
      const { id, kind, request } = Object(decode(bytes))
      if (kind !== 'ask') return
      const refusal = encode({ kind: 'refusal', id, code: 'ERR_CORE_DENIED', message: 'it only gossips', retryable: false })
      held.set(self + id, { kind: request.kind, refuse: () => transport.send(nodeId, 'fleet-calls', refusal) })
      asked.add(`${request.kind} ${self}`)
      const atOnce = [...held.values()].filter((one) => one.kind === request.kind).length
      mostAtOnce.set(request.kind, Math.max(mostAtOnce.get(request.kind) ?? 0, atOnce))
      clearTimeout(timer)
      timer = setTimeout(release, 200)
    })
    gossip.join(node.id)
    transport.send(node.id, 'fleet', Buffer.from('dwcp'))
    transport.send(node.id, 'address', Buffer.from(address))
  }
  await eventually(() => expect(others.filter((id) => !states(node).includes(`${id} alive`))).toEqual([]))
  /** Does `work`, and says how many of the others got a call of that kind. */
  const count = async <Result>(kind: string, work: () => Promise<Result>) => {
    asked.clear()
    const result = await work()
    return { result, asked: others.filter((id) => asked.has(`${kind} ${id}`)).length }
  }
  return { count, mostAtOnce }
}

test('in a large fleet, logs and copies of a workload ask only the nodes that are named for it', async () => {
  const nodes = new TestNodes()
  const [a, b] = await nodes.three()
  await b.run(module, { id: 'w' })
  await b.migrate('w', 'c')
  await eventually(() => expect(a.fleet.workloads()).toMatchObject([{ id: 'w', node: 'c' }]))
  for (const id of ['b', 'c']) await logOn(nodes, id, 'early')
  const { count, mostAtOnce } = await surround(a)

  const logs = await count('logs', () => a.operations.call('logs.read', { workload: 'w' }))
  const notes = [expect.stringContaining('for lines of an earlier one, ask there')]
  expect(logs).toMatchObject({ asked: 0, result: { lines: [{ node: 'b' }, { node: 'c' }], notes } })
  const copies = await count('copies', () => a.operations.call('copies.list', { workload: 'w' }))
  expect(copies).toMatchObject({ asked: 0, result: { unanswered: [] } })
  const followed = await count('logs', async () => {
    const lines = a.logs('w', { follow: true })[Symbol.asyncIterator]()
    await lines.next()
    await lines.next()
    const third = lines.next()
    await logOn(nodes, 'c', 'late')
    const { value } = await third
    await lines.return?.()
    return value
  })
  expect(followed).toMatchObject({ asked: 0, result: { node: 'c', text: 'late' } })

  const readUnknown = () => a.operations.call('logs.read', { workload: 'none' }).catch((error: unknown) => error)
  const unknown = { asked: OTHERS, result: { code: 'ERR_CORE_UNKNOWN_WORKLOAD' } }
  await eventually(async () => expect(await count('logs', readUnknown)).toMatchObject(unknown))
  expect(mostAtOnce.get('logs')).toBeLessThanOrEqual(32)
})

test('what asks every node does so 32 at a time', async () => {
  const a = await new TestNodes().start('a', { group: { members: ['a'] } })
  const { count, mostAtOnce } = await surround(a)
  await eventually(() => a.group.reconfigure({ addLearners: [...others, 'lost'] }))
  const commands = [
    ['copies', 'copies.list', {}],
    ['security', 'fleet-security', {}],
    ['holdings', 'group.bury', { node: 'lost', force: true, dryRun: true }],
    ['secret-key', 'secret.set', { workload: 'w', secrets: { PASSWORD: 'open sesame' } }],
    ['flags', 'flags.set', { flags: { enableV3Placement: false } }],
  ] as const
  for (const [kind, operation, args] of commands) {
    // On a busy host, gossip may doubt one of the others for a moment.
    await eventually(async () => expect((await count(kind, () => a.operations.call(operation, args))).asked, kind).toBe(OTHERS))
    // A node also calls those whose flags differ from its own, one at a time.
    expect(mostAtOnce.get(kind), kind).toBeLessThanOrEqual(kind === 'flags' ? 33 : 32)
  }
})

test('a node accepts 1,024 sessions more than its fleet has other nodes', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  await acquainted(a, await nodes.start('b', { join: [a.address] }))
  const open = () => connect(formatAddress(a.address), { nodeId: 'client', plaintext: true, service: CLIENT_SERVICE, streams: 1 })
  // The session of b may be one that a has dialled.
  const fill = async (): Promise<void> => {
    for (let count = 0; count <= 1025; count++) {
      const session = await open()
      onTestFinished(() => session.destroy())
    }
  }
  await expect(fill()).rejects.toThrow('1025 sessions are open')
})
