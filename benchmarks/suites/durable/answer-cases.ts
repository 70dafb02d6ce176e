// What an answer costs when it has to be on disk first.
import { randomBytes } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { WorkloadClient } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { quantileOf } from '../../harness/statistics.js'
import type { Case } from '../../harness/suite.js'
import { countFsyncs } from '../consensus/fsyncs.js'
import { alone, besidePlain, higher, lower, opened, syncMs } from './cases.js'
import { GROUP, LONE, Nodes } from './nodes.js'

const DATA = { kind: 'puts of random values to the program kv', bytes: 100 }
const PUTS = Array.from({ length: 1_000 }, (_, index) => kv.put(`key ${index}`, randomBytes(DATA.bytes)))

async function put(client: WorkloadClient, workload: string, request: Uint8Array): Promise<number> {
  const { payload, ms } = await client.request(workload, request)
  if (kv.decode(payload).status !== 'done') throw new Error('a put was not done')
  return ms
}

/** Lets all clients put for some time. Returns the latency of each answer. */
async function load(clients: readonly WorkloadClient[], isDurable: boolean, isShort: boolean): Promise<number[]> {
  const endMs = performance.now() + (isShort ? 100 : 1_000)
  const latencies: number[] = []
  const keepPutting = async (client: WorkloadClient): Promise<void> => {
    while (performance.now() < endMs)
      latencies.push(await put(client, isDurable ? 'durable' : 'plain', PUTS[latencies.length % PUTS.length] ?? new Uint8Array()))
  }
  await Promise.all(clients.map(keepPutting))
  return latencies
}

async function openStores(names: readonly string[]): Promise<Nodes> {
  const nodes = await Nodes.open(names)
  await nodes.run('kv', 'plain', false)
  await nodes.run('kv', 'durable', true)
  return nodes
}

const oneClient = (name: string, names: readonly string[]): Case => ({
  name,
  metrics: [lower('latency', 'ms'), lower('one sync', 'ms'), lower('latency added', 'syncs')],
  runs: 5,
  warmups: 2,
  async open({ short }) {
    const nodes = await openStores(names)
    const client = await nodes.client()
    let plainMs = Number.NaN
    const contenders = besidePlain(async (isDurable) => {
      const latency = quantileOf(await load([client], isDurable, short), 0.5)
      if (!isDurable) {
        plainMs = latency
        return { latency }
      }
      const sync = syncMs(nodes.root)
      return { latency, 'one sync': sync, 'latency added': (latency - plainMs) / sync }
    })
    return opened(DATA, contenders, nodes)
  },
})

const manyClients = (name: string, names: readonly string[]): Case => ({
  name,
  metrics: [higher('answers', '1/s'), lower('syncs', 'per answer and disk')],
  runs: 5,
  warmups: 2,
  async open(context) {
    const nodes = await openStores(names)
    const disks = (await nodes.keepers('durable')).length
    const clients = await Promise.all(Array.from({ length: 64 }, () => nodes.client()))
    const contenders = besidePlain(async (isDurable) => {
      const syncs = await countFsyncs(nodes.pids)
      if (!syncs) context.note('syncs are not counted: apt-get install -y linux-perf, as root')
      const beganMs = performance.now()
      const { length } = await load(clients, isDurable, context.short)
      const answers = (1000 * length) / (performance.now() - beganMs)
      return { answers, ...(syncs ? { syncs: (await syncs()) / length / disks } : {}) }
    })
    return opened(DATA, contenders, nodes)
  },
})

const logBytes: Case = {
  name: 'log bytes',
  metrics: [lower("beside payload and client's name", 'bytes')],
  warmups: 0,
  async open({ short }) {
    const nodes = await Nodes.open(LONE)
    // A checkpoint would shorten the log.
    await nodes.run('kv', 'store', { replayMs: 60_000 })
    const id = 'client-1'
    const client = await nodes.client(LONE, { id })
    const directory = join(nodes.root, 'a', 'durable', 'wal')
    const requests = PUTS.slice(0, short ? 50 : undefined)
    const contenders = alone(async () => {
      const before = await usedBytes(directory)
      for (const request of requests) await put(client, 'store', request)
      const beyondPayloads = (await usedBytes(directory)) - before - Buffer.concat(requests).length
      if (beyondPayloads < 0) throw new Error('the log has grown by less than its requests')
      return { "beside payload and client's name": beyondPayloads / requests.length - id.length }
    })
    return opened(DATA, contenders, nodes)
  },
}

/** The bytes of a log with all its framing, but without the zeros that are allocated ahead. */
async function usedBytes(directory: string): Promise<number> {
  let bytes = 0
  for (const entry of await readdir(directory, { withFileTypes: true }))
    if (entry.isFile()) bytes += (await readFile(join(directory, entry.name))).findLastIndex((byte) => byte !== 0) + 1
  return bytes
}

export const answerCases: readonly Case[] = [
  oneClient('one client', LONE),
  oneClient('one client with a replica', GROUP),
  manyClients('64 clients', LONE),
  manyClients('64 clients with a replica', GROUP),
  logBytes,
]
