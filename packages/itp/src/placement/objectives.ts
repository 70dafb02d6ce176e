import type { FleetTask } from '@dwcp/interface'
import type { GpuChoice } from '../fleet/gpu-shapes.js'
import type { Condition } from '../fleet/node-state.js'
import type { UtilisationPenalty } from '../scoring/utilisation.js'
import type { SiteVerdict } from './task-kind.js'

/**
 * What makes a place good:
 * - `utilisation` keeps the fleet usable for later tasks, by the chosen policy.
 * - `packing` fills nodes, and `balance` spreads the load over them.
 * - `latency` prefers short round trips to the places that a task exchanges data with, and short moves.
 * - `cost` and `carbon` prefer cheap and clean nodes. `cost` includes data that leaves a place.
 * - `reliability` prefers nodes on which tasks succeed.
 * - `spread` keeps the tasks of a service in different zones.
 *
 * @public
 */
export type Objective = 'utilisation' | 'packing' | 'balance' | 'latency' | 'cost' | 'carbon' | 'reliability' | 'spread'

/** How much each objective counts, relative to the others. @public */
export type ObjectiveWeights = Readonly<Partial<Record<Objective, number>>>

/** How good a place is by one objective. The `points` of all objectives add up to the score. @public */
export interface ObjectiveTerm {
  readonly objective: Objective
  /** The weight of the objective. All weights together are 1. */
  readonly weight: number
  /** How good the place is, from 0 to 1. Higher is better. */
  readonly value: number
  readonly points: number
  /** The amounts that the value follows from, if they have a unit: `rttMs` and `moveMs`, `nodeUsdPerHour` and `dataUsdPerHour`, or `gramsCo2PerHour`. */
  readonly amounts?: Readonly<Record<string, number>>
}

export const DEFAULT_OBJECTIVES: ObjectiveWeights = { utilisation: 1, reliability: 0.5 }

/** A task and a place that it could get. */
export interface Candidate {
  readonly task: FleetTask
  readonly verdict: SiteVerdict
  readonly before: Condition
  readonly choice: GpuChoice | undefined
  /** How long it would take to move the task there. */
  readonly moveMs?: number | undefined
}

/** The amounts for which an objective has the value 0.5. */
const HALF_RTT_MS = 50
const HALF_MOVE_MS = 10_000
const HALF_USD_PER_HOUR = 1
const HALF_GRAMS_PER_HOUR = 200

const penaltyOf = (value: number, half: number): number => value / (value + half)

/** Returns a penalty from 0 to 1. Lower is better. That of `spread` is always 0, because it depends on the whole fleet. */
type Penalty = (candidate: Candidate, isExact: boolean) => number

/** The objectives with a weight above 0. Their weights are scaled so that they add up to 1. */
export class Objectives {
  readonly spreadWeight: number
  readonly #all: readonly { readonly objective: Objective; readonly weight: number; readonly penalty: Penalty }[]

  constructor(weights: ObjectiveWeights, utilisation: UtilisationPenalty) {
    const penalties: Readonly<Record<Objective, Penalty>> = {
      utilisation: ({ before, choice, task }, isExact) => utilisation(task, before, choice?.after ?? before.gpus, isExact),
      packing: (candidate) => 1 - usedAfter(candidate),
      balance: usedAfter,
      latency: ({ moveMs = 0, verdict }) => Math.max(penaltyOf(verdict.rttMs, HALF_RTT_MS), penaltyOf(moveMs, HALF_MOVE_MS)),
      cost: (candidate) => penaltyOf(candidate.verdict.egressUsdPerHour + nodeUsd(candidate), HALF_USD_PER_HOUR),
      carbon: (candidate) => penaltyOf(gramsCo2(candidate), HALF_GRAMS_PER_HOUR),
      reliability: ({ before }) => 1 - before.reputation,
      spread: () => 0,
    }
    const counted = OBJECTIVES.flatMap((objective) => {
      const weight = weights[objective] ?? 0
      return weight > 0 ? [{ objective, weight, penalty: penalties[objective] }] : []
    })
    const sum = counted.reduce((total, { weight }) => total + weight, 0)
    this.#all = counted.map((one) => ({ ...one, weight: one.weight / sum }))
    this.spreadWeight = this.#all.find(({ objective }) => objective === 'spread')?.weight ?? 0
  }

  penalty(candidate: Candidate, isExact: boolean): number {
    let sum = 0
    for (const { penalty, weight } of this.#all) sum += weight * penalty(candidate, isExact)
    return sum
  }

  /** @param crowding - The share of its service's tasks that are in the same zone, from 0 to 1. */
  explain(candidate: Candidate, crowding: number): readonly ObjectiveTerm[] {
    return this.#all.map(({ objective, penalty, weight }) => {
      const value = 1 - (objective === 'spread' ? crowding : penalty(candidate, true))
      const amounts = AMOUNTS[objective]?.(candidate)
      return { objective, weight, value, points: weight * value, ...(amounts ? { amounts } : {}) }
    })
  }
}

export const OBJECTIVES: readonly Objective[] = ['utilisation', 'packing', 'balance', 'latency', 'cost', 'carbon', 'reliability', 'spread']

const AMOUNTS: Readonly<Partial<Record<Objective, (candidate: Candidate) => Readonly<Record<string, number>>>>> = {
  latency: ({ moveMs, verdict }) => ({ rttMs: verdict.rttMs, ...(moveMs !== undefined && { moveMs }) }),
  cost: (candidate) => ({ nodeUsdPerHour: nodeUsd(candidate), dataUsdPerHour: candidate.verdict.egressUsdPerHour }),
  carbon: (candidate) => ({ gramsCo2PerHour: gramsCo2(candidate) }),
}

const nodeUsd = (candidate: Candidate): number => shareOf(candidate, candidate.before.site.example.usdPerHour)
const gramsCo2 = (candidate: Candidate): number => shareOf(candidate, candidate.before.site.example.gramsCo2PerHour)

/** Returns how full the node would be with the task, as the mean of CPU, memory and GPUs. */
function usedAfter({ before: { capacity, free, gpus }, choice, task: { demand } }: Candidate): number {
  const cpu = 1 - (free.cpuMilli - demand.cpuMilli) / capacity.cpuMilli
  const memory = capacity.memoryBytes === Infinity ? 0 : 1 - (free.memoryBytes - demand.memoryBytes) / capacity.memoryBytes
  if (gpus.devices.length === 0) return (cpu + memory) / 2
  return (cpu + memory + 1 - (choice?.after ?? gpus).freeMilli / (1000 * gpus.devices.length)) / 3
}

/** Returns the task's part of what a node costs, by the resource of which it takes the largest share. */
function shareOf({ before, choice, task }: Candidate, perHour = 0): number {
  if (perHour === 0) return 0
  const { capacity, gpus } = before
  const devices = choice ? (gpus.freeMilli - choice.after.freeMilli) / (1000 * gpus.devices.length) : 0
  return perHour * Math.max(task.demand.cpuMilli / capacity.cpuMilli, task.demand.memoryBytes / capacity.memoryBytes, devices)
}
