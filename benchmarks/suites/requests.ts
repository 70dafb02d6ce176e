import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { entropyBitsPerByte, randomBytes } from '../harness/data.js'
import { startPeer } from '../harness/process.js'
import type { Case, Contender, Measurement, Suite } from '../harness/suite.js'
import type { Load } from './requests/load-process.js'

const SEED = 37
const VALUE_BYTES = 100
const KEYS = 10_000

export const suite: Suite = {
  name: 'requests',
  purpose:
    'Puts of 100 bytes to the program kv, beside a node:http server with a Map and keep-alive. Server and clients have a process each.',
  tools: [],
  cases: async () => [
    putCase('64 requests open on one client', 1, 64),
    putCase('64 clients', 64, 1),
    putCase('one request at a time', 1, 1),
    putCase('64 open through the HTTP API', 1, 64, ['dwcp API', 'dwcp API with keys']),
  ],
}

function putCase(name: string, clients: number, openEach: number, ours: readonly Load['kind'][] = ['dwcp']): Case {
  return {
    name,
    metrics: [
      { name: 'answers', unit: '1/s', better: 'higher', exact: false },
      { name: 'latency p99', unit: 'ms', better: 'lower', exact: false },
      { name: 'CPU of the server', unit: 'µs', better: 'lower', exact: false },
      { name: 'CPU of both ends', unit: 'µs', better: 'lower', exact: false },
    ],
    runs: 7,
    // V8 needs some 20,000 requests to compile either side.
    warmups: 3,
    async open({ short }) {
      const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-requests-'))
      const values = randomBytes(SEED, KEYS * VALUE_BYTES)
      const processes: AsyncDisposable[] = []
      const contender = async (kind: Load['kind']): Promise<Contender> => {
        const server = startPeer(new URL('./requests/server-process.js', import.meta.url))
        const load = startPeer(new URL('./requests/load-process.js', import.meta.url))
        processes.push(load, server)
        const method = kind.startsWith('dwcp API') ? 'api' : kind
        const reach = await server.ask<Pick<Load, 'port' | 'token'>>({ method, argument: join(directory, kind) })
        await load.ask({ method: 'open', argument: { kind, ...reach, clients, openEach, values, valueBytes: VALUE_BYTES } satisfies Load })
        const cpuUs = (): Promise<readonly [number, number]> =>
          Promise.all([server.ask<number>({ method: 'cpuUs' }), load.ask<number>({ method: 'cpuUs' })])
        return {
          name: kind,
          ours: kind !== 'node:http',
          async run() {
            const before = await cpuUs()
            const { count = 0, ...figures } = await load.ask<Measurement>({ method: 'put', argument: short ? 50 : 1500 })
            const after = await cpuUs()
            const serverUs = (after[0] - before[0]) / count
            const loadUs = (after[1] - before[1]) / count
            await load.ask({ method: 'check' })
            return { ...figures, 'CPU of the server': serverUs, 'CPU of both ends': serverUs + loadUs }
          },
        }
      }
      return {
        data: {
          kind: `random values under ${KEYS} keys`,
          bytes: values.length,
          entropyBitsPerByte: entropyBitsPerByte(values),
          seed: SEED,
        },
        contenders: await Promise.all([...ours, 'node:http' as const].map(contender)),
        async [Symbol.asyncDispose]() {
          for (const each of processes) await each[Symbol.asyncDispose]()
          await rm(directory, { recursive: true, force: true })
        },
      }
    },
  }
}
