import { shareOf } from '@dwcp/sim'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { NodeFleet, type NodeProcess } from './node-fleet.ts'
import { hasMoved, hasStayed, settled } from './settled.ts'
import { Witness } from './witness.ts'

let fleet: NodeFleet
let nodes: { readonly source: NodeProcess; readonly target: NodeProcess }
beforeEach(async () => {
  fleet = await NodeFleet.open({ execArgv: ['--import', new URL('./write-faults.mjs', import.meta.url).href], peers: ['a', 'b'] })
  const [source, target] = await Promise.all([fleet.start('a'), fleet.start('b')])
  nodes = { source, target }
})
afterEach(() => fleet[Symbol.asyncDispose]())

const run = (workload: string): Promise<unknown> => nodes.source.call('run', { workload, program: 'hash-chain', seed: 1 })
const migrate = (workload: string): Promise<unknown> => nodes.source.call('migrate', { workload, to: fleet.address('b') })

describe.each(['source', 'target'] as const)('a disk that fails at the %s of a migration', (side) => {
  test('once, at any write, leaves the workload running in one place, and the next one moves', { timeout: 60_000 }, async () => {
    // A migration writes two records on each side, and syncs each of them.
    for (const at of shareOf(`failed write at the ${side}`, [1, 2, 3, 4], 2)) {
      const workload = `w${at}`
      await run(workload)
      await nodes[side].call('fail', { at, count: 1, code: at % 2 === 1 ? 'ENOSPC' : 'EIO' })
      await migrate(workload)
      const seen = await settled(fleet, workload, 'a', 'b')
      expect(hasMoved(...seen) || hasStayed(...seen), `${workload}: ${JSON.stringify(seen)}`).toBe(true)
    }
    await run('after')
    await migrate('after')
    expect(hasMoved(...(await settled(fleet, 'after', 'a', 'b')))).toBe(true)
    const witness = new Witness(fleet, ['a', 'b'])
    await witness.slices()
    await witness.epochs()
  })

  test.each(shareOf(`first failed write at the ${side}`, [1, 3], 1))(
    'from write %i on until there is room again loses nothing',
    { timeout: 60_000 },
    async (at) => {
      await run('w')
      await nodes[side].call('fail', { at, count: Number.MAX_SAFE_INTEGER, code: 'ENOSPC' })
      const over = migrate('w')
      const isHit = (writes: readonly string[]): boolean => writes.length >= at
      await fleet.until('a write that fails', () => nodes[side].call('writes', undefined), isHit)
      await nodes[side].call('fail', { at: 0, count: 0, code: '' })
      await over
      const seen = await settled(fleet, 'w', 'a', 'b')
      expect(hasMoved(...seen) || hasStayed(...seen), JSON.stringify(seen)).toBe(true)
      await new Witness(fleet, ['a', 'b']).slices()
    },
  )
})

test('a node whose disk is full refuses to run a workload, keeps no name for it, and closes', { timeout: 60_000 }, async () => {
  const { source: a } = nodes
  for (const at of [1, 2, 3, 4]) {
    await a.call('fail', { at, count: 1, code: 'ENOSPC' })
    await expect(run('w')).rejects.toMatchObject({ code: 'ERR_MIGRATION_JOURNAL_FAILED' })
  }
  await run('w')
  await a.call('fail', { at: 1, count: Number.MAX_SAFE_INTEGER, code: 'ENOSPC' })
  await a.call('end', { workload: 'w' })
  expect(await fleet.status('a', 'w')).toMatchObject({ state: 'ended' })
  await Promise.all([a.exited, a.call('close', undefined).catch(() => undefined)])
  nodes = { ...nodes, source: await fleet.start('a') }
  expect(await fleet.status('a', 'w')).toMatchObject({ state: 'ended' })
  await run('w')
})
