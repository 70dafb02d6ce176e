import { expect, test } from 'vitest'
import type { WorkloadInfo } from './described.ts'
import { FleetChanges } from './fleet-changes.ts'
import { FleetMirror } from './fleet-mirror.ts'

const db = (node: string, rest: Partial<WorkloadInfo> = {}): WorkloadInfo => ({ id: 'db', node, status: 'running', isOff: false, ...rest })
const durable = { condition: 'protected', keepers: ['a', 'b'], wanted: 2 } as unknown as NonNullable<WorkloadInfo['durable']>
const NOTHING = { nodes: [], problems: [], removedNodes: [], removedWorkloads: [], solvedProblems: [], unsureNodes: [] }

/** The kinds of events, but for changes of status, if a node tells these entries at 600 ms each, and says the same when it is asked. */
function kindsOf(first: WorkloadInfo, ...later: readonly (WorkloadInfo | undefined | 'unsure')[]): readonly string[] {
  const mirror = new FleetMirror()
  mirror.hear({ ...NOTHING, isWhole: true, workloads: [first] }, 0)
  mirror.begin()
  const changes = new FleetChanges(mirror.state)
  const events = later.flatMap((info, at) => {
    const workloads = typeof info === 'object' ? [info] : []
    mirror.hear({ ...NOTHING, isWhole: true, workloads }, 600 * at)
    mirror.settle(mirror.doubts, { ...NOTHING, workloads, unsureWorkloads: info === 'unsure' ? ['db'] : [] }, 600 * at)
    return changes.next(mirror.state)
  })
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

test('a workload that stays away is removed, and one that is turned off is not', () => {
  expect(kindsOf(db('a', { epoch: 1 }), undefined, undefined)).toEqual([])
  expect(kindsOf(db('a', { epoch: 1 }), undefined, undefined, undefined, undefined)).toEqual(['workload-removed'])
  expect(kindsOf(db('a', { epoch: 1 }), undefined, db('a', { status: 'stopped', isOff: true }))).toEqual([])
})

test('an absence that nobody confirms is no end, however long it lasts', () => {
  expect(kindsOf(db('a', { epoch: 1 }), ...Array.from({ length: 200 }, () => 'unsure' as const), db('a', { epoch: 1 }))).toEqual([])
})

test('another uid is another workload, and so is a plain program without one that no move has brought', () => {
  const replaced = ['workload-removed', 'workload-added']
  const first = db('a', { uid: '1', epoch: 1, durable })
  for (const node of ['a', 'b']) expect(kindsOf(first, db(node, { uid: '2', epoch: 1, durable }))).toEqual(replaced)
  expect(kindsOf(first, db('b', { status: 'unknown' }), db('b', { uid: '2', epoch: 2, durable }))).toEqual(replaced)
  expect(kindsOf(db('a', { epoch: 1 }), undefined, db('b', { epoch: 2 }))).toEqual(replaced)
})
