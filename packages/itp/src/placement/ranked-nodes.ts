import TinyQueue from 'tinyqueue'
import type { FleetState } from '../fleet/fleet-state.js'
import type { NodeState, Site } from '../fleet/node-state.js'

/** The most node states that are ranked at first. The others of a large fleet are ranked when these have no place. */
const MAX_FIRST_STATES = 4096
/** The ranking is built again when it has this many times more entries than there are states, because most are then outdated. */
const STALE_RATIO = 4

/** Scores nodes for one kind of task. */
export interface NodeScore {
  allows(site: Site): boolean
  /** Returns a penalty, or undefined if no node in that state can take the task. If `isExact` is false, a lower bound is enough. */
  penalty(state: NodeState, isExact: boolean): number | undefined
}

interface Entry {
  readonly state: NodeState
  readonly penalty: number
  readonly isExact: boolean
  /** The order in which the first node of that state joined. */
  readonly order: number
}

/**
 * Ranks the states of a fleet's nodes for one kind of task. The ranking is kept from one task to the next, so only changed states are
 * scored again. Exact scores are expensive, so only those of the first states are computed (lazy evaluation, as in best-first search).
 */
export class RankedNodes {
  readonly #queue = new TinyQueue<Entry>([], (one, other) => one.penalty - other.penalty || one.order - other.order)
  /** How many changes of the fleet the ranking includes. */
  #seen = -1
  #isPartial = false

  get length(): number {
    return this.#queue.length
  }

  /** Clears the ranking, because nodes are scored differently now. */
  clear(): void {
    this.#queue.data = []
    this.#queue.length = 0
    this.#seen = -1
  }

  /** Visits the states from the best on, until `isTaken` returns true. */
  visit(fleet: FleetState, score: NodeScore, isTaken: (state: NodeState, penalty: number) => boolean): void {
    this.#update(fleet, score)
    if (this.#walk(score, isTaken) || !this.#isPartial) return
    this.#fill(fleet, score, Number.POSITIVE_INFINITY)
    this.#walk(score, isTaken)
  }

  #walk(score: NodeScore, isTaken: (state: NodeState, penalty: number) => boolean): boolean {
    const visited: Entry[] = []
    const states = new Set<NodeState>()
    let isDone = false
    while (!isDone) {
      const entry = this.#queue.pop()
      if (entry === undefined) break
      const { isExact, order, penalty, state } = entry
      const { first } = state
      if (first === undefined || states.has(state)) continue
      if (first.order !== order) this.#add(state, score.penalty(state, isExact), isExact)
      else if (isExact) {
        states.add(state)
        visited.push(entry)
        isDone = isTaken(state, penalty)
      } else this.#add(state, score.penalty(state, true), true)
    }
    for (const entry of visited) this.#queue.push(entry)
    return isDone
  }

  #update(fleet: FleetState, score: NodeScore): void {
    const isKnown =
      this.#seen >= 0 &&
      this.#queue.length < STALE_RATIO * (fleet.stateCount + MAX_FIRST_STATES) &&
      fleet.eachChangeSince(this.#seen, (state) => {
        // Most changed states are empty by now, because their nodes have changed again.
        if (state.members.size > 0) this.#add(state, score.penalty(state, false), false)
      })
    if (isKnown) this.#seen = fleet.changeCount
    else this.#fill(fleet, score, MAX_FIRST_STATES)
  }

  /** Builds the ranking again, with about `most` states at most and an equal number of each site. */
  #fill(fleet: FleetState, score: NodeScore, most: number): void {
    this.clear()
    this.#seen = fleet.changeCount
    this.#isPartial = fleet.stateCount > most
    const share = this.#isPartial ? Math.ceil(most / fleet.sites.size) : Number.POSITIVE_INFINITY
    for (const site of fleet.sites.values()) {
      if (!score.allows(site)) continue
      const drawn = share / site.states.size
      for (const state of site.states) if (state.lot < drawn) this.#add(state, score.penalty(state, false), false)
    }
  }

  #add(state: NodeState, penalty: number | undefined, isExact: boolean): void {
    const { first } = state
    if (penalty !== undefined && first) this.#queue.push({ state, penalty, isExact, order: first.order })
  }
}
