/** The pace and the budgets of state synchronization. Nodes of one fleet may have different values. */
export interface SyncTuning {
  /** The time between two rounds of gossip. There are rounds only while there is news. */
  readonly gossipMs: number
  /** How many peers a round of gossip reaches. */
  readonly fanout: number
  /** The average time between two comparisons with a peer, and between two rounds of heartbeats. */
  readonly antiEntropyMs: number
  /** How long a node waits for an answer before it asks again. */
  readonly retryMs: number
  /** The shortest time between two batches of a node, unless it flushes. The writes in between share a signature. */
  readonly sealMs: number
  /** The shortest time between two attempts to remove deletion marks. */
  readonly compactMs: number
  /** The work that a peer may cause, and that an author may cause through all peers. Signatures and writes are counted as bytes too. */
  readonly peerBytesPerSecond: number
  readonly authorBytesPerSecond: number
}

export const SYNC_DEFAULTS: SyncTuning = {
  gossipMs: 200,
  fanout: 4,
  antiEntropyMs: 5000,
  retryMs: 1000,
  sealMs: 50,
  compactMs: 60_000,
  peerBytesPerSecond: 8 * 2 ** 20,
  // One author cannot use up the budget of the peer that relays its batches.
  authorBytesPerSecond: 4 * 2 ** 20,
}

/** Up to so many members, a connection to each of them costs little. */
export const SMALL_FLEET = 24

export const MAX_HEARTBEAT_BYTES = 512

/** How many peers a node tells its news. With 3 ln N, gossip nearly always reaches everybody even if half of it is lost. */
export const viewSize = (members: number): number => Math.min(members, Math.max(8, Math.ceil(3 * Math.log(members))))

/** What state synchronization has done since it started, and what it holds. */
export interface SyncStats {
  readonly sentBytes: number
  readonly receivedBytes: number
  /** Messages of members that were malformed or past the sender's budget. */
  readonly droppedMessages: number
  readonly records: number
  /** Batches that wait for an earlier one. */
  readonly orphans: number
  /** The members that this node gossips with at the moment. */
  readonly peers: readonly string[]
}
