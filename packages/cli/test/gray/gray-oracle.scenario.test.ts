// Durable programs and machines go through faults that kill nothing cleanly, while the oracle judges their answers and the status.
//   DWCP_GRAY_FAULTS        how many faults
//   DWCP_GRAY_CLUSTERS      how many clusters share them, side by side
//   DWCP_GRAY_KINDS         which faults of gray-faults.ts, as in "freeze,syncs-hang:owner"
//   DWCP_GRAY_WORKLOADS     "program", "machine" or both
//   DWCP_GRAY_SLOW_SECONDS  how long all syncs are slow while the cores are busy
// The logs of a cluster that has failed are left in build/gray.
import { spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { SeededRandom } from '@dwcp/sim'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { HOSTS } from '../machines/three-hosts.ts'
import { GrayCluster } from './gray-cluster.ts'
import { goThrough, SLOW_SYNC_MS } from './gray-faults.ts'
import { print, runGrayFaults } from './gray-run.ts'
import { buildGrayTools, canRunGrayLab, type GrayTools } from './gray-tools.ts'
import type { WorkloadKind } from './gray-workloads.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const FAULTS = Number(process.env['DWCP_GRAY_FAULTS'] ?? 6)
const CLUSTERS = Number(process.env['DWCP_GRAY_CLUSTERS'] ?? 2)
const KINDS = process.env['DWCP_GRAY_KINDS']?.split(',')
const WORKLOADS = (process.env['DWCP_GRAY_WORKLOADS'] ?? 'program,machine').split(',') as WorkloadKind[]
const SLOW_SECONDS = Number(process.env['DWCP_GRAY_SLOW_SECONDS'] ?? 0)
const LIMIT_MS = 300_000
/** Spins until its parent is gone. */
const SPIN = 'for (const parent = process.ppid; process.ppid === parent; ) for (let turn = 0; turn < 1e8; turn++);'

const tools = (canRunGrayLab ? await buildGrayTools() : undefined) as GrayTools
afterAll(() => tools?.[Symbol.asyncDispose]())

describe.skipIf(!canRunGrayLab)('gray failures', () => {
  test(`no answer is lost and the status is never wrongly green, in ${FAULTS} faults`, {
    timeout: (FAULTS + 1) * LIMIT_MS,
  }, async () => {
    expect(await runGrayFaults(tools, { seed: SEED, faults: FAULTS, clusters: CLUSTERS, workloads: WORKLOADS, kinds: KINDS })).toEqual([])
  })

  test.for(WORKLOADS)('the oracle finds a planted loss of a %s', { timeout: LIMIT_MS }, async (kind, { skip }) => {
    if (!tools.canMount) skip()
    await using cluster = new GrayCluster(tools, kind, 1)
    await cluster.open()
    for (const name of HOSTS) cluster.hosts[name].set('skipsSyncs', 1)
    await cluster.heal(60_000)
    await expect(goThrough(cluster, 'blackout', 'owner', new SeededRandom(SEED))).rejects.toMatchObject({ verdict: 'lost' })
  })

  test('the oracle finds a planted status that stays green without a copy', { timeout: LIMIT_MS }, async () => {
    await using cluster = new GrayCluster(tools, 'program', 1)
    await cluster.open()
    cluster.isStatusStuck = true
    cluster.greenLimitMs = 3000
    await expect(goThrough(cluster, 'syncs-hang', 'keeper', new SeededRandom(SEED))).rejects.toMatchObject({ verdict: 'wrongly green' })
  })

  test.skipIf(SLOW_SECONDS === 0)(
    `nobody takes over in ${SLOW_SECONDS} s in which each sync is slow and the cores are busy`,
    { timeout: SLOW_SECONDS * 1000 + LIMIT_MS },
    async () => {
      const clusters = WORKLOADS.map((kind) => new GrayCluster(tools, kind, 1))
      for (const cluster of clusters) onTestFinished(() => cluster[Symbol.asyncDispose]())
      await Promise.all(clusters.map((cluster) => cluster.open()))
      const spinners = Array.from({ length: availableParallelism() }, () => spawn(process.execPath, ['-e', SPIN], { stdio: 'ignore' }))
      onTestFinished(() => {
        for (const spinner of spinners) spinner.kill('SIGKILL')
      })
      expect(await Promise.all(clusters.map(countFailovers))).toEqual(clusters.map(() => 0))
    },
  )
})

async function countFailovers(cluster: GrayCluster): Promise<number> {
  const { epoch, hosts, kind } = cluster
  const syncs = (): number => HOSTS.reduce((all, name) => all + hosts[name].hits, 0)
  for (const name of HOSTS) hosts[name].set('syncMs', SLOW_SYNC_MS)
  for (let passed = 0; passed < SLOW_SECONDS;) {
    const step = Math.min(60, SLOW_SECONDS - passed)
    await cluster.within(step * 1000, () => false)
    passed += step
    const { answers, waitMs } = cluster.takeFigures()
    const since = `since the last line ${answers} answers, longest wait ${Math.round(waitMs)} ms`
    print(`${kind}, after ${passed} s: ${cluster.epoch - epoch} failovers, ${syncs()} slow syncs; ${since}`)
  }
  expect(syncs(), 'the syncs that were slowed').toBeGreaterThan(0)
  for (const name of HOSTS) hosts[name].set('syncMs', 0)
  await cluster.heal(90_000)
  return cluster.epoch - epoch
}
