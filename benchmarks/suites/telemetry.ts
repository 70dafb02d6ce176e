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

const costCase: Case = {
  name: '64 requests open on one client',
  metrics: [
    { name: 'answers', unit: '1/s', better: 'higher', exact: false },
    { name: 'CPU of the node', unit: 'µs', better: 'lower', exact: false },
    { name: 'one scrape', unit: 'ms', better: 'lower', exact: false },
  ],
  // The speed of a host drifts by more than metrics cost, so the contenders take very short turns.
  runs: 401,
  warmups: 40,
  async open(context) {
    context.note('One process is the node of both contenders. A run lasts 30 ms. The scrape follows it, and is timed by itself.')
    const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-telemetry-'))
    const values = randomBytes(SEED, KEYS * VALUE_BYTES)
    const server = startPeer(new URL('./telemetry/node-process.js', import.meta.url))
    const load = startPeer(new URL('./requests/load-process.js', import.meta.url))
    const port = await server.ask<number>({ method: 'start', argument: directory })
    await load.ask({
      method: 'open',
      argument: { kind: 'dwcp', port, clients: 1, openEach: 64, values, valueBytes: VALUE_BYTES } satisfies Load,
    })
    const contender = (name: string, ours: boolean): Contender => ({
      name,
      ours,
      async run() {
        await server.ask({ method: 'begin', argument: ours })
        const { count = 0, answers = 0 } = await load.ask<Measurement>({ method: 'put', argument: 30 })
        const { counted, cpuUs, scrapeMs } = await server.ask<{ counted: number; cpuUs: number; scrapeMs: number }>({ method: 'end' })
        if (counted !== (ours ? count : 0)) throw new Error(`the metrics show ${counted} of ${count} requests`)
        return { answers, 'CPU of the node': cpuUs / count, ...(ours && { 'one scrape': scrapeMs }) }
      },
    })
    return {
      data: { kind: `random values under ${KEYS} keys`, bytes: values.length, entropyBitsPerByte: entropyBitsPerByte(values), seed: SEED },
      contenders: [contender('with metrics', true), contender('without metrics', false)],
      async [Symbol.asyncDispose]() {
        for (const each of [load, server]) await each[Symbol.asyncDispose]()
        await rm(directory, { recursive: true, force: true })
      },
    }
  },
}

export const suite: Suite = {
  name: 'telemetry',
  purpose: 'Puts of 100 bytes to the program kv on a node with metrics, beside the same node without them.',
  tools: [],
  cases: async () => [costCase],
}
