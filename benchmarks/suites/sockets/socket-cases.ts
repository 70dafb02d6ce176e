import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { buildProgram } from '@dwcp/program'
import { entropyBitsPerByte, randomBytes } from '../../harness/data.js'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Case, Contender, Measurement, OpenCase, SuiteContext } from '../../harness/suite.js'
import { Stage } from '../programs/stage.js'
import { canRunWorkerd, startWorkerd } from '../programs/workerd.js'
import type { Load } from './load-process.js'
import { WORKER } from './worker.js'

type Server = 'plain' | 'typed' | 'workerd'

const SEED = 49
const MESSAGE_LENGTH = 100
/** workerd lets an object hibernate after ten idle seconds. A node has nothing of that kind to wait for. */
const IDLE_MS: Readonly<Record<Server, number>> = { plain: 2000, typed: 2000, workerd: 12_000 }
const STARTING_MS = 1000
const text = Buffer.from(randomBytes(SEED, 750_000)).toString('base64')
const data = {
  kind: 'messages of 100 random characters',
  bytes: text.length,
  entropyBitsPerByte: entropyBitsPerByte(Buffer.from(text)),
  seed: SEED,
}

export const messagesCase: Case = {
  name: '100 sockets send',
  metrics: [{ name: 'messages', unit: '1/s', better: 'higher', exact: false }],
  runs: 5,
  warmups: 2,
  open: (context) =>
    withClients(context, 100, async (load) => ({ messages: await load.ask({ method: 'send', argument: context.short ? 50 : 1000 }) })),
}

export const eventCase: Case = {
  name: 'an event to 1,000 sockets',
  metrics: [{ name: 'last arrival', unit: 'ms', better: 'lower', exact: false }],
  runs: 5,
  open: (context) =>
    withClients(context, 1000, async (load) => ({
      'last arrival': await load.ask({ method: 'broadcast', argument: context.short ? 2 : 15 }),
    })),
}

export const idleCase: Case = {
  name: '10,000 idle sockets',
  metrics: [{ name: 'memory for each', unit: 'B', better: 'lower', exact: false }],
  warmups: 0,
  async open(context) {
    const wanted = context.short ? 20 : 10_000
    // workerd takes two descriptors for each socket.
    const fitting = Math.floor(Number(/^Max open files\s+\S+\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]) / 2) - 100
    if (fitting < wanted) context.note(`workerd has only ${fitting} idle sockets, since this host lets it open no more`)
    // A process hardly gives memory back, so each run has new ones.
    const run = async (server: Server): Promise<Measurement> => {
      const count = server === 'workerd' && fitting < wanted ? fitting : wanted
      await using stage = new Stage()
      const { load, pid } = await start(stage, server)
      await load.ask({ method: 'open', argument: 1 })
      if (!context.short) await sleep(STARTING_MS)
      const before = residentBytes(pid)
      await load.ask({ method: 'open', argument: count })
      if (!context.short) await sleep(IDLE_MS[server])
      const grown = residentBytes(pid) - before
      await load.ask({ method: 'broadcast', argument: 1 })
      return { 'memory for each': grown / count }
    }
    const contenders = (await serversOf(context)).map((name) => ({ name, ours: name !== 'workerd', run: () => run(name) }))
    return { data, contenders, [Symbol.asyncDispose]: async () => {} }
  },
}

const serversOf = async (context: SuiteContext): Promise<Server[]> =>
  (await canRunWorkerd(context)) ? ['plain', 'typed', 'workerd'] : ['plain', 'typed']

async function withClients(context: SuiteContext, count: number, measure: (load: Peer) => Promise<Measurement>): Promise<OpenCase> {
  const stage = new Stage()
  const contenders: Contender[] = []
  for (const name of await serversOf(context)) {
    const { load } = await start(stage, name)
    await load.ask({ method: 'open', argument: context.short ? 10 : count })
    contenders.push({ name, ours: name !== 'workerd', run: () => measure(load) })
  }
  return { data, contenders, [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose]() }
}

/** Starts a server, and a process for its clients. */
async function start(stage: Stage, server: Server): Promise<{ readonly load: Peer; readonly pid: number }> {
  const { port, pid } = server === 'workerd' ? stage.hold(await startWorkerd(stage.folder, WORKER)) : await startRoom(stage)
  const load = stage.hold(startPeer(new URL('./load-process.js', import.meta.url)))
  const url = `ws://127.0.0.1:${port}/sockets/lobby`
  await load.ask({ method: 'prepare', argument: { url, isTyped: server === 'typed', text, messageLength: MESSAGE_LENGTH } satisfies Load })
  return { load, pid }
}

async function startRoom(stage: Stage): Promise<{ readonly port: number; readonly pid: number }> {
  const node = await stage.node()
  await node.ask({ method: 'run', argument: { id: 'room', module: await buildProgram(new URL('./room.js', import.meta.url)) } })
  return node.ask({ method: 'serveSockets', argument: 'room' })
}

/** The resident memory of a process and of all that it has started. Nothing makes them collect their garbage first. */
function residentBytes(pid: number): number {
  const own = Number(/^VmRSS:\s*(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  )
  return children.reduce((sum, child) => sum + residentBytes(Number(child)), own)
}
