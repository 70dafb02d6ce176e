// Trains the network that this package contains, and measures how good it is on other workloads.

import { readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { seededRandom } from '@dwcp/base'
import type { FleetNode, FleetTask } from '@dwcp/interface'
import { parseNodes, parseTasks } from '../src/replay/cluster-trace.js'
import { arrivalsOf, capacityOf } from '../src/replay/task-arrivals.js'
import type { TrainedWeights } from '../src/scoring/trained-weights.js'
import type { UtilisationPolicy } from '../src/scoring/utilisation.js'
import type { WasteNetwork } from '../src/scoring/waste-network.js'
import { firstNetwork, imitateRule, learnWaste } from './deep-q.js'
import { recordFilling, type Step } from './experience.js'
import { variantOf } from './workloads.js'

const HELP = `pnpm --filter @dwcp/itp train --nodes FILE --tasks FILE [options]

Fills a cluster many times with variants of the tasks, and learns how much of each node is wasted. Files are like those of \`dwcp place\`.

  --unseen FILE  tasks for comparing the network with each rule; may be given several times
  --seeds N      random orders of arrival for that comparison [10]
  --rounds N     rounds of filling and learning [4]
  --turns N      turns of learning in the first round; each later one has two thirds of it [60000]
  --seed N       the seed of the training; the same seed gives the same weights [1]
  --write        write src/scoring/waste-weights.ts`

/** The path is relative to this package, because pnpm runs the program there. */
const WEIGHTS = join('src', 'scoring', 'waste-weights.ts')
const FIRST_FILLINGS = 6
const FILLINGS = 4
const IMITATING_TURNS = 4000
const LATER_RATIO = 2 / 3
/** The number of variants that are not used for learning, but to choose the best round. */
const VALIDATING = 6
const RULES = ['first-fit', 'fgd', 'fgd-coarse'] as const

main()

function main(): void {
  const { values } = parseArgs({
    options: {
      nodes: { type: 'string' },
      tasks: { type: 'string' },
      unseen: { type: 'string', multiple: true, default: [] },
      seeds: { type: 'string', default: '10' },
      rounds: { type: 'string', default: '4' },
      turns: { type: 'string', default: '60000' },
      seed: { type: 'string', default: '1' },
      write: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help || values.nodes === undefined || values.tasks === undefined) {
    process.stdout.write(`${HELP}\n`)
    process.exitCode = values.help ? 0 : 2
    return
  }
  const nodes = parseNodes(readFileSync(values.nodes, 'utf8'))
  const tasks = parseTasks(readFileSync(values.tasks, 'utf8'))
  const network = train(nodes, tasks, Number(values.rounds), Number(values.turns), Number(values.seed))
  const unseen = compareWithRules(nodes, values.unseen, network, Number(values.seeds))
  if (!values.write) return
  const command = `pnpm --filter @dwcp/itp train --nodes ${basename(values.nodes)} --tasks ${basename(values.tasks)} ${values.unseen.map((file) => `--unseen ${basename(file)}`).join(' ')} --seeds ${values.seeds} --rounds ${values.rounds} --turns ${values.turns} --seed ${values.seed} --write`
  writeFileSync(WEIGHTS, weightsFile(command, unseen, network))
}

/** Returns the network of the round that was best on variants that were not used for learning. */
function train(nodes: readonly FleetNode[], tasks: readonly FleetTask[], rounds: number, turns: number, seed: number): WasteNetwork {
  const random = seededRandom(seed)
  const network = firstNetwork(random)
  const workloadOf = (draw: () => number): { readonly tasks: readonly FleetTask[]; readonly arriving: readonly FleetTask[] } => {
    const variant = variantOf(tasks, nodes, draw)
    return { tasks: variant, arriving: arrivalsOf(variant, capacityOf(nodes), 1, draw) }
  }
  const validating = Array.from({ length: VALIDATING }, (_, at) => workloadOf(seededRandom(1000 + at)))
  const steps: Step[] = []
  let best = { ratio: 0, weights: network.weights.slice() }
  for (let round = 0; round < rounds; round += 1) {
    for (let filling = 0; filling < (round === 0 ? FIRST_FILLINGS : FILLINGS); filling += 1) {
      const workload = workloadOf(random)
      const policy = round > 0 ? 'learned' : filling % 3 === 2 ? 'first-fit' : 'fgd'
      for (const step of recordFilling(nodes, workload.tasks, workload.arriving, policy, network).steps) steps.push(step)
    }
    if (round === 0) imitateRule(network, steps, IMITATING_TURNS, random)
    learnWaste(network, steps, round === 0 ? turns : Math.round(turns * LATER_RATIO), random)
    const ratios = validating.map(
      (workload) => recordFilling(nodes, workload.tasks, workload.arriving, 'learned', network).gpuAllocationRatio,
    )
    const ratio = meanOf(ratios)
    process.stderr.write(`round ${round + 1}: ${steps.length} steps, ${ratio.toFixed(2)} % of GPUs allocated\n`)
    if (ratio > best.ratio) best = { ratio, weights: network.weights.slice() }
  }
  network.weights.set(best.weights)
  return network
}

type Unseen = TrainedWeights['unseen']

/** Returns the mean allocation over all files, with the network and with the rule that is best over all files. */
function compareWithRules(nodes: readonly FleetNode[], files: readonly string[], network: WasteNetwork, seeds: number): Unseen {
  const ratios = new Map<UtilisationPolicy, number[]>()
  for (const file of files) {
    const tasks = parseTasks(readFileSync(file, 'utf8'))
    const cells = [...RULES, 'learned' as const].map((policy) => {
      const all = Array.from({ length: seeds }, (_, at) => {
        const arriving = arrivalsOf(tasks, capacityOf(nodes), 1, seededRandom(at + 1))
        return recordFilling(nodes, tasks, arriving, policy, network).gpuAllocationRatio
      })
      const mean = meanOf(all)
      ratios.set(policy, [...(ratios.get(policy) ?? []), mean])
      const deviation = Math.sqrt(meanOf(all.map((ratio) => (ratio - mean) ** 2)))
      return `${policy} ${mean.toFixed(2)} ± ${deviation.toFixed(2)}`
    })
    process.stderr.write(`${basename(file)}: ${cells.join(', ')}\n`)
  }
  const ratioOf = (policy: UtilisationPolicy): number => meanOf(ratios.get(policy) ?? [0])
  const [ruleName] = RULES.toSorted((one, other) => ratioOf(other) - ratioOf(one))
  return { learned: ratioOf('learned'), rule: ratioOf(ruleName ?? 'fgd'), ruleName: ruleName ?? 'fgd' }
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
}

function weightsFile(command: string, { learned, rule, ruleName }: Unseen, { weights }: WasteNetwork): string {
  const bytes = Buffer.alloc(4 * weights.length)
  for (const [at, weight] of weights.entries()) bytes.writeFloatLE(weight, 4 * at)
  return `import type { TrainedWeights } from './trained-weights.js'

export const waste: TrainedWeights = {
  command: '${command}',
  unseen: { learned: ${learned.toFixed(2)}, rule: ${rule.toFixed(2)}, ruleName: '${ruleName}' },
  weights:
    '${bytes.toString('base64')}',
}
`
}
