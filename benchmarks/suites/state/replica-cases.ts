import { startPeer } from '../../harness/process.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import type { Load } from './replica-process.js'

const SEED = 23
const SHORT = { nodes: 100, batches: 100 }
const UPDATE_METRICS: readonly Metric[] = [
  { name: 'bytes per update', unit: 'B', better: 'lower', exact: true },
  { name: 'updates applied', unit: '1/s', better: 'higher', exact: false },
]
const SIZE_METRICS: readonly Metric[] = [
  { name: 'memory', unit: 'MB', better: 'lower', exact: false },
  { name: 'load', unit: 'ms', better: 'lower', exact: false },
  { name: 'local write, p99', unit: 'µs', better: 'lower', exact: false },
]

/** Measures one replica without network or disk. Yjs signs nothing, and its speed depends much on how many writers it has seen. */
export function replicaCases(): Case[] {
  const updates = [1, 10].map((batchUpdates) =>
    caseOf(
      `updates of 10,000 nodes, ${batchUpdates} per batch`,
      UPDATE_METRICS,
      { nodes: 10_000, batches: 1000, batchUpdates, seed: SEED },
      { ass: 'updates', yjs: 'yjsUpdates', 'yjs with one writer': 'yjsUpdatesOfOneWriter' },
    ),
  )
  return [
    ...updates,
    caseOf('100,000 nodes with 10 fields', SIZE_METRICS, { nodes: 100_000, batches: 20_000, batchUpdates: 1, seed: SEED }, { ass: 'size' }),
  ]
}

function caseOf(name: string, metrics: readonly Metric[], load: Load, methods: Readonly<Record<string, string>>): Case {
  return {
    name,
    metrics,
    async open({ short }) {
      const peer = startPeer(new URL('./replica-process.js', import.meta.url))
      const argument = short ? { ...load, ...SHORT } : load
      return {
        data: { kind: 'ten random numbers per node, each node an author of its own', bytes: 0, seed: SEED },
        contenders: Object.entries(methods).map(([contender, method]) => ({
          name: contender,
          ours: contender === 'ass',
          run: () => peer.ask<Measurement>({ method, argument }),
        })),
        [Symbol.asyncDispose]: () => peer[Symbol.asyncDispose](),
      }
    },
  }
}
