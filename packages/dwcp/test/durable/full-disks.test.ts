// Nodes in processes of their own, on small disks that are filled to the last byte.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { SmallDisks } from '../group/small-disks.ts'
import { NodeFleet } from '../node-fleet.ts'
import { Counter } from './counter.ts'

const workload = 'store'
const LONG = { timeout: 120_000 }
/** Enough for the whole log of the workload, so that only the disk that a test fills is full. */
const DISK_MIB = 192

async function openStage(peers: readonly string[], skip: () => never) {
  const fleet = await NodeFleet.open({ peers, isGroup: peers.length > 1 })
  onTestFinished(() => fleet[Symbol.asyncDispose]())
  const disks = SmallDisks.open(fleet.root, peers, DISK_MIB) ?? skip()
  onTestFinished(() => disks[Symbol.dispose]())
  await Promise.all(peers.map((id) => fleet.start(id)))
  const run = () => fleet.node('a').call('run', { workload, program: 'kv', seed: 1, durable: true })
  await fleet.until(
    'the workload',
    () => run().catch(String),
    (result) => typeof result !== 'string',
  )
  // The log has reserved room, which large values use up soon.
  const counter = await Counter.connect(
    peers.map((id) => fleet.address(id)),
    workload,
    30_000,
  )
  return { fleet, disks, counter }
}

test.runIf(IS_WHOLE)('a workload on a full disk is held up, and goes on when there is room', LONG, async ({ skip }) => {
  const { fleet, disks, counter } = await openStage(['a'], skip)
  disks.fill('a')
  await counter.during(async () => {
    await expect.poll(async () => (await fleet.status('a', workload))?.durable?.condition, { timeout: 40_000 }).toBe('held up')
    // The client repeats the request that waits for the disk. A refusal would make it ask anew, and the swap would be done twice.
    await wait(400)
    disks.free('a')
  })
  fleet.node('a').kill()
  await fleet.node('a').exited
  await fleet.start('a')
  await counter.raise()
})

test.runIf(IS_WHOLE)('a node that is killed on a full disk starts again, and loses no answer', LONG, async ({ skip }) => {
  const { fleet, disks, counter } = await openStage(['a'], skip)
  disks.fill('a')
  await counter.during(async () => {
    await expect.poll(async () => (await fleet.status('a', workload))?.durable?.condition, { timeout: 40_000 }).toBe('held up')
    fleet.node('a').kill()
    await fleet.node('a').exited
    await fleet.start('a')
    disks.free('a')
  })
})

test.runIf(IS_WHOLE).for(['owner', 'keeper'])('a group does without the %s whose disk is full', LONG, async (role, { skip }) => {
  const peers = ['a', 'b', 'c']
  const { fleet, disks, counter } = await openStage(peers, skip)
  const keepers = async () =>
    (await Promise.all(peers.map((id) => fleet.status(id, workload)))).flatMap((status) => status?.durable?.keepers ?? [])
  const full = (await fleet.until('two copies', keepers, ({ length }) => length === 2))[role === 'owner' ? 0 : 1] ?? ''
  disks.fill(full)
  await counter.during(() => fleet.until('two other copies', keepers, (now) => now.length === 2 && !now.includes(full)))
  disks.free(full)
  const [owner = ''] = await keepers()
  await counter.during(async () => fleet.node(owner).kill())
  await counter.during(() =>
    fleet.until(
      'a copy on the disk that was full',
      () => Promise.all(peers.filter((id) => id !== owner).map((id) => fleet.status(id, workload))),
      (all) => all.some((status) => status?.durable?.keepers.includes(full)),
    ),
  )
})

test.runIf(IS_WHOLE)('a workload can be ended on a full disk, also after a restart, which makes room', LONG, async ({ skip }) => {
  const { fleet, disks, counter } = await openStage(['a'], skip)
  disks.fill('a')
  const raising = counter.during(async () => {
    await expect.poll(async () => (await fleet.status('a', workload))?.durable?.condition, { timeout: 40_000 }).toBe('held up')
    fleet.node('a').kill()
    await fleet.node('a').exited
    await fleet.start('a')
    await fleet.node('a').call('end', { workload })
  })
  await expect(raising).rejects.toMatchObject({ code: 'ERR_CORE_WORKLOAD_ENDED' })
  await fleet.until(
    'no image',
    async () => readdirSync(join(fleet.root, 'a', 'durable')).join(),
    (files) => !files.includes('.image'),
    10_000,
  )
})
