import type { NodeId, Random, SignedItem } from '@dwcp/interface/internal'
import type { Replica } from '../replica/replica.js'

/** The part of a replica that travels. */
export type SyncedReplica = Pick<Replica, 'records' | 'onRecord' | 'introduction' | 'receive' | 'excluded' | 'onExcluded'>

export interface Endorsement extends SignedItem {
  /** Whether a key that has since been revoked, replaced or has expired is good enough. */
  readonly acceptsFormerKey: boolean
}

/** Everything that the core needs of the world. A simulator passes its own. No callback may be called before its method has returned. */
export interface SyncHost {
  readonly random: Random
  monotonicMs(): number
  after(delayMs: number, run: () => void): Disposable
  send(to: NodeId, bytes: Uint8Array): void
  /** Calls `onSaved` once all that the replica holds now is on disk, and never if that fails. */
  save(onSaved: () => void): void
  verify(items: readonly Endorsement[], done: (results: readonly boolean[]) => void): void
  suspect(peer: NodeId, reason: string): void
  pushesEverything(): boolean
  /** Whether a peer gets records, and gives more than those of the system. Undefined while that is not known, which allows neither. */
  sharesWith(peer: NodeId): boolean | undefined
  /** The members to which the node stays connected anyway, if the roster knows them. */
  neighbours(): readonly NodeId[] | undefined
}
