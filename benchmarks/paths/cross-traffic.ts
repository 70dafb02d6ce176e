import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { randomIntegers } from '../harness/data.js'
import { answerParent } from '../harness/process.js'
import type { CrossTraffic } from './scenario.js'

/** Other traffic on the link that is measured. A process of its own makes it until it is killed. */
export interface TrafficLoad {
  readonly host: string
  readonly port: number
  readonly seed: number
  readonly traffic: CrossTraffic
}

const BLOCK = new Uint8Array(64 * 1024)
/**
 * Flow sizes follow a Pareto distribution of shape 1/2 that ends at 30 MB: most flows are small, and a few carry most of the bytes (as
 * Alizadeh et al. 2010 found).
 */
const LEAST_BYTES = 20_000
const MOST_BYTES = 30e6
const MEAN_BYTES = 2 * Math.sqrt(LEAST_BYTES * MOST_BYTES) - LEAST_BYTES

answerParent({
  /** Starts a server that discards all data, and returns its port. */
  async sink() {
    const server = createServer((socket) => socket.resume().on('error', () => undefined))
    server.listen(0)
    await once(server, 'listening')
    const address = server.address()
    return typeof address === 'object' ? address?.port : undefined
  },
  async load(load: TrafficLoad) {
    make(load).catch((error: unknown) => {
      console.error(error)
      process.exitCode = 1
      process.disconnect?.()
    })
  },
})

async function make({ host, port, seed, traffic }: TrafficLoad): Promise<void> {
  const draw = randomIntegers(seed)
  const unit = (): number => (draw(2 ** 32) + 1) / (2 ** 32 + 1)
  const send = (bytes: number, forMs = Number.POSITIVE_INFINITY): Promise<void> => flow(host, port, bytes, forMs)
  // This loop ends when the process is killed.
  for (;;) {
    if (traffic.kind === 'none') return
    if (traffic.kind === 'requests') {
      void send(Math.min(MOST_BYTES, LEAST_BYTES * unit() ** -2))
      await sleep((-Math.log(unit()) * MEAN_BYTES * 1000) / traffic.bytesPerSecond)
    } else if (traffic.kind === 'rounds') {
      await Promise.all(Array.from({ length: traffic.flows }, () => send(traffic.bytes)))
      await sleep(traffic.pauseMs * (0.5 + unit()))
    } else {
      void send(Number.POSITIVE_INFINITY, -Math.log(unit()) * traffic.seconds * 1000)
      await sleep((-Math.log(unit()) * traffic.seconds * 1000) / traffic.flows)
    }
  }
}

async function flow(host: string, port: number, bytes: number, forMs: number): Promise<void> {
  const startMs = performance.now()
  const blocks = function* (): Iterable<Uint8Array> {
    for (let sent = 0; sent < bytes && performance.now() - startMs < forMs; sent += BLOCK.length)
      yield BLOCK.subarray(0, Math.min(BLOCK.length, bytes - sent))
  }
  await pipeline(blocks, connect(port, host))
}
