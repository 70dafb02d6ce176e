// The real planner judges releases whose calls are drawn by a seeded generator.
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Action, type Memo, type ObservedWorkload, type Plan, plan, type WorkloadSpec } from '../src/index.ts'
import { whyUnfit } from '../src/loop/going-back.ts'
import { withOneHalt } from '../src/loop/problems.ts'
import { declaredBy } from '../src/plan/declared.ts'
import { findWorse } from '../src/plan/failure-test.ts'
import { memoAfter, releaseTakenBack } from '../src/plan/outcome.ts'
import { isBeingReplaced } from '../src/plan/releases.ts'
import { entryFor, revisionsOf, withVerdicts } from '../src/store/revisions.ts'

const NOTHING = { cpuMilli: 0, memoryBytes: 0 }
const NODES = [
  { id: 'a', state: 'alive', isVoter: true, capacity: { cpuMilli: 1e6, memoryBytes: 2 ** 40 }, labels: {}, kinds: ['wasm'] },
] as const
const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const TRAP = Object.assign(new Error('it has not returned'), { code: 'ERR_WORKLOAD_TRAPPED' })
const counts = (failures: number, calls: number) => ({ calls, failures })

/** Workloads that run v1, and a spec that names v2. Orders take no time, and each look of the loop is made by a new leader. */
class Fleet {
  readonly programs = new Map<string, string>()
  readonly reached = new Set<string>()
  readonly stopped = new Set<string>()
  readonly memos = new Map<string, Memo>()
  /** What the health check finds in each program. */
  readonly checks = new Map<string, 'well' | 'failing' | 'unwell'>()
  /** How many of the next upgrades a trap interrupts. */
  traps = 0
  /** Until when the counts of the owners do not reach the leader. */
  silentUntilMs = 0
  /** The error with which going back fails. */
  refusal: Error | undefined
  spec: WorkloadSpec<string>
  revision = 1
  nowMs = 0
  readonly #random: SeededRandom
  readonly #calls = new Map<string, { releaseMs: number; before: ReturnType<typeof counts>; after: ReturnType<typeof counts> }>()

  constructor(count: number, before: { calls: number; share: number }, seed = SEED) {
    this.#random = new SeededRandom(seed)
    this.spec = { kind: 'workload', name: 'w', program: 'v2', count }
    for (let index = 0; index < count; index++) {
      this.programs.set(`w-${index}`, 'v1')
      this.#calls.set(`w-${index}`, { releaseMs: -1, before: this.#draw(before.calls, before.share), after: counts(0, 0) })
    }
  }

  /** Looks every 500 ms. Between two looks each workload gets `calls`, of which the new program fails `share`. */
  run(forMs: number, calls: number, share: number): Plan {
    const untilMs = this.nowMs + forMs
    for (;;) {
      this.nowMs += 500
      const workloads = new Map([...this.programs].map(([name, program]) => [name, this.#observe(name, program, calls, share)]))
      const history = { memos: this.memos, busy: new Map(), since: new Map() }
      const made = plan(
        [{ spec: this.spec, revision: this.revision }],
        { nodes: NODES, workloads, mayChangeVoters: true },
        history,
        this.nowMs,
      )
      for (const action of made.actions) this.#carryOut(action)
      if (this.nowMs >= untilMs) return made
    }
  }

  apply(keys: Partial<WorkloadSpec<string>>): void {
    this.spec = { ...this.spec, ...keys }
    this.revision++
  }

  addFailure(name: string): void {
    const note = this.#calls.get(name)
    if (note) note.after = counts(note.after.failures + 1, note.after.calls + 1)
  }

  #observe(name: string, program: string, calls: number, share: number): ObservedWorkload {
    const note = this.#calls.get(name)
    const more = this.#draw(program === 'v2' ? calls : 0, share)
    if (note) note.after = counts(note.after.failures + more.failures, note.after.calls + more.calls)
    const status = this.checks.get(program)
    const health = {
      check: status && { status, why: status },
      calls: this.nowMs < this.silentUntilMs ? undefined : note && { ...note, watchedMs: this.nowMs - note.releaseMs },
    }
    return {
      node: 'a',
      epoch: 1,
      keepers: ['a'],
      report: { condition: 'running', program, demand: NOTHING, stoppedBy: this.stopped.has(name) ? 'order' : undefined },
      health,
    }
  }

  #carryOut(action: Action): void {
    const { memo, subject } = action
    const back = releaseTakenBack(action)
    const error = action.action === 'upgrade' && this.traps-- > 0 ? TRAP : back && this.refusal
    const note = this.#calls.get(subject)
    if (action.action === 'upgrade' && !error) this.programs.set(subject, back?.from ?? this.spec.program ?? '')
    if (action.action === 'upgrade' && !back && note) {
      this.reached.add(subject)
      Object.assign(note, { releaseMs: this.nowMs, after: counts(0, 0) })
    }
    if (memo) this.memos.set(subject, memoAfter(action, error, this.nowMs) ?? memo)
  }

  #draw(calls: number, share: number): ReturnType<typeof counts> {
    let failures = 0
    for (let call = 0; call < calls; call++) if (this.#random.chance(share)) failures++
    return counts(failures, calls)
  }
}

const programsOf = ({ programs }: Fleet): readonly string[] => [...new Set(programs.values())]

test('none of 100 good releases is rolled back, with 1 % of failing calls before and after', { timeout: 120_000 }, () => {
  const outcomes = Array.from({ length: 100 }, (_, index) => {
    const fleet = new Fleet(5, { calls: [0, 30, 300, 3000, 30_000][index % 5] ?? 0, share: 0.01 }, 1000 * SEED + index)
    const calls = [2, 10, 50, 250][index % 4] ?? 0
    const isUnderWay = ({ workloads }: Plan): boolean => [...workloads.values()].some(({ state }) => state === 'upgrading')
    let made = fleet.run(process.env['DWCP_WHOLE'] === '1' ? 600_000 : 15_000, calls, 0.01)
    // A few early failures make the next workload wait.
    while (isUnderWay(made) && fleet.nowMs < 200_000) made = fleet.run(1000, calls, 0.01)
    return `${programsOf(fleet).join()} ${made.workloads.get('w-0')?.state}`
  })
  expect(outcomes).toEqual(Array(100).fill('v2 running'))
})

test.each([
  [1, 5],
  [0.2, 100],
])('a release that fails a share of %s of its calls reaches one workload of 20, and goes back', (share, calls) => {
  const fleet = new Fleet(20, { calls: 1000, share: 0.01 })
  const { workloads } = fleet.run(10_000, calls, share)
  expect([[...fleet.reached], programsOf(fleet)]).toEqual([['w-0'], ['v1']])
  expect(workloads.get('w-19')).toMatchObject({
    state: 'halted',
    why: expect.stringMatching(
      /^w-0 has regressed after its upgrade: \d+ of \d+ calls .* of 1000 .* before it; the release was rolled back$/,
    ),
  })
})

test('the next workload waits while calls fail that are too few to be sure', () => {
  const fleet = new Fleet(20, { calls: 0, share: 0 })
  expect(fleet.run(4000, 1, 1).workloads.get('w-0')?.why).toMatch(/^it is watched for longer, since 7 of 7 calls/)
  fleet.run(10_000, 1, 1)
  expect([[...fleet.reached], programsOf(fleet)]).toEqual([['w-0'], ['v1']])
})

test.each([0.3, 1])('a workload that failed a share of %s before gets a release that fails as often', (share) => {
  const fleet = new Fleet(3, { calls: 200, share })
  fleet.run(20_000, 50, share)
  expect(programsOf(fleet)).toEqual(['v2'])
})

test('without calls the rollout goes on and says so, and later failures take all back, also after a change of the spec', () => {
  const fleet = new Fleet(4, { calls: 100, share: 0 })
  expect(fleet.run(10_000, 0, 0).healthOf?.('w-3')).toMatch(/^0 of 0 calls .* 0 of 400 .* too few calls to judge, but later/)
  expect(programsOf(fleet)).toEqual(['v2'])
  fleet.nowMs += 3_600_000
  fleet.revision++
  fleet.run(5000, 1, 1)
  expect(programsOf(fleet)).toEqual(['v1'])
})

test('a release that cannot be rolled back halts and says so, and stays once it is no longer watched', () => {
  const fleet = new Fleet(2, { calls: 100, share: 0 })
  fleet.refusal = new Error('the state does not fit')
  expect(fleet.run(5000, 50, 1).workloads.get('w-1')).toMatchObject({
    state: 'halted',
    why: expect.stringContaining('w-0 cannot be rolled back, and keeps the new program: the state does not fit'),
  })
  expect(programsOf(fleet)).toEqual(['v2', 'v1'])
  fleet.spec = { ...fleet.spec, health: { watch: '0s' } }
  fleet.revision++
  expect(fleet.run(5000, 50, 1).workloads.get('w-0')?.state).toBe('running')
  expect(programsOf(fleet)).toEqual(['v2'])
})

test('a rollback that a node has not answered for minutes says so, and follows soon when the node is back', () => {
  const fleet = new Fleet(1, { calls: 100, share: 0 })
  fleet.refusal = Object.assign(new Error('a has not answered'), { code: 'ERR_CORE_NO_ANSWER' })
  fleet.run(135_000, 50, 1)
  expect(fleet.run(500, 50, 1).workloads.get('w-0')?.why).toContain('a has not answered')
  fleet.refusal = undefined
  fleet.run(11_000, 50, 1)
  expect(programsOf(fleet)).toEqual(['v1'])
})

test('stopping the workload that has shown the failures does not lift the halt', () => {
  const fleet = new Fleet(2, { calls: 100, share: 0 })
  fleet.run(3000, 50, 1)
  fleet.stopped.add('w-0')
  expect(fleet.run(3000, 50, 1).workloads.get('w-1')?.state).toBe('halted')
  expect([...fleet.reached]).toEqual(['w-0'])
})

test('failures that are spread thinly count together, and one bad workload is not hidden by good ones', () => {
  const thin = { before: counts(0, 1000), after: counts(1, 1) }
  expect([findWorse([thin]), findWorse([thin, thin, thin])]).toEqual([[], [thin, thin, thin]])
  const good = { before: counts(0, 1e5), after: counts(0, 1e5) }
  const bad = { before: counts(0, 100), after: counts(20, 20) }
  expect(findWorse([good, bad, good])).toEqual([bad])
})

test('a failing release reaches no second workload while the counts of the first are late', () => {
  const fleet = new Fleet(3, { calls: 300, share: 0 })
  fleet.silentUntilMs = fleet.nowMs + 20_000
  fleet.run(40_000, 10, 1)
  expect([[...fleet.reached], programsOf(fleet)]).toEqual([['w-0'], ['v1']])
})

test('the former code gets no state that it would lose or misread', () => {
  const release = { from: 'v1', to: 'v2', atMs: 0 }
  const lists = { kept: ['a'], added: [], changed: [], dropped: [], transient: [], warnings: [] }
  const tried = { objects: 1, ...lists, keptSchedules: [], endedTimers: [], endedCalls: [], unawaitedEffects: [] }
  expect(whyUnfit(release, { ...tried, dropped: ['b'] })).toContain('would drop b')
  expect(whyUnfit(release, { ...tried, added: ['b'] })).toContain('no longer has b')
  expect(whyUnfit(release, { ...tried, mistyped: ['a'] })).toContain('another type in a')
  const harmless = { ...tried, added: ['a'], changed: ['c'], mistyped: ['d'], warnings: ['2 calls were under way'] }
  expect(whyUnfit({ ...release, mistyped: ['d'] }, harmless)).toBeUndefined()
})

/** One workload with a health check, which has just got v2 and begins to fail. */
function failingFleet(): Fleet {
  const fleet = new Fleet(1, { calls: 0, share: 0 })
  fleet.checks.set('v1', 'well').set('v2', 'failing')
  fleet.apply({ health: { method: 'isWell' } })
  fleet.run(3000, 0, 0)
  return fleet
}

const isUnchecked = ({ memos, programs, revision, spec }: Fleet): boolean =>
  [...declaredBy([{ spec, revision }]).values()].every((one) => isBeingReplaced(memos.get(one.name), one, programs.get(one.name)))

test.each([
  ['the loop', 2, 'v1', /was rolled back$/],
  ['the loop', 3, 'v2', /cannot be rolled back/],
  ['a rollback', 2, 'v1', /as declared/],
  ['a rollback', 3, 'v2', /could not be upgraded/],
])('%s goes back without checks meanwhile, and after %i traps %s runs', (who, traps, program, why) => {
  const fleet = failingFleet()
  expect(isUnchecked(fleet)).toBe(false)
  fleet.traps = traps
  if (who === 'the loop') fleet.checks.set('v2', 'unwell')
  else fleet.apply({ program: 'v1' })
  expect([fleet.run(1500, 0, 0).workloads.get('w-0')?.state, isUnchecked(fleet)]).toEqual(['upgrading', true])
  expect(fleet.run(15_000, 0, 0).workloads.get('w-0')?.why).toMatch(why)
  expect([programsOf(fleet), isUnchecked(fleet)]).toEqual([[program], false])
})

test.each([
  [0, 'v1', 'v2'],
  [3_600_000, 'v3', undefined],
])('an unwell fix that comes %i ms after an unwell release ends with %s', (afterMs, program, unfit) => {
  const fleet = failingFleet()
  fleet.nowMs += afterMs
  fleet.traps = 1
  fleet.checks.set('v3', 'unwell')
  fleet.apply({ program: 'v3' })
  expect(fleet.run(10_000, 0, 0).workloads.get('w-0')?.state).toBe('halted')
  expect([programsOf(fleet), fleet.memos.get('w-0')?.release?.unfit]).toEqual([[program], unfit])
})

test('a verdict holds for each revision with that program, until the loop tries it again', () => {
  const specOf = (program: string) => ({ kind: 'workload', name: 'w', program }) as const
  const revisions = ['v1', 'v2', 'v3', 'v3'].map((program, index) => ({ number: index + 1, spec: specOf(program) }))
  const judged = withVerdicts(revisions, [{ revision: 1, halt: 'worse', release: { from: 'v1', to: 'v3', atMs: 0, unfit: 'v2' } }])
  const marksOf = (all: typeof judged) => all.map(({ halt, haltedWith }) => halt ?? haltedWith ?? '-').join(' ')
  const after = (program: string) => revisionsOf(JSON.parse(JSON.stringify(entryFor(specOf(program), judged, {}))))
  expect([judged, after('v4'), after('v3')].map(marksOf)).toEqual(['- 4 4 worse', '- 4 4 worse -', '- 4 - -'])
  expect(marksOf(withVerdicts(revisions, [{ revision: 1, gaveUp: 'crashes' }]))).toBe('- - - crashes')
})

test('a halt names the workloads that were started with the new program, and is one problem', () => {
  const fleet = new Fleet(3, { calls: 100, share: 0 })
  fleet.programs.set('w-2', 'v2')
  const reports = Array.from(fleet.run(5000, 50, 1).workloads, ([workload, report]) => ({ workload, ...report }))
  expect(reports.map(({ state }) => state)).toEqual(['halted', 'halted', 'halted'])
  expect(withOneHalt(reports, () => 'w')).toMatchObject([
    { workload: 'w', why: expect.stringMatching(/before it; the new program still runs in those that were started with it: w-2$/) },
  ])
})

/** How many upgrades each look of the loop orders, for a release without pauses. */
function upgradesPerLook(fleet: Fleet, looks: number): readonly number[] {
  fleet.apply({ upgradePause: '0s' })
  return Array.from({ length: looks }, () => fleet.run(0, 0, 0).actions.length)
}

test('a rollout to more than 100 workloads begins with one, and doubles up to a tenth of them', () => {
  expect(new Set(upgradesPerLook(new Fleet(100, { calls: 0, share: 0 }), 40))).toEqual(new Set([1]))
  expect(upgradesPerLook(new Fleet(101, { calls: 0, share: 0 }), 14)).toEqual([1, 2, 4, 8, ...Array(8).fill(10), 6, 0])
  expect(upgradesPerLook(new Fleet(1000, { calls: 0, share: 0 }), 9)).toEqual([1, 2, 4, 8, 16, 32, 64, 100, 100])
})

test.each([1, 0.3])('a release to 300 workloads that fails a share of %s of its calls stops early, and goes back', (share) => {
  const fleet = new Fleet(300, { calls: 1000, share: 0.01 })
  fleet.run(15_000, 10, share)
  expect([[...fleet.reached], programsOf(fleet)]).toEqual([['w-0'], ['v1']])
})

test('a wide release goes on one by one as soon as its calls look worse than before', () => {
  const fleet = new Fleet(300, { calls: 0, share: 0 })
  fleet.apply({ upgradePause: '0s' })
  fleet.run(2000, 0, 0)
  expect(fleet.reached.size).toBe(15)
  fleet.addFailure('w-0')
  expect(fleet.run(2000, 0, 0).workloads.get('w-299')?.state).toBe('upgrading')
  expect(fleet.reached.size).toBeLessThanOrEqual(19)
})
