import { setImmediate as turn } from 'node:timers/promises'
import { GRACE_MS, HEARTBEAT_MS, OwnTime, SerialQueue } from '@dwcp/base'
import { silentLogger } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { decodeMessage, type LinkId } from './messages.js'
import { Replication } from './replication.js'

/** The node "a", whose workloads have their replicas on "b". The next candidates are "c" and "d". */
async function owner({ count = 1, isAsleep = true } = {}) {
  const world = { isAsleep, hasGroup: true, copying: Promise.resolve() }
  const probes = { disk: Promise.resolve(), process: Promise.resolve(), network: Promise.resolve() }
  const clock = new ManualClock()
  const time = new OwnTime(clock)
  const queue = new SerialQueue()
  const silent = new Set<string>()
  const asked = new Set<string>()
  const proposals: string[] = []
  const answer = (node: string, id: LinkId, kind: string): void => {
    const reply = { ...id, kind, token: 1 } as never
    if (!silent.has(node)) queueMicrotask(() => all[Number(id.workload)]?.receive(node, reply))
  }
  const fromGroup = () => (world.hasGroup ? probes.network.then(() => ({})) : Promise.withResolvers<void>().promise)
  const context = {
    transport: {
      self: 'a',
      send(node: string, _: string, bytes: Uint8Array) {
        const message = decodeMessage(bytes)
        if (message?.kind !== 'open') return
        if (node !== 'b') asked.add(`${message.workload} ${node}`)
        answer(node, message, 'opened')
      },
    },
    heartbeats: { send: (node: string, id: LinkId) => answer(node, id, 'alive') },
    ownership: { current: fromGroup, keep: (_: unknown, keepers: string[]) => (proposals.push(keepers.join('')), fromGroup()) },
    clock,
    time,
    tickSoon() {},
    logger: silentLogger,
    inQueue: (_: string, copy: () => Promise<unknown>) => queue.run(copy),
    candidates: () => ['c', 'd'],
    probeDisks: () => probes.disk,
    onChange() {},
  }
  const workload = {
    settings: { replicas: 1, takeOverMs: 3000, whenFewer: 'go on' },
    durableStats: () => ({ state: 'running', ...world }),
    addDisk: () => world.copying,
    probe: () => probes.process,
    requireDisk() {},
    removeDisk() {},
  }
  const all = Array.from({ length: count }, (_, at) => {
    const grant = { workload: String(at), owner: 'a', epoch: 1, keepers: ['a', 'b'] }
    return new Replication(context as never, workload as never, grant as never, undefined)
  })
  /** Each tick comes `lateMs` after it was due. */
  const pass = async (forMs: number, lateMs = 0): Promise<void> => {
    for (const endMs = clock.monotonicMs() + forMs; clock.monotonicMs() < endMs;) {
      time.after(HEARTBEAT_MS, () => all.forEach((replication) => replication.tick()))
      if (lateMs > 0) clock.jump(HEARTBEAT_MS + lateMs)
      else clock.pass(HEARTBEAT_MS)
      await turn()
    }
  }
  await pass(500)
  return { world, probes, silent, asked, proposals, pass, keepers: () => all.map(({ status }) => status.keepers.join('')) }
}

test('a silent replica is replaced after a second', async () => {
  const { keepers, pass, silent } = await owner({ isAsleep: false })
  silent.add('b')
  await pass(1250)
  expect(keepers()).toEqual(['ac'])
})

test('the silent replica of a sleeper is reported as soon, and stays if it answers within the grace period', async () => {
  const { keepers, pass, proposals, silent } = await owner()
  silent.add('b')
  await pass(1250)
  expect(keepers()).toEqual(['a'])
  await pass(GRACE_MS - 1000)
  silent.clear()
  await pass(500)
  expect([keepers(), proposals]).toEqual([['ab'], []])
  silent.add('b')
  await pass(GRACE_MS + 1250)
  expect(keepers()).toEqual(['ac'])
})

test.each(['disk', 'process', 'network'] as const)('an owner whose %s hangs drops no replica until it answers', async (part) => {
  const { pass, probes, proposals, silent } = await owner({ isAsleep: false })
  const answer = Promise.withResolvers<void>()
  probes[part] = answer.promise
  silent.add('b')
  await pass(9000)
  expect(proposals).toEqual([])
  answer.resolve()
  await pass(HEARTBEAT_MS)
  expect(proposals).toEqual(['a', 'ac'])
})

test('the grace period ends when the workload wakes', async () => {
  const { keepers, pass, silent, world } = await owner()
  silent.add('b')
  await pass(2000)
  world.isAsleep = false
  await pass(HEARTBEAT_MS)
  expect(keepers()).toEqual(['ac'])
})

test('a starved owner keeps a silent replica for 30 s, and no longer', async () => {
  const { keepers, pass, silent } = await owner({ isAsleep: false })
  silent.add('b')
  await pass(30_000, 250)
  expect(keepers()).toEqual(['ab'])
  await pass(1000, 250)
  expect(keepers()).toEqual(['ac'])
})

test("new copies wait for their turn in the node's queue, and all are made in the end", async () => {
  const { asked, keepers, pass, silent, world } = await owner({ count: 5 })
  const copied = Promise.withResolvers<void>()
  world.copying = copied.promise
  silent.add('b')
  await pass(GRACE_MS + 5000)
  expect([...asked]).toEqual(['0 c'])
  copied.resolve()
  await pass(1000)
  expect(keepers()).toEqual(Array(5).fill('ac'))
})

test('an owner that is cut off from its group tries no further nodes', async () => {
  const { asked, pass, silent, world } = await owner()
  world.hasGroup = false
  silent.add('b').add('c')
  await pass(60_000)
  expect([...asked]).toEqual(['0 c'])
})
