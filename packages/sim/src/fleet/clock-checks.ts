// What must hold once a wrong clock is right again.
import { HOME } from '../system/file-table.js'
import type { NodeView } from './node-host.js'
import type { Run } from './run-state.js'
import type { Workload } from './workload.js'

const RULE = 'a wrong clock leaves nothing behind'
/** The hosts' clocks differ by less when none is wrong. */
const SKEW_MS = 500
/** A class may be a second ahead of its host, and a backup ten. */
const MARGINS_MS = { class: 1000 + SKEW_MS, backup: 10_000 + SKEW_MS }
const REMINDER_MS = 20_000
const ANSWER_MS = 35_000

interface Clocked {
  remind(afterMs: number): Promise<void>
  times(): Promise<readonly [nowMs: number, ...remindersMs: number[]]>
}

const trueTimeOf = ({ fleet: { first } }: Run): number => first.host.wallMs - first.host.skewMs

/** A class that the last release has built may keep its lead, and so may any while a node has that release. */
const classesOf = ({ fleet, workloads }: Run): readonly Workload[] =>
  fleet.options.released?.length ? [] : [...workloads.values()].filter(({ isClass, isGone, isServing }) => isClass && isServing && !isGone)

function ask<Result>(run: Run, { id, options }: Workload, call: (list: Clocked) => Promise<Result>): Promise<Result> {
  const object = options.kind === 'class' ? undefined : 'list'
  return run.fleet.anyMember().call((node: NodeView) => call(Object(node).program(id, object, { timeoutMs: 10_000 })))
}

/** Call this when a clock has jumped. Each class schedules something by it. */
export function noteJump(run: Run): void {
  run.hasClockJumped = true
  for (const workload of classesOf(run)) ask(run, workload, (list) => list.remind(REMINDER_MS)).catch(() => undefined)
}

/** Demands, if a clock has jumped, that each class has the time of day, and nothing that it has scheduled waits for the time of a wrong clock. */
export async function expectTrueTimes(run: Run): Promise<void> {
  for (const workload of run.hasClockJumped ? classesOf(run) : []) {
    const earliestMs = trueTimeOf(run) - MARGINS_MS.class
    let times: readonly number[] = []
    const tell = async (): Promise<undefined> => void (times = await ask(run, workload, (list) => list.times()))
    await run.fleet.until(`${workload.id} tells the time`, ANSWER_MS, () => tell().catch(String))
    const [nowMs = 0, ...remindersMs] = times
    const fail = (what: string): Error => run.fleet.simulation.fail(RULE, `all clocks are right again, and ${what}`)
    if (nowMs < earliestMs || nowMs > trueTimeOf(run) + MARGINS_MS.class)
      throw fail(`${workload.id} is ${Math.round((nowMs - trueTimeOf(run)) / 1000)} s ahead`)
    // A schedule can be late by a jump that is shorter than its delay.
    const lateMs = remindersMs.find((atMs) => atMs > nowMs + 2 * REMINDER_MS)
    if (lateMs !== undefined) throw fail(`a schedule of ${workload.id} for ${REMINDER_MS} ms is due in ${lateMs - nowMs} ms`)
  }
}

/** Call this before a backup. @returns what demands, after it, that it is the newest one and has the true time as its name. */
export function watchBackup(run: Run): () => Promise<void> {
  const { first, options, simulation } = run.fleet
  const { skewMs } = first.host
  const earliestMs = trueTimeOf(run) - SKEW_MS
  return async () => {
    if (!run.hasClockJumped || options.released?.length || Math.abs(skewMs) > SKEW_MS || skewMs !== first.host.skewMs) return
    const list = ({ operations }: NodeView): Promise<{ backups: { time: string }[] }> =>
      operations.call('backup.list', { from: `${HOME}/backups` })
    const { time } = (await first.call(list).catch(() => undefined))?.backups.at(-1) ?? {}
    if (time !== undefined && !(Date.parse(time) >= earliestMs && Date.parse(time) <= trueTimeOf(run) + MARGINS_MS.backup))
      simulation.fail(RULE, `the newest backup is of ${time}, and it is ${new Date(trueTimeOf(run)).toISOString()}`)
  }
}
