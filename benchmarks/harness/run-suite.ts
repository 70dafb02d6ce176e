import { loadavg } from 'node:os'
import { performance } from 'node:perf_hooks'
import { describeMachine, type Machine } from './machine.js'
import { isOfCase, type Measured, type Row, rowsOf } from './rows.js'
import type { Case, Contender, DataNote, Measurement, Suite, SuiteContext } from './suite.js'

/** How one case was measured. The cases of one result may have been run at different times. */
export interface CaseRun {
  /** ISO 8601. */
  readonly date: string
  readonly command: string
  /** The commit from `sourceCommit`. It is absent outside of a repository. */
  readonly commit?: string
  /** The version that DWCP had. Results whose commit is not in the history lack it. */
  readonly release?: string
  /** The version of Node, if a later case of the result has had another. */
  readonly node?: string
  /** The machine's load average over the minute before the case. */
  readonly loadAverage: number
  /** The elapsed time from the opening of the case to its end. */
  readonly wallSeconds: number
}

export interface SuiteResult {
  readonly version: 1
  readonly suite: string
  readonly purpose: string
  /** ISO 8601. */
  readonly date: string
  readonly command: string
  readonly short: boolean
  readonly machine: Machine
  readonly data: Readonly<Record<string, DataNote>>
  /** How each case was measured, by its name. Older results lack this. */
  readonly cases?: Readonly<Record<string, CaseRun>>
  /** What was missing in this run, and what its figures include. */
  readonly notes: readonly string[]
  readonly rows: readonly Row[]
}

export interface RunOptions {
  readonly short: boolean
  /** The command that repeats this run. */
  readonly command: string
  /** Runs only the cases that one of these texts chooses: that of this name or, if there is none, those whose names contain it. */
  readonly cases?: readonly string[] | undefined
  /** Runs only the contenders that one of these texts chooses, as those of `cases` do. */
  readonly only?: readonly string[] | undefined
  /** Whether a case can be left out. */
  readonly skips?: (caseName: string) => boolean
  /** The commit from `sourceCommit`. */
  readonly commit?: string
  /** The version of the packages that are measured. */
  readonly release?: string
  /** The number of runs, instead of each case's own. */
  readonly runs?: number
  readonly durationMs?: number | undefined
  /** How long one run of one contender may take before the suite fails. @defaultValue 180,000; 1,800,000 for slow contenders */
  readonly runTimeoutMs?: number
  readonly onProgress: (text: string) => void
  /** Called after each case with all results so far, so that a later failure doesn't lose them. */
  readonly onCase?: (soFar: SuiteResult) => Promise<void>
}

const RUN_TIMEOUT_MS = 180_000
const SLOW_RUN_TIMEOUT_MS = 1_800_000

/** Runs every case of the suite. The contenders take turns (A B A B …), so that changes on the machine affect all of them. */
export async function runSuite(suite: Suite, options: RunOptions): Promise<SuiteResult> {
  const { cases: texts = [''] } = options
  const notes: string[] = []
  const context: SuiteContext = {
    short: options.short,
    durationMs: options.durationMs,
    wanted: (name) => texts.some((text) => name.includes(text)) && options.skips?.(name) !== true,
    note: (text) => {
      if (!notes.includes(text)) notes.push(text)
      options.onProgress(`note: ${text}`)
    },
  }
  const machine = await describeMachine(suite.tools)
  const wanted = (await suite.cases(context)).filter(({ name }) => context.wanted(name))
  const chosen = wanted.filter((one) => texts.some((text) => chosenBy(text, wanted).includes(one)))
  refuseNamesWithin(chosen.map(({ name }) => name))
  const date = new Date().toISOString()
  let result: SuiteResult = {
    version: 1,
    suite: suite.name,
    purpose: suite.purpose,
    date,
    command: options.command,
    short: options.short,
    machine,
    data: {},
    cases: {},
    notes,
    rows: [],
  }
  for (const subject of chosen) {
    refuseInexactLimits(subject)
    const run = beginCase(options)
    const { data, rows } = await measureCase(suite.name, subject, context, options)
    result = {
      ...result,
      data: { ...result.data, [subject.name]: data },
      cases: { ...result.cases, [subject.name]: run() },
      rows: [...result.rows, ...rows],
    }
    await options.onCase?.(result)
  }
  return result
}

function chosenBy<Named extends { readonly name: string }>(text: string, all: readonly Named[]): readonly Named[] {
  const named = all.filter(({ name }) => name === text)
  return named.length > 0 ? named : all.filter(({ name }) => name.includes(text))
}

function beginCase({ command, commit, release }: RunOptions): () => CaseRun {
  const startMs = performance.now()
  const date = new Date().toISOString()
  const loadAverage = loadavg()[0] ?? 0
  return () => ({
    date,
    command,
    ...(commit === undefined ? {} : { commit }),
    ...(release === undefined ? {} : { release }),
    loadAverage,
    wallSeconds: Math.round((performance.now() - startMs) / 1000),
  })
}

async function measureCase(
  suite: string,
  subject: Case,
  context: SuiteContext,
  options: RunOptions,
): Promise<{ readonly data: DataNote; readonly rows: readonly Row[] }> {
  await using open = await subject.open(context)
  const { contenders } = open
  const chosen = contenders.filter((one) => options.only?.some((text) => chosenBy(text, contenders).includes(one)) ?? true)
  if (options.only !== undefined && chosen.length === 0)
    throw new RangeError(`${subject.name} has no such contender; there are: ${contenders.map(({ name }) => name).join('; ')}`)
  return { data: open.data, rows: rowsOf(suite, subject, await interleave(subject, chosen, options)) }
}

async function interleave(subject: Case, contenders: readonly Contender[], options: RunOptions): Promise<Measured[]> {
  const runs = options.runs ?? (options.short ? 1 : (subject.runs ?? 3))
  const warmups = options.short ? 0 : (subject.warmups ?? 1)
  const measured = contenders.map((contender): { contender: Contender; measurements: Measurement[] } => ({ contender, measurements: [] }))
  for (let round = -warmups; round < runs; round++) {
    for (const { contender, measurements } of measured) {
      if (contender.slow === true && round !== 0) continue
      options.onProgress(
        `${subject.name}: ${contender.name}, ${round < 0 ? 'warm-up' : `run ${round + 1} of ${contender.slow === true ? 1 : runs}`}`,
      )
      const timeoutMs = options.runTimeoutMs ?? contender.timeoutMs ?? (contender.slow === true ? SLOW_RUN_TIMEOUT_MS : RUN_TIMEOUT_MS)
      const measurement = await attempt(subject, contender, timeoutMs)
      if (round >= 0) measurements.push(measurement)
    }
  }
  return measured
}

async function attempt(subject: Case, contender: Contender, timeoutMs: number): Promise<Measurement> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`not done after ${timeoutMs} ms`)), timeoutMs)
  })
  try {
    return await Promise.race([contender.run(), late])
  } catch (cause) {
    throw new Error(`${subject.name}: the run of ${contender.name} went wrong, so this suite has no result`, { cause })
  } finally {
    clearTimeout(timer)
  }
}

/** In a row, the case may be followed by the name of our contender. No case may have a name that looks like that. */
function refuseNamesWithin(names: readonly string[]): void {
  for (const name of names) {
    const other = names.find((one) => one !== name && isOfCase(name, one))
    if (other !== undefined) throw new TypeError(`the case "${name}" reads like one of ours in the case "${other}": name it otherwise`)
  }
}

/** A limit on a time would fail whenever the machine is busy, and people would learn to ignore failures. */
function refuseInexactLimits(subject: Case): void {
  for (const metric of subject.metrics) {
    if (!metric.exact && metric.limits !== undefined)
      throw new TypeError(`${subject.name}: ${metric.name} depends on the machine and has a limit; only exact figures may`)
  }
}
