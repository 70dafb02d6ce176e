// The command `npm run simulate`.
import { randomInt } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { inspect, parseArgs } from 'node:util'
import { editsOf, loadProduct } from '../bundle/load-product.js'
import { drawSchedule, PLANS } from './draw-schedule.js'
import { type RunReport, runSchedule } from './run-schedule.js'
import { printSchedule, type Schedule } from './schedule.js'
import { shrinkSchedule } from './shrink-schedule.js'

const HELP = `Usage: npm run simulate -- [SEED] [options]

Runs whole nodes in virtual time. Without SEED it draws one. A failure prints its story and its schedule.

  --seeds COUNT     run so many seeds from SEED on, and print one line for each
  --seconds COUNT   begin no further seed after so many seconds
  --plan NAME       draw only this plan: ${Object.keys(PLANS).join(', ')}
  --schedule FILE   run this schedule; the seeds then change only the noise
  --print           print the schedule, and run nothing
  --shrink          leave out steps for as long as it fails in the same way, and print the rest
  --story           print the story, also if it passes
  --trace           print each message, write and sync too
  --checkout DIR    simulate another built checkout
  --patch FILE      apply a diff to the bundle, such as that of "git show -R COMMIT"
  --released DIR    let some nodes run this built checkout of an earlier release`

const text = { type: 'string' } as const
const flag = { type: 'boolean' } as const
const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    ...{ seeds: text, seconds: text, plan: text, schedule: text, checkout: text, patch: text, released: text },
    ...{ print: flag, shrink: flag, story: flag, trace: flag, help: flag },
  },
})

const print = (line: string): void => void process.stdout.write(`${line}\n`)
/** npm runs a script in the repository's root, and says where the user is. */
const pathOf = (given: string): string => resolve(process.env['INIT_CWD'] ?? '', given)
const processorSeconds = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1e6

function countOf(name: string, given: string | undefined, fallback: number): number {
  if (given !== undefined && !/^\d+$/.test(given)) throw new RangeError(`${name} must be a whole number, not "${given}"`)
  return given === undefined ? fallback : Number(given)
}

function scheduleOf(seed: number): Schedule {
  if (values.schedule !== undefined) return JSON.parse(readFileSync(pathOf(values.schedule), 'utf8'))
  return drawSchedule(seed, { plan: values.plan, isMixed: values.released !== undefined })
}

async function simulate(): Promise<number> {
  const first = countOf('SEED', positionals[0], randomInt(2 ** 24))
  const seeds = countOf('--seeds', values.seeds, values.seconds === undefined ? 1 : Number.POSITIVE_INFINITY)
  const endMs = performance.now() + 1000 * countOf('--seconds', values.seconds, Number.POSITIVE_INFINITY)
  if (values.help || values.print) return (print(values.help ? HELP : printSchedule(scheduleOf(first)).trimEnd()), 0)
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
    const fails = async (smaller: Schedule): Promise<boolean> =>
      (await runSchedule(smaller, { products, seed: noise })).failure?.check === failure.check
    if (values.shrink) print(printSchedule(await shrinkSchedule(schedule, fails)))
  }
  const each = ((processorSeconds() - startSeconds) / (seed - first)).toFixed(1)
  if (seeds > 1)
    print(
      `${seed - first} seeds, ${each} processor seconds each, ${failed.length} failed${failed.length > 0 ? `: ${failed.join(' ')}` : ''}`,
    )
  return failed.length > 0 ? 1 : 0
}

function summaryOf(seed: number, { about = '' }: Schedule, report: RunReport, seconds: number): string {
  const { answers, digest, events, failure, virtualMs } = report
  const figures = `${Math.round(virtualMs / 1000)} s, ${events} events, ${answers} answers, ${seconds.toFixed(1)} processor s, trace ${digest}`
  return `${values.schedule === undefined ? about : `seed ${seed}`} (${figures}): ${failure ? `FAILED: ${failure.message.split('\n')[0]}` : 'passed'}`
}

process.exitCode = await simulate()
