/**
 * The reads that have begun since a client's last such request to a shard. The request takes the place of that one, so all readers of a
 * client hold a single request. `hasEarlier` says that reads of former requests still wait.
 *
 * @public
 */
export type FeedWaits = readonly [
  client: string,
  hasEarlier: boolean,
  reads: readonly (readonly [read: number, object: string, feed: string, from: number])[],
]
