import { pipeBackend } from '@dwcp/native-rdma/pipe'
import { expect, test } from 'vitest'
import type { MigrationContext } from './migration-context.ts'
import { OutgoingLanes } from './outgoing-lanes.ts'

const MACHINE = { timing: {}, canPipe: async () => true }
const TO_REPLICA = { isFast: false, workload: MACHINE, requires: { durable: '{}' }, extensions: ['pipe', 'replica'], baselines: [] }

test.runIf(pipeBackend().kind === 'native').each([
  ['a machine to its replica', {}, true],
  ['a machine to a member without its disks', { extensions: ['pipe'] }, false],
  ['a machine to a replica that has a baseline for deltas', { baselines: ['xxh3-128:00'] }, false],
  ['a machine that is not durable', { requires: {} }, false],
  ['a durable program', { workload: { canPipe: MACHINE.canPipe } }, false],
  ['any of them once the link is fast', { isFast: true, extensions: ['pipe'], baselines: ['xxh3-128:00'] }, true],
])('whether lanes on a slow link carry %s', async (_, changes, isCarried) => {
  const { baselines, extensions, isFast, requires, workload } = { ...TO_REPLICA, ...changes }
  const context = {
    pipedFrom: new WeakMap(),
    usesPipe: (_peer: string, _isWayBack: boolean, hasReplica = false) => isFast || hasReplica,
    transport: { openLanes: async () => ({ each: [], [Symbol.dispose]() {} }) },
  } as unknown as MigrationContext
  const wanted = { workload, manifest: { requires, regions: [{ lengthBytes: 1 << 30 }] }, to: 'b', migration: 'm' }
  using lanes = new OutgoingLanes(context, wanted as never, Promise.resolve())
  expect((await lanes.take({ baselines, extensions } as never)) !== undefined).toBe(isCarried)
})
