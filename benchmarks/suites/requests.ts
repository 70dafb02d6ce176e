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
  ],
}

function putCase(name: string, clients: number, openEach: number): Case {
  return {
    name,
    metrics: [
      { name: 'answers', unit: '1/s', better: 'higher', exact: false },
      { name: 'latency p99', unit: 'ms', better: 'lower', exact: false },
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
        const port = await server.ask<number>({ method: kind, argument: directory })
        await load.ask({ method: 'open', argument: { kind, port, clients, openEach, values, valueBytes: VALUE_BYTES } satisfies Load })
        const cpuUs = async (): Promise<number> =>
          (await server.ask<number>({ method: 'cpuUs' })) + (await load.ask<number>({ method: 'cpuUs' }))
        return {
          name: kind,
          ours: kind === 'dwcp',
          async run() {
            const beforeUs = await cpuUs()
            const { count = 0, ...figures } = await load.ask<Measurement>({ method: 'put', argument: short ? 50 : 1500 })
            const usedUs = (await cpuUs()) - beforeUs
            await load.ask({ method: 'check' })
            return { ...figures, 'CPU of both ends': usedUs / count }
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
        contenders: [await contender('dwcp'), await contender('node:http')],
        async [Symbol.asyncDispose]() {
          for (const each of processes) await each[Symbol.asyncDispose]()
          await rm(directory, { recursive: true, force: true })
        },
      }
    },
  }
}
