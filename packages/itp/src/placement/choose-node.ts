import type { Clock, FleetTask, NodeId } from '@dwcp/interface'
import type { Constraint } from '../fleet/constraint.js'
import type { FleetState } from '../fleet/fleet-state.js'
import type { GpuChoice } from '../fleet/gpu-shapes.js'
import type { Condition, Member, NodeState } from '../fleet/node-state.js'
import { placeOf } from '../fleet/topology-spread.js'
import { DemandEstimate } from '../scoring/demand-estimate.js'
import type { Geography } from '../scoring/network-distance.js'
import { type UtilisationPolicy, utilisationPenalty } from '../scoring/utilisation.js'
import { WasteForecast } from '../scoring/waste-forecast.js'
import type { WasteNetwork } from '../scoring/waste-network.js'
import { type Candidate, OBJECTIVES, Objectives, type ObjectiveTerm, type ObjectiveWeights } from './objectives.js'
import type { NodeScore } from './ranked-nodes.js'
import { SpreadSearch } from './spread-search.js'
import { TaskKind } from './task-kind.js'

/** The most kinds of tasks that are remembered. The oldest one is dropped first. */
const MAX_KINDS = 2048
/** The most entries in the rankings of all kinds together. After every `LOOKED_AFTER` tasks, all are cleared if there are more. */
const MAX_RANKED = 1 << 22
const LOOKED_AFTER = 1024
/** Round trips and prices are looked up again after this time, because they may change. */
const GEOGRAPHY_MS = 60_000

/** Everything besides the fleet that decides where tasks go. */
export interface ChoiceOptions {
  readonly clock: Pick<Clock, 'nowMs'>
  readonly geography: Geography
  readonly network: WasteNetwork
  readonly objectives: ObjectiveWeights
  readonly policy: UtilisationPolicy
  readonly workload: readonly FleetTask[]
}

/** What a caller knows about one decision besides the task and the fleet. @public */
export interface SelectOptions {
  /** Returns false for a node that must not get the task. @defaultValue each node that meets the constraints may */
  readonly accepts?: (node: NodeId) => boolean
  /** The only nodes that are looked at. @defaultValue all */
  readonly among?: readonly NodeId[] | undefined
  /** How long it would take to move the task to a node, which counts for the objective `latency`. @defaultValue no time */
  readonly moveMs?: ((node: NodeId) => number) | undefined
  /** Give the same value for tasks in a row that have one service, one demand and one filter. That shortens the search. */
  readonly batch?: unknown
}

/** A node that can take a task, and its score. */
export interface Chosen {
  readonly member: Member
  readonly choice: GpuChoice | undefined
  /** The sum of the points of all terms, from 0 to 1. Higher is better. */
  readonly score: number
  readonly terms: readonly ObjectiveTerm[]
}

/** Finds the best nodes for one task at a time in one fleet. */
export class NodeChooser {
  readonly demand: DemandEstimate
  readonly #fleet: FleetState
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #geography: Geography
  readonly #objectives: Objectives
  readonly #kinds = new Map<string, TaskKind>()
  readonly #search: SpreadSearch
  /** Whether all nodes have the same score, so that the first one that fits is the best. */
  readonly #isFirstFit: boolean
  #version = 0
  #tasks = 0

  constructor(fleet: FleetState, { clock, geography, network, objectives, policy, workload }: ChoiceOptions) {
    this.#fleet = fleet
    this.#search = new SpreadSearch(fleet)
    this.#isFirstFit = policy === 'first-fit' && OBJECTIVES.every((one) => one === 'utilisation' || !objectives[one])
    this.#clock = clock
    this.#geography = geography
    this.demand = new DemandEstimate(fleet, workload)
    this.#objectives = new Objectives(objectives, utilisationPenalty(policy, this.demand, new WasteForecast(this.demand, network)))
  }

  /** Returns the best nodes, best first, but only one of those in the same state. @param isOpen - Returns false to exclude a node. */
  best(task: FleetTask, count: number, isOpen?: (member: Member) => boolean): readonly Chosen[] {
    const kind = this.kindOf(task)
    this.#limitRankings()
    const isCrowdCounted = this.#objectives.spreadWeight > 0 && task.service !== undefined
    const found: { readonly member: Member; readonly penalty: number }[] = []
    kind.ranking.visit(this.#fleet, this.#scoreOf(kind), (state, penalty) => {
      // No node in this or a later state can be better, because `penalty` is that of the best node in its state.
      if (found.length >= count && penalty >= (found[count - 1]?.penalty ?? 0)) return true
      const member = this.#memberIn(state, task, kind, isCrowdCounted, isOpen)
      // The states of a large fleet are visited twice if the first ones had no place.
      if (member === undefined || found.some((one) => one.member === member)) return false
      const isBound = member === state.first && !isCrowdCounted
      found.push({ member, penalty: isBound ? penalty : 1 - this.score(task, kind, member).score })
      found.sort((one, other) => one.penalty - other.penalty || one.member.order - other.member.order)
      return false
    })
    return found.slice(0, count).map(({ member }) => this.score(task, kind, member))
  }

  /** Returns the best node that the caller accepts. If `spread` counts, only the nodes that are best by it compete. */
  select(task: FleetTask, { accepts, among, batch, moveMs }: SelectOptions): Chosen | undefined {
    const isAccepted = ({ node }: Member): boolean => accepts?.(node.id) ?? true
    const isSpread = this.#objectives.spreadWeight > 0
    this.demand.update()
    // The rankings of kinds are not used, since each other demand would need one of its own.
    const kind = new TaskKind(task, this.#fleet, this.#geography, 0)
    const isOpen = (member: Member): boolean =>
      kind.capacityRefusal(member.state.condition) === undefined && isAccepted(member) && this.refusal(task, kind, member) === undefined
    const listed = among?.flatMap((id) => this.#fleet.members.get(id) ?? []).filter(isOpen)
    let members: readonly Member[]
    if (isSpread) members = listed ? this.#search.leastCrowded(task, listed) : this.#search.find(task, isOpen, batch)
    else
      members =
        listed ?? (this.#isFirstFit ? firstOf(this.#fleet.members.values(), isOpen) : [...this.#fleet.members.values()].filter(isOpen))
    let best: Member | undefined
    let least = Number.POSITIVE_INFINITY
    for (const member of members) {
      const penalty = this.#objectives.penalty(this.#candidate(kind, member.state.condition, moveMs?.(member.node.id)), true)
      if (penalty < least || (penalty === least && member.order < (best?.order ?? 0))) [best, least] = [member, penalty]
    }
    return best && this.score(task, kind, best, moveMs?.(best.node.id))
  }

  #limitRankings(): void {
    this.#tasks += 1
    if (this.#tasks % LOOKED_AFTER !== 0) return
    let ranked = 0
    for (const { ranking } of this.#kinds.values()) ranked += ranking.length
    if (ranked > MAX_RANKED) for (const { ranking } of this.#kinds.values()) ranking.clear()
  }

  /** Scores a node that can take the task. */
  score(task: FleetTask, kind: TaskKind, member: Member, moveMs?: number): Chosen {
    const candidate = this.#candidate(kind, member.state.condition, moveMs)
    const terms = this.#objectives.explain(candidate, this.#crowding(task, member))
    return { member, choice: candidate.choice, terms, score: terms.reduce((sum, { points }) => sum + points, 0) }
  }

  /** Returns the reason why a node cannot take the task, or undefined if it can. */
  refusal(task: FleetTask, kind: TaskKind, member: Member, condition: Condition = member.state.condition): Constraint | undefined {
    return kind.verdict(condition.site).refusal ?? kind.capacityRefusal(condition) ?? this.#refusalNow(task, kind, member)
  }

  /** Counts the nodes that cannot take the task, by the first reason of each. */
  refusals(task: FleetTask): Readonly<Partial<Record<Constraint, number>>> {
    const kind = this.kindOf(task)
    const counts: Partial<Record<Constraint, number>> = {}
    for (const site of this.#fleet.sites.values())
      for (const { condition, members } of site.states) {
        const reason = kind.verdict(site).refusal ?? kind.capacityRefusal(condition)
        if (reason) counts[reason] = (counts[reason] ?? 0) + members.size
        else
          for (const member of members) {
            const late = this.#refusalNow(task, kind, member)
            if (late) counts[late] = (counts[late] ?? 0) + 1
          }
      }
    return counts
  }

  kindOf(task: FleetTask): TaskKind {
    this.demand.update()
    if (this.#version !== this.demand.version) {
      this.#version = this.demand.version
      for (const { ranking } of this.#kinds.values()) ranking.clear()
    }
    const key = keyOf(task)
    let kind = this.#kinds.get(key)
    const nowMs = this.#clock.nowMs()
    if (kind === undefined || (task.traffic && Math.abs(nowMs - kind.madeMs) > GEOGRAPHY_MS)) {
      kind = new TaskKind(task, this.#fleet, this.#geography, nowMs)
      this.#kinds.set(key, kind)
      for (const oldest of this.#kinds.keys()) {
        if (this.#kinds.size <= MAX_KINDS) break
        this.#kinds.delete(oldest)
      }
    }
    return kind
  }

  #scoreOf(kind: TaskKind): NodeScore {
    return {
      allows: (site) => kind.verdict(site).refusal === undefined,
      penalty: ({ condition }, isExact) => {
        const verdict = kind.verdict(condition.site)
        const choices = verdict.refusal === undefined ? kind.choices(condition) : []
        if (choices.length === 0) return undefined
        const candidate = { task: kind.task, verdict, before: condition, choice: choices[0] }
        const least = this.#pickDevices(candidate, choices)
        return isExact ? this.#objectives.penalty(candidate, true) : least
      },
    }
  }

  #candidate(kind: TaskKind, before: Condition, moveMs: number | undefined): Candidate {
    const choices = kind.choices(before)
    if (choices.length === 0) throw new RangeError(`${kind.task.id} does not fit there`)
    const candidate = { task: kind.task, verdict: kind.verdict(before.site), before, choice: choices[0], moveMs }
    if (choices.length > 1) this.#pickDevices(candidate, choices)
    return candidate
  }

  /** Chooses the GPUs by the cheap bounds of the penalties, not by the exact values. @returns the bound for the chosen ones */
  #pickDevices(candidate: { -readonly [Key in keyof Candidate]: Candidate[Key] }, choices: readonly (GpuChoice | undefined)[]): number {
    let best = choices[0]
    let least = Number.POSITIVE_INFINITY
    for (const choice of choices) {
      candidate.choice = choice
      const penalty = this.#objectives.penalty(candidate, false)
      if (penalty >= least) continue
      best = choice
      least = penalty
    }
    candidate.choice = best
    return least
  }

  /** Returns the node that joined first, of those that can take the task now. If crowding counts, only the least crowded ones compete. */
  #memberIn(
    state: NodeState,
    task: FleetTask,
    kind: TaskKind,
    isCrowdCounted: boolean,
    isOpen: ((member: Member) => boolean) | undefined,
  ): Member | undefined {
    const isPlain =
      !isCrowdCounted && !isOpen && state.condition.site.example.maintenance === undefined && !this.#fleet.topology.restricts(task)
    if (isPlain) return state.first
    let best: Member | undefined
    let least = Number.POSITIVE_INFINITY
    for (const member of state.members) {
      const crowding = isCrowdCounted ? this.#crowding(task, member) : 0
      const isBetter = crowding < least || (crowding === least && member.order < (best?.order ?? 0))
      if (!isBetter || isOpen?.(member) === false || this.#refusalNow(task, kind, member) !== undefined) continue
      best = member
      least = crowding
    }
    return best
  }

  /** Checks the constraints that may differ between nodes in the same state. */
  #refusalNow(task: FleetTask, kind: TaskKind, { node }: Member): Constraint | undefined {
    const nowMs = this.#clock.nowMs()
    const endMs = nowMs + (task.expectedMs ?? 0)
    if (node.maintenance?.some(({ fromMs, toMs }) => fromMs <= endMs && toMs > nowMs)) return 'maintenance'
    return this.#fleet.topology.refusal(task, node, kind.allowedPlaces)
  }

  /** Returns the share of its service's tasks that are in the same zone, from 0 to 1. */
  #crowding({ service }: FleetTask, { node }: Member): number {
    if (service === undefined) return 0
    const all = this.#fleet.topology.count(service)
    return all === 0 ? 0 : this.#fleet.topology.tasksOf(service, 'zone', placeOf(node, 'zone')) / all
  }
}

function firstOf(members: Iterable<Member>, isOpen: (member: Member) => boolean): readonly Member[] {
  for (const member of members) if (isOpen(member)) return [member]
  return []
}

/** Returns a key of everything in a task that constraints and objectives depend on. */
function keyOf(task: FleetTask): string {
  const { apart, architecture, certifications, demand, domain, gpu, jurisdictions } = task
  const { leastReputation, near, nodeLabels, service, spread, tolerations, traffic } = task
  return JSON.stringify([
    demand,
    gpu,
    architecture,
    tolerations,
    [nodeLabels, jurisdictions, certifications, domain, leastReputation, traffic],
    [service, near, apart, spread],
  ])
}
