// Says who may do what, apart from the product's own tables. A new operation, call, channel or port needs a row here.

const rowsOf = (names: Readonly<Record<string, string>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(names).flatMap(([access, list]) => list.split(/\s+/).map((name) => [name, access])))

/** The least role that may call each operation over the API. Only the node's own user may call a `local` one. */
export const OPERATIONS = rowsOf({
  viewer: `jobs.list jobs.get jobs.wait status figures snapshot.list copies.list fleet fleet-watch fleet.records fleet.changes whoami flags
    group.status spec.history spec.list spec.wait explain audit.list audit.verify flags.rollout-status control.overview peer.card peer.list cost`,
  caller: 'objects',
  deployer: `jobs.cancel run run-durable run-machine run-image image.upload upgrade-image fleet-migrate revive upgrade end revert env.set env.list
    secret.set secret.delete logs.read pause resume reboot power-button grow-disk change-machine console.read console.type exec exec.read
    exec.write exec.signal exec.resize exec.close stop start delete-disks snapshot.take snapshot.restore snapshot.delete snapshot.clone
    losses copies.verify program.put spec.apply spec.rollback spec.delete`,
  admin: `migrate prefetch drain undrain objects.export export-disks link-mode fleet-security flags.set flags.kill flags.restore flags.rollout
    flags.rollout-stop group.reconfigure group.switch group.bury group.survey group.recover kv.range kv.put kv.delete kv.changes
    kv.settings kv.compact kv.lock kv.renew-lock kv.release-lock kv.export kv.import state.write state.get state.maps state.list state.watch state.conflicts
    state.consistency audit.report control.pause token.create token.list token.revoke peer.reclaim`,
  local: `carry-libvirt kv.backup kv.restore backup.run backup.list backup.drill backup.records backup.restore-in-place backup.restore`,
})

/** The class of the tenant `shop`, which has a secret, a setting, a line in its log and a key in the store. */
export const VAULT = 'shop/vault'
export const VAULT_KEY = 'shop/iban'
const workload = { workload: VAULT }
const snapshot = { ...workload, name: 'nightly' }

/** The operations that tenants may call, each with arguments that aim at what `shop` has. No tenant may call any other. */
export const OF_TENANTS: Readonly<Record<string, object>> = {
  ...rowsWith(workload, 'figures objects objects.export env.list logs.read pause resume reboot power-button console.read stop start'),
  ...rowsWith(workload, 'delete-disks export-disks snapshot.list'),
  ...rowsWith(snapshot, 'snapshot.take snapshot.restore snapshot.delete'),
  ...rowsWith({ name: VAULT }, 'explain spec.history spec.rollback spec.delete spec.list'),
  ...rowsWith({ key: VAULT_KEY }, 'kv.range kv.put kv.delete kv.changes'),
  ...rowsWith({}, 'whoami control.overview'),
  ...rowsWith(workload, 'jobs.list'),
  ...rowsWith({ id: 'shop/0' }, 'jobs.get jobs.wait jobs.cancel'),
  'fleet.records': { workloads: [VAULT] },
  'fleet.changes': {},
  'kv.renew-lock': { name: VAULT, holder: '1' },
  'kv.release-lock': { name: VAULT, holder: '1' },
  'audit.list': { subject: VAULT },
  'console.type': { ...workload, data: 'AA==' },
  'env.set': { ...workload, settings: { COLOUR: 'stolen' } },
  losses: { ...workload, step: 'end' },
  'program.put': { name: VAULT, digest: `sha256:${'0'.repeat(64)}`, part: 0, parts: 1, bytes: 'AA==' },
  'run-machine': { machine: VAULT },
  'secret.set': { ...workload, secrets: { PASSWORD: 'stolen' } },
  'secret.delete': { ...workload, names: ['PASSWORD'] },
  'spec.apply': { specs: [{ kind: 'workload', name: VAULT, program: 'kv' }] },
  'spec.wait': { specs: [{ kind: 'workload', name: VAULT }] },
}

/** Who may make each call between nodes: any node of the fleet, or only a trusted one, which in a group must also be a member. */
export const PEER_CALLS = rowsOf({
  fleet:
    'find program records news news-since expect effects trace flags security disks snapshots snapshot-progress copies holdings figures',
  trusted: `checkpoint image restore abandon-copy run rest delete-disks snapshot-step upgrade-image env secret-key logs verify-copies drain
    undrain reconfigure doubt-copies recover migrate revive upgrade end revert stop start order.pause order.resume order.reboot
    order.power-button order.grow-disk order.change-machine order.console.read order.console.type order.exec order.exec.read
    order.exec.write order.exec.signal order.exec.resize order.exec.close upload find-upload
    job.find job.wait job.cancel job.witness job.settle
    snapshot.take snapshot.restore snapshot.clone`,
})

/**
 * The channels of messages. A node may send an untrusted peer something on an `open` one, be it a refusal. On a `closed` one it sends none.
 */
export const MESSAGES = rowsOf({
  open: `amst.idle fleet homes address dial-back clock trust-state trust-news acp.swim ass.sync fleet-calls migration ownership kept-copy
    libvirt workload workload/results dwcp.keepers.1 dwcp.kept-disks.1`,
  closed: 'acp acp.main.epoch acp.main.members recovery machines.frames dwcp.called.1 workload/calls',
})

/** The channels of objects, by what becomes of one from an untrusted peer. A probe of the link's rate is read and dropped. */
export const OBJECTS = rowsOf({
  taken: 'probe',
  denied: 'fleet-calls images restores checkpoints kept-images former-states',
  refused: `trust-statements certificate-request certificate acp.main libvirt-streams migration/state migration/replies dwcp.keepers.1
    ass.sync`,
})

/** The sockets of a node without options, and of the QEMU of its machine. `s` is the control socket, and the test itself asks for `monitor`. */
export const SOCKETS: readonly string[] = ['tcp', 'udp', 's', 'qmp.sock', 'monitor']

function rowsWith(args: object, names: string): Readonly<Record<string, object>> {
  return Object.fromEntries(names.split(' ').map((name) => [name, args]))
}
