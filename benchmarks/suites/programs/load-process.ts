import { Agent, request } from 'node:http'
import { answerParent } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'

export interface Load {
  readonly port: number
  readonly clients: number
  readonly values: Uint8Array
  readonly valueBytes: number
}

interface Store {
  put(key: string, value: Uint8Array): Promise<unknown>
  get(key: string): Promise<Uint8Array>
}

const senders: Store[] = []
const values: Uint8Array[] = []
/** What was last put under each key. A key belongs to one sender, so that the order of its puts is certain. */
const written = new Map<string, Uint8Array>()
let turn = 0

function httpStore({ port }: Load): Store {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const ask = (method: string, path: string, body?: Uint8Array): Promise<Uint8Array> =>
    new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port, agent, method, path: `/${path}` }, (response) => {
        const chunks: Buffer[] = []
        response.on('data', (chunk) => chunks.push(chunk))
        response.on('end', () => (response.statusCode === 200 ? resolve(Buffer.concat(chunks)) : reject(new Error(response.statusMessage))))
      })
        .on('error', reject)
        .end(body)
    })
  return { put: (key, value) => ask('PUT', key, value), get: (key) => ask('GET', key) }
}

answerParent({
  async open(load: Load) {
    for (let at = 0; at < load.values.length; at += load.valueBytes) values.push(load.values.subarray(at, at + load.valueBytes))
    for (let count = 0; count < load.clients; count++) senders.push(httpStore(load))
  },
  async put(durationMs: number) {
    const latenciesMs: number[] = []
    const keysEach = Math.floor(values.length / senders.length)
    const startedMs = performance.now()
    const send = async (store: Store, sender: number): Promise<void> => {
      for (let sentMs = startedMs, count = 0; sentMs < startedMs + durationMs; count++) {
        const key = `key-${sender}-${count % keysEach}`
        const value = values[turn++ % (values.length - 1)] ?? new Uint8Array(0)
        await store.put(key, value)
        written.set(key, value)
        const nowMs = performance.now()
        latenciesMs.push(nowMs - sentMs)
        sentMs = nowMs
      }
    }
    await Promise.all(senders.map(send))
    return { answers: (1000 * latenciesMs.length) / (performance.now() - startedMs), 'latency p99': quantileOf(latenciesMs, 0.99) }
  },
  async check() {
    const entries = [...written]
    const read = async (store: Store): Promise<void> => {
      for (let entry = entries.pop(); entry !== undefined; entry = entries.pop()) {
        if (Buffer.compare(await store.get(entry[0]), entry[1]) !== 0) throw new Error(`${entry[0]} does not have what was put last`)
      }
    }
    await Promise.all(senders.map(read))
  },
})
