// A process on a host of the NAT lab. It runs a node or clients, as its parent asks.
import { openSync, readFileSync, writeSync } from 'node:fs'
import { answerParent } from '@dwcp/sim/process'
import { connectClient, startNode } from '../../dist/index.js'
import { openIdentity } from '../../dist/security.js'

const workload = 'ledger'
let node
let connect
const ledgers = new Map()
const feeds = new Map()

/** The node's time, which the parent can speed up or set forward. */
const time = { speed: 1, aheadMs: 0, atMs: 0, realMs: 0 }
const clock = {
  nowMs: () => Date.now() + time.aheadMs,
  monotonicMs: () => time.atMs + (performance.now() - time.realMs) * time.speed,
  after(delayMs, callback) {
    const timer = setTimeout(() => callback(), Math.min(delayMs / time.speed, 2 ** 31 - 1)).unref()
    return { [Symbol.dispose]: () => clearTimeout(timer) }
  },
}

/** Each line is written at once, so that a SIGKILL loses none. */
function loggerTo(path) {
  const file = openSync(path, 'a')
  const plain = (_key, value) => (value instanceof Error ? value.message : typeof value === 'bigint' ? String(value) : value)
  const write = (fields, text) => writeSync(file, `${new Date().toISOString().slice(11, 23)} ${text} ${JSON.stringify(fields, plain)}\n`)
  return { debug: write, info: write, warn: write, error: write }
}

function ledgerOf(client) {
  if (!ledgers.has(client)) ledgers.set(client, connect())
  return ledgers.get(client)
}

answerParent({
  async startNode({ identity, log, ...options }) {
    node = await startNode({ ...options, tls: await openIdentity(identity, { nodeId: options.id }), clock, logger: loggerTo(log) })
  },
  run: async ({ program, durable }) => void (await node.run(readFileSync(program), { id: workload, on: node.id, durable })),
  migrate: async (to) => void (await node.migrate(workload, to, { downtimeMs: 1000, exceedDowntime: true })),
  status: () => node.workloads().find(({ id }) => id === workload),
  members: () => node.fleet.nodes(),
  view: () => ({ members: node.fleet.nodes().map(({ id, state }) => `${id} ${state}`), links: node.links(), workloads: node.workloads() }),
  setTime: (change) => void Object.assign(time, { atMs: clock.monotonicMs(), realMs: performance.now() }, change),

  async startClients({ id, identity, log, nodes }) {
    const options = { nodes, tls: await openIdentity(identity, { nodeId: id }), logger: loggerTo(log) }
    // The workload is the only thing that a client holds, so the object around it keeps `await` from taking it for a promise.
    connect = async () => ({ ledger: (await connectClient(options)).program(workload, { timeoutMs: Infinity }) })
  },
  raise: async ({ client, key, way }) => (await ledgerOf(client)).ledger.raise(key, way),
  async read(client) {
    if (!feeds.has(client)) feeds.set(client, (await ledgerOf(client)).ledger.entries[Symbol.asyncIterator]())
    return (await feeds.get(client).next()).value
  },
})
