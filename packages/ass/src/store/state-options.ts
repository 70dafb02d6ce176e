import type { Clock, Logger, MessageTransport, NodeId, Roster, Signer } from '@dwcp/interface'
import type { DocumentLimits } from '../documents/document-types.js'
import type { ReplicaLimits } from '../replica/replica-types.js'
import type { StateGroup } from '../strong/state-group.js'
import type { SyncTuning } from '../sync/tuning.js'
import type { OwnedMap, State } from './state-types.js'

/** The options of {@link openState}. */
export interface StateOptions {
  readonly transport: MessageTransport
  readonly roster: Roster
  /** A directory that no other process or fleet uses. The first record creates it. @defaultValue none: the state is only in memory */
  readonly directory?: string | undefined
  /** The directory of a fleet that this one succeeds. An empty state begins with its values, as writes of this node. Use it on one node. */
  readonly formerDirectory?: string | undefined
  /** Fleets of different names share nothing. @defaultValue 'dwcp' */
  readonly fleet?: string | undefined
  /** Heartbeats stay within the region. @defaultValue '' */
  readonly region?: string | undefined
  /** Proves which node has written what. Without it, a node can write under any name. */
  readonly signer?: Signer | undefined
  readonly group?: StateGroup | undefined
  /** How long `flush` and strong calls wait, unless they are given a signal. @defaultValue 30,000 */
  readonly timeoutMs?: number | undefined
  readonly limits?: Partial<ReplicaLimits> | undefined
  readonly documentLimits?: DocumentLimits | undefined
  readonly tuning?: Partial<SyncTuning> | undefined
  /** Whether to push the whole state to peers, as v1 did. It is asked in each round. @defaultValue never */
  readonly pushesEverything?: (() => boolean) | undefined
  /**
   * Whether a node, which may be this one, has the state. Any other gets no record, and only its system entries are taken from it.
   * Undefined means that it is not known yet. @defaultValue every member
   */
  readonly sharesWith?: ((node: NodeId) => boolean | undefined) | undefined
  /** Whether a member lives, but this node cannot reach it. `flush` does not wait for such a member. @defaultValue never */
  readonly isUnreachable?: ((node: NodeId) => boolean) | undefined
  /** Called with the verified proof that a node has lied, also for the stored proofs while the state opens. */
  readonly onExcluded?: ((node: NodeId, proof: Uint8Array) => void) | undefined
  /** Called when a peer misbehaves in a way that cannot be proven to others. */
  readonly onSuspicion?: ((peer: NodeId, reason: string) => void) | undefined
  readonly clock?: Clock | undefined
  readonly logger?: Logger | undefined
}

/** State for the software that embeds the store. The application's names never meet these. */
export interface SystemState {
  ownedMap<T = unknown>(name: string): OwnedMap<T>
  /** Tells the nodes of this region up to 512 bytes, which are never stored. */
  setHeartbeat(bytes: Uint8Array): void
  heartbeats(): ReadonlyMap<NodeId, Uint8Array>
  /** Gives the application's values, with all strong writes that have resolved and all that `flush` has confirmed. It needs a group. */
  dump(signal?: AbortSignal): Promise<StateDump>
  /** Writes the missing values of a dump as this node's own, and flushes them. @throws `ERR_ASS_FULL` when its share is used up. */
  load(dump: Uint8Array, signal?: AbortSignal): Promise<void>
}

/** The values of a state. */
export interface StateDump {
  readonly bytes: Uint8Array
  /** The names of the owned maps. Their entries are left out, since no other node can write them. */
  readonly ownedMaps: readonly string[]
}

/** The state, as whoever has opened it holds it. */
export interface OpenedState extends State, AsyncDisposable {
  readonly system: SystemState
  /** Stores what was written, ends the watches and rejects the calls that wait. It is idempotent. @throws as `flush` does */
  readonly close: () => Promise<void>
}
