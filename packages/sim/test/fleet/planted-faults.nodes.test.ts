// Each check of a run must be able to fail. One bundle has all these faults, and a test switches one of them on.
import { afterEach, beforeAll, expect, test } from 'vitest'
import { type Edit, editsOf } from '../../src/bundle/diff.ts'
import { loadProduct, type Product } from '../../src/bundle/load-product.ts'
import { runSchedule } from '../../src/fleet/run-schedule.ts'
import type { Schedule, Step } from '../../src/fleet/schedule.ts'
import { RUN_MS } from './products.ts'

interface Plant {
  readonly fault: string
  /** In `to`, `PLANTED` is true while the fault is on. */
  readonly edits: readonly Edit[]
  readonly schedule: Schedule
  readonly says: RegExp
}

const SETTLE = { do: 'settle' }
const withMachine = (nodes: number, replicas: number, ...steps: Step[]): Schedule => ({
  fleet: { nodes },
  steps: [SETTLE, { do: 'start', as: { kind: 'machine', replicas, pauseMs: 200 } }, SETTLE, ...steps],
})

const LOSS: Schedule = {
  fleet: { nodes: 3 },
  steps: [
    SETTLE,
    { do: 'start', on: 'n1', as: { kind: 'machine', replicas: 0 } },
    SETTLE,
    { do: 'backup' },
    { do: 'wipe', on: 'n1' },
    { do: 'expect losses to stay', on: 'n2', afterMs: 1000 },
  ],
}

const PLANTS: readonly Plant[] = [
  {
    fault: 'answers that wait for no replica',
    edits: [
      {
        file: 'packages/base/src/durable/gate.ts',
        from: 'of this.#required) index',
        to: "of this.#required) if (!PLANTED || disk === '(own)') index",
      },
      // A client would otherwise show the new owner that its copy is old.
      {
        file: 'packages/dwcp/src/durable/durable-workloads.ts',
        from: 'mark: string): void {',
        to: 'mark: string): void {\nif (PLANTED) return',
      },
    ],
    schedule: withMachine(
      3,
      1,
      { do: 'cut', on: 'owner', to: 'replica' },
      { do: 'power cut', on: 'owner', afterMs: 900 },
      { do: 'expect answers' },
    ),
    says: /^w: answers are lost/,
  },
  {
    fault: 'a replica that never takes over',
    edits: [
      {
        file: 'packages/migration/src/replication/follower.ts',
        from: 'return this.#watch.isOverdue(',
        to: 'if (PLANTED) return false\nreturn this.#watch.isOverdue(',
      },
    ],
    schedule: withMachine(3, 1, { do: 'power cut', on: 'owner' }, { do: 'expect answers' }),
    says: /not true after 35 s that each workload answers/,
  },
  {
    fault: 'a status that hides a failed workload',
    edits: [
      {
        file: 'packages/dwcp/src/operations/health.ts',
        from: '...running.filter((one) => inScope(one.node))',
        to: '...running.filter((one) => !PLANTED && inScope(one.node))',
      },
    ],
    schedule: withMachine(1, 0, { do: 'hung guest' }, { ...SETTLE, afterMs: 70_000 }),
    says: /has not answered app\d for 60 s .* "dwcp fleet --check" passes on n0/,
  },
  {
    fault: 'a workload that starts before its member has keepers',
    edits: [
      {
        file: 'packages/dwcp/src/durable/durable-workloads.ts',
        from: 'this.#started = this.#startKeepers(group)',
        to: 'if (!PLANTED) this.#started = this.#startKeepers(group)',
      },
    ],
    schedule: withMachine(1, 0),
    says: /n0 warns: .*keepers/,
  },
  {
    fault: 'a source that resumes a program whose target does not answer',
    edits: [
      {
        file: 'packages/migration/src/ownership/ownership-source.ts',
        from: "outcome = 'unknown'",
        to: "outcome = PLANTED ? 'refused' : 'unknown'",
      },
    ],
    schedule: {
      fleet: { nodes: 2, members: 0 },
      steps: [
        { do: 'start', on: 'n0', as: { kind: 'program', isDurable: false, pauseMs: 1e9 }, afterMs: 2000 },
        { do: 'begin a move', on: 'n0', to: 'n1', phase: 'transferring' },
        { do: 'cut one way', on: 'n1', to: 'n0' },
        { ...SETTLE, afterMs: 40_000 },
      ],
    },
    says: /^w runs on n1 and n0/,
  },
  {
    fault: 'a --keep that deletes the last backup of a lost workload',
    edits: [
      { file: 'packages/control/src/backup/take.ts', from: '(one) => !needed.has(one)', to: '(one) => PLANTED || !needed.has(one)' },
      // A later backup would otherwise keep it, by building on it.
      { file: 'packages/control/src/backup/take.ts', from: '{ last: base, key,', to: '{ last: PLANTED ? undefined : base, key,' },
    ],
    schedule: LOSS,
    says: /^the last backup of w was deleted/,
  },
  {
    fault: 'a lost workload that does not count as down',
    edits: [{ file: 'packages/dwcp/src/operations/health.ts', from: '[...lost, ...down]', to: 'PLANTED ? down : [...lost, ...down]' }],
    schedule: LOSS,
    says: /^w is lost, and no member counts it as down/,
  },
]

let planted: Product
beforeAll(async () => {
  const edits = PLANTS.flatMap((plant, index) =>
    plant.edits.map((edit) => ({ ...edit, to: edit.to.replace('PLANTED', `(__planted === ${index})`) })),
  )
  planted = await loadProduct({ edits })
}, RUN_MS)
afterEach(() => void Reflect.deleteProperty(globalThis, '__planted'))

test.each(PLANTS.map((plant, index) => [plant.fault, plant, index] as const))(
  'a run finds %s',
  { timeout: RUN_MS },
  async (_, { says, schedule }, index) => {
    Reflect.set(globalThis, '__planted', index)
    const { failure, story } = await runSchedule(schedule, { products: { today: planted }, readsCopies: false })
    expect(failure?.message).toMatch(says)
    expect(story.at(-1)).toMatch(/^ *\d+\.\d{3} FAILED: /)
  },
)

test('a diff becomes edits of the sources, and one that does not fit is refused', async () => {
  const diffOf = (file: string): string =>
    `diff --git a/${file} b/${file}\n--- b/${file}\n+++ a/${file}\n@@ -1,2 +1,2 @@\n same\n-old\n+new\n`
  const file = 'packages/acp/src/open-kv.ts'
  const edits = editsOf(['README.md', file, 'packages/acp/src/kv.test.ts'].map(diffOf).join(''))
  expect(edits).toMatchObject([{ file, from: 'same\nold\n', to: 'same\nnew\n' }])
  await expect(loadProduct({ edits })).rejects.toMatchObject({ code: 'ERR_SIM_EDIT' })
})
