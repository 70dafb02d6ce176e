/** The level that 3.4.0 announces. An older node is no peer. */
export const OLDEST_LEVEL = 49

/**
 * The command versions that the state machines of 3.4.0 apply, and so those of every peer. An absent learner may come back with any
 * version since, so a later command version still waits for its report, until {@link OLDEST_LEVEL} is raised.
 */
export const OLDEST_COMMAND_VERSIONS: ReadonlyMap<string, readonly [min: number, max: number]> = new Map([
  ['kv', [1, 2]],
  ['ownership', [1, 2]],
  ['state', [2, 3]],
])

/**
 * What came after 3.4.0. Each feature raises the level that a node announces by one, because its membership record has no room for names.
 * So a new feature is appended, and one is removed only by raising {@link OLDEST_LEVEL}.
 */
const FEATURES = [
  // It takes `prepare` with a drain that another member passes on.
  'prepared-drains',
  // It publishes the uids of its workloads, and checks `uid` and `expectedNode` of an order.
  'uids',
  // It takes the pieces of an upload from other members, and sends them a whole one.
  'shared-uploads',
  // It carries out the jobs that other nodes pass on, tells of its own, and is the witness of moves to it.
  'jobs',
  // It runs machines on the bridges that it offers, and reads the specs that name bridges.
  'bridges',
  // It offers the import `crypto` to modules, and replays the records that have its results.
  'crypto-import',
  // Its shards carry the variables of an object, and let it finish what the constructor of a missed release begins.
  'set-ups-of-sleepers',
  // It reads the logs and the states of programs whose time of day has been set.
  'clock-steps',
  // It makes each disk of a machine from an image, knows such disks in the name of a definition, and reads specs with `diskImages`.
  'disk-images',
  // It lists 16,384 members, and reads the trust store and the bundles of so many.
  'large-clusters',
] as const

/** Something that a node understands from some version on. */
export type Feature = (typeof FEATURES)[number]

/** The level that this version announces. */
export const FEATURE_LEVEL: number = OLDEST_LEVEL + FEATURES.length

/** Whether the node that has announced `metadata` understands a feature. A node that has announced nothing understands none. */
export function supports(metadata: { readonly level?: number } | undefined, feature: Feature): boolean {
  return (metadata?.level ?? 0) > OLDEST_LEVEL + FEATURES.indexOf(feature)
}
