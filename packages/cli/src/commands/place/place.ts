import {
  type ClusterReplayOptions,
  type Placement,
  parseNodes,
  parseTasks,
  replayCluster,
  replayOptimum,
  type Unschedulable,
  type UtilisationPolicy,
} from '@dwcp/core/internal/placement'
import { usageError } from '../../errors.js'
import { readTableText } from '../../files/text-files.js'
import { quantile } from '../../quantile.js'
import { type Output, outputFor, printNotice } from '../../terminal/output.js'
import { formatTable, right } from '../../terminal/table.js'

export interface PlaceFlags {
  readonly nodes: string
  readonly tasks: string
  readonly policy: UtilisationPolicy | 'optimal'
  readonly arrivalRatio: number
  readonly seeds: number
  readonly moves: number
  readonly departures?: boolean
  readonly explain?: boolean
  readonly json?: boolean
}

/** The result for one order of arrival. Ratios are in percent. */
interface Run {
  readonly gpuAllocationRatio: number
  readonly cpuAllocationRatio: number | undefined
  readonly unplaced: Readonly<Record<string, number>>
  readonly latenciesMs: Float64Array
}

type Cluster = Pick<ClusterReplayOptions, 'arrivalRatio' | 'departures' | 'moveRatio' | 'nodes' | 'tasks'>

export async function placeTasks(flags: PlaceFlags): Promise<void> {
  const { arrivalRatio, departures = false, explain = false, json = false, moves: moveRatio, policy } = flags
  if (departures && policy === 'optimal') throw usageError('--policy optimal does not support departures: leave out --departures')
  const output = outputFor(json)
  const nodes = await readTableOf(flags.nodes, parseNodes)
  const tasks = await readTableOf(flags.tasks, parseTasks)
  warnAboutMissingModels(nodes, tasks)
  const cluster: Cluster = { nodes, tasks, arrivalRatio, departures, moveRatio }
  const runs: Run[] = []
  // With departures tasks come and go at their recorded times, so there is only one order.
  for (let seed = 1; seed <= (departures ? 1 : flags.seeds); seed += 1) {
    const run =
      policy === 'optimal' ? await replayOptimalOnce(cluster, seed, output) : replay(cluster, policy, seed, explain && seed === 1, output)
    runs.push(run)
    const { cpuAllocationRatio, gpuAllocationRatio } = run
    output.line(`order ${seed}: ${percent(gpuAllocationRatio)} of GPUs, ${percent(cpuAllocationRatio)} of CPU`)
    output.record({ seed, gpuAllocationRatio, cpuAllocationRatio })
  }
  tell(output, policy, runs)
}

async function readTableOf<Row>(path: string, parse: (text: string) => readonly Row[]): Promise<readonly Row[]> {
  const rows = parse(await readTableText(path))
  if (rows.length === 0) throw usageError(`${path}: there is nothing below the title`)
  return rows
}

/** Warns about tasks that ask for GPU models which no node has. Otherwise a misspelt model would look like a full cluster. */
function warnAboutMissingModels(nodes: Cluster['nodes'], tasks: Cluster['tasks']): void {
  const available = new Set(nodes.flatMap(({ gpus }) => gpus.map(({ model }) => model)))
  const missing = tasks.flatMap(({ gpu }) =>
    gpu?.models && !gpu.models.some((model) => available.has(model)) ? [gpu.models.join('|')] : [],
  )
  if (missing.length === 0) return
  const names = [[...new Set(missing)], [...available]].map((models) => models.slice(0, 10).join(', '))
  printNotice(`dwcp: ${missing.length} tasks ask for GPU models that no node has: ${names[0]}; there are ${names[1]}`)
}

async function replayOptimalOnce(cluster: Cluster, seed: number, output: Output): Promise<Run> {
  const { isBound, ...ratios } = await replayOptimum({ ...cluster, seed })
  if (isBound && seed === 1) output.line('the cluster is too large for the exact optimum: this is an upper bound for every placement')
  return { ...ratios, unplaced: {}, latenciesMs: new Float64Array() }
}

function replay(cluster: Cluster, policy: UtilisationPolicy, seed: number, explain: boolean, output: Output): Run {
  const onDecision = (decision: Placement | Unschedulable): void => explainTo(output, decision)
  return replayCluster({ ...cluster, policy, seed, ...(explain && { onDecision }) })
}

function explainTo(output: Output, decision: Placement | Unschedulable): void {
  output.record(decision)
  if ('unplaceable' in decision) {
    const reasons = Object.entries(decision.unplaceable).map(([reason, nodes]) => `${reason} on ${nodes}`)
    output.line(`${decision.task} has no place: ${reasons.join(', ')}`)
    return
  }
  const terms = decision.explanation.map(({ objective, points, value, weight }) => {
    return `${objective} ${points.toFixed(3)} (${value.toFixed(3)} × ${weight.toFixed(2)})`
  })
  const devices = decision.devices.length > 0 ? `, GPU ${decision.devices.join(' and ')}` : ''
  const [next] = decision.runnersUp
  const others = next ? `; next ${next.node} ${next.score.toFixed(3)}` : ''
  output.line(
    `${decision.task} on ${decision.node}${devices}: ${decision.score.toFixed(3)} = ${terms.join(' + ')}${others}; keeps ${decision.constraints.join(', ')}`,
  )
}

const LEVELS = { p50: 0.5, p90: 0.9, p99: 0.99, max: 1 } as const

/**
 * Prints the summary of all runs. Values that were not measured are left out: the optimum does not decide task by task, and its upper bound
 * covers only GPUs.
 */
function tell(output: Output, policy: string, runs: readonly Run[]): void {
  const latencies = runs.flatMap((run) => [...run.latenciesMs]).toSorted((one, other) => one - other)
  const latencyMs = Object.entries(LEVELS).flatMap(([name, level]) =>
    latencies.length > 0 ? [[name, quantile(latencies, level)] as const] : [],
  )
  const gpu = spreadOf(runs.map((run) => run.gpuAllocationRatio))
  const cpu = spreadOf(runs.flatMap((run) => run.cpuAllocationRatio ?? []))
  const unplaced = new Map<string, number>()
  for (const run of runs)
    for (const [reason, count] of Object.entries(run.unplaced)) unplaced.set(reason, (unplaced.get(reason) ?? 0) + count / runs.length)
  output.line()
  const ratioRow = (title: string, ratio: Spread | undefined): readonly (readonly string[])[] =>
    ratio ? [[title, `${percent(ratio.mean)} ± ${ratio.deviation.toFixed(2)}`]] : []
  const rows = [
    ...ratioRow('GPUs allocated', gpu),
    ...ratioRow('CPU allocated', cpu),
    ...[...unplaced].map(([reason, count]) => [`tasks without a place: ${reason}`, count.toFixed(0)]),
    ...latencyMs.map(([name, ms]) => [`a decision, ${name}`, `${ms.toFixed(3)} ms`]),
  ]
  output.lines(formatTable([policy, right('')], rows))
  output.record({
    policy,
    gpuAllocationRatio: gpu?.mean,
    cpuAllocationRatio: cpu?.mean,
    spread: { gpuAllocationRatio: gpu?.deviation, cpuAllocationRatio: cpu?.deviation },
    unplaced: Object.fromEntries(unplaced),
    ...(latencyMs.length > 0 ? { latencyMs: Object.fromEntries(latencyMs) } : {}),
  })
}

const percent = (value: number | undefined): string => (value === undefined ? 'unknown' : `${value.toFixed(2)} %`)

interface Spread {
  readonly mean: number
  readonly deviation: number
}

function spreadOf(values: readonly number[]): Spread | undefined {
  if (values.length === 0) return undefined
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length
  return { mean, deviation: Math.sqrt(values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / values.length) }
}
