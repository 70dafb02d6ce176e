import type { NodeResources } from '@dwcp/core'
import { type PlacementRequest, WorkloadPlacer } from '@dwcp/core/placement'
import type { Declared } from './declared.js'
import { type Claim, greater, NOTHING, NodeLoad } from './node-load.js'
import { type PeerChoice, rankPeers } from './overflow.js'
import type { History, Memo, Observed, ObservedWorkload, StoredSpec } from './plan-types.js'

/** How long the use from before a move still counts. The new node of a workload has measured it by then. */
const MEASURED_MS = 15_000
const REFUSALS_SHOWN = 5
/** Workloads that ask for nothing still make a node fuller, so that they do not all go to the first one. */
const LEAST_LOAD: NodeResources = { cpuMilli: 0, memoryBytes: 1 }

/** What placing needs of the plan that is being made. */
export interface PlacementRound {
  readonly declared: ReadonlyMap<string, Declared>
  readonly observed: Observed
  readonly history: History
  readonly nowMs: number
  /** Whether the plan only shows if the fleet has room. Refusals of nodes do not count then. */
  readonly isSimulation: boolean
  /** The workload, unless it has ended. */
  readonly live: (name: string) => ObservedWorkload | undefined
  readonly memo: (workload: Declared) => Memo
}

/** Knows where each workload will be when the plan is carried out, asks the placer for nodes, and says why a node is chosen or refused. */
export class Placement {
  readonly nodes: ReadonlyMap<string, NodeLoad>
  /** How many declared workloads are on their way to another node. */
  moveCount = 0
  readonly #round: PlacementRound
  /** The node of each workload, by its spec. Specs of one workload are left out. */
  readonly #places = new Map<string, Map<string, string>>()
  readonly #defaultReplicas: number
  /** It is made when first needed, which a fleet at rest never does. */
  #placer: WorkloadPlacer | undefined
  /** No node has more free than this. It is worked out when a workload finds no room, so that the next ones need no search. */
  #mostFree: NodeResources | undefined
  /** The last batch of equal workloads for which no node was found. */
  #refusedBatch: string | undefined

  /** A workload that is starting or moving counts where it will be. One that leaves the cluster counts until it has. */
  constructor(specs: readonly StoredSpec[], round: PlacementRound) {
    const { declared, history, observed } = round
    const nodeSpecs = new Map(specs.flatMap(({ spec }) => (spec.kind === 'node' ? [[spec.name, spec] as const] : [])))
    this.#round = round
    this.nodes = new Map(observed.nodes.map((node) => [node.id, new NodeLoad(node, nodeSpecs.get(node.id))]))
    this.#defaultReplicas = observed.nodes.filter(({ isVoter }) => isVoter).length >= 3 ? 1 : 0
    for (const name of new Set([...observed.workloads.keys(), ...history.busy.keys()])) {
      const seen = round.live(name)
      const doing = history.busy.get(name)
      const workload = declared.get(name)
      const target = doing?.action === 'start' || doing?.action === 'move' ? doing.node : seen?.report?.movingTo
      if (workload !== undefined && target !== undefined && doing?.action !== 'start') this.moveCount++
      const node = this.nodes.get(target ?? '') ?? this.nodes.get(seen?.node ?? '')
      node?.add(this.loadOf(name))
      if (node !== undefined && workload !== undefined) this.#note(workload, node)
    }
  }

  /** The node of each workload of a spec that has several. */
  placesOf(spec: string): ReadonlyMap<string, string> {
    return this.#places.get(spec) ?? new Map()
  }

  /** The greatest of what the spec asks for, what the node has reserved, and what the workload uses. */
  loadOf(name: string): NodeResources {
    const { declared, history, live, nowMs } = this.#round
    const seen = live(name)
    const memo = history.memos.get(name)
    const movedMs = Math.max(memo?.movedMs ?? -MEASURED_MS, memo?.spreadMs ?? -MEASURED_MS)
    const use = seen?.use ?? (nowMs - movedMs < MEASURED_MS ? memo?.use : undefined)
    const demand = declared.get(name)?.demand
    return greater(greater(demand ? greater(demand, LEAST_LOAD) : NOTHING, seen?.report?.demand), use)
  }

  claim(workload: Declared, fullRatio = 1): Claim {
    const { isSimulation, live, memo, nowMs } = this.#round
    const { errors } = memo(workload)
    const bridge = live(workload.name)?.report?.bridge
    return {
      workload,
      requirements: bridge === undefined ? workload.requirements : { ...workload.requirements, bridge },
      load: this.loadOf(workload.name),
      fullRatio,
      refused: errors && !isSimulation && nowMs < errors.retryMs ? errors.byNode : {},
      mayUseSpot: () => this.mayUseSpot(workload),
    }
  }

  /**
   * Returns the best node for a workload, other than the one that runs it.
   * @param isWanted - Narrows the nodes down. Without it, one that keeps a copy comes first.
   */
  choose(claim: Claim, isWanted?: (node: NodeLoad) => boolean): NodeLoad | undefined {
    const { load, refused, workload } = claim
    const seen = this.#round.live(workload.name)
    const isPlain = seen === undefined && Object.keys(refused).length === 0
    const batch = isPlain ? `${workload.spec.name} ${load.cpuMilli} ${load.memoryBytes}` : undefined
    const { cpuMilli, memoryBytes } = this.#mostFree ?? load
    if (load.cpuMilli > cpuMilli || load.memoryBytes > memoryBytes || (batch !== undefined && batch === this.#refusedBatch))
      return undefined
    this.#placer ??= new WorkloadPlacer(
      [...this.nodes.values()].filter(({ isOpen }) => isOpen),
      { ...this.#round.observed.placement, placesOf: (spec) => this.placesOf(spec) },
    )
    const request = { ...requestOf(claim), batch, from: seen?.node, keepers: isWanted ? undefined : seen?.keepers }
    const selection = this.#placer.choose(request, (id) => {
      const node = this.nodes.get(id)
      return node !== undefined && (isWanted?.(node) ?? true) && node.takes(claim)
    })
    if (selection !== undefined) return this.nodes.get(selection.node)
    this.#refusedBatch = batch
    this.#mostFree = [...this.nodes.values()].reduce((most, { free, isOpen }) => (isOpen ? greater(most, free) : most), NOTHING)
    return undefined
  }

  /** Notes that a workload starts on a node, or moves there. */
  put(claim: Claim, to: NodeLoad): void {
    const from = this.nodes.get(this.#round.live(claim.workload.name)?.node ?? '')
    this.#placer?.assign(requestOf(claim), to.id)
    this.#note(claim.workload, to)
    to.add(claim.load)
    if (from === undefined) return
    from.add(claim.load, -1)
    this.#placer?.update(from)
    this.moveCount++
    this.#mostFree = this.#refusedBatch = undefined
  }

  /** Says why the placer has chosen a node for a start, as the end of a sentence about that node. */
  whyChosen(workload: Declared, node: NodeLoad): string {
    const load = node.describeLoad(workload, ' (now')
    const figures = load && `${load})`
    if (this.#round.observed.placement?.isV3 === false) return `is the first node that can take it${figures}`
    if (node.isRented) return `is the fullest rented machine that can take it${figures}`
    return `has ${serviceOf(workload) === undefined ? '' : 'the fewest of its spec and '}the most room for it${figures}`
  }

  /** Lists why the first nodes cannot take a workload. */
  refusals(claim: Claim): string {
    if (this.#round.isSimulation) return ''
    const shown: string[] = []
    for (const node of this.nodes.values()) {
      if (shown.length === REFUSALS_SHOWN) return `${shown.join('; ')}; …`
      if (node.id !== this.#round.live(claim.workload.name)?.node) shown.push(`${node.id}: ${node.whyNot(claim)}`)
    }
    return shown.join('; ') || 'there is no other'
  }

  /** Says for each node and peer why the workload is there, could be there, or cannot be. @param target - Where the plan sends it. */
  explain(workload: Declared, target: string | undefined): Readonly<Record<string, string>> {
    const seen = this.#round.live(workload.name)
    const claim = this.claim(workload)
    const siblings = new Map<string, number>()
    for (const [name, id] of this.placesOf(workload.spec.name)) if (name !== workload.name) siblings.set(id, (siblings.get(id) ?? 0) + 1)
    const about = (load: NodeLoad): string => {
      const { id, state } = load.node
      const figures = load.describeLoad(workload, ', and is at')
      if (id === seen?.node) return `it has the workload${state === 'alive' ? figures : `, and is ${state}`}`
      if (id === target) return 'it is chosen'
      const crowding = siblings.has(id) ? `; it has ${siblings.get(id)} of the same spec` : ''
      const why = load.whyNot(claim) ?? `it could take the workload${figures}${crowding}`
      return seen?.keepers?.includes(id) ? `${why}; it keeps a copy` : why
    }
    const abroad = this.peersFor(workload).map(({ node, why }) => [node, why])
    return Object.fromEntries([...[...this.nodes].map(([id, load]) => [id, about(load)]), ...abroad])
  }

  peersFor(workload: Declared): readonly PeerChoice[] {
    return workload.spec.peers ? rankPeers(this.claim(workload), this.#round.observed.peers ?? [], workload.rules) : []
  }

  keepersFor(name: string): readonly string[] {
    return [...this.nodes].flatMap(([id, node]) => (this.#mayKeep(node, name) ? [id] : []))
  }

  /** Spot machines keep no copies for others, so one replica is enough. */
  mayUseSpot(workload: Declared): boolean {
    const { isDurable, name, spec } = workload
    const { keepers, report } = this.#round.live(name) ?? {}
    // An owner of an older version keeps the default of the smaller group in which it has started the workload.
    const isAlone = spec.replicas === undefined && keepers?.length === 1 && report?.condition === 'running'
    if (!isDurable) return true
    if ((spec.replicas ?? this.#defaultReplicas) === 0 || isAlone) return false
    for (const node of this.nodes.values()) if (this.#mayKeep(node, name)) return true
    return false
  }

  #mayKeep(node: NodeLoad, name: string): boolean {
    return node.mayKeep(this.#round.declared.get(name)) && !this.#round.live(name)?.tooOld?.includes(node.id)
  }

  #note(workload: Declared, node: NodeLoad): void {
    const spec = serviceOf(workload)
    if (spec !== undefined) this.#places.set(spec, (this.#places.get(spec) ?? new Map<string, string>()).set(workload.name, node.id))
  }
}

const serviceOf = ({ spec: { count, name, shards = 1 } }: Declared): string | undefined => ((count ?? shards) > 1 ? name : undefined)

const requestOf = ({ load, workload }: Claim): PlacementRequest => ({ workload: workload.name, service: serviceOf(workload), load })
