import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'tsup'
import { BENCHMARKS } from '../../harness/results.js'
import type { Case, Contender, Metric, OpenCase } from '../../harness/suite.js'
import { reconcileByNegentropy } from './negentropy.js'

const SPREAD: Metric = { name: 'last node has it', unit: 's', better: 'lower', exact: false }
const WEATHER = 'one write in simulated time; 50 ms each way, 20 % of messages lost, a third of the nodes silent'

let bundled: Promise<string> | undefined

export const syncCases: readonly Case[] = [
  reconcileCase('reconcile 100,000 items that differ in 100', 100, 0.028),
  reconcileCase('reconcile 100,000 equal items', 0, 0.2),
  {
    name: 'modelled spread to 100,000 nodes',
    metrics: [SPREAD],
    runs: 9,
    warmups: 0,
    open: async ({ short }) => opened(WEATHER, 0, [figure('model', true, 'model', short ? 3000 : 100_000)]),
  },
  {
    name: 'spread to 500 nodes, real core beside the model',
    metrics: [SPREAD],
    runs: 9,
    warmups: 0,
    open: async ({ short }) =>
      opened(WEATHER, 0, [figure('dwcp', true, 'core', short ? 30 : 500), figure('model', false, 'model', short ? 30 : 500)]),
  },
  {
    name: 'traffic of 1,000 nodes',
    metrics: [{ name: 'sent by each node', unit: 'B/s', better: 'lower', exact: false }],
    warmups: 0,
    async open(context) {
      context.note('traffic counts the payload of messages; full-state push sends everything to one peer every 5 s')
      const size = context.short ? 40 : 1000
      return opened('10 fields for each node, which changes one of them once a minute', 0, [
        figure('dwcp', true, 'gossip', size),
        { ...figure('full-state push', false, 'push', size), slow: true },
      ])
    },
  },
]

function reconcileCase(name: string, differing: number, limit: number): Case {
  const exact = { better: 'lower', exact: true } as const
  return {
    name,
    metrics: [
      { name: 'bytes without the missing items', unit: 'B', ...exact, limits: { dwcp: { Negentropy: limit } } },
      { name: 'bytes', unit: 'B', ...exact },
      { name: 'round trips', unit: 'count', ...exact },
    ],
    runs: 5,
    warmups: 0,
    async open({ short }) {
      // Equal sets cost about the same at any size. The limit for a difference holds only at the full one.
      const size = short && differing === 0 ? 1000 : 100_000
      return opened('SHA-256 digests without timestamps', size * 32, [
        figure('dwcp', true, 'reconcile', size, differing),
        { name: 'Negentropy', ours: false, run: async () => reconcileByNegentropy(size, differing) },
      ])
    },
  }
}

function opened(kind: string, bytes: number, contenders: readonly Contender[]): OpenCase {
  return { data: { kind, bytes }, contenders, async [Symbol.asyncDispose]() {} }
}

/** Each run has a process of its own and the next seed. */
function figure(name: string, ours: boolean, what: string, ...sizes: readonly number[]): Contender {
  let seed = 0
  return {
    name,
    ours,
    async run() {
      bundled ??= bundle()
      const { stdout } = await promisify(execFile)(process.execPath, [await bundled, what, ...[++seed, ...sizes].map(String)])
      return JSON.parse(stdout)
    },
  }
}

/** Bundles the core from the package's tests, because the package does not export it. */
async function bundle(): Promise<string> {
  const outDir = join(BENCHMARKS, 'build')
  const entry = { 'sync-figures': join(BENCHMARKS, '..', 'packages', 'ass', 'test', 'sync', 'figures', 'child.ts') }
  await build({ entry, outDir, format: ['esm'], target: 'node26', outExtension: () => ({ js: '.mjs' }), config: false, silent: true })
  return join(outDir, 'sync-figures.mjs')
}
