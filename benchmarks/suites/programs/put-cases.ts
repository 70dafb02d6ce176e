import { entropyBitsPerByte, randomBytes } from '../../harness/data.js'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Case, Contender, Measurement, OpenCase, SuiteContext } from '../../harness/suite.js'
import type { Load } from './load-process.js'
import { callMany, type ProgramName, Stage, storeOf } from './stage.js'
import { canRunWorkerd, startWorkerd } from './workerd.js'

const SEED = 38
const VALUE_BYTES = 100
const KEYS = 10_000
const TURN_MS = 1000
/** A class and `kv`, with the client of each. */
const PROGRAMS = [
  { name: 'class', program: 'store', kind: 'class' },
  { name: 'kv', program: 'kv', kind: 'dwcp' },
] as const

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
        putting(server, await startLoad(stage, { kind: 'node:http', port, clients, openEach: 1 }), context)
      const node = await stage.node('store')
      const contenders = [await contender('class', await node.ask({ method: 'serve', argument: 'store' }))]
      if (await canRunWorkerd(context)) contenders.push(await contender('workerd', stage.hold(await startWorkerd(stage.folder)).port))
      return opened(stage, contenders)
    },
  }
}

export const typedCase: Case = typedCaseOf('typed client, 64 calls open', PROGRAMS)

export const awakeCase: Case = typedCaseOf('calls to an object that is awake', [
  { name: 'class', program: 'sleeping-store', kind: 'class' },
  { name: 'shared heap', program: 'store', kind: 'class' },
])

function typedCaseOf(caseName: string, programs: readonly { name: string; program: ProgramName; kind: Load['kind'] }[]): Case {
  return {
    name: caseName,
    ...PUTS,
    warmups: 2,
    async open(context) {
      const stage = new Stage()
      const contenders: Contender[] = []
      for (const { name, program, kind } of programs) {
        const { port } = await stage.node(program)
        contenders.push(putting(name, await startLoad(stage, { kind, port, clients: 1, openEach: 64 }), context))
      }
      return opened(stage, contenders)
    },
  }
}

export const moveCase: Case = {
  name: 'move',
  metrics: [{ name: 'pause', unit: 'ms', better: 'lower', exact: false }],
  runs: 7,
  warmups: 2,
  async open({ short }) {
    const stage = new Stage()
    const contenders: Contender[] = []
    for (const { name, program } of PROGRAMS) {
      let source = await stage.node(program)
      let target = await stage.node()
      const store = storeOf(await stage.client(source), program, 'store')
      const keys = short ? 100 : KEYS
      const written: string[] = []
      let puts = 0
      const put = (): Promise<void> => {
        const key = puts % keys
        const at = (puts++ % (KEYS - 1)) * VALUE_BYTES
        return store.put(`key-${key}`, (written[key] = values.toString('latin1', at, at + VALUE_BYTES)))
      }
      await callMany(keys, put)
      const run = async (): Promise<Measurement> => {
        const moved = new AbortController()
        const write = async (): Promise<void> => {
          while (!moved.signal.aborted) await put()
        }
        const [{ pausedMs }] = await Promise.all([source.move(target).finally(() => moved.abort()), write()])
        await callMany(keys, async (key) => {
          if ((await store.get(`key-${key}`)) !== written[key]) throw new Error(`key-${key} does not have what was put last`)
        })
        ;[source, target] = [target, source]
        return { pause: pausedMs }
      }
      contenders.push({ name, ours: name === 'class', run })
    }
    return opened(stage, contenders)
  },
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
