/**
 * What nodes of some version do not understand. A node announces how many of these it knows, as its level, because its membership record
 * has no room for names. So a new feature is appended, and a released one is never moved or removed.
 */
const FEATURES = [
  // It takes `end`, `revive` and `upgrade` from other nodes.
  'forwarded-orders',
  // It starts a workload from an image that was sent beforehand.
  'images',
  // It takes the context of a migration's trace.
  'traces',
  // It sends checkpoints for a backup.
  'checkpoints',
  // It describes its links and its certificate for an audit.
  'security-reports',
  // It keeps a workload stopped that is being handed over to another cluster. This is the last feature of 3.0.0.
  'holds',
  // It announces its level.
  'levels',
  // It passes orders such as `pause` to the driver of a workload.
  'workload-orders',
  // It refuses a forwarded order with `isStrict` unless it knows all of its arguments.
  'strict-calls',
  // It says which disks it has, and takes `stop` and `delete-disks`.
  'disks',
  // It takes `revert`, and the state from before an upgrade that follows a workload.
  'revert',
  // It says before a move whether it allows the hosts and functions that a class uses.
  'effect-checks',
  // It takes `isDeclared` with `upgrade`.
  'declared-upgrades',
  // It gives classes their `env`, and members the keys of secrets.
  'env',
  // It keeps the lines that programs log, and gives them to other nodes.
  'logs',
  // It keeps copies of durable machines, boots them, and takes them in a move.
  'durable-machines',
  // It sends the archives of machines for a backup.
  'archives',
  // It runs container images as machines, and takes such machines without a definition.
  'machine-images',
  // It takes machines whose definition has `ports`.
  'machine-ports',
  // It reaches hidden nodes through their homes.
  'homes',
  // It gives the figures of a workload to other nodes.
  'figures',
  // It stops and starts programs, and follows `stopped`, `replicas` and `nodeLabels` of a spec.
  'stopped-programs',
  // It reads `health` in specs, checks its declared workloads, and counts their calls after an upgrade.
  'health',
  // It replaces the state of a durable program by a checkpoint of a backup.
  'restores-in-place',
  // Its control plane reads specs with `driver`.
  'declared-drivers',
  // It starts no shard of a program that has only partly arrived from another cluster.
  'awaited-shards',
  // It says what it has for a recovery, carries one out, and as a leader changes the members for another member.
  'recovery',
  // It lists and verifies its copies, and compares those of a machine with its owner.
  'copy-checks',
  // Its shards hold calls back for an upgrade, and let no object skip a method `upgraded`.
  'ordered-upgrades',
  // It replays the records in which a shard has followed later rules than those of 3.1.0, as for the use of its reserve.
  'shard-reserve',
  // Its loop releases the `env` of a spec like a program, and it gives classes the settings that were released to them.
  'released-settings',
  // It knows the options of an image that 3.1.0 lacks, such as `restart`.
  'image-options',
  // Its control plane reads specs with `image`, and it keeps their images.
  'declared-images',
  // Its shards carry an object that has slept with the settings of each release.
  'settings-of-sleepers',
  // It runs classes with numbered migrations, and keeps their copies.
  'migrations',
  // It knows the `allow` of an image, and deletes volumes.
  'image-calls',
  // It keeps the snapshots of machines, and restores and clones machines from them.
  'snapshots',
  // It runs machines that were made from a disk image and have no file, keeps their copies, and reads such specs.
  'inline-machines',
  // It runs commands in the machines of images.
  'exec',
  // It keeps the copy of a sleeping workload without heartbeats, and hears of calls that wait for one.
  'resting-replicas',
  // It takes `digest` with `upgrade`, in place of the module.
  'upgrades-by-digest',
  // Its control plane leaves the loop to the group's leader, and clears the seat of a former one.
  'loop-seat',
  // It takes statuses directly, and asks the leader of a large group for those that gossip holds back.
  'direct-news',
  // It takes a checkpoint that names its module by a digest.
  'named-modules',
  // Its shards decide for each object whether it passes a release with a corrected migration.
  'steps-of-sleepers',
  // It takes `doubt-copies`.
  'doubted-copies',
  // It publishes which snapshots it has, and accepts those of its machines from other nodes.
  'following-snapshots',
  // It gives each new machine from a disk image a drive for cloud-init.
  'cloud-init-drives',
  // It sends the progress of a call to a caller that asks for it, and drains for another member of its Raft group.
  'followed-calls',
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
] as const

/** Something that a node understands from some version on. */
export type Feature = (typeof FEATURES)[number]

/** The level that this version announces. */
export const FEATURE_LEVEL: number = FEATURES.length

/** Whether the node that has announced `metadata` understands a feature. A node that has announced nothing understands none. */
export function supports(metadata: { readonly holds?: boolean; readonly level?: number } | undefined, feature: Feature): boolean {
  // Of the versions without a level, only 3.0.0 announces `holds`.
  const level = metadata?.level ?? (metadata?.holds === true ? FEATURES.indexOf('levels') : 0)
  return FEATURES.indexOf(feature) < level
}
