import { shareOf } from '@dwcp/sim'
import { unlessEnded } from '@dwcp/sim/process'
import { expect, onTestFinished, test } from 'vitest'
import type { MigrationPhase } from '../../src/index.ts'
import { NodeFleet, type WriteFault } from '../node-fleet.ts'
import { Counter } from './counter.ts'

interface Plan {
  /** The victim is started again only if there are no replicas. */
  readonly to: 'a node without a group' | 'a keeper' | 'another member' | 'a member, without replicas'
  readonly victim: 'source' | 'target'
  /** A phase of the migration, or a write to the victim's journal. */
  readonly when: MigrationPhase | { readonly at: number; readonly how: WriteFault }
}

const PHASES = ['preparing', 'copying', 'stopped', 'transferring', 'starting', 'done'] as const
const WRITES = [1, 3].flatMap((at) => (['before', 'torn', 'after'] as const).map((how) => ({ at, how })))
const PLANS = (['a node without a group', 'a keeper', 'another member', 'a member, without replicas'] as const).flatMap((to) =>
  (['source', 'target'] as const).flatMap((victim) =>
    [...PHASES, ...(to === 'a node without a group' ? WRITES : [])].map((when): Plan => ({ to, victim, when })),
  ),
)

test.each(shareOf('durable migrations', PLANS, 1))(
  'a migration to $to loses no answer if its $victim is killed at $when',
  { timeout: 120_000 },
  async ({ to, victim, when }) => {
    const isGroup = to !== 'a node without a group'
    const replicas = to === 'a keeper' || to === 'another member' ? 1 : 0
    const peers = replicas === 0 ? ['a', 'b'] : ['a', 'b', 'c']
    const fleet = await NodeFleet.open({
      peers,
      isGroup,
      env: { DWCP_TEST_MODE: 'datacenter' },
      execArgv: ['--import', new URL('../write-faults.mjs', import.meta.url).href],
    })
    onTestFinished(() => fleet[Symbol.asyncDispose]())
    for (const id of peers) await fleet.start(id)
    const run = () =>
      fleet
        .node('a')
        .call('run', { workload: 'store', program: 'kv', seed: 1, durable: { replicas } })
        .catch((error: unknown) => String(error))
    // The group of these nodes gives up after a second, which a busy machine may need.
    await fleet.until('its start', run, (status) => typeof status !== 'string')
    const counter = await Counter.connect(peers.map((id) => fleet.address(id)))
    const kept = await fleet.until(
      'its copies',
      () => fleet.status('a', 'store'),
      (status) => status?.durable?.keepers.length === replicas + 1,
    )
    const target = peers.find((id) => id !== 'a' && kept?.durable?.keepers.includes(id) === (to === 'a keeper')) ?? ''
    const name = victim === 'source' ? 'a' : target
    const doomed = fleet.node(name)

    await counter.during(async () => {
      if (typeof when !== 'string') await doomed.call('arm', when)
      const blow = typeof when === 'string' ? ({ pid: doomed.pid, signal: 'SIGKILL', name, phase: when, delayMs: 0 } as const) : undefined
      const migration = unlessEnded(fleet.node('a').call('migrate', { workload: 'store', to: target, ...(blow && { blow }) }))
      // A migration that fails early does not reach the moment of the kill.
      await Promise.race([doomed.exited, migration.then(() => doomed.kill()).then(() => doomed.exited)])
      if (replicas === 0) await fleet.start(name)
    })
    const alive = peers.filter((id) => replicas === 0 || id !== name)
    const statuses = () => Promise.all(alive.map((id) => fleet.status(id, 'store')))
    await fleet.until('one owner', statuses, (all) => all.flatMap((status) => status?.durable?.condition ?? []).join() === 'running')
    await counter.raise()
    expect((await statuses()).map((status) => status?.state)).not.toContain('ended')
  },
)
