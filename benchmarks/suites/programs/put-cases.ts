import { entropyBitsPerByte, randomBytes } from '../../harness/data.js'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Case, Contender, Measurement, OpenCase, SuiteContext } from '../../harness/suite.js'
import type { Load } from './load-process.js'
import { Stage } from './stage.js'
import { canRunWorkerd, startWorkerd } from './workerd.js'

const SEED = 38
const VALUE_BYTES = 100
const KEYS = 10_000
const TURN_MS = 1000

const values = Buffer.from(Buffer.from(randomBytes(SEED, (KEYS * VALUE_BYTES * 3) / 4)).toString('base64'))

const PUTS = {
  metrics: [
    { name: 'answers', unit: '1/s', better: 'higher', exact: false },
    { name: 'latency p99', unit: 'ms', better: 'lower', exact: false },
  ],
  runs: 5,
} as const

export function httpCase(name: string, clients: number): Case {
  return {
    name,
    ...PUTS,
    // V8 needs some 10,000 requests to compile the node and the engine, and one client sends them slowly.
    warmups: clients === 1 ? 5 : 2,
    async open(context) {
      const stage = new Stage()
      const contender = async (server: string, port: number): Promise<Contender> =>
        putting(server, await startLoad(stage, { port, clients }), context)
      const node = await stage.node('store')
      const contenders = [await contender('class', await node.ask({ method: 'serve', argument: 'store' }))]
      if (await canRunWorkerd(context)) contenders.push(await contender('workerd', stage.hold(await startWorkerd(stage.folder)).port))
      return opened(stage, contenders)
    },
  }
}

async function startLoad(stage: Stage, given: Omit<Load, 'values' | 'valueBytes'>): Promise<Peer> {
  const load = stage.hold(startPeer(new URL('./load-process.js', import.meta.url)))
  await load.ask({ method: 'open', argument: { ...given, values, valueBytes: VALUE_BYTES } satisfies Load })
  return load
}

function putting(name: string, load: Peer, { short }: SuiteContext): Contender {
  return {
    name,
    ours: name === 'class',
    async run() {
      const figures = await load.ask<Measurement>({ method: 'put', argument: short ? 50 : TURN_MS })
      await load.ask({ method: 'check' })
      return figures
    },
  }
}

function opened(stage: Stage, contenders: readonly Contender[]): OpenCase {
  const data = { kind: `random text under ${KEYS} keys`, bytes: values.length, entropyBitsPerByte: entropyBitsPerByte(values), seed: SEED }
  return { data, contenders, [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose]() }
}
