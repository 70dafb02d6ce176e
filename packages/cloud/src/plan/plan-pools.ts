import { ageMsOf, checkNumber, checkObject } from '@dwcp/base'
import {
  bytesIn,
  millisecondsIn,
  type NodeSpec,
  type ObservedNode,
  type ObservedWorkload,
  type PoolMachine,
  type PoolSpec,
  type Rehearsal,
  rehearse,
  type StoredSpec,
} from '@dwcp/control'
import { POOL_LABEL, SPOT_LABEL } from '@dwcp/interface/internal'
import { nextBackoff, pauseOf } from './pauses.js'
import type { PoolAction, PoolsPlan, PoolsView } from './plan-types.js'
import { type Backoff, type Order, placeOf, usdPerHourOf } from './records.js'

export const JOIN_MS = 600_000
const DRAIN_MS = 600_000
/** The lists of clouds lag. A machine counts as missing when they have lacked it for this long. */
const MISSING_MS = 30_000
/** By then a call whose answer was lost has had its effect, or never will. */
const SETTLED_MS = 120_000
const CALLS_MAX = 3
/** Each action takes up to four of the 128 steps of a transaction. */
const ACTIONS_MAX = 16
/** Whether a machine is needed takes a plan to find out. In a larger pool the machines take turns, this many each second. */
const TRIALS_MAX = 8
/** The name of a machine that is only tried out. No node can have it. */
const IMAGINED = '(new)'

type Pool = PoolSpec & { readonly revision: number }

/** A machine that could be ordered. */
interface Offer {
  readonly pool: Pool
  readonly order: Order
  /** How many more workloads would have room. */
  readonly gain: number
  /** One of them that has waited long enough. */
  readonly workload: string
  /** How often its type has lately failed to come. */
  readonly failures: number
}

/** Decides which machines to order, drain and destroy. It reads no clock and changes nothing, so it also runs in a simulation. */
export function planPools(view: PoolsView, nowMs: number): PoolsPlan {
  checkObject('view', view, 'newName')
  checkNumber('nowMs', nowMs)
  return new PoolPlanner(view, nowMs).run()
}

/** Whether a workload runs on a node, is on its way there, or has a copy there. */
const involves = ({ ended, keepers, node, report }: ObservedWorkload, name: string): boolean =>
  ended === undefined && (node === name || report?.movingTo === name || keepers?.includes(name) === true)

class PoolPlanner {
  readonly #view: PoolsView
  readonly #nowMs: number
  readonly #pools = new Map<string, Pool>()
  /** The orders and the specs of nodes, as they are after the actions so far. */
  readonly #orders: Map<string, Order>
  readonly #nodeSpecs = new Map<string, NodeSpec>()
  readonly #actions: PoolAction[] = []
  readonly #since = new Map<string, number>()
  readonly #obstacles = new Map<string, string>()
  #baseline: Rehearsal | undefined

  constructor(view: PoolsView, nowMs: number) {
    this.#view = view
    this.#nowMs = nowMs
    this.#orders = new Map(view.orders)
    for (const { revision, spec } of view.specs) {
      if (spec.kind === 'pool') this.#pools.set(spec.name, { ...spec, revision })
      if (spec.kind === 'node') this.#nodeSpecs.set(spec.name, spec)
    }
  }

  run(): PoolsPlan {
    // Of two machines that could stand in for each other, the dearer one goes.
    const orders = [...this.#view.orders].sort(([, one], [, other]) => other.machine.usdPerHour - one.machine.usdPerHour)
    for (const [index, [name, order]] of orders.entries()) {
      const hasTurn = (index + Math.floor(this.#nowMs / 1000)) % Math.ceil(orders.length / TRIALS_MAX) === 0
      if (!this.#view.busy.has(name) || order.state === 'ordered') this.#follow(name, order, hasTurn)
    }
    this.#order()
    return { actions: this.#actions.slice(0, ACTIONS_MAX), since: this.#since, obstacles: this.#obstacles }
  }

  #follow(name: string, order: Order, hasTurn: boolean): void {
    const { busy, listings, observed } = this.#view
    const { atMs = 0, machines } = listings.get(placeOf(order.site)) ?? {}
    const isListed = machines?.some((one) => one.name === name)
    const hasFailed = machines?.some((one) => one.name === name && one.hasFailed)
    // Each call starts the wait anew, also that of another renter.
    const missingMs =
      isListed === false && !busy.has(name) ? atMs - this.#begin(`missing ${name} ${order.calls}`) : Number.NEGATIVE_INFINITY
    const node = observed.nodes.find(({ id }) => id === name)
    const isAlive = node?.state === 'alive' && node.kinds.length > 0
    if (isListed && !order.wasListed) this.#act('see', name, { ...order, wasListed: true }, 'the provider lists it')
    else if (order.state === 'ending') this.#end(name, order, { isListed, missingMs, node })
    else if (order.state === 'ordered' && isAlive) this.#change('join', name, order, 'joined', 'it has joined the group')
    else if (order.wasListed && missingMs >= MISSING_MS && !isAlive)
      this.#change('give up', name, order, 'ending', 'its provider no longer has it')
    else if (order.state === 'ordered' && hasFailed && !busy.has(name))
      this.#change('give up', name, order, 'ending', 'its provider has failed to make it')
    else if (order.state === 'ordered') this.#awaitJoin(name, order, missingMs)
    else if (node === undefined) this.#change('give back', name, order, 'ending', 'it was removed from the group')
    else if (order.state === 'draining') this.#drain(name, order)
    else this.#spare(name, order, hasTurn)
  }

  #awaitJoin(name: string, order: Order, missingMs: number): void {
    if (ageMsOf(order.sinceMs, this.#nowMs) >= JOIN_MS)
      this.#change('give up', name, order, 'ending', 'it has not joined within 10 minutes')
    else if (missingMs < MISSING_MS) return
    else if (order.calls >= CALLS_MAX) this.#change('give up', name, order, 'ending', `${CALLS_MAX} calls have not made it`)
    else this.#act('order again', name, { ...order, calls: order.calls + 1 }, 'the provider does not list it')
  }

  /** A machine is idle while the others could take all that it has. */
  #spare(name: string, order: Order, hasTurn: boolean): void {
    const condition = `idle ${name}`
    const pool = this.#pools.get(order.pool)
    const idle = pool === undefined ? '0s' : (pool.idle ?? '10min')
    const isIdle = hasTurn ? this.#canGo(name) : this.#view.since.has(condition)
    if (!isIdle || this.#nowMs - this.#begin(condition) < millisecondsIn(idle) || !hasTurn) return
    this.#change('drain', name, order, 'draining', pool === undefined ? 'its pool was deleted' : `it has not been needed for ${idle}`)
  }

  #drain(name: string, order: Order): void {
    const isEmpty = this.#held(name).length === 0
    const short = isEmpty ? this.#shortOfCopies(name, order) : []
    const needy = short.find((workload) => !this.#hasOtherKeeper(workload, this.#expected()))
    if (needy !== undefined) this.#change('keep', name, order, 'joined', `no other node can keep a copy of ${needy}`)
    else if (isEmpty && short.length === 0) this.#change('give back', name, order, 'ending', 'it is drained')
    else if (ageMsOf(order.sinceMs, this.#nowMs) >= DRAIN_MS)
      this.#change('keep', name, order, 'joined', 'it could not be drained within 10 minutes')
    else if (
      this.#expected().homeless.length > 0 &&
      this.#try(name, { ...order, state: 'joined' }).homeless.length < this.#expected().homeless.length
    )
      this.#change('keep', name, order, 'joined', 'it is needed again')
  }

  /** The leader of the group removes the node. Only then is it certain that no copy comes to it any more. */
  #end(name: string, order: Order, seen: { isListed: boolean | undefined; missingMs: number; node: ObservedNode | undefined }): void {
    const { isListed, missingMs, node } = seen
    const [held] = this.#held(name, isListed === true)
    if (held !== undefined) {
      this.#obstacles.set(order.pool, `${name} still has ${held}`)
      if (order.wasListed && missingMs >= MISSING_MS && (node?.state ?? 'gone') === 'gone') this.#act('bury', name, order, 'it is gone')
    } else if (node !== undefined) return
    else if (isListed) this.#act('destroy', name, order, 'it has left the group, and has no workload or copy')
    else if (missingMs >= SETTLED_MS || (isListed === false && order.calls === 1 && this.#view.destroyed.has(name)))
      this.#act('close', name, order, 'its provider does not have it')
  }

  /** The workloads that lack a copy which this machine could keep. Nodes may have failed, and workloads moved, since its drain began. */
  #shortOfCopies(name: string, order: Order): readonly string[] {
    const short = [...this.#view.observed.workloads].filter(
      ([, { ended, report }]) => ended === undefined && report?.condition === 'short of copies',
    )
    if (short.length === 0) return []
    const { keepersFor } = this.#try(name, { ...order, state: 'joined' })
    return short.flatMap(([workload]) => (keepersFor(workload).includes(name) ? [workload] : []))
  }

  #hasOtherKeeper(workload: string, { keepersFor }: Rehearsal): boolean {
    const { keepers = [] } = this.#view.observed.workloads.get(workload) ?? {}
    return keepersFor(workload).some((node) => !keepers.includes(node))
  }

  #canGo(name: string): boolean {
    const { off = [], snapshots = [], workloads } = this.#view.observed
    const isHere = (workload: string): boolean =>
      off.some(({ id, node }) => id === workload && node === name) ||
      (workloads.get(workload)?.node === name && workloads.get(workload)?.ended === undefined)
    // Snapshots leave with their machine. A drain does nothing for those that it has left behind.
    if (snapshots.some(({ node, workload }) => node === name && !isHere(workload))) return false
    const order = this.#orders.get(name)
    const { homeless, keepersFor, moves } = this.#try(name, order && { ...order, state: 'draining' })
    const isReplaced = (workload: string): boolean => {
      const { keepers = [], node = '' } = this.#view.observed.workloads.get(workload) ?? {}
      const owner = moves.get(workload) ?? node
      return owner !== name && new Set([owner, ...keepersFor(workload)]).size >= keepers.length
    }
    return homeless.length <= this.#expected().homeless.length && this.#held(name).every(isReplaced)
  }

  #order(): void {
    for (const workload of this.#expected().homeless) this.#begin(`homeless ${workload}`)
    while (this.#actions.length < ACTIONS_MAX && this.#expected().homeless.length > 0) {
      const offers = [...this.#pools.values()].flatMap((pool) => this.#offers(pool))
      // For one workload that is the cheapest machine that fits, and for several the one that costs least for each.
      const costOf = ({ gain, order }: Offer): number => order.machine.usdPerHour / gain
      // Without the failures, two cheap types that are sold out would take turns, and a dearer one would never be tried.
      const [best] = offers.sort((one, other) => one.failures - other.failures || costOf(one) - costOf(other) || other.gain - one.gain)
      if (best === undefined) return
      const { gain, order, pool, workload } = best
      const name = this.#view.newName(pool.name)
      const why = `${workload}${gain > 1 ? ` and ${gain - 1} more find` : ' finds'} no room, and ${order.machine.type} takes ${gain > 1 ? 'them' : 'it'} most cheaply${offers.some((one) => one.failures > best.failures) ? ' of the types that have failed least' : ''}`
      this.#act('order', name, order, why, { node: nodeSpecOf(name, pool, order.machine) })
    }
  }

  #offers(pool: Pool): readonly Offer[] {
    const { homeless } = this.#expected()
    const waitMs = millisecondsIn(pool.wait ?? '30s')
    const due = homeless.filter((workload) => this.#nowMs - this.#begin(`homeless ${workload}`) >= waitMs)
    if (due.length === 0 || this.#view.listings.get(placeOf(pool))?.machines === undefined) return []
    const { limits, name } = pool
    const orders = [...this.#orders.values()].filter((order) => order.pool === name)
    const affordable = pool.machines.filter(({ usdPerHour }) => usdPerHourOf(orders) + usdPerHour <= limits.usdPerHour + 1e-9)
    const refuse = (why: string): readonly Offer[] => {
      this.#obstacles.set(name, `${due[0]} finds no room, but ${why}`)
      return []
    }
    if (!this.#view.observed.mayChangeVoters) return refuse('the group cannot add a member by itself now, as under PBFT')
    if (orders.length >= limits.nodes) return refuse('the pool has reached its limit of nodes')
    const offers = affordable.flatMap((machine) => {
      const order = this.#newOrder(pool, machine)
      const left = new Set(this.#try(IMAGINED, order, nodeSpecOf(IMAGINED, pool, machine)).homeless)
      const workload = due.find((one) => !left.has(one))
      if (workload === undefined || left.size >= homeless.length) return []
      const { failures, untilMs } = pauseOf(this.#backoffOf(name), machine, this.#nowMs)
      return [{ pool, order, gain: homeless.length - left.size, workload, failures, untilMs }]
    })
    const open = offers.filter(({ untilMs }) => untilMs <= this.#nowMs)
    if (open.length > 0) return open
    if (offers.length > 0) {
      const until = new Date(Math.min(...offers.map(({ untilMs }) => untilMs))).toISOString()
      return refuse(`each type that could take it has failed to come, and the pool pauses until ${until}`)
    }
    return refuse(
      `no machine of the pool could take it${affordable.length < pool.machines.length ? ' within the limit of usdPerHour' : ''}`,
    )
  }

  #newOrder(pool: Pool, machine: PoolMachine): Order {
    const { image, name, project, provider, region, securityGroup, securityType, sshKey, subnet } = pool
    const labels = { ...pool.labels, [POOL_LABEL]: name, ...(machine.spot && { [SPOT_LABEL]: 'true' }) }
    const site = { provider, region, project, image, subnet, securityGroup, securityType, sshKey }
    return { pool: name, site, machine, labels, state: 'ordered', sinceMs: this.#nowMs, calls: 1, wasListed: false }
  }

  /** How the workloads fare when all that is ordered has come, and all that drains has gone. */
  #expected(): Rehearsal {
    this.#baseline ??= this.#try(IMAGINED, undefined)
    return this.#baseline
  }

  /** The same, if one order were different or new. */
  #try(name: string, changed: Order | undefined, spec: NodeSpec | undefined = this.#nodeSpecs.get(name)): Rehearsal {
    const { memos, observed, specs } = this.#view
    const nodes = new Map(observed.nodes.map((node) => [node.id, node]))
    const nodeSpecs = new Map(this.#nodeSpecs)
    if (changed !== undefined) nodeSpecs.set(name, { ...spec, kind: 'node', name, drain: changed.state === 'draining' })
    for (const [id, { labels, machine, state }] of changed === undefined ? this.#orders : new Map(this.#orders).set(name, changed)) {
      const node = nodes.get(id)
      const capacity = { cpuMilli: Math.round(1000 * machine.cpu), memoryBytes: bytesIn(machine.memory) }
      if (state === 'ordered') nodes.set(id, { id, state: 'alive', isVoter: false, capacity, labels, kinds: ['wasm'] })
      // A node learns late that its drain is called off, so only its spec counts.
      else if (node !== undefined) nodes.set(id, { ...node, isDraining: false })
    }
    const all: readonly StoredSpec[] = [
      ...specs.filter((one) => one.spec.kind !== 'node'),
      ...[...nodeSpecs.values()].map((one) => ({ spec: one, revision: 0 })),
    ]
    return rehearse(all, { ...observed, nodes: [...nodes.values()] }, memos, this.#nowMs)
  }

  /** Snapshots and the newest disks of a virtual machine that is off hold their host too, unless that is gone from its provider. */
  #held(name: string, hasDisks = true): readonly string[] {
    const { off = [], snapshots = [], workloads } = this.#view.observed
    const stored = [
      ...off.flatMap(({ id, node, sizeBytes }) => (node === name && sizeBytes > 0 ? [id] : [])),
      ...snapshots.flatMap(({ node, workload }) => (node === name ? [`snapshots of ${workload}`] : [])),
    ]
    return [...[...workloads].flatMap(([workload, seen]) => (involves(seen, name) ? [workload] : [])), ...(hasDisks ? stored : [])]
  }

  #change(action: PoolAction['action'], name: string, order: Order, state: Order['state'], why: string): void {
    const { revision = 0 } = this.#pools.get(order.pool) ?? {}
    const backoff = nextBackoff(this.#backoffOf(order.pool), { revision, order, hasCome: action === 'join' }, this.#nowMs)
    this.#act(action, name, { ...order, state, sinceMs: this.#nowMs }, why, {
      node: { ...this.#nodeSpecs.get(name), kind: 'node', name, drain: state !== 'joined' },
      ...(order.state === 'ordered' && { backoff }),
    })
  }

  /** The pauses of a pool after the actions so far. Those of a former revision of its spec are void. */
  #backoffOf(pool: string): Backoff | undefined {
    const backoff = this.#actions.findLast((one) => one.order.pool === pool && one.backoff)?.backoff ?? this.#view.backoffs.get(pool)
    return backoff?.revision === this.#pools.get(pool)?.revision ? backoff : undefined
  }

  #act(action: PoolAction['action'], name: string, order: Order, why: string, more: Pick<PoolAction, 'node' | 'backoff'> = {}): void {
    this.#actions.push({ action, name, why, order, ...more })
    this.#orders.set(name, order)
    if (more.node === undefined) return
    this.#nodeSpecs.set(name, more.node)
    this.#baseline = undefined
  }

  /** Notes that a condition holds now, and says since when it has. */
  #begin(condition: string): number {
    const sinceMs = Math.min(this.#view.since.get(condition) ?? this.#nowMs, this.#nowMs)
    this.#since.set(condition, sinceMs)
    return sinceMs
  }
}

function nodeSpecOf(name: string, { jurisdiction, tenant }: PoolSpec, { usdPerHour }: PoolMachine): NodeSpec {
  return { kind: 'node', name, jurisdiction, tenant, price: usdPerHour }
}
