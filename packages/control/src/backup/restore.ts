import { disposable, isRecord, LinkedAbort, messageOf, readFileLimited } from '@dwcp/base'
import type { Kv, TransactionStep } from '@dwcp/core/consensus'
import { backupInWords, type CheckpointReport, programOfShard } from '@dwcp/core/internal'
import { type ArchiveChain, isDwcpError, systemClock } from '@dwcp/interface'
import { backupError } from '../errors.js'
import { keepLoss, lostWorkloads } from '../loop/lost-state.js'
import type { Parts } from '../loop/parts.js'
import { workloadsOf } from '../loop/spec-names.js'
import { AuditLog } from '../store/audit-log.js'
import { BEGUN, lastBackupOf } from '../store/backup-outcomes.js'
import { COPIES, some } from '../store/leftovers.js'
import { deleteLive, LIVE, NEW_VERSION, parseJson, putLive, Store } from '../store/store.js'
import { Rules } from '../tenants/rules.js'
import { LIMIT, openAuthority, openSecretKeys } from './authority.js'
import { damaged } from './directory.js'
import { archivesOf, drillMachine, MACHINE, restoreMachine, whyNotHome } from './machines.js'
import { hasPart, type Part, timeOf, workloadsIn } from './manifest.js'
import { descendFrom } from './origin.js'
import { lendPieces, readPieces } from './pieces.js'
import type { OpenBackup, Progress } from './place.js'
import { catchUp, requireTenantOf, type SinceBackup, whyNameIsGone, withdrawSecrets } from './since-backup.js'
import { digestOfStore, type LoneNode, lastingEntries, startLoneNode } from './stored-keys.js'

/** A workload of a backup that is verified, and can be started. */
interface Ready extends Pick<CheckpointReport, 'options'> {
  readonly id: string
  readonly kind: string
  readonly file: string
  readonly lengthBytes: number
  /** The nodes that are tried, in this order. */
  readonly nodes: readonly string[]
  readonly machine?: { readonly part: Part; readonly archives: ArchiveChain }
}

/** What has been restored, and what its user has to know. */
interface Restored {
  readonly workloads: readonly string[]
  readonly notes: readonly string[]
}

/** What is true only of the old cluster: how far its workloads had come, who led it, what its loop had noted, and what it had rented. */
const OF_OLD_CLUSTER = [
  'dwcp/durable/',
  'election/dwcp%2Fcontrol/',
  `${LIVE}memos/`,
  `${LIVE}usage/`,
  `${LIVE}checks/`,
  `${LIVE}calls/`,
  `${LIVE}settings/`,
  `${LIVE}machines/`,
  LIVE + BEGUN,
]
const SPECS = `${LIVE}specs/`
const NODE_SPECS = `${SPECS}node/`

/**
 * Restores a backup into an empty cluster. Each workload begins with a new grant. The store comes last, since the loop would start the
 * workloads of its specs empty; that also deletes the key which says that a restore is under way.
 */
export async function restoreCluster(
  parts: Parts,
  backup: OpenBackup,
  { onPart, passphraseFile, signal, ...since }: Progress & SinceBackup & { readonly passphraseFile?: string | undefined },
): Promise<Restored> {
  const { node, store } = parts
  const { flags = {}, id } = backup.manifest
  const { restoringKey } = node.backups
  const kv = await store.use(signal, async (own) => own)
  await requireEmpty(parts, kv, id, signal)
  // The parts are verified while the store is prepared. The cluster is changed only when all are sound.
  const verified = verifyAll(backup)
  await using _verified = { [Symbol.asyncDispose]: () => verified.catch(() => undefined) }
  verified.catch(() => undefined)
  using preparing = new LinkedAbort(signal)
  using _preparing = disposable(() => preparing.abort(backupError('the restore has ended')))
  if (workloadsIn(backup.manifest).some(({ kind }) => kind !== MACHINE)) void node.backups.prepareForPrograms?.(preparing.signal)
  await using lone = await startLoneNode(backup.scratch)
  await restoreStore(backup, lone, signal)
  const state = await restoreState(backup, lone, signal)
  const prepared = await lone.store()
  await prepared.txn([
    ...OF_OLD_CLUSTER.map((prefix) => ({ delete: { prefix } })),
    deleteLive('replacement'),
    descendFrom(backup.manifest),
    NEW_VERSION,
  ])
  const away = await catchUp(parts, prepared, backup.manifest, { ...since, signal })
  // What is declared about the new machines stays.
  for (const { key, value } of (await store.readAll(NODE_SPECS, signal)).entries) await prepared.put(key, value)
  await verified
  if (passphraseFile !== undefined && hasPart(backup.manifest, 'secret-keys'))
    await node.backups.addSecretKeys(await openSecretKeys(await backup.file('secret-keys'), passphraseFile), signal)
  const ready: Ready[] = []
  for (const part of workloadsIn(backup.manifest))
    if (!away.has(part.workload)) ready.push(await prepare(parts, backup, part, part.workload, prepared))

  await requireEmpty(parts, kv, id, signal)
  await kv.put(restoringKey, id, { signal })
  const notes = away.size === 0 ? [] : [`other clusters have these, so they are not restored: ${some([...away])}`]
  try {
    // The specs come last, so until then their rules bind from another place.
    for await (const { key, value } of lastingEntries(prepared, signal))
      if (key.startsWith(SPECS) && (!key.startsWith(`${SPECS}workload/`) || Buffer.from(value).includes('"jurisdictions"')))
        await kv.txn([{ put: `${LIVE}bindings/${key.slice(SPECS.length)}`, value }, NEW_VERSION], { signal })
    await store.sync(signal)
    if (Object.keys(flags).length > 0) await node.operations.call('flags.set', { flags, reason: `as in the backup ${id}` }, { signal })
    onPart('the shared state')
    await node.backups.loadState(state, signal)
    for (const workload of ready) {
      onPart(workload.id)
      const former = await node.ownership.current(workload.id)
      // An earlier attempt has started it if its grant is active. Its clients may have had answers since.
      if (former === undefined || former.ended !== undefined || !former.active)
        notes.push(...(await start(parts, workload, signal, 'goes on')))
    }
    onPart('the store')
    await kv.restore(prepared.backup({ signal }), { signal })
  } catch (error) {
    const [why, where] = isDwcpError(error, 'ERR_ASS_FULL')
      ? [`${node.id} has written its share of the shared state`, ' on another member']
      : [messageOf(error), '']
    throw backupError(`the restore of ${id} is not finished: ${why}. Repeat the command${where}, and it resumes`)
  }
  await store.sync(signal)
  return { workloads: ready.map((workload) => workload.id), notes }
}

/** Restores one workload, with its shards, beside all that runs. */
export async function restoreWorkload(
  parts: Parts,
  backup: OpenBackup,
  { as, onPart, signal, workload }: Progress & { readonly workload: string; readonly as: string },
): Promise<Restored> {
  const { contents, node, store } = parts
  const all = workloadsIn(backup.manifest)
  const shards = all.filter((part) => part.workload === workload || programOfShard(part.workload) === workload)
  const names = all.slice(0, 10).map((part) => part.workload)
  const counted = shards.length === 0 ? workloadsOf(parts, workload) : undefined
  if (counted !== undefined) throw backupError(`${workload} is a spec: restore it with --in-place, or name one of ${some(counted)}`)
  if (shards.length === 0)
    throw backupError(
      `the backup ${backup.manifest.id} has no workload ${workload}; it has ${names.join(', ') || 'none'}${whereElse(parts, workload)}`,
    )
  await store.sync(signal)
  requireTenantOf(parts, as)
  const ready: Ready[] = []
  const steps: TransactionStep[] = as === workload ? [] : await withdrawSecrets(parts, workload, as, signal)
  for (const part of shards) {
    const id = as + part.workload.slice(workload.length)
    const grant = await store.use(signal, () => node.ownership.current(id))
    // A declared workload that has lost its disks or its state gets them back under its own name.
    if (
      (contents.declared.has(id) && part.kind !== MACHINE && !lostWorkloads(parts, [id]).has(id)) ||
      (grant !== undefined && grant.ended === undefined)
    )
      throw backupError(`the name ${id} is taken: choose another with --as, or replace its state with --in-place`)
    const why = whyNameIsGone(parts, id)
    if (why !== undefined) throw backupError(`${id} cannot be restored: ${why}`)
    ready.push(await prepare(parts, backup, part, id, await store.kv))
    steps.push(...bindingOf(id, part, grant?.epoch), ...(await originalsOf(parts, backup, part, id, grant?.epoch)))
  }
  // No spec names the copy, and its data is bound as that of the original was.
  for (const step of steps) await store.use(signal, (kv, options) => kv.txn([step, NEW_VERSION], options))
  await store.sync(signal)
  const notes: string[] = []
  // The first shard comes last, since clients find the program by it.
  for (const shard of ready.toSorted((one, other) => other.id.length - one.id.length)) {
    onPart(shard.id)
    notes.push(...(await start(parts, shard, signal, 'new')))
  }
  return { workloads: ready.map(({ id }) => id), notes }
}

/** Ends the refusal of a backup that lacks a workload. The newest backups lack each one that is lost. */
export function whereElse({ store }: Parts, workload: string): string {
  const last = lastBackupOf(store, workload)
  return last === undefined ? '' : `; ${backupInWords(workload, last)}: choose it with --from and --at`
}

/**
 * Starts a workload that does not run from the backup.
 *
 * @returns what the user has to know
 * @throws `ERR_CONTROL_BACKUP` if it runs by then
 */
export async function startUnderOwnName(
  parts: Parts,
  backup: OpenBackup,
  part: Part & { readonly workload: string },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { contents, node, store } = parts
  const id = part.workload
  const ready = await prepare(parts, backup, part, id, await store.kv)
  for (const step of contents.declared.has(id) ? [] : bindingOf(id, part, node.ownership.known(id)?.epoch))
    await store.use(signal, (kv, options) => kv.txn([step, NEW_VERSION], options))
  await store.sync(signal)
  return await start(parts, ready, signal, 'in place')
}

async function verifyAll(backup: OpenBackup): Promise<void> {
  for (const { name } of backup.manifest.parts) await backup.file(name)
}

function bindingOf(name: string, { jurisdictions }: Part, epoch = 0): readonly TransactionStep[] {
  return jurisdictions ? [putLive(`bindings/workload/${name}`, { spec: { kind: 'workload', name, jurisdictions }, epoch })] : []
}

/** Tells the nodes under which names the effects of a copy were begun, so that those that are open keep their idempotency keys. */
async function originalsOf(
  { node, store }: Parts,
  backup: OpenBackup,
  { kind, name, workload }: Part & { readonly workload: string },
  id: string,
  epoch = 0,
): Promise<readonly TransactionStep[]> {
  if (id === workload || kind !== undefined) return []
  // Without new numbers, all later effects of the copy would have keys of the original too.
  if (!(await node.backups.inspect(readPieces(await backup.file(name)))).isRenumbered) return []
  const former = store.get(COPIES + workload)?.value
  const earlier = isRecord(former) && Array.isArray(former['originals']) ? former['originals'] : []
  return [putLive(COPIES + id, { epoch, originals: [...earlier, { workload, untilMs: Date.parse(timeOf(backup.manifest.id)) }] })]
}

/** A cluster that has begun to restore this very backup counts as empty. */
async function requireEmpty({ node, store }: Parts, kv: Kv, id: string, signal: AbortSignal): Promise<void> {
  const { settings } = await store.use(signal, (_kv, options) => kv.status(options))
  if (settings === undefined) throw backupError('the control plane keeps its keys in etcd, which has snapshots of its own')
  const begun = await kv.get(node.backups.restoringKey, { signal })
  const begunId = begun && new TextDecoder().decode(begun.value)
  if (begunId === id) return
  if (begunId !== undefined)
    throw backupError(`the restore of ${begunId} is not finished: choose that backup by its time, or begin with empty machines`)
  const notEmpty = (what: string): Error =>
    backupError(`this cluster is not empty: it has ${what}. Restore on new machines, or restore one workload`)
  const running = (await node.ownership.grants()).find(({ ended }) => ended === undefined)
  if (running !== undefined) throw notEmpty(`the workload ${running.workload}`)
  const [machine] = node.backups.machines.list()
  if (machine !== undefined) throw notEmpty(`the disks of the machine ${machine.id}`)
  for await (const { key } of lastingEntries(kv, signal))
    if (!key.startsWith('dwcp/') || key.startsWith(`${LIVE}specs/workload/`)) throw notEmpty(`the key ${key}`)
  if ((await node.backups.dumpState(signal)).bytes.length > 0) throw notEmpty('shared state')
}

/** @param specs - The store that says where the nodes stand. */
async function prepare(parts: Parts, backup: OpenBackup, part: Part, id: string, specs: Kv): Promise<Ready> {
  const { node } = parts
  const file = await backup.file(part.name)
  const { jurisdictions, kind = 'wasm', options = {} } = part
  const labels = Object.entries(options.nodeLabels ?? {})
  const { incoming, learners } = node.group.status().members
  const stored = (await specs.range({ prefix: NODE_SPECS })).entries.map(({ value }) => parseJson(value))
  const rules = new Rules(stored.map((one) => isRecord(one) && one['spec']))
  if (part.kind === MACHINE) {
    const why = whyNotHome(parts, jurisdictions, rules.node(node.id)?.jurisdiction)
    if (why !== undefined) throw backupError(`${id} ${why}`)
    return { id, kind, file, lengthBytes: part.bytes, options, nodes: [], machine: { part, archives: await archivesOf(backup, part) } }
  }
  const fit: string[] = []
  for (const member of node.fleet.nodes().toSorted((one, other) => (other.free?.memoryBytes ?? 0) - (one.free?.memoryBytes ?? 0))) {
    if (member.state !== 'alive' || ![...incoming, ...learners].includes(member.id)) continue
    const where = rules.node(member.id)?.jurisdiction
    if ((jurisdictions?.includes(where ?? '') ?? true) && labels.every(([key, value]) => member.labels?.[key] === value))
      fit.push(member.id)
  }
  const needs = [
    ...(jurisdictions ? [`is declared to be in ${jurisdictions.join(' or ')}`] : []),
    ...labels.map((label) => `has the label ${label.join('=')}`),
  ]
  if (fit.length === 0) throw backupError(`${id} needs a member that ${needs.join(' and ') || 'is alive'}, and there is none`)
  return { id, kind, file, lengthBytes: part.bytes, options, nodes: jurisdictions === undefined ? ['auto'] : fit }
}

/** @param how - With `goes on`, a machine of that name comes from an earlier attempt. @returns what the user has to know */
async function start(parts: Parts, ready: Ready, signal: AbortSignal, how: 'new' | 'goes on' | 'in place'): Promise<readonly string[]> {
  const { node } = parts
  const { file, id, kind, lengthBytes, machine, nodes, options } = ready
  await keepLoss(parts, id, signal)
  if (machine !== undefined) {
    const isThere = how === 'goes on' && node.backups.machines.list().some((one) => one.id === id)
    return restoreMachine(parts, { ...machine, id, isThere, isInPlace: how === 'in place' }, signal)
  }
  const spec = { kind, isCheckpoint: true, image: { lengthBytes, path: file, stream: () => lendPieces(file) } }
  for (const on of nodes) {
    const started = await node.run(spec, { domain: 'trusted', ...options, id, on, signal }).catch((error: unknown) => {
      if (on === nodes.at(-1) || !isDwcpError(error, 'ERR_CORE_NO_ROOM')) throw error
    })
    if (started?.isNew === false) throw backupError(`another workload has taken the name ${id}`)
    if (started !== undefined) break
  }
  return []
}

/**
 * Restores all of a backup into a node of its own, runs nothing, and compares the digests.
 *
 * @returns a note, if it could not do all of that
 * @throws `ERR_CONTROL_BACKUP_DAMAGED`
 */
export async function drill(
  control: Parts,
  backup: OpenBackup,
  { onPart, passphraseFile, signal }: Progress & { readonly passphraseFile?: string | undefined },
): Promise<string | undefined> {
  let note: string | undefined
  const { id } = backup.manifest
  await using lone = await startLoneNode(backup.scratch)
  onPart('the store and the shared state')
  const { head, problems } = await (await restoreStore(backup, lone, signal)).verify(undefined, signal)
  await restoreState(backup, lone, signal)
  if (head !== backup.manifest.auditHead || problems.length > 0)
    throw damaged(id, `the audit log: ${problems[0] ?? 'it ends at another record'}`)
  for (const part of workloadsIn(backup.manifest)) {
    onPart(part.workload)
    if (part.kind === MACHINE) {
      if (!(await drillMachine(control, backup, part, signal)))
        note = `the machines were verified but not restored, since ${control.node.id} has no QEMU`
      continue
    }
    if (part.kind !== undefined) {
      note ??= `the workloads of the kind ${part.kind} were verified but not restored, since a drill has no driver of yours`
      continue
    }
    const { memoryDigest, program } = await lone.node.backups
      .rehearse(lendPieces(await backup.file(part.name)))
      .catch((error: unknown) => Promise.reject(damaged(id, `${part.name}: ${messageOf(error)}`)))
    if (program !== part.program || memoryDigest !== part.memoryDigest)
      throw damaged(id, `${part.name} has another program or memory than the manifest names`)
  }
  await verifyAll(backup)
  if (passphraseFile === undefined) return note
  const hasKeys = hasPart(backup.manifest, 'secret-keys')
  if (hasKeys) await openSecretKeys(await backup.file('secret-keys'), passphraseFile)
  if (!(hasKeys || backup.isEncrypted) || hasPart(backup.manifest, 'authority'))
    await openAuthority(await backup.file('authority'), passphraseFile)
  return note
}

/** Restores the store into a node that is alone, and reads it back. */
export async function restoreStore(backup: OpenBackup, { node, store }: LoneNode, signal: AbortSignal): Promise<AuditLog> {
  const { id, storeDigest } = backup.manifest
  await (await store()).restore(readPieces(await backup.file('store')), { signal })
  if ((await digestOfStore(await store(), signal)) !== storeDigest) throw damaged(id, 'the restored store has other keys or values')
  return new AuditLog(new Store(store, systemClock, signal), node.id, 0)
}

/** Does the same with the shared state. */
async function restoreState(backup: OpenBackup, { node }: LoneNode, signal: AbortSignal): Promise<Uint8Array> {
  const { id, parts } = backup.manifest
  const state = parts.some(({ name }) => name === 'state') ? await readFileLimited(await backup.file('state'), LIMIT) : Buffer.alloc(0)
  await node.backups.loadState(state, signal)
  if (!state.equals((await node.backups.dumpState(signal)).bytes)) throw damaged(id, 'the restored shared state has other values')
  return state
}
