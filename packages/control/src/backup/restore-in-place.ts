// Restores a workload or a tenant where it runs. No program is ended for that: its owner swaps the state in one durable step, as in an
// upgrade. So a crash leaves each with its former or its restored state, and the loop never finds one missing.

import { messageOf } from '@dwcp/base'
import type { TransactionStep } from '@dwcp/core/consensus'
import { type OperationCall, programOfShard } from '@dwcp/core/internal'
import { systemClock } from '@dwcp/interface'
import { backupError } from '../errors.js'
import { hasLostCopy } from '../loop/lost-state.js'
import type { Parts } from '../loop/parts.js'
import { checkBasis } from '../operations/basis.js'
import { whoIs, writeSpecs } from '../operations/write-specs.js'
import { isMachine } from '../specs/image-specs.js'
import { namesOf, type Spec, type WorkloadSpec } from '../specs/spec.js'
import { Contents } from '../store/contents.js'
import { NO_RECORD, reportFor } from '../store/hand-over-record.js'
import { some } from '../store/leftovers.js'
import { Store } from '../store/store.js'
import { counterKey } from '../store/store-quota.js'
import { readProgram, storedAs } from '../store/stored-programs.js'
import { MACHINE } from './machines.js'
import { machineStep, whyNoHome } from './machines-in-place.js'
import { timeOf, workloadsIn } from './manifest.js'
import { lendPieces } from './pieces.js'
import type { OpenBackup } from './place.js'
import { restoreStore, startUnderOwnName, whereElse } from './restore.js'
import { requireTenantOf, whyNameIsGone } from './since-backup.js'
import { startLoneNode } from './stored-keys.js'

/** Names either a workload, which may be a spec or a class with shards, or a tenant. */
export interface InPlaceOrder {
  readonly workload?: string | undefined
  readonly tenant?: string | undefined
  readonly dryRun?: boolean | undefined
  readonly basis?: string | undefined
}

/** What a restore in place has replaced, or would replace, and what it leaves as it is. */
export interface InPlaceOutcome {
  readonly workloads: readonly string[]
  readonly replaces: readonly string[]
  readonly stays: readonly string[]
  /** What the user has to know about the machines. */
  readonly note?: string | undefined
  /** An order with this is refused if it would replace anything else. */
  readonly basis: string
}

/** One change. All are worked out and checked before the first is made. */
interface Step {
  readonly subject: string
  readonly what: string
  readonly run: () => Promise<unknown>
  /** Follows when all steps are made. */
  readonly finish?: () => Promise<unknown>
}

type WorkloadPart = ReturnType<typeof workloadsIn>[number]

/** What the store of the backup has about the tenant or the spec. */
interface Saved {
  /** The specs that the cluster no longer has, with their programs. */
  readonly specs: readonly Spec[]
  readonly keys: ReadonlyMap<string, Uint8Array>
}

/** A transaction has at most 128 steps, and one entry of the log about 500 KiB. */
const BATCH = { steps: 100, bytes: 256 << 10 }

/** @throws `ERR_CONTROL_BACKUP`, `ERR_CONTROL_BACKUP_DAMAGED`; what `apply` throws for the specs that come back. */
export async function restoreInPlace(parts: Parts, backup: OpenBackup, order: InPlaceOrder, call: OperationCall): Promise<InPlaceOutcome> {
  const { audit, contents, node, store } = parts
  const { signal } = call
  const { workload } = order
  const { id } = backup.manifest
  await store.sync(signal)
  if (workload !== undefined) requireTenantOf(parts, workload)
  const grants = await store.use(signal, () => node.ownership.grants())
  const running = grants.flatMap((grant) => (grant.ended === undefined ? [grant.workload] : []))
  const saved = await readSaved(parts, backup, order, signal)
  const all = workloadsIn(backup.manifest)
  // A workload of this very name comes before a spec with `count`.
  const isExact = [...running, ...all.map((part) => part.workload)].includes(workload ?? '')
  const ofSpec = isExact
    ? []
    : [contents.spec('workload', workload ?? '')?.spec, ...saved.specs].flatMap((spec) => (spec ? namesOf(spec) : []))
  const isMeant = (name: string): boolean =>
    workload === undefined
      ? name.startsWith(`${order.tenant}/`)
      : [name, `${name}~0`, programOfShard(name)].includes(workload) || ofSpec.includes(name)
  const found = all.filter((part) => isMeant(part.workload))
  if (workload !== undefined && found.length === 0)
    throw backupError(
      `the backup ${id} has no workload ${workload}; it has ${some(all.map((part) => part.workload)) || 'none'}${whereElse(parts, workload)}`,
    )

  const stays: string[] = []
  const notes: string[] = []
  const restored: Step[] = []
  // The first shard comes last, since clients find the program by it.
  for (const part of found.toSorted((one, other) => Number(other.workload.includes('~')) - Number(one.workload.includes('~')))) {
    const spec =
      contents.declared.get(part.workload)?.spec ??
      saved.specs.filter((one) => one.kind === 'workload').find((one) => namesOf(one).includes(part.workload))
    const why = whyNotRestored(parts, part, spec, all, running)
    if (why === undefined) restored.push(await stepFor(parts, { backup, part, spec }, (text) => notes.push(text), signal))
    else if (workload === undefined) stays.push(`${part.workload}: ${why}`)
    else throw backupError(`${part.workload} cannot be restored in place: ${why}`)
  }
  const workloads = restored.map(({ subject }) => subject)
  // The spec may have had a higher count when the backup was taken.
  const isSibling = (name: string): boolean => name.replace(/-\d+$/, '') === workload && !isExact && !contents.declared.has(name)
  const surplus = all.map((part) => part.workload).filter((name) => isSibling(name) && !isMeant(name))
  if (surplus.length > 0) stays.push(`what the spec does not declare now, and --workload restores by name: ${some(surplus)}`)
  const newer = running.filter((name) => isMeant(name) && !found.some((part) => part.workload === name))
  if (newer.length > 0) stays.push(`what the backup does not have: ${some(newer)}`)

  // The loop would start a workload empty whose spec came back without its state.
  const isWhole = (spec: Spec): boolean =>
    spec.kind !== 'workload' ||
    (!isMachine(spec) && !(spec.durable ?? spec.program !== undefined)) ||
    namesOf(spec).every((name) => workloads.includes(name))
  const specs = saved.specs.filter(isWhole)
  for (const { name } of saved.specs.filter((spec) => !isWhole(spec)))
    stays.push(`the spec ${name} stays deleted, since not all its state comes back`)
  if (specs.length > 0) await writeSpecs(parts, { specs, dryRun: true, isRestored: true }, call)
  const declaring = (kind: string): readonly Step[] =>
    specs
      .filter((spec) => spec.kind === kind)
      .map((spec) => ({
        subject: spec.name,
        what: `the deleted ${kind} spec ${spec.name}`,
        run: () => writeSpecs(parts, { specs: [spec], isRestored: true }, call),
      }))
  const keys = workload === undefined ? await keySteps(parts, order.tenant ?? '', saved.keys, signal) : []
  const steps = [...declaring('tenant'), ...keys, ...restored, ...declaring('workload')]
  // The question covers all of a tenant's keys, whose number changes while the user reads.
  const facts = steps.map((step) => (keys.includes(step) ? step.subject : [step.what, contents.declared.get(step.subject)?.revision]))
  const basis = checkBasis('what the restore would replace', [id, facts], order.basis)

  for (const [index, { run, subject, what }] of (order.dryRun ? [] : steps).entries()) {
    try {
      await audit.commit([{ who: whoIs(call), what: 'restore', subject, why: `${what}, from the backup of ${timeOf(id)}` }], [], { signal })
      call.emit({ event: 'part', part: subject })
      await run()
    } catch (error) {
      const done = index > 0 ? ` Restored are: ${some(steps.slice(0, index).map((step) => step.what))}.` : ''
      throw backupError(`the restore of ${id} has stopped at ${subject}: ${messageOf(error)}.${done} Repeat the command to restore all`)
    }
  }
  for (const { finish } of order.dryRun ? [] : steps) await finish?.()
  return { workloads, replaces: steps.map(({ what }) => what), stays, basis, ...(notes.length > 0 && { note: notes.join('; ') }) }
}

/** A declared workload needs nothing of the backup's store, which may be large. */
async function readSaved({ contents }: Parts, backup: OpenBackup, { tenant, workload }: InPlaceOrder, signal: AbortSignal): Promise<Saved> {
  if (workload !== undefined && (contents.declared.has(workload) || contents.spec('workload', workload)))
    return { specs: [], keys: new Map() }
  await using lone = await startLoneNode(backup.scratch)
  await restoreStore(backup, lone, signal)
  const store = new Store(lone.store, systemClock, signal)
  await store.load()
  const meant = new Contents(store).specs().filter(({ isDeleted, spec: { kind, name } }) => {
    if (isDeleted) return false
    if (workload !== undefined) return kind === 'workload' && name === workload
    return kind === 'tenant' ? name === tenant : kind === 'workload' && name.startsWith(`${tenant}/`)
  })
  if (workload === undefined && !meant.some(({ spec }) => spec.kind === 'tenant'))
    throw backupError(`the backup ${backup.manifest.id} has no tenant ${tenant}`)
  const specs: Spec[] = []
  for (const { spec } of meant.filter((one) => contents.spec(one.spec.kind, one.spec.name) === undefined))
    specs.push(
      spec.kind === 'workload' && spec.program ? { ...spec, program: await readProgram(store, storedAs(store, spec), signal) } : spec,
    )
  return { specs, keys: workload === undefined ? await keysOf(store, `${tenant}/`, signal) : new Map() }
}

/** Keys with a lease belong to clients that live now, and are left alone. */
async function keysOf(store: Store, prefix: string, signal: AbortSignal): Promise<ReadonlyMap<string, Uint8Array>> {
  return new Map((await store.readAll(prefix, signal)).entries.flatMap(({ key, lease, value }) => (lease ? [] : [[key, value]])))
}

function whyNotRestored(
  parts: Parts,
  part: WorkloadPart,
  spec: WorkloadSpec | undefined,
  all: readonly WorkloadPart[],
  running: readonly string[],
): string | undefined {
  const { contents, node } = parts
  const name = part.workload
  const declared = contents.declared.get(name)
  if (declared?.isDeleted) return 'it is being deleted; restore it when dwcp specs no longer lists it'
  const handOver = reportFor(contents.handOvers.get(name) ?? NO_RECORD)
  const gone = handOver?.why ?? whyNameIsGone(parts, name)
  if (gone !== undefined) return gone
  const isLost = node.workloads(name)[0]?.status === 'lost'
  if (part.kind === MACHINE) {
    if (spec === undefined && !isLost)
      return `it is a machine without a spec; ${node.backups.machines.describeCopies?.(name) === undefined ? '' : 'stop it, delete its disks with dwcp delete-disks, and '}restore it without --in-place`
    if ((spec && !isMachine(spec)) || node.fleet.workloads().some(({ id, kind }) => id === name && kind !== MACHINE))
      return 'what has that name now is no machine; delete that first, or restore a copy with --as'
    return whyNoHome(parts, part)
  }
  if (part.kind !== undefined)
    return isLost ? undefined : `it is of the kind ${part.kind}; end it and restore it without --in-place, or restore a copy with --as`
  const isProgram = declared === undefined || (declared.isDurable && declared.spec.program !== undefined)
  if (!isProgram || (running.includes(name) && node.ownership.known(name)?.keepers === undefined))
    return 'what has that name now is no durable program; delete that first, or restore a copy with --as'
  // An object would be looked for in the wrong shard. Without its first shard, a class is one that an earlier attempt has begun to start.
  const first = programOfShard(name)
  const countIn = (names: readonly string[]): number => names.filter((one) => programOfShard(one) === first).length
  const saved = countIn(all.map(({ workload }) => workload))
  const present =
    contents.declared.get(first)?.spec.shards ?? (contents.declared.has(first) ? 1 : running.includes(first) ? countIn(running) : saved)
  return present === saved ? undefined : `it has ${present} shards now, and ${saved} in the backup; restore a copy with --as`
}

/** Verifies the checkpoint, and checks that its owner can take it. */
async function stepFor(
  parts: Parts,
  { backup, part, spec }: { readonly backup: OpenBackup; readonly part: WorkloadPart; readonly spec: WorkloadSpec | undefined },
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<Step> {
  const { node, store } = parts
  const name = part.workload
  const held = node.fleet.workloads().find(({ durable, id }) => id === name && durable?.condition === 'held up')
  if (held) throw backupError(`${name} cannot be restored in place while it is blocked: ${held.durable?.reason ?? 'its disk is full'}`)
  const owner = await store
    .use(signal, () => node.backups.replaceableOn?.(name) ?? Promise.resolve(undefined))
    .catch((error: unknown) => {
      throw backupError(`${name} cannot be restored in place: ${messageOf(error)}`)
    })
  // An owner without a sound copy has no state to swap. It frees the name, once all of the backup is verified.
  const isLost = hasLostCopy(parts, name)
  const abandon = async (): Promise<void> => (isLost ? node.backups.abandonCopy?.(name, signal).then(() => store.sync(signal)) : undefined)
  const remains = isLost ? `; what is left of its copy on ${owner} is given up` : ''
  if (part.kind === MACHINE && spec !== undefined) {
    const step = await machineStep(parts, { backup, part, spec }, note, signal)
    return { ...step, subject: name, what: step.what + remains, run: () => abandon().then(() => step.run()) }
  }
  const holders = part.kind === MACHINE ? await node.backups.machines.holders?.(name) : undefined
  const oldCopy = holders?.some((one) => one.node === node.id) ? `; its old copy on ${node.id} is replaced` : ''
  const file = await backup.file(part.name)
  const checkpoint = { lengthBytes: part.bytes, path: file, stream: () => lendPieces(file) }
  return {
    subject: name,
    what: owner === undefined || isLost ? `${name}, which was not running${remains}${oldCopy}` : `the state of ${name} on ${owner}`,
    async run() {
      const replace = async (): Promise<boolean> => (await node.backups.replace?.(name, checkpoint, signal)) ?? false
      await abandon()
      if (part.kind !== undefined) return (await startUnderOwnName(parts, backup, part, signal)).forEach(note)
      // One that does not run has no state to lose. If the loop starts it first, that state is replaced.
      if (await replace()) return
      await startUnderOwnName(parts, backup, part, signal).catch(async (error: unknown) => (await replace()) || Promise.reject(error))
    },
  }
}

async function keySteps({ store }: Parts, tenant: string, saved: Saved['keys'], signal: AbortSignal): Promise<readonly Step[]> {
  const present = await keysOf(store, `${tenant}/`, signal)
  const puts = [...saved].filter(([key, value]) => !present.has(key) || Buffer.compare(value, present.get(key) ?? value) !== 0)
  const deletions = [...present.keys()].filter((key) => !saved.has(key))
  const run = async (): Promise<void> => {
    let batch: TransactionStep[] = []
    let bytes = 0
    // Without its counter, the tenant's bytes are counted anew.
    const flush = async (): Promise<void> => {
      await store.use(signal, (kv, options) => kv.txn([...batch, { delete: counterKey(tenant) }], options))
      ;[batch, bytes] = [[], 0]
    }
    for (const [key, value] of [...deletions.map((one) => [one, undefined] as const), ...puts]) {
      if (batch.length === BATCH.steps || bytes + (value?.length ?? 0) > BATCH.bytes) await flush()
      batch.push(value === undefined ? { delete: key } : { put: key, value })
      bytes += key.length + (value?.length ?? 0)
    }
    await flush()
  }
  const what = `the keys that begin with ${tenant}/ (${puts.length} to write, ${deletions.length} to delete)`
  return puts.length + deletions.length === 0 ? [] : [{ subject: `${tenant}/`, what, run }]
}
