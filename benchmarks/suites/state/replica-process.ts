import assert from 'node:assert/strict'
import { Replica } from '@dwcp/ass'
import { applyUpdate, Doc, Map as SharedMap } from 'yjs'
import { randomIntegers } from '../../harness/data.js'
import { answerParent } from '../../harness/process.js'
import type { Measurement } from '../../harness/suite.js'
import { timeEach } from '../../harness/time-each.js'

export interface Load {
  readonly nodes: number
  /** Each batch comes from another node. */
  readonly batches: number
  /** How many fields a batch changes. */
  readonly batchUpdates: number
  readonly seed: number
}

interface Row {
  readonly node: string
  readonly first: Readonly<Record<string, number>>
  readonly change: Readonly<Record<string, number>> | undefined
}

interface Encoded {
  readonly initial: Uint8Array[]
  readonly batches: Uint8Array[]
}

const FIELDS = ['cpu', 'memory', 'disk', 'load', 'tasks', 'sent', 'received', 'errors', 'uptime', 'rtt']
const NODES = { name: 'nodes' }
const ENDORSEMENT_BYTES = 64
/** A process serves one case, and signing for 100,000 authors takes many seconds. */
let signed: Encoded | undefined

answerParent({
  async updates(load: Load): Promise<Measurement> {
    signed ??= sign(rowsOf(load))
    const replica = replicaOf('reader')
    for (const bytes of signed.initial) replica.restore(bytes)
    return measureUpdates(
      load,
      signed,
      (bytes) => replica.receive(bytes),
      (node) => replica.get(NODES, node),
    )
  },
  yjsUpdates: async (load: Load) => measureYjs(load),
  yjsUpdatesOfOneWriter: async (load: Load) => measureYjs(load, documentOf(0)),
  async size(load: Load): Promise<Measurement> {
    const rows = rowsOf({ ...load, batches: 0 })
    signed ??= sign(rows)
    const beforeBytes = memoryBytes()
    const startMs = performance.now()
    const replica = replicaOf('reader')
    // As in the storage, the records are views of what was read from the file, which counts towards the memory.
    const { buffer, byteOffset } = Buffer.concat(signed.initial)
    let offset = byteOffset
    for (const { length } of signed.initial) {
      replica.restore(new Uint8Array(buffer, offset, length))
      offset += length
    }
    const loadMs = performance.now() - startMs
    const memory = (memoryBytes() - beforeBytes) / 1e6
    for (const { node, first } of rows) assert.deepEqual(replica.get(NODES, node), first)
    const { p99 = Number.NaN } = timeEach(rows.slice(0, load.batches), ({ node }) => replica.update(NODES, node, { load: 1 }))
    return { memory, load: loadMs, 'local write, p99': 1000 * p99 }
  },
})

function rowsOf({ nodes, batches, batchUpdates, seed }: Load): Row[] {
  const draw = randomIntegers(seed)
  const fields = (count: number): Row['first'] => Object.fromEntries(FIELDS.slice(0, count).map((field) => [field, draw(1e6)]))
  return Array.from({ length: nodes }, (_, at) => ({
    node: `node-${at}`,
    first: fields(FIELDS.length),
    change: at < batches ? fields(batchUpdates) : undefined,
  }))
}

function replicaOf(node: string): Replica {
  return new Replica({ node, fleet: 'benchmark', now: () => 1.8e12, needsEndorsement: true })
}

function sign(rows: readonly Row[]): Encoded {
  const encoded: Encoded = { initial: [], batches: [] }
  for (const { node, first, change = {} } of rows) {
    const writer = replicaOf(node)
    // Only the size of an endorsement matters here, since it is verified once and outside the replica.
    writer.endorse(new Uint8Array(ENDORSEMENT_BYTES))
    writer.update(NODES, node, first)
    writer.seal()
    encoded.initial.push(...writer.snapshot())
    writer.update(NODES, node, change)
    encoded.batches.push(...writer.seal().map(({ bytes }) => bytes))
  }
  return encoded
}

/** Yjs draws its ids from 32 bits. These are as long as most of those, and the same in each run. */
function documentOf(index: number): Doc {
  return Object.assign(new Doc(), { clientID: 2 ** 29 + index })
}

function measureYjs(load: Load, onlyWriter?: Doc): Measurement {
  const encoded: Encoded = { initial: [], batches: [] }
  const writers = rowsOf(load).map(({ node, first, change = {} }, index) => {
    const writer = onlyWriter ?? documentOf(index)
    writer.once('update', (bytes) => encoded.initial.push(bytes))
    return { writer, change, map: writer.getMap(NODES.name).set(node, new SharedMap(Object.entries(first))) }
  })
  for (const { writer, change, map } of writers.slice(0, load.batches)) {
    writer.once('update', (bytes) => encoded.batches.push(bytes))
    writer.transact(() => Object.entries(change).map(([field, value]) => map.set(field, value)))
  }
  const reader = documentOf(-1)
  const nodes = reader.getMap<SharedMap<number>>(NODES.name)
  reader.transact(() => {
    for (const bytes of encoded.initial) applyUpdate(reader, bytes)
  })
  return measureUpdates(
    load,
    encoded,
    (bytes) => applyUpdate(reader, bytes),
    (node) => nodes.get(node)?.toJSON(),
  )
}

function measureUpdates(
  load: Load,
  { batches }: Encoded,
  apply: (bytes: Uint8Array) => void,
  read: (node: string) => unknown,
): Measurement {
  globalThis.gc?.()
  const { mean } = timeEach(batches, apply)
  for (const { node, first, change } of rowsOf(load)) assert.deepEqual(read(node), { ...first, ...change })
  return {
    'bytes per update': Buffer.concat(batches).length / (load.batches * load.batchUpdates),
    'updates applied': (1000 * load.batchUpdates) / mean,
  }
}

function memoryBytes(): number {
  // The buffers that one collection frees are only subtracted by the next.
  globalThis.gc?.()
  globalThis.gc?.()
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
