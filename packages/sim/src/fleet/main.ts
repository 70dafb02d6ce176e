// The command `npm run simulate`.
import { randomInt } from 'node:crypto'
import { readFileSync, realpathSync, writeSync } from 'node:fs'
import { resolve } from 'node:path'
import { inspect, parseArgs } from 'node:util'
import { editsOf } from '../bundle/diff.js'
import { loadProduct } from '../bundle/load-product.js'
import { drawSchedule, PLANS } from './draw-schedule.js'
import { largeFleet } from './large-fleet.js'
import { findBugs, readBugs, type Search, tableOf } from './planted-bugs.js'
import { readSchedule } from './read-schedule.js'
import { type RunReport, runSchedule, STEP_NAMES } from './run-schedule.js'
import { printSchedule, type Schedule } from './schedule.js'
import { shrinkSchedule } from './shrink-schedule.js'
import { watchForLoops } from './watchdog.js'

/** No event of a simulated thread takes nearly so long. */
const STUCK_SECONDS = 30
/** The exit code of a mistake in the command or in its files. A run that fails gives 1. */
const MISTAKE = 2
/** A planted bug that so many seeds do not find counts as missed. */
const PLANTED_SEEDS = 100

const HELP = `Usage: npm run simulate -- [SEED] [options]

Runs whole nodes in virtual time. Without SEED it draws one. A failure prints its story and its schedule.

  --seeds COUNT     run so many seeds from SEED on, and print one line for each
  --seconds COUNT   begin no further seed after so many seconds
  --plan NAME       draw only this plan: ${Object.keys(PLANS).join(', ')}
  --schedule FILE   run this schedule; the seeds then change only the noise
  --nodes COUNT     run the trial of a large fleet, which loses a tenth of its hosts and is split for a minute
  --classes COUNT   how many durable classes it has; by default two for each node
  --print           print the schedule, and run nothing
  --shrink          leave out steps for as long as it fails in the same way, and print the rest
  --story           print the story, also if it passes
  --trace           print each message, write and sync too
  --checkout DIR    simulate another built checkout
  --patch FILE      apply a diff to the bundle, such as that of "git show -R COMMIT"
  --planted PATH    run up to ${PLANTED_SEEDS} seeds for each bug in this diff or folder of diffs, and say which finds it first
  --released DIR    let some nodes run this built checkout of an earlier release

The steps of a schedule:
${Object.entries(STEP_NAMES)
  .map(([kind, names]) => `  ${kind}: ${names.join(', ')}`)
  .join('\n')}`

function refuse(error: unknown): never {
  if (!(error instanceof RangeError) && Object(error).code === undefined) throw error
  writeSync(process.stderr.fd, `${Object(error).message}\n`)
  process.exit(MISTAKE)
}

const text = { type: 'string' } as const
const flag = { type: 'boolean' } as const
const OPTIONS = {
  ...{ seeds: text, seconds: text, plan: text, schedule: text, nodes: text, classes: text, checkout: text, patch: text, released: text },
  ...{ planted: text, print: flag, shrink: flag, story: flag, trace: flag, help: flag },
}
const { positionals, values } = await Promise.resolve()
  .then(() => parseArgs({ allowPositionals: true, options: OPTIONS }))
  .catch(refuse)

const print = (line: string): void => void process.stdout.write(`${line}\n`)
const note = (line: string): void => void process.stderr.write(`${line}\n`)
/** npm runs a script in the repository's root, and says where the user is. */
const pathOf = (given: string): string => realpathSync(resolve(process.env['INIT_CWD'] ?? '', given))
const processorSeconds = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1e6

function countOf(name: string, given: string | undefined, fallback: number, least = 1): number {
  if (given === undefined) return fallback
  if (!/^\d{1,15}$/.test(given) || Number(given) < least)
    throw new RangeError(`${name} must be a whole number from ${least} on, of at most 15 digits, not "${given}"`)
  return Number(given)
}

function commandOf(seed: number): string {
  const words = (['plan', 'schedule', 'nodes', 'classes', 'checkout', 'patch', 'released'] as const).flatMap((name) =>
    values[name] === undefined ? [] : [`--${name} ${/^[\w./-]+$/.test(values[name]) ? values[name] : JSON.stringify(values[name])}`],
  )
  return ['npm run simulate --', seed, ...words].join(' ')
}

async function simulate(): Promise<number> {
  if (values.help) return (print(HELP), 0)
  if (positionals.length > 1) throw new RangeError(`give one seed, not ${positionals.join(' ')}. Options must follow "npm run simulate --"`)
  const [one, other] = (['plan', 'schedule', 'nodes'] as const).filter((name) => values[name] !== undefined)
  if (other !== undefined) throw new RangeError(`give --${one} or --${other}, not both`)
  if (values.classes !== undefined && values.nodes === undefined) throw new RangeError('--classes needs --nodes')
  const first = countOf('SEED', positionals[0], randomInt(2 ** 24), 0)
  const unlimited = values.seconds === undefined ? 1 : Number.POSITIVE_INFINITY
  const seeds = countOf('--seeds', values.seeds, values.planted === undefined ? unlimited : PLANTED_SEEDS)
  const endMs = performance.now() + 1000 * countOf('--seconds', values.seconds, Number.POSITIVE_INFINITY)
  const nodes = countOf('--nodes', values.nodes, 0, 3)
  const large = nodes > 0 ? largeFleet(nodes, countOf('--classes', values.classes, 2 * nodes)) : undefined
  const given = values.schedule === undefined ? large : readSchedule(values.schedule, readFileSync(pathOf(values.schedule), 'utf8'))
  const scheduleOf = (seed: number): Schedule => given ?? drawSchedule(seed, { plan: values.plan, isMixed: values.released !== undefined })
  if (scheduleOf(first).fleet.released?.length && values.released === undefined && !values.print)
    throw new RangeError('the schedule has nodes of an earlier release: give its checkout with --released')
  if (values.print) return (print(printSchedule(scheduleOf(first)).trimEnd()), 0)
  if (positionals.length === 0) note(`the seed is ${first}`)
  if (values.planted !== undefined) return measure(values.planted, { first, seeds, scheduleOf, goOn: () => performance.now() < endMs })
  const edits = values.patch === undefined ? [] : editsOf(readFileSync(pathOf(values.patch), 'utf8'))
  if (values.patch !== undefined && edits.length === 0) throw new RangeError(`${values.patch} changes no source of a package`)
  const products = {
    today: await loadProduct({ root: values.checkout && pathOf(values.checkout), edits }),
    released: values.released === undefined ? undefined : await loadProduct({ root: pathOf(values.released) }),
  }
  const isTold = values.story === true || values.trace === true
  const watching = { print: isTold ? print : undefined, trace: values.trace ? print : undefined }
  const failed: number[] = []
  const startSeconds = processorSeconds()
  let seed = first
  watchForLoops(STUCK_SECONDS, (stack) => {
    print(`seed ${seed}: FAILED: one event has taken ${STUCK_SECONDS} processor s, and is here:\n${stack}\n${commandOf(seed)} --story`)
    process.exit(1)
  })
  for (; seed < first + seeds && (seed === first || performance.now() < endMs); seed++) {
    const schedule = scheduleOf(seed)
    const beforeSeconds = processorSeconds()
    const report = await runSchedule(schedule, { products, seed, ...watching })
    const { failure } = report
    if (failure && seeds === 1 && !values.shrink) {
      if (!isTold) print(report.story.join('\n'))
      if (failure.cause !== undefined) print(inspect(failure.cause))
      print(printSchedule(schedule))
    }
    print(summaryOf(seed, schedule, report, processorSeconds() - beforeSeconds))
    if (failure === undefined) continue
    failed.push(seed)
    const noise = seed
    const fails = async (smaller: Schedule): Promise<boolean> => {
      const isAlike = (await runSchedule(smaller, { products, seed: noise })).failure?.check === failure.check
      note(`with ${smaller.steps.length} steps it ${isAlike ? 'still fails' : 'does not fail in that way'}`)
      return isAlike
    }
    if (values.shrink) print(printSchedule(await shrinkSchedule(schedule, fails)))
    else print(`${commandOf(seed)} --shrink`)
  }
  const each = ((processorSeconds() - startSeconds) / (seed - first)).toFixed(1)
  if (seeds > 1)
    print(
      `${seed - first} seeds, ${each} processor seconds each, ${failed.length} failed${failed.length > 0 ? `: ${failed.join(' ')}` : ''}`,
    )
  return failed.length > 0 ? 1 : 0
}

async function measure(path: string, search: Omit<Search, 'onRun' | 'note'>): Promise<number> {
  const other = (['checkout', 'patch', 'released', 'shrink', 'story', 'trace'] as const).find((name) => values[name] !== undefined)
  if (other !== undefined) throw new RangeError(`give --planted or --${other}, not both`)
  const bugs = readBugs(pathOf(path))
  let run = ''
  watchForLoops(STUCK_SECONDS, (stack) => {
    print(`${run}: FAILED: one event has taken ${STUCK_SECONDS} processor s, and is here:\n${stack}`)
    process.exit(1)
  })
  const result = await findBugs(bugs, { ...search, note, onRun: (what) => (run = what) })
  print(tableOf(bugs, result))
  print(`${Math.round(processorSeconds())} processor seconds`)
  return result.findings.size === bugs.length && result.failedSeeds.length === 0 ? 0 : 1
}

function summaryOf(seed: number, { about = '' }: Schedule, report: RunReport, seconds: number): string {
  const { answers, digest, events, failure, virtualMs } = report
  const figures = `${Math.round(virtualMs / 1000)} s, ${events} events, ${answers} answers, ${seconds.toFixed(1)} processor s, trace ${digest}`
  return `${(values.schedule ?? values.nodes) === undefined ? about : `seed ${seed}`} (${figures}): ${failure ? `FAILED: ${failure.message.split('\n')[0]}` : 'passed'}`
}

// Whoever has closed the pipe, as `head` does, wants no more.
process.stdout.on('error', () => process.exit(1))
process.exitCode = await simulate().catch(refuse)
