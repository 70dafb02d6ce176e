import { availableParallelism } from 'node:os'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { describe, expect, test } from 'vitest'
import type { MigrationContext } from './migration-context.ts'
import { OutgoingLanes } from './outgoing-lanes.ts'

const MACHINE = { timing: {}, canPipe: async () => true }
const TO_REPLICA = {
  isFast: false,
  workload: MACHINE,
  requires: { durable: '{}' },
  extensions: ['pipe', 'replica'],
  baselines: [],
  rate: 12e6,
}

/** Resolves to the number of lanes that carry the pages. */
async function lanesFor(changes: object): Promise<number> {
  const { baselines, extensions, isFast, rate, requires, workload } = { ...TO_REPLICA, ...changes }
  const context = {
    pipedFrom: new WeakMap(),
    rateOf: () => rate,
    usesPipe: (_peer: string, _isWayBack: boolean, hasReplica = false) => isFast || hasReplica,
    transport: { openLanes: async (_to: string, _name: string, { count = 0 }) => ({ each: Array(count), [Symbol.dispose]() {} }) },
  } as unknown as MigrationContext
  const wanted = { workload, manifest: { requires, regions: [{ lengthBytes: 1 << 30 }] }, to: 'b', migration: 'm' }
  using lanes = new OutgoingLanes(context, wanted as never, Promise.resolve())
  return (await lanes.take({ baselines, extensions } as never))?.each.length ?? 0
}

describe.runIf(pipeBackend().kind === 'native')('lanes', () => {
  test.each([
    ['a machine to a member without its disks', { extensions: ['pipe'] }],
    ['a machine to a replica that has a baseline for deltas', { baselines: ['xxh3-128:00'] }],
    ['a machine that is not durable', { requires: {} }],
    ['a durable program', { workload: { canPipe: MACHINE.canPipe } }],
  ])('carry %s only on a fast link', async (_, changes) => {
    expect(await lanesFor(changes)).toBe(0)
    expect(await lanesFor({ ...changes, isFast: true })).toBe(Math.min(8, availableParallelism()))
  })

  test('carry a machine to its replica on a slow link too, one for each 25 MB/s', async () => {
    expect(await lanesFor({ rate: 25e6 })).toBe(1)
    expect(await lanesFor({ rate: 26e6 })).toBe(Math.min(2, availableParallelism()))
  })
})
