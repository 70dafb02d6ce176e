import { natLabObstacle } from '@dwcp/sim/nat'
import type { Peer } from '../harness/process.js'
import type { Case, Contender, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { DESKTOP, type HiddenPair, LAPTOP, openHiddenPair, SERVER } from './anywhere/hidden-pair.js'
import type { Filled } from './anywhere/node-process.js'
import { canGoOn } from './machines.js'
import { Stage } from './programs/stage.js'

const LINK = { rateBitsPerSecond: 100e6, rttMs: 40, queueMs: 40 }
const ONE_VALUE: Filled = { seed: 0, bytes: 32 << 10 }

/** A case that waits for something, each time in a new lab. `prepare` returns the part that is timed. */
function timed(name: string, metric: string, prepare: (pair: HiddenPair) => Promise<() => Promise<void>>): Case {
  const run: Contender['run'] = async () => {
    await using stage = new Stage()
    const wait = await prepare(await openHiddenPair(stage))
    const beganMs = performance.now()
    await wait()
    return { [metric]: (performance.now() - beganMs) / 1000 }
  }
  return {
    name,
    metrics: [{ name: metric, unit: 's', better: 'lower', exact: false }],
    warmups: 0,
    open: async () => ({
      data: { kind: 'a public node and two behind a NAT each, with TLS', bytes: 0 },
      contenders: [{ name: 'dwcp', ours: true, run }],
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
}

const unreachable = timed('two hidden nodes without a relay', 'until fleet --check names them', async (pair) => {
  const [seed, ...hidden] = await Promise.all([
    pair.startRelay({ relay: false }),
    pair.prepare(LAPTOP, pair.laptop),
    pair.prepare(DESKTOP, pair.desktop),
  ])
  return async () => {
    await Promise.all(hidden.map((node) => node.join()))
    await seed.ask({ method: 'untilCheckNames', argument: [LAPTOP, DESKTOP] })
  }
})

/** Only the desktop calls, so that no request of its own tells the laptop that its connections are dead. */
const recovery = (name: string, fault: (pair: HiddenPair, relay: Peer) => Promise<unknown>): Case =>
  timed(name, 'until a relayed call is answered', async (pair) => {
    const { relay, laptop, desktop } = await startFleet(pair)
    await laptop.ask({ method: 'run', argument: ONE_VALUE })
    await desktop.ask({ method: 'read', argument: ONE_VALUE })
    return async () => {
      await fault(pair, relay)
      await desktop.ask({ method: 'read', argument: ONE_VALUE })
    }
  })

const recoveries = [
  recovery('the laptop moves to another network', ({ laptop, spareRouter }) => laptop.moveTo(spareRouter, '192.168.1.20')),
  recovery("the laptop's router gets a new address", ({ laptopRouter }) => laptopRouter.renumber()),
  recovery('the relay is killed and started again', async (pair, relay) => {
    await relay[Symbol.asyncDispose]()
    await pair.startRelay()
  }),
]

const move: Case = {
  name: 'a relayed move, 100 Mbit/s and 40 ms',
  metrics: [{ name: 'rate', unit: 'Mbit/s', better: 'higher', exact: false }],
  warmups: 0,
  async open({ short }) {
    const bytes = (short ? 2 : 32) << 20
    const stage = new Stage()
    try {
      return {
        data: { kind: 'kv with new random values in each run', bytes },
        contenders: await movers(await openHiddenPair(stage), bytes),
        [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
      }
    } catch (error) {
      await stage[Symbol.asyncDispose]()
      throw error
    }
  },
}

export const suite: Suite = {
  name: 'anywhere',
  purpose: 'Nodes behind NAT: how soon a fault shows, how soon they work again, and what a relay costs a move.',
  tools: [],
  async cases(context) {
    if (!canGoOn(context, 'the NAT lab', natLabObstacle())) return []
    return [unreachable, ...recoveries, ...(canGoOn(context, 'the WAN lab', (await labObstacle())?.message) ? [move] : [])]
  },
}

async function startFleet(pair: HiddenPair): Promise<Record<'relay' | 'laptop' | 'desktop', Peer>> {
  const [relay, laptop, desktop] = await Promise.all([
    pair.startRelay(),
    pair.prepare(LAPTOP, pair.laptop),
    pair.prepare(DESKTOP, pair.desktop),
  ])
  await Promise.all([laptop.join(), desktop.join()])
  await laptop.ask({ method: 'untilRelayed', argument: DESKTOP })
  return { relay, laptop, desktop }
}

/** Both moves leave the laptop over the same slow link: one to the hidden desktop, the other to a public server. */
async function movers(pair: HiddenPair, bytes: number): Promise<readonly Contender[]> {
  await pair.slowDown(LINK)
  const [{ laptop, desktop }, server] = await Promise.all([startFleet(pair), pair.prepare(SERVER, await pair.lab.addPublicHost())])
  await server.join()
  await laptop.ask({ method: 'untilKnows', argument: SERVER })
  let seed = 0
  const moveTo = async (to: string, target: Peer): ReturnType<Contender['run']> => {
    const filled = { seed: ++seed, bytes }
    await laptop.ask({ method: 'run', argument: filled })
    const tookMs = await laptop.ask<number>({ method: 'move', argument: { filled, to, needsRelay: to === DESKTOP } })
    await target.ask({ method: 'read', argument: filled })
    await target.ask({ method: 'end', argument: filled })
    return { rate: (bytes * 8) / tookMs / 1000 }
  }
  return [
    { name: 'dwcp', ours: true, run: () => moveTo(DESKTOP, desktop) },
    { name: 'a direct move', ours: false, run: () => moveTo(SERVER, server) },
  ]
}
