import { hash } from 'node:crypto'
import { disposable } from '@dwcp/base'
import { createWorld, exponential } from '@dwcp/sim'
import { Replica } from '../../../src/replica/replica.js'
import type { HeldRecord } from '../../../src/replica/replica-types.js'
import { SyncCore } from '../../../src/sync/sync-core.js'
import type { SyncedReplica } from '../../../src/sync/sync-host.js'
import { SYNC_DEFAULTS } from '../../../src/sync/tuning.js'
import { simHost } from '../sim-host.js'

const CHANGE_EVERY_MS = 60_000
const WARM_UP_MS = 5000
const MEASURED_MS = 5000

/**
 * Each node has published ten fields, and changes one of them once a minute. The cores and the signed batches are real. A thousand full
 * replicas would not fit into one process, so the nodes share the batches and do not apply them.
 */
export function bytesPerNodeAndSecond(size: number, seed: number, pushesEverything: boolean): number {
  const world = createWorld<Uint8Array>({ seed, keptLines: 1, network: { delayMs: exponential(50, 25) } })
  const roster = Array.from({ length: size }, (_, at) => ({ id: `node-${at}`, state: 'alive' as const, region: '' }))
  const signed = new Map<string, HeldRecord>()
  const introductions = new Map<string, Uint8Array | undefined>()
  function change(author: Replica, fields: number): HeldRecord {
    const values = Array.from({ length: fields }, (_, field) => [`field${field}`, world.random.uint32()])
    author.update({ name: 'nodes', owner: author.node }, 'status', Object.fromEntries(values))
    const [record] = author.seal() as [HeldRecord]
    signed.set(hash('sha256', record.bytes), record)
    introductions.set(record.author, author.introduction(record.author))
    return record
  }
  const authors = roster.map(({ id }) => new Replica({ node: id, fleet: 'fleet', now: () => 1.7e12 + Math.floor(world.nowMs) }))
  const initial = new Set(authors.map((author) => change(author, 10)))
  const cores: SyncCore[] = []
  for (const [at, author] of authors.entries())
    world.add(author.node, (machine) => {
      const records = sharedRecords(initial, signed, introductions)
      const host = simHost(machine, { pushesEverything: () => pushesEverything && world.nowMs > 0 })
      const core = new SyncCore(records, host, { self: author.node, fleet: 'fleet', region: '', tuning: SYNC_DEFAULTS })
      core.setMembers(roster)
      cores.push(core)
      const changeAtMs = (at / size) * CHANGE_EVERY_MS
      if (changeAtMs < WARM_UP_MS + MEASURED_MS)
        machine.after(changeAtMs, () => core.stage(() => records.receive(change(author, 1).bytes))())
      return { receive: (from, bytes) => core.receive(from, bytes) }
    })
  const sentAfter = (forMs: number): number => {
    world.run({ forMs, events: Infinity })
    return cores.reduce((sum, core) => sum + core.stats().sentBytes, 0)
  }
  const before = sentAfter(WARM_UP_MS)
  const sentBytes = sentAfter(MEASURED_MS) - before
  if (!pushesEverything) {
    sentAfter(5000)
    if (cores.some((core) => core.stats().records !== signed.size)) throw new Error('A change has not reached every node')
  }
  return sentBytes / size / (MEASURED_MS / 1000)
}

function sharedRecords(
  initial: ReadonlySet<HeldRecord>,
  signed: ReadonlyMap<string, HeldRecord>,
  introductions: ReadonlyMap<string, Uint8Array | undefined>,
): SyncedReplica {
  const received = new Set<HeldRecord>()
  let report: ((record: HeldRecord, isHeld: boolean) => void) | undefined
  return {
    records: () => [...initial, ...received],
    introduction: (author) => introductions.get(author),
    excluded: () => new Map(),
    onExcluded: () => disposable(() => undefined),
    onRecord: (listener) => ((report = listener), disposable(() => undefined)),
    receive(bytes) {
      const record = signed.get(hash('sha256', bytes))
      if (record === undefined || initial.has(record) || received.has(record)) return { status: 'known' }
      received.add(record)
      report?.(record, true)
      return { status: 'applied', record }
    },
  }
}
