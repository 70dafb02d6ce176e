import type { NodeId, SignedItem, SigningDomain } from './identity.js'

/** What the fleet believes of a member. A `suspect` one has missed its probes; one that is `gone` has left or is taken for dead. */
export type MemberState = 'alive' | 'suspect' | 'gone'

/** A member of the fleet. */
export interface RosterEntry {
  readonly id: NodeId
  readonly state: MemberState
  /** The member's region, which is empty if it names none. Frequent news such as heartbeats stays within a region. */
  readonly region: string
}

/** Lists the other members of the fleet that take part in gossip. Members that are gone stay listed for a while. */
export interface Roster {
  /** Returns the same array until something changes. */
  members(): readonly RosterEntry[]
  /** Gives one member. With it, each change must be reported by `onChange`, and costs the same in any fleet. */
  member?(id: NodeId): RosterEntry | undefined
  onChange(listener: (member: RosterEntry) => void): Disposable
  /** The few members to which this node stays connected anyway. Together they connect the fleet. It is the same array until they change. */
  neighbours?(): readonly NodeId[]
  /** For how long a member has failed its probes, also while the verdict is put off. It is 0 for one that answers. */
  doubtedMs?(id: NodeId): number
}

/** Signs in this node's name, and verifies what other nodes have signed, whoever has relayed it. Nodes without TLS have none. */
export interface Signer {
  /**
   * A signature is opaque and has at most 4 KiB, since it may contain the signer's certificate. One that `isLasting` can still be checked
   * after this node has left the fleet.
   */
  sign(domain: SigningDomain, message: Uint8Array, options?: { readonly isLasting?: boolean }): Promise<Uint8Array>
  /** A signature fails too if its signer is not admitted here yet, was revoked, or has replaced its key since. */
  verify(items: readonly SignedItem[]): Promise<readonly boolean[]>
  /** Whether a lasting signature was made with a key that was once the signer's, even if that is revoked or expired now. */
  verifyFormer?(item: SignedItem): Promise<boolean>
}
