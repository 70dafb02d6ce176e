// Random releases go through the real planner, the real history and the real rule for arrivals, and are compared with a small model.
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { arrivalSteps } from '../src/handover/arrival-steps.ts'
import { runningRevision } from '../src/handover/running-revision.ts'
import { type Action, type ObservedWorkload, plan, type WorkloadSpec } from '../src/index.ts'
import type { Parts } from '../src/loop/parts.ts'
import { noteSettings, releasedTo, settingsNamed } from '../src/loop/released-settings.ts'
import { historyOf, rollbackTarget } from '../src/operations/history.ts'
import { memoAfter, releaseTakenBack } from '../src/plan/outcome.ts'
import { digestOfSettings } from '../src/specs/settings.ts'
import { namesOf } from '../src/specs/spec.ts'
import { Contents } from '../src/store/contents.ts'
import { entryFor } from '../src/store/revisions.ts'
import { LIVE, type LiveEntry, type Store } from '../src/store/store.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
/** How many sequences are drawn for each shape of spec. */
const RUNS = Number(process.env['DWCP_REVISION_RUNS'] ?? (process.env['DWCP_WHOLE'] === '1' ? 300 : 4))
const STEPS = 30
const NODES = ['a', 'b'].map(
  (id) => ({ id, state: 'alive', isVoter: true, capacity: { cpuMilli: 1e6, memoryBytes: 2 ** 40 }, labels: {}, kinds: ['wasm'] }) as const,
)
const BAD_PROGRAM = `sha256:${'b'.repeat(64)}`
const PROGRAMS = [...['1', '2', '3'].map((digit) => `sha256:${digit.repeat(64)}`), BAD_PROGRAM]
const SETTINGS = ['one', 'two', 'three', 'bad']
const LINK_DOWN = Object.assign(new Error('the link is down'), { code: 'ERR_AMST_CLOSED' })

interface Version {
  readonly program: string
  readonly setting: string
}

/** The third program cannot work with the second setting, although each is sound with all others. */
const isBad = ({ program, setting }: Version): boolean =>
  program === BAD_PROGRAM || setting === 'bad' || (program === PROGRAMS[2] && setting === 'two')
const textOf = ({ program, setting }: Version): string => `${program[7]} ${setting}`
const versionOf = ({ env, program }: Record<string, unknown>): Version => ({ program: String(program), setting: Object(env).DB })

/** A cluster whose store is a map. Its owners take a moment to follow, and its nodes fail. */
class Cluster {
  readonly parts: Parts
  /** What the workloads here have. */
  readonly running = new Map<string, Version>()
  readonly #entries = new Map<string, LiveEntry>()
  readonly #random: SeededRandom
  readonly #shape: object
  readonly #time: { nowMs: number }
  readonly #skewMs: number
  #revision = 0

  constructor(random: SeededRandom, shape: object, time: { nowMs: number }, skewMs: number) {
    this.#random = random
    this.#shape = shape
    this.#time = time
    this.#skewMs = skewMs
    const under = (prefix: string) =>
      [...this.#entries].flatMap(([key, entry]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), entry] as const] : []))
    const store = {
      get: (key: string) => this.#entries.get(key),
      under,
      versionOf: () => this.#revision,
      clock: { nowMs: () => time.nowMs + skewMs, monotonicMs: () => time.nowMs },
      valuesUnder: (prefix: string) => new Map(under(prefix).map(([key, { value }]) => [key, value])),
    } as unknown as Store
    Object.defineProperty(store, 'revision', { get: () => this.#revision })
    const published = () =>
      Array.from(this.running, ([id, { program }]) => ({ id, node: 'a', durable: { program: `sha-256:${program.slice(7)}` } }))
    const node = {
      id: 'a',
      group: { status: () => ({ members: { incoming: ['a'], learners: [] } }) },
      fleet: { nodes: () => [], workloads: published },
      ownership: { known: (name: string) => (this.running.has(name) ? {} : undefined) },
    }
    this.parts = { store, node, contents: new Contents(store) } as unknown as Parts
    for (const program of PROGRAMS) this.#put(`stored/${program}`, program)
  }

  apply({ program, setting }: Version): void {
    const spec = { kind: 'workload', name: 'w', program, env: { DB: setting }, health: { method: 'isWell' }, ...this.#shape } as const
    this.#store(spec)
  }

  rollBack(): Version | undefined {
    const target = rollbackTarget(historyOf(this.parts, this.#spec, undefined).revisions, this.#spec, undefined)
    if (target !== undefined) this.apply(versionOf(target.spec))
    return target && versionOf(target.spec)
  }

  handOver(to: Cluster): void {
    const leaving = runningRevision(this.parts, this.parts.contents.declared.get('w') ?? expect.unreachable())
    expect(versionOf({ ...leaving.spec })).toEqual(this.running.get('w'))
    to.#commit(arrivalSteps(to.parts, 'other', { ...leaving, workload: 'w', identity: 'w' }).steps)
    const recordIn = (cluster: Cluster) => ({ accepted: [], identity: 'w', guestOf: cluster.#skewMs === 0 ? undefined : 'other' })
    for (const [name, version] of this.running) {
      to.running.set(name, version)
      to.#put(`handovers/${name}`, recordIn(to))
      this.#put(`handovers/${name}`, { ...recordIn(this), awayAt: 'other' })
    }
    this.running.clear()
  }

  /** Runs the loop until the spec has settled. @returns its states, and all that each workload has had meanwhile. */
  settle(): { readonly states: readonly string[]; readonly seen: readonly string[] } {
    const { contents } = this.parts
    const seen = new Set<string>()
    for (let round = 0; round < 1000; round++) {
      this.#time.nowMs += 1000
      this.#commit(noteSettings(this.parts, () => false))
      for (const [name, { program }] of this.running) if (this.#random.chance(0.5)) this.#give(name, program)
      for (const [name, version] of this.running) seen.add(`${name} ${textOf(version)}`)
      const workloads = new Map([...this.running].map(([name, version]) => [name, this.#observe(name, version)]))
      const history = { memos: contents.memos(), busy: new Map(), since: new Map() }
      const made = plan(contents.specs(), { nodes: NODES, workloads, mayChangeVoters: true }, history, this.#time.nowMs)
      for (const action of made.actions) this.#carryOut(action)
      const states = [...new Set(Array.from(made.workloads.values(), ({ state }) => state))]
      const isQuiet = made.actions.length === 0 && [...workloads.values()].every(({ report }) => report?.condition === 'running')
      const isOver = [...made.workloads.values()].every(({ state, why }) => /running|halted/.test(state) && !why.includes('still to roll'))
      if (isQuiet && isOver) return { states, seen: [...seen] }
    }
    return expect.unreachable('the spec does not settle')
  }

  get #spec(): WorkloadSpec<string> {
    return this.parts.contents.spec('workload', 'w')?.spec as WorkloadSpec<string>
  }

  #store(spec: WorkloadSpec<string>): void {
    const stamp = { time: new Date(this.#time.nowMs + this.#skewMs).toISOString() }
    this.#put('specs/workload/w', entryFor(spec, this.parts.contents.revisions(spec), stamp))
  }

  /** What the owner gives to a workload that runs this program. */
  #released(name: string, program: string): Readonly<Record<string, string>> | undefined {
    const workload = this.parts.contents.declared.get(name) ?? expect.unreachable()
    return settingsNamed(
      this.parts,
      workload,
      releasedTo(this.parts, workload, (one) => one === program),
    )
  }

  #give(name: string, program: string): void {
    this.running.set(name, { program, setting: this.#released(name, program)?.['DB'] ?? this.running.get(name)?.setting ?? '' })
  }

  #observe(name: string, version: Version): ObservedWorkload {
    const grant = { node: 'a', epoch: 1, keepers: ['a'] }
    const report = { condition: 'running', program: version.program, demand: { cpuMilli: 0, memoryBytes: 0 }, hasTrapped: false } as const
    // Its node has died and a replica takes over, or its node cannot run it for a moment.
    if (this.#random.chance(0.03)) return { ...grant, health: {} }
    if (this.#random.chance(0.02)) return { ...grant, health: {}, report: { ...report, condition: 'recovering' } }
    const hasTaken = (this.#released(name, version.program)?.['DB'] ?? version.setting) === version.setting
    const check = hasTaken ? ({ status: isBad(version) ? 'unwell' : 'well', why: 'it says so' } as const) : undefined
    return { ...grant, report, health: { check, settings: digestOfSettings({ DB: version.setting }) } }
  }

  #carryOut(action: Action): void {
    const { keepsProgram, memo, subject } = action
    if (memo === undefined) return
    this.#put(`memos/${subject}`, memo)
    const program = releaseTakenBack(action)?.from ?? this.#spec.program ?? ''
    const isUpgrade = action.action === 'upgrade' && !keepsProgram
    const error = isUpgrade && this.#random.chance(0.1) ? LINK_DOWN : undefined
    const names = isUpgrade && subject === 'w' ? namesOf(this.#spec) : [subject]
    if (error === undefined && (isUpgrade || action.action === 'start')) for (const name of names) this.#give(name, program)
    // The leader may die before it has noted the outcome.
    const after = this.#random.chance(0.1) ? undefined : memoAfter(action, error, this.#time.nowMs)
    if (after !== undefined) this.#put(`memos/${subject}`, after)
  }

  #commit(steps: ReturnType<typeof noteSettings>): void {
    for (const step of steps) if ('put' in step) this.#put(step.put.slice(LIVE.length), JSON.parse(String(step.value)))
  }

  #put(key: string, value: unknown): void {
    this.#entries.set(key, { value: JSON.parse(JSON.stringify(value)), revision: ++this.#revision, createRevision: 0 })
  }
}

/** What a cluster's spec says, when that was applied by a true clock, and which of its last revisions are known to be bad. */
interface Model {
  revisions: { readonly version: Version; readonly step: number; hasHalted: boolean }[]
}

function run(seed: number, shape: object): void {
  const random = new SeededRandom(seed)
  const pick = (all: readonly string[]): string => all[random.below(all.length)] ?? ''
  const time = { nowMs: 1e12 }
  const sides = [0, 1].map((index) => ({ cluster: new Cluster(random, shape, time, index), model: { revisions: [] } as Model }))
  let [here, there] = sides as [(typeof sides)[0], (typeof sides)[0]]
  let runs = { version: { program: PROGRAMS[0] ?? '', setting: 'one' }, step: 0 }
  const trace: string[] = [`seed ${seed}`]
  const note = ({ revisions }: Model, version: Version, step: number): void => {
    if (revisions[0] === undefined || textOf(revisions[0].version) !== textOf(version))
      revisions.unshift({ version, step, hasHalted: false })
  }
  here.cluster.apply(runs.version)
  note(here.model, runs.version, 0)
  here.cluster.settle()
  for (let step = 1; step <= STEPS; step++) {
    const dice = random.unit()
    const side = there.model.revisions.length > 0 && random.chance(0.3) ? there : here
    const { revisions } = side.model
    const declared = revisions[0]?.version ?? runs.version
    time.nowMs += 1000
    if (dice < 0.2 && !('count' in shape)) {
      trace.push('hand-over')
      here.cluster.handOver(there.cluster)
      // What it runs may have been applied again while it was away, and counts from then.
      runs = here.model.revisions.find(({ version }) => textOf(version) === textOf(runs.version)) ?? runs
      ;[here, there] = [there, here]
      const [own] = here.model.revisions
      const isKept = here.model.revisions.slice(0, 10).some(({ version }) => textOf(version) === textOf(runs.version))
      if (own === undefined || own.step < runs.step || !isKept) note(here.model, runs.version, runs.step)
      if (own !== undefined && own.step > runs.step) note(here.model, own.version, own.step)
    } else if (dice < 0.35) {
      const expected = revisions.slice(0, 5).find(({ hasHalted, version }) => !hasHalted && textOf(version) !== textOf(declared))
      if (expected === undefined) continue
      trace.push(`rollback ${side === here ? 'here' : 'there'}`)
      expect(side.cluster.rollBack(), trace.join('\n')).toEqual(expected.version)
      note(side.model, expected.version, step)
    } else {
      const version = { program: dice < 0.8 ? pick(PROGRAMS) : declared.program, setting: dice > 0.55 ? pick(SETTINGS) : declared.setting }
      if (textOf(version) === textOf(declared)) continue
      trace.push(`apply ${textOf(version)} ${side === here ? 'here' : 'there'}`)
      side.cluster.apply(version)
      note(side.model, version, step)
    }
    const before = runs.version
    const newest = here.model.revisions[0] ?? expect.unreachable()
    if (!isBad(newest.version)) runs = newest
    else for (const one of here.model.revisions) one.hasHalted ||= textOf(one.version) === textOf(newest.version)
    const { seen, states } = here.cluster.settle()
    const story = trace.join('\n')
    expect([...new Set(Array.from(here.cluster.running.values(), textOf))], story).toEqual([textOf(runs.version)])
    expect(states, story).toEqual([isBad(newest.version) ? 'halted' : 'running'])
    // No program meets the settings of another revision, and a bad release reaches one workload, or the shards of one.
    const others = seen.filter((one) => !one.endsWith(` ${textOf(before)}`))
    expect(
      others.filter((one) => !one.endsWith(` ${textOf(newest.version)}`)),
      story,
    ).toEqual([])
    if (isBad(newest.version) && 'count' in shape) expect(others.length, story).toBeLessThanOrEqual(1)
  }
}

test.each([{}, { count: 3 }, { shards: 3 }])('the newest sound revision runs after any steps, with %j', { timeout: 600_000 }, (shape) => {
  for (let index = 0; index < RUNS; index++) run(1000 * SEED + index, shape)
})
