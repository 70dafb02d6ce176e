import { expect, test } from 'vitest'
import { FleetChanges } from './fleet-changes.ts'
import type { FleetState, WorkloadInfo } from './fleet-state.ts'

const db = (node: string, rest: Partial<WorkloadInfo> = {}): WorkloadInfo => ({ id: 'db', node, status: 'running', isOff: false, ...rest })
const stateWith = (info?: WorkloadInfo): FleetState => ({ nodes: [], problems: [], workloads: info ? [info] : [] })
const durable = { condition: 'protected', keepers: ['a', 'b'], wanted: 2 } as unknown as NonNullable<WorkloadInfo['durable']>

/** The kinds of events, but for changes of status, if the workload goes through these entries at 600 ms each. */
function kindsOf(first: WorkloadInfo, ...later: readonly (WorkloadInfo | undefined)[]): readonly string[] {
  const changes = new FleetChanges(stateWith(first))
  const events = later.flatMap((info, at) => changes.next(stateWith(info), 600 * at))
  return events.map(({ kind }) => kind).filter((kind) => kind !== 'status-changed')
}

test('a move is one event, in whichever order its two nodes are heard', () => {
  const leaving = db('a', { epoch: 1, status: 'migrating' })
  const arrived = db('b', { epoch: 2, from: 'a' })
  expect(kindsOf(leaving, undefined, undefined, undefined, arrived)).toEqual(['moved'])
  expect(kindsOf(db('a', { epoch: 1 }), undefined, arrived)).toEqual(['moved'])
  expect(kindsOf(leaving, arrived, leaving, arrived)).toEqual(['moved'])
  expect(kindsOf({ ...leaving, durable }, db('b', { status: 'migrating' }), { ...arrived, durable })).toEqual(['moved'])
})

test('a durable workload that no move has brought has failed over, unless it was stopped', () => {
  const taken = db('b', { epoch: 2, durable })
  expect(kindsOf(db('a', { epoch: 1, durable }), db('a', { status: 'unreachable' }), db('b', { status: 'recovering' }), taken)).toEqual([
    'failed-over',
  ])
  expect(kindsOf(db('a', { status: 'stopped', isOff: true }), taken)).toEqual(['moved'])
})

test('a workload that stays away or begins anew is removed, and one that is turned off is not', () => {
  expect(kindsOf(db('a', { epoch: 1 }), undefined, undefined)).toEqual([])
  expect(kindsOf(db('a', { epoch: 1 }), undefined, undefined, undefined, undefined)).toEqual(['workload-removed'])
  expect(kindsOf(db('a', { epoch: 1, durable }), undefined, db('b', { epoch: 2, durable }))).toEqual(['workload-removed', 'workload-added'])
  expect(kindsOf(db('a', { epoch: 1 }), undefined, db('a', { status: 'stopped', isOff: true }))).toEqual([])
})
