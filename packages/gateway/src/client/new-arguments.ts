// This file is generated from the table of operations by scripts/api-client.test.ts.

/** The arguments that nodes of a released version would ignore, by operation. */
// biome-ignore format: it is generated
export const NEW_ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  'run': ['env'],
  'run-durable': ['env'],
  'run-machine': ['durable', 'useDisks'],
  'run-image': ['cpu', 'restart', 'volumes', 'replacesImage', 'label', 'health', 'allow'],
  'upgrade': ['dryRun', 'env'],
  'end': ['dryRun'],
  'revert': ['dryRun'],
  'env.set': ['dryRun'],
  'secret.set': ['dryRun'],
  'secret.delete': ['dryRun'],
  'stop': ['isDeclared'],
  'start': ['isDeclared'],
  'delete-disks': ['dryRun'],
  'snapshot.restore': ['dryRun'],
  'snapshot.delete': ['dryRun'],
  'group.reconfigure': ['dryRun'],
  'group.bury': ['dryRun'],
  'group.recover': ['dryRun'],
  'kv.delete': ['dryRun'],
  'kv.compact': ['dryRun'],
  'kv.import': ['dryRun'],
  'kv.restore': ['dryRun'],
  'state.write': ['dryRun'],
  'backup.run': ['dryRun'],
  'backup.restore': ['passphraseFile'],
  'spec.delete': ['basis', 'dryRun'],
  'token.revoke': ['dryRun'],
  'peer.reclaim': ['dryRun'],
}
