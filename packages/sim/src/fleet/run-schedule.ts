import { type Failure, Simulation, type SimulationOptions } from '../system/simulation.js'
import { Application } from './application.js'
import { CHECKS, settle, stayCalm, watchCopies, watchStatus } from './checks.js'
import { FAULTS } from './faults.js'
import { behind } from './feeders.js'
import { Fleet, type Products } from './fleet.js'
import { noteEnd, watchOwners } from './moves.js'
import { OPERATIONS } from './operations.js'
import { RECOVERY_CHECKS, watchFounding, watchLosses } from './recovery-checks.js'
import { type Run, type Scene, sceneOf } from './run-state.js'
import type { Schedule, Step } from './schedule.js'
import { Story } from './story.js'
import { FEEDER_TIME_CHECKS, TIME_CHECKS } from './times.js'

export interface RunOptions extends SimulationOptions {
  readonly products: Products
  /** @defaultValue 1 */
  readonly seed?: number
  /** Gets each line of the story as it happens. */
  readonly print?: ((line: string) => void) | undefined
  /** With false, a promise that is broken, as by a copy that lacks an answer, shows only when that does harm. @defaultValue true */
  readonly readsCopies?: boolean
  /** What follows the steps. It may change any file, so promises are then not checked where they are made. @defaultValue the demand that all becomes healthy and stays so */
  readonly ending?: (run: Run) => Promise<void>
}

export interface RunReport {
  readonly failure: Failure | undefined
  readonly story: readonly string[]
  /** Equal for two runs with the same messages, writes and syncs at the same times. */
  readonly digest: string
  readonly virtualMs: number
  readonly events: number
  readonly answers: number
}

const ALL_CHECKS = { ...CHECKS, ...RECOVERY_CHECKS, ...TIME_CHECKS, ...FEEDER_TIME_CHECKS }

/** What a step can do. */
export const STEP_NAMES: Readonly<Record<string, readonly string[]>> = {
  faults: Object.keys(FAULTS),
  operations: Object.keys(OPERATIONS),
  checks: Object.keys(ALL_CHECKS),
}

/** No schedule takes so long, unless the simulator waits for something without a limit. */
const RUN_MS_MAX = 1_800_000
/** A step goes on without its event after this time. */
const UPON_MS_MAX = 5000

/** Forms a fleet, takes the steps, and then demands that all becomes healthy and stays so. */
export async function runSchedule(
  schedule: Schedule,
  { ending, print, products, readsCopies = true, seed = 1, ...options }: RunOptions,
): Promise<RunReport> {
  const simulation = new Simulation(seed, options)
  const story = new Story(simulation, print)
  const fleet = new Fleet(simulation, story, schedule, products, readsCopies && ending === undefined)
  const run: Run = {
    fleet,
    workloads: new Map(),
    applications: [],
    callers: [],
    faults: new Map(),
    underWay: new Map(),
    chores: [],
    keys: [],
    lost: new Map(),
  }
  fleet.onEnd = (on) => noteEnd(run, on)
  simulation.after(RUN_MS_MAX, () => simulation.fail('simulator', 'the run does not end'))
  const failure = await simulation.run(async () => {
    await fleet.form()
    run.applications.push(...fleet.applications.map((host) => new Application(fleet, host)))
    for (const watch of [watchStatus, watchFounding, watchLosses, watchOwners]) void watch(run)
    if (readsCopies) void watchCopies(run)
    for (const step of schedule.steps) {
      const actor = step.upon && (await fleet.promises.next(step.upon, UPON_MS_MAX))
      await simulation.sleep(step.afterMs)
      await take(run, step, actor?.name)
    }
    if (ending) return ending(run)
    await settle(run)
    await stayCalm(run)
  })
  if (failure) story.tell(`FAILED: ${failure.message}`)
  for (const host of fleet.network.hosts) for (const process of host.processes.values()) process.end('SIGKILL')
  const answers = run.callers.reduce((sum, caller) => sum + caller.answers, 0)
  return { failure, story: story.lines, digest: simulation.digest, virtualMs: simulation.nowMs, events: simulation.events, answers }
}

export async function take(run: Run, step: Step, actor?: string): Promise<void> {
  const scene = sceneOf(run, step, actor)
  const check = ALL_CHECKS[step.do]
  const operation = OPERATIONS[step.do]
  if (check === undefined && operation === undefined) return beginFault(scene)
  run.fleet.story.tell(step.do.toUpperCase())
  if (check) return check(scene)
  const done = track(run, `${step.do} has not ended`, operation?.perform(scene))
  for (const workload of run.workloads.values())
    if (!run.callers.some((caller) => caller.workload === workload)) run.callers.push(...run.applications.map((one) => one.call(workload)))
  if (!step.inBackground) await done
}

/** A host has at most one fault of each kind. */
function beginFault(scene: Scene): void {
  const { fleet, on, run, step } = scene
  const fault = FAULTS[step.do]
  const name = `${step.do} on ${on.name}${step.do.startsWith('cut') ? ` to ${scene.to.name}` : ''}`
  if (fault === undefined) throw fleet.simulation.fail('schedule', `there is no fault, operation or check "${step.do}"`)
  if (run.faults.has(name)) return
  fleet.story.tell(`FAULT ${name}${step.forMs === undefined ? '' : ` for ${step.forMs / 1000} s`}`)
  const affected = step.on === 'feeder' ? behind(fleet, on) : []
  if (affected.length > 0) run.affected = affected
  const undo = fault.begin(scene)
  const end = (): void => {
    if (run.faults.get(name) !== end) return
    run.faults.delete(name)
    fleet.story.tell(`END of ${name}`)
    void track(run, `${on.name} has not ended`, undo())
  }
  run.faults.set(name, end)
  if (step.forMs !== undefined) fleet.simulation.later(step.forMs, end)
}

async function track({ underWay }: Run, what: string, work: unknown): Promise<void> {
  const done = Promise.resolve(work)
  underWay.set(done, what)
  await done
  underWay.delete(done)
}
