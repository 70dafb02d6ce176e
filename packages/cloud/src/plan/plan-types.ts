import type { LoopState, NodeSpec } from '@dwcp/control'
import type { RentedMachine } from '@dwcp/interface'
import type { Backoff, Order } from './records.js'

/** What a provider has listed, and when it was asked. */
export interface Listing {
  readonly atMs: number
  /** Absent if the call has failed. */
  readonly machines?: readonly RentedMachine[]
}

/** All that is known about the pools. */
export interface PoolsView extends Pick<LoopState, 'specs' | 'observed' | 'memos'> {
  readonly orders: ReadonlyMap<string, Order>
  readonly backoffs: ReadonlyMap<string, Backoff>
  /** By provider, region and project, with spaces between them. */
  readonly listings: ReadonlyMap<string, Listing>
  /** The machines about which a call is under way. */
  readonly busy: ReadonlySet<string>
  /** The machines whose provider has confirmed that they are destroyed. */
  readonly destroyed: ReadonlySet<string>
  /** Since when conditions have held. Pass on what the last plan has returned. */
  readonly since: ReadonlyMap<string, number>
  /** Makes a name that no machine has ever had. */
  readonly newName: (pool: string) => string
}

/** A decision about one machine. */
export interface PoolAction {
  readonly action: 'order' | 'order again' | 'see' | 'join' | 'drain' | 'keep' | 'give back' | 'give up' | 'bury' | 'destroy' | 'close'
  readonly name: string
  readonly why: string
  /** Its record from now on. `close` deletes that and the node's spec. */
  readonly order: Order
  /** The new spec of its node. */
  readonly node?: NodeSpec
  /** The new backoff of its pool. */
  readonly backoff?: Backoff
}

/** What to do now, and what holds each pool up. */
export interface PoolsPlan {
  readonly actions: readonly PoolAction[]
  readonly since: PoolsView['since']
  readonly obstacles: ReadonlyMap<string, string>
}
