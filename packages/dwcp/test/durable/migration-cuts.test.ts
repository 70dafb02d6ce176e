import { setTimeout as wait } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { NodeFleet } from '../node-fleet.ts'
import { Counter } from './counter.ts'

const workload = 'store'
const PLANS = (['a node without a group', 'a keeper', 'another member'] as const).flatMap((to) =>
  (['copying', 'stopped', 'transferring', 'starting'] as const).map((phase) => ({ to, phase })),
)

// Each case waits for timeouts, so only the long form has them.
test.runIf(process.env['DWCP_WHOLE'] === '1').each(PLANS)(
  'a migration to $to loses no answer if its source is cut off in the phase $phase',
  { timeout: 180_000 },
  async ({ to, phase }) => {
    const isGroup = to !== 'a node without a group'
    const peers = isGroup ? ['a', 'b', 'c'] : ['a', 'b']
    const fleet = await NodeFleet.open({ peers, isGroup, env: { DWCP_TEST_MODE: 'datacenter' } })
    onTestFinished(() => fleet[Symbol.asyncDispose]())
    const wires = await fleet.wire(peers.slice(1).map((other) => ['a', other] as const))
    await Promise.all(peers.map((id) => fleet.start(id)))
    const run = () => fleet.node('a').call('run', { workload, program: 'kv', seed: 1, durable: { takeOverMs: 1000 } })
    await fleet.until(
      'its start',
      () => run().catch(String),
      (status) => typeof status !== 'string',
    )
    const counter = await Counter.connect(peers.map((id) => fleet.address(id)))
    const statuses = () => Promise.all(peers.map((id) => fleet.status(id, workload)))
    const settled = () =>
      fleet.until('one owner with all copies', statuses, (all) => {
        const owned = all.filter((status) => status?.durable !== undefined)
        return owned.map((status) => `${status?.state} ${status?.durable?.condition}`).join() === 'running running'
      })
    const [kept] = await settled()
    const target = peers.find((id) => id !== 'a' && kept?.durable?.keepers.includes(id) === (to === 'a keeper')) ?? ''

    await counter.during(async () => {
      const blow = { pid: wires.pid, signal: 'SIGUSR2', name: 'wires', phase, delayMs: 0 } as const
      const migration = fleet.node('a').call('migrate', { workload, to: target, blow })
      // A group goes on without the source. Two nodes alone may have to wait for the link.
      if (isGroup) await fleet.until('another owner', statuses, ([, ...others]) => others.some((status) => status?.state === 'running'))
      else await wait(3000)
      wires.toggle()
      await migration
      await settled()
    })
    const owner = peers[(await settled()).findIndex((status) => status?.durable)] ?? ''
    fleet.node(owner).kill()
    await fleet.node(owner).exited
    if (!isGroup) await fleet.start(owner)
    await counter.raise()
    if (isGroup) await fleet.start(owner)
    expect((await settled()).map((status) => status?.state)).not.toContain('ended')
  },
)
