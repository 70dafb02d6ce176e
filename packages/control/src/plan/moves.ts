import type { Declared } from './declared.js'
import { type Claim, type NodeLoad, ONLY_ON_SPOT } from './node-load.js'
import { whyMakeRoom } from './overflow.js'
import type { Placement, PlacementRound } from './placement.js'
import type { Action, Memo, ObservedWorkload, WorkloadState } from './plan-types.js'
import { isStopped } from './stops.js'

const MOVES_MAX = 2
/** How long a workload stays where it is after a move for room. */
const COOLDOWN_MS = 600_000
/** How long a condition must last before the loop acts. A peak of load is over by then, and so is most of a node's own drain. */
const GRACE_MS = 5000
/** How full a move for room may make its target. The margin keeps small changes of load from causing a further move. */
const TARGET_FULL_RATIO = 0.9

/** A declared workload that has an owner. */
export interface Placed {
  readonly workload: Declared
  readonly seen: ObservedWorkload
}

/** What moves need of the plan that is being made. */
export interface MovesRound extends PlacementRound {
  /** The workloads that run, and to which nothing is being done. */
  readonly idle: ReadonlyMap<string, Placed>
  readonly stateOf: (name: string) => WorkloadState | undefined
  readonly act: (action: Action) => void
  readonly tell: (name: string, state: WorkloadState, why: string) => void
  /** Notes that a condition holds now, and says for how long it has. */
  readonly lasts: (condition: string) => number
}

/** Plans the moves that are needed: off nodes where workloads may not stay, off nodes that are too full, and to other clusters. */
export class Moves {
  /** The workloads that find no room. Those that run have the reason why they should move. */
  readonly unschedulable: Map<string, string | undefined> = new Map()
  /** Whether a third of the nodes is missing. Moves would add to the trouble then, and those nodes may be back soon. */
  readonly isShaky: boolean
  /** Whether this plan has a move. */
  hasMoved = false
  readonly #round: MovesRound
  readonly #placement: Placement

  constructor(round: MovesRound, placement: Placement) {
    const { nodes } = round.observed
    this.#round = round
    this.#placement = placement
    this.isShaky = 3 * nodes.filter(({ state }) => state !== 'alive').length >= nodes.length
  }

  get mayMove(): boolean {
    return this.#round.isSimulation || this.#placement.moveCount < MOVES_MAX
  }

  /** Moves workloads off nodes where they may not stay. */
  evacuate(): void {
    const { idle, lasts, tell } = this.#round
    const placement = this.#placement
    for (const placed of idle.values()) {
      const { seen, workload } = placed
      const from = placement.nodes.get(seen.node)
      const isDrained = from?.node.isDraining && lasts(`draining ${seen.node}`) >= GRACE_MS
      const isExposed = from?.isSpot && !placement.mayUseSpot(workload) && lasts(`exposed ${workload.name}`) >= GRACE_MS
      const why = from?.whyForbidden(workload) ?? (isDrained ? 'it is draining' : isExposed ? ONLY_ON_SPOT : undefined)
      if (why === undefined) continue
      const leave = `it must leave ${seen.node}, since ${why}`
      const claim = placement.claim(workload)
      if (!this.mayMove) tell(workload.name, 'moving', `${leave}, and waits for its turn`)
      else if (!this.#moveAnywhere(claim, leave))
        tell(workload.name, 'degraded', `${leave}, but no node can take it (${placement.refusals(claim)})`)
    }
  }

  /** Moves workloads off nodes that are too full. */
  relieve(): void {
    const { lasts, nowMs } = this.#round
    const placement = this.#placement
    let byNode: ReadonlyMap<string, readonly Placed[]> | undefined
    for (const from of placement.nodes.values()) {
      const { id, state } = from.node
      if (state !== 'alive' || from.fullRatio() <= 1 || lasts(`full ${id}`) < GRACE_MS || this.isShaky) continue
      byNode ??= this.restedBy(({ seen }) => seen.node)
      const here = byNode.get(id) ?? []
      // The smallest workload whose move is enough comes first, and then the largest of the others.
      const distance = ({ workload }: Placed): number => {
        const left = from.fullRatio(placement.loadOf(workload.name), -1)
        return left <= TARGET_FULL_RATIO ? -left : left
      }
      for (const { workload } of this.mayMove ? here.toSorted((one, other) => distance(one) - distance(other)) : []) {
        const claim = placement.claim(workload, TARGET_FULL_RATIO)
        if (!this.mayMove || from.fullRatio() <= 1) break
        if (from.fullRatio(claim.load, -1) < from.fullRatio())
          this.#moveAnywhere(claim, `${id} is too full${from.describeLoad(workload, ', with')}`, { movedMs: nowMs })
      }
      if (from.fullRatio() <= 1) for (const { workload } of here) this.unschedulable.delete(workload.name)
    }
  }

  /** Hands one workload at a time over to a peer, when no move within the cluster helps. */
  overflow(): void {
    const { act, declared, idle, lasts, live, memo, observed } = this.#round
    const placement = this.#placement
    const stuck = new Map([...this.unschedulable].filter(([name]) => lasts(`homeless ${name}`) >= GRACE_MS))
    const isUnsettled = [...(observed.handOvers?.keys() ?? [])].some((name) => live(name))
    if (stuck.size === 0 || placement.moveCount > 0 || isUnsettled) return
    // The waiting workloads of one spec are equal, so the first stands for all.
    const waiting = new Map<string, Claim>()
    for (const one of declared.values())
      if (stuck.has(one.name) && !live(one.name) && !waiting.has(one.spec.name)) waiting.set(one.spec.name, placement.claim(one))
    for (const { seen, workload } of idle.values()) {
      const [peer] = placement.peersFor(workload)
      if (!peer?.isFit || isStopped(workload, seen)) continue
      const need = stuck.get(workload.name) ?? whyMakeRoom(placement.claim(workload), placement.nodes.get(seen.node), [...waiting.values()])
      const why = `${need}, and no other node has room; ${peer.why}`
      if (need === undefined) continue
      this.hasMoved = true
      return act({ action: 'move', subject: workload.name, node: peer.node, why, memo: memo(workload) })
    }
  }

  /** Groups the idle workloads that have not lately moved for room. */
  restedBy(keyOf: (placed: Placed) => string | undefined): ReadonlyMap<string, readonly Placed[]> {
    const { history, idle, nowMs } = this.#round
    const groups = new Map<string, Placed[]>()
    for (const [name, placed] of idle) {
      const key = keyOf(placed)
      if (key === undefined || nowMs - (history.memos.get(name)?.movedMs ?? -COOLDOWN_MS) < COOLDOWN_MS) continue
      const group = groups.get(key) ?? []
      groups.set(key, group)
      group.push(placed)
    }
    return groups
  }

  move(claim: Claim, to: NodeLoad, action: Pick<Action, 'isOptional' | 'why'>, changes: Partial<Memo>): void {
    const { act, live, memo } = this.#round
    const { workload } = claim
    this.#placement.put(claim, to)
    this.hasMoved = true
    const remembered = { ...memo(workload), ...changes, use: live(workload.name)?.use }
    act({ ...action, action: 'move', subject: workload.name, node: to.id, memo: remembered })
  }

  #moveAnywhere(claim: Claim, why: string, changes: Partial<Memo> = {}): boolean {
    const to = this.#placement.choose(claim)
    if (to === undefined) this.unschedulable.set(claim.workload.name, why)
    else this.move(claim, to, { why }, changes)
    return to !== undefined
  }
}
