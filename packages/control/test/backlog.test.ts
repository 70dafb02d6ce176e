import { expect, test } from 'vitest'
import { type ObservedWorkload, plan, type Spec } from '../src/index.ts'
import { aheadOf, Backlog } from '../src/loop/backlog.ts'
import { declaredBy } from '../src/plan/declared.ts'
import { chooseActions } from '../src/plan/intake.ts'

const COUNT = 1000
const PASSED = 200
const NODES = ['a', 'b', 'c']
const RELEASE: Spec<string> = { kind: 'workload', name: 'w', program: 'v2', count: COUNT, demand: { cpu: 0, memory: '0B' } }
const room = { total: 2, on: () => 4 }

/** The backlog of a plan in the middle of a release, on a fleet that has room for two orders. */
function backlogWith(...others: readonly Spec<string>[]) {
  const specs = [RELEASE, ...others].map((spec) => ({ spec, revision: 1 }))
  const capacity = { cpuMilli: 1e6, memoryBytes: 2 ** 40 }
  const nodes = NODES.map((id) => ({ id, state: 'alive' as const, isVoter: true, capacity, labels: {}, kinds: ['wasm'] }))
  const seen = (at: number): ObservedWorkload => ({
    node: NODES[at % 3] ?? '',
    epoch: 1,
    keepers: NODES,
    report: { condition: 'running', program: at < PASSED ? 'v2' : 'v1', demand: { cpuMilli: 0, memoryBytes: 0 } },
  })
  const workloads = new Map(Array.from({ length: COUNT }, (_, at) => [`w-${at}`, seen(at)]))
  const passed = { revision: 1, upgradedMs: 0, release: { from: 'v1', to: 'v2', atMs: 0 } }
  const memos = new Map(Array.from({ length: PASSED }, (_, at) => [`w-${at}`, passed]))
  const pacing = { busy: new Map(), room, declared: declaredBy(specs) }
  const history = { ...pacing, memos, since: new Map(), ahead: aheadOf(COUNT, NODES.length) }
  const made = plan(specs, { nodes, workloads, peers: [], mayChangeVoters: true }, history, 100_000)
  const backlog = new Backlog()
  backlog.fill(made, chooseActions(made.actions, pacing), pacing.declared, { nowMs: 0, planMs: 1000 })
  return { backlog, pacing }
}

test('one plan gives a tenth of a release, as room becomes free, and each watch begins with its order', () => {
  const { backlog, pacing } = backlogWith()
  const batches = []
  while (backlog.holds(0)) batches.push(backlog.take(pacing, 7))
  expect(new Set(batches.map(({ length }) => length))).toEqual(new Set([room.total]))
  expect(new Set(batches.flat().map(({ subject }) => subject)).size).toBe(COUNT / 10 - room.total)
  expect(batches[0]?.[0]?.memo).toMatchObject({ upgradedMs: 7, release: { from: 'v1', to: 'v2', atMs: 7 } })
})

test('a release is judged again after 5 s, however long its plan has taken', () => {
  const { backlog } = backlogWith()
  expect([backlog.holds(4999), backlog.holds(5000)]).toEqual([true, false])
})

test('a backlog holds up no start', () => {
  expect(backlogWith({ kind: 'workload', name: 'new', program: 'other' }).backlog.holds(0)).toBe(false)
})
