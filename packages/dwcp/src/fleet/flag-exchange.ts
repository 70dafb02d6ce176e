import { sleep, withoutUndefined } from '@dwcp/base'
import { type Clock, DwcpError, type NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { type FlagOrder, flagsSetBy, OrdersSchema } from '../flags/flag-orders.js'
import { componentsIn, type FlaggedComponent, type Flags, v1Mask } from '../flags/flags.js'
import type { NodeFlags } from '../flags/node-flags.js'
import { RETRY_MS } from '../limits.js'
import type { PeerDomains } from '../links/peer-domains.js'
import type { NodeCounts } from '../workloads/node-counts.js'
import { askEach } from './ask-each.js'
import type { FleetCalls } from './fleet-calls.js'
import type { FleetMember } from './fleet-types.js'
import type { FleetView } from './fleet-view.js'

/** What a node does with the flags of its fleet. */
export interface FlagsOfNode {
  readonly id: NodeId
  /** `obeys` if it has all orders, `silent` if it does not answer, and `older` if its version reads only its own flags file. */
  readonly state: 'obeys' | 'silent' | 'older'
  /** The components that behave as in v1 there, by the orders or by its own file. Present if it obeys. */
  readonly v1?: readonly FlaggedComponent[]
  /** Present if the node was asked. */
  readonly counts?: NodeCounts
}

/** The flags of a fleet. The operations `flags`, `flags.set`, `flags.kill` and `flags.restore` return this. */
export interface FleetFlags {
  /** The flags that are set for all nodes. Each node's own file, or the default, decides the others. */
  readonly flags: Partial<Flags>
  /** The orders in force and the most recent ones, oldest first. */
  readonly orders: readonly FlagOrder[]
  readonly nodes: readonly FlagsOfNode[]
}

interface FlagExchangeParts {
  readonly self: NodeId
  readonly flags: NodeFlags
  readonly counts: NodeCounts
  readonly view: FleetView
  readonly calls: FleetCalls
  readonly domains: PeerDomains
  readonly closing: AbortSignal
  readonly clock: Clock
}

/** How a node answers the call `flags`. */
export interface FlagsEcho {
  readonly orders: readonly FlagOrder[]
  readonly v1: number
  readonly counts: NodeCounts
}

const Count = v.pipe(v.number(), v.minValue(0))
export const EchoSchema: v.GenericSchema<FlagsEcho> = v.object({
  orders: OrdersSchema,
  v1: Count,
  counts: v.object({ requests: Count, failedRequests: Count, migrations: Count, failedMigrations: Count }),
})

/**
 * Spreads the orders for flags, without a majority and whatever the flags are. The node that gives an order calls all others. A node that
 * was away sees in the membership records that another has other orders, and calls that one. Only orders from the trusted domain count.
 */
export class FlagExchange {
  readonly #parts: FlagExchangeParts
  /** The nodes whose records have changed, and are still to be compared. */
  readonly #unchecked = new Set<NodeId>()

  constructor(parts: FlagExchangeParts) {
    this.#parts = parts
    parts.view.changes.follow(({ kind, node }) => kind === 'nodes' && this.#check(node))
    for (const node of parts.view.alive()) this.#check(node)
  }

  /** Gives an order, and waits for each node's echo. @throws `ERR_CORE_DENIED` */
  async give({ flags: changes, ...note }: Pick<FlagOrder, 'flags' | 'by' | 'reason'>): Promise<FleetFlags> {
    const { clock, domains, flags, self } = this.#parts
    if (domains.isUntrusted(self))
      throw new DwcpError(
        'ERR_CORE_DENIED',
        `${self} is not in the trusted domain, so no node would obey it: run the command on one that is`,
      )
    const serial = Math.max(Math.floor(clock.nowMs()), (flags.orders.at(-1)?.serial ?? 0) + 1)
    const stored = flags.obey([{ serial, node: self, ...note, flags: changes }])
    const result = await this.survey(true)
    await stored
    return result
  }

  /** Says what each node does. Unless it `asksAll`, it believes the nodes whose records show the same orders. */
  async survey(asksAll: boolean): Promise<FleetFlags> {
    const { flags, view } = this.#parts
    // A node that was drained is not missed.
    const members = view.nodes().filter(({ isDraining, state }) => !(isDraining && state === 'gone'))
    const nodes = await askEach(members, (member) => this.#stateOf(member, asksAll))
    return { flags: flagsSetBy(flags.orders), orders: flags.orders, nodes }
  }

  /** Takes what another node has sent, and returns this node's echo. */
  answer(from: NodeId, orders: readonly FlagOrder[]): FlagsEcho {
    const { counts, domains, flags, self } = this.#parts
    if (domains.isTrusted(from)) void flags.obey(orders)
    return { orders: flags.orders, v1: v1Mask(flags.status.flags, self), counts: { ...counts } }
  }

  async #stateOf({ id, isSelf, state }: FleetMember, asksAll: boolean): Promise<FlagsOfNode> {
    const { flags, view } = this.#parts
    const published = view.metadata(id)?.flags
    if (state === 'gone') return { id, state: 'silent' }
    if (published === undefined) return { id, state: 'older' }
    const isBelieved = !asksAll && state === 'alive' && published.digest === flags.digest
    const echo = isBelieved ? { ...published, counts: undefined } : isSelf ? this.answer(id, []) : await this.#exchange(id)
    if (echo === undefined) return { id, state: 'silent' }
    return { id, state: 'obeys', v1: componentsIn(echo.v1), ...withoutUndefined({ counts: echo.counts }) }
  }

  /** @returns undefined if the node does not answer, or has not taken the orders. */
  async #exchange(node: NodeId): Promise<FlagsEcho | undefined> {
    const { calls, flags } = this.#parts
    const { orders } = flags
    const echo = await calls.call(node, { kind: 'flags', orders }).catch(() => undefined)
    if (!v.is(EchoSchema, echo)) return undefined
    this.answer(node, v.parse(OrdersSchema, echo.orders))
    return (echo.orders.at(-1)?.serial ?? 0) >= (orders.at(-1)?.serial ?? 0) ? echo : undefined
  }

  #check(node: NodeId): void {
    const isIdle = this.#unchecked.size === 0
    this.#unchecked.add(node)
    if (isIdle) this.#catchUp().catch(() => undefined)
  }

  /** Calls one node at a time, since the first answer mostly makes the other calls needless. */
  async #catchUp(): Promise<void> {
    const { clock, closing, domains, flags, view } = this.#parts
    for (const node of this.#unchecked) {
      const digest = view.isAlive(node) && !domains.isUntrusted(node) ? view.metadata(node)?.flags?.digest : undefined
      const differs = digest !== undefined && digest !== flags.digest
      const echo = differs ? await this.#exchange(node) : undefined
      if (differs) await sleep(clock, RETRY_MS, closing)
      this.#unchecked.delete(node)
      // Its record may have changed again during the call.
      if (differs && (echo === undefined || view.metadata(node)?.flags?.digest !== digest)) this.#unchecked.add(node)
    }
  }
}
