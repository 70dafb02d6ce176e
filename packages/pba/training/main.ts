// Trains the networks that this package contains, and measures how well they forecast links that they were not trained on.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { seededRandom } from '@dwcp/base'
import { Lstm } from '../src/lstm.js'
import { SHAPE } from '../src/model.js'
import { parseTraces, type Trace } from '../src/traces.js'
import { examplesOf } from './example.js'
import { type KeptOut, neededStretches, replayFamilies, scoresBySeed } from './kept-out.js'
import { trainNetwork } from './network.js'
import { replayPath } from './path-errors.js'
import { pathLines, scoreLines, transferLines } from './report.js'
import { steadyLinks } from './steady-links.js'
import { replayTransfers } from './transfers.js'

const HELP = `pnpm --filter @dwcp/pba train --traces DIR [options]

Reads every .csv file of DIR (trace,time_s,mbps[,rtt_ms,retx,cwnd_kb]). --traces may be given several times. Files whose names are equal
up to the first dot are one family of links. The name of a trace up to a "#" is its run. Each training leaves out one part of the runs, and
the scores are those on this part.

  --seeds N       number of networks for each part [5]
  --parts N       number of parts that the runs are divided into [5]
  --by-family     leave out a whole family at a time instead, to test unknown kinds of links
  --epochs N      number of passes over the traces [12]
  --families RE   use only families whose names match this expression
  --write NAME    also train on all traces with seed 1, and write src/weights/NAME.ts
  --json          print the scores by seed and family as one line of JSON`

/** The path is relative to this package, because pnpm runs the program there. */
const FOLDER = join('src', 'weights')

interface Task {
  readonly seed: number
  /** The part that is left out of training and then forecast, or undefined to train on all traces. */
  readonly part: number | undefined
}

interface Settings {
  readonly directories: readonly string[]
  readonly seeds: number
  readonly parts: number
  readonly byFamily: boolean
  readonly epochs: number
  readonly families: string
}

interface Outcome {
  readonly task: Task
  readonly weights: Float32Array
}

if (isMainThread) void main()
else parentPort?.on('message', (task: Task) => parentPort?.postMessage(run(workerData, task), []))

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      traces: { type: 'string', multiple: true },
      seeds: { type: 'string', default: '5' },
      parts: { type: 'string', default: '5' },
      'by-family': { type: 'boolean', default: false },
      epochs: { type: 'string', default: '12' },
      families: { type: 'string', default: '' },
      write: { type: 'string' },
      json: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help || values.traces === undefined) {
    process.stdout.write(`${HELP}\n`)
    process.exitCode = values.help ? 0 : 2
    return
  }
  const byFamily = values['by-family']
  const settings: Settings = {
    directories: values.traces,
    seeds: Number(values.seeds),
    parts: byFamily ? familiesIn(values.traces, new RegExp(values.families)).size : Number(values.parts),
    byFamily,
    epochs: Number(values.epochs),
    families: values.families,
  }
  const tasks = Array.from({ length: settings.seeds * settings.parts }, (_, at): Task => {
    return { seed: 1 + Math.floor(at / settings.parts), part: at % settings.parts }
  })
  const outcomes = await runAll(settings, values.write === undefined ? tasks : [...tasks, { seed: 1, part: undefined }])
  const keptOut = keptOutOf(outcomes, settings)
  const stretches = neededStretches(keptOut)
  const scores = scoresBySeed(keptOut, stretches)
  if (values.json) process.stdout.write(`${JSON.stringify(scores)}\n`)
  const transfers = replayFamilies(keptOut, stretches, replayTransfers)
  const paths = replayFamilies(keptOut, stretches, replayPath)
  for (const line of [...scoreLines(scores), ...transferLines(transfers), ...pathLines(paths)]) process.stderr.write(`${line}\n`)
  const whole = outcomes.find(({ task }) => task.part === undefined)
  if (values.write !== undefined && whole) write(values.write, settings, { weights: whole.weights, stretches })
}

function keptOutOf(outcomes: readonly Outcome[], settings: Settings): readonly KeptOut[] {
  const families = [...familiesIn(settings.directories, new RegExp(settings.families))]
  return outcomes.flatMap(({ task, weights }) => {
    if (task.part === undefined) return []
    const unseen = families.map(
      ([family, traces], at) => [family, traces.filter((trace) => partOf(trace, at, settings) === task.part)] as const,
    )
    return [{ seed: task.seed, lstm: new Lstm(SHAPE, weights), families: new Map(unseen) }]
  })
}

async function runAll(settings: Settings, tasks: readonly Task[]): Promise<readonly Outcome[]> {
  const left = [...tasks]
  const outcomes: Outcome[] = []
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(new URL(import.meta.url), { workerData: settings })
      const next = (): void => {
        const task = left.shift()
        if (task) worker.postMessage(task, [])
        else void worker.terminate().then(() => resolve())
      }
      worker.on('error', reject)
      worker.on('message', (outcome: Outcome) => {
        outcomes.push(outcome)
        process.stderr.write(`${outcomes.length} of ${tasks.length} networks\n`)
        next()
      })
      next()
    })
  await Promise.all(Array.from({ length: Math.min(availableParallelism(), tasks.length) }, work))
  return outcomes
}

function run(settings: Settings, task: Task): Outcome {
  const { directories, epochs, families: pattern } = settings
  const families = familiesIn(directories, new RegExp(pattern))
  const learned = [...families.values()].map((traces, at) => traces.filter((trace) => partOf(trace, at, settings) !== task.part))
  const examples = [...learned, steadyLinks(seededRandom(task.seed))].map(examplesOf).filter(({ length }) => length > 0)
  return { task, weights: trainNetwork(examples, { seed: task.seed, epochs }) }
}

function familiesIn(directories: readonly string[], pattern: RegExp): ReadonlyMap<string, readonly Trace[]> {
  const families = new Map<string, readonly Trace[]>()
  for (const directory of directories)
    for (const file of readdirSync(directory).toSorted()) {
      const [family = ''] = file.split('.')
      if (!file.endsWith('.csv') || !pattern.test(family)) continue
      families.set(family, [...(families.get(family) ?? []), ...parseTraces(readFileSync(join(directory, file), 'utf8'))])
    }
  return families
}

/** Returns the part that a trace belongs to. All traces of one run are in one part, because they are similar. @param family - Its index. */
function partOf({ name }: Trace, family: number, { byFamily, parts }: Settings): number {
  if (byFamily) return family
  let hash = 7
  for (const letter of name.split('#')[0] ?? '') hash = (Math.imul(hash, 31) + (letter.codePointAt(0) ?? 0)) | 0
  return (hash >>> 0) % parts
}

function write(
  name: string,
  { byFamily, directories, epochs, families, parts, seeds }: Settings,
  { stretches, weights }: { readonly stretches: readonly number[]; readonly weights: Float32Array },
): void {
  const bytes = Buffer.alloc(4 * weights.length)
  for (const [at, weight] of weights.entries()) bytes.writeFloatLE(weight, 4 * at)
  const filter = families === '' ? '' : ` --families "${families}"`
  const command = `pnpm --filter @dwcp/pba train ${directories.map((directory) => `--traces ${directory}`).join(' ')} --seeds ${seeds} ${byFamily ? '--by-family' : `--parts ${parts}`} --epochs ${epochs}${filter} --write ${name}`
  const text = `import type { TrainedWeights } from './trained-weights.js'

export const ${name}: TrainedWeights = {
  command: '${command}',
  stretches: [${stretches.join(', ')}],
  weights:
    '${bytes.toString('base64')}',
}
`
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(join(FOLDER, `${name}.ts`), text)
}
