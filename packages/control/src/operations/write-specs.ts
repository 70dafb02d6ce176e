import { isDeepStrictEqual } from 'node:util'
import { similarWord } from '@dwcp/base'
import type { TransactionStep } from '@dwcp/core/consensus'
import { type DryRun, type FleetMember, type OperationCall, programOfShard } from '@dwcp/core/internal'
import { DwcpError } from '@dwcp/interface'
import { controlError } from '../errors.js'
import { planNow } from '../loop/observe.js'
import type { Parts } from '../loop/parts.js'
import { leftBy, specThatLeft } from '../loop/spec-names.js'
import { declaredBy } from '../plan/declared.js'
import type { Action, StoredSpec } from '../plan/plan-types.js'
import { checkSpecs, refusal, WORKLOADS_MAX } from '../specs/check-specs.js'
import { sealCloudInit } from '../specs/cloud-init.js'
import { differencesOf, type SpecDifference } from '../specs/differences.js'
import { changeOfDisks, deletedVolumesOf, isMachine } from '../specs/image-specs.js'
import { digestOf, isDigest, loadBundled, sendParts } from '../specs/modules.js'
import { namesOf, type Spec, type SpecName, type WorkloadSpec } from '../specs/spec.js'
import { digestOfSpec, specKey } from '../store/contents.js'
import { forgetting } from '../store/hand-over-record.js'
import { checkImages, takeImages } from '../store/image-copies.js'
import { eraseSecrets, leftoversOf, some, whatStays } from '../store/leftovers.js'
import { entryFor } from '../store/revisions.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { putPart, sourceOf, storedAs } from '../store/stored-programs.js'
import { isOwnName, isOwnSpec } from '../tenants/rules.js'
import { checkBasis } from './basis.js'
import { checkTenants, nameInUse } from './check-tenants.js'

/** What `apply` has done to a spec, or would do. */
export interface SpecChange {
  readonly kind: string
  readonly name: string
  readonly change: 'created' | 'changed' | 'unchanged' | 'retried'
  /** The digest of the spec as it is stored. With it, `wait` waits for this spec and for no other of its name. */
  readonly digest?: string | undefined
  /** What its user may not expect. */
  readonly note?: string | undefined
  /** How it differs from the stored spec. Only a dry run and a rollback tell that. */
  readonly differences?: readonly SpecDifference[] | undefined
}

/** The result of `apply`. */
export interface ApplyReport {
  readonly changes: readonly SpecChange[]
  /** What the loop does first for these specs. The action `wait` says why it does nothing yet. */
  readonly plan: readonly {
    readonly action: Action['action'] | 'wait'
    readonly subject: string
    readonly node?: string | undefined
    readonly why: string
  }[]
}

/** What a deletion does not reach, the workloads that it ends, and where their state lies. */
interface Deletion {
  readonly stays: string | undefined
  readonly running: readonly string[]
  readonly destroys: string | undefined
  readonly basis: string
}

type DeleteOrder = SpecName & { readonly basis?: string | undefined }

interface Order {
  readonly specs: readonly unknown[]
  readonly dryRun?: boolean | undefined
  readonly retry?: boolean | undefined
  /** Set for the specs of a backup, whose machines need no image, and whose tenants may have been deleted. */
  readonly isRestored?: boolean
  /** The revision that the one spec is a copy of, and the stored spec that it must replace. */
  readonly rollback?: { readonly to: number; readonly from: StoredSpec }
}

/** Each spec takes two of the 128 steps of a transaction. */
const BATCH = 60
/** The histories of a batch take at most about this much, which leaves room for its specs in one entry of the log. */
const BATCH_HISTORY_BYTES = 256 << 10
/** These travel with a workload from its start on. */
const FIXED = ['machine', 'diskImage', 'driver', 'config', 'shards', 'durable', 'whenFewer', 'domain'] as const

/** Names the workloads that a spec has left behind. */
export const leftInWords = (left: readonly string[]): string => `no longer declared, and running on until dwcp end: ${some(left)}`

export const whoIs = ({ principal, user }: Pick<OperationCall, 'principal' | 'user'>): string =>
  user ?? (principal ? `node:${principal.nodeId}` : 'local')

/** Checks all specs, and then writes those that differ from the stored ones. */
export async function writeSpecs(
  parts: Parts,
  { specs: given, dryRun = false, isRestored = false, retry = false, rollback }: Order,
  call: OperationCall,
): Promise<ApplyReport> {
  const { audit, contents, store } = parts
  const { signal, tenant } = call
  const checked = checkSpecs(given)
  for (const { kind } of checked) requireRole(kind, call)
  const foreign = checked.find(({ name }) => !isOwnName(tenant, name))
  if (foreign !== undefined) throw refusal([`${foreign.name}: the names of the tenant ${tenant} begin with "${tenant}/"`])
  requireSupport(parts, checked)
  await checkImages(parts, checked)
  if (checked.some((spec) => 'cloudInit' in spec)) await store.sync(signal)
  const formerOf = ({ kind, name }: Spec): Spec | undefined => contents.spec(kind, name)?.spec
  const sealed = await sealCloudInit(parts.node, checked, { formerOf, nowMs: store.clock.nowMs(), signal })
  const specs = await withDigests(parts, sealed.specs, dryRun, call)
  const written = new Set<string>()
  let report: ApplyReport | undefined
  // Repeats until all batches are written. One is tried again if another change has come first.
  for (;;) {
    await store.sync(signal)
    const unchanged = store.unchanged()
    const { kind = '', name = '' } = rollback?.from.spec ?? {}
    if (rollback !== undefined && contents.spec(kind, name)?.revision !== rollback.from.revision)
      throw controlError('ERR_CONTROL_REPLACED', `the ${kind} spec ${name} was changed meanwhile: see dwcp history ${name}`)
    await checkTenants(parts, specs, call, { isRestored })
    const changes = changesOf(parts, specs, { dryRun, retry, tenant })
    if (!dryRun && !isRestored) await takeImages(parts, specs, signal)
    if (!dryRun) await sealed.store()
    const due = changes.filter(({ change, spec }) => change !== 'unchanged' && !written.has(specKey(spec)))
    if (report === undefined || written.size === 0)
      report = {
        changes: changes.map(({ spec, ...change }) => ({
          kind: spec.kind,
          name: spec.name,
          ...change,
          digest: digestOfSpec(spec),
          ...((dryRun || rollback) &&
            change.change === 'changed' && { differences: differencesOf(contents.spec(spec.kind, spec.name)?.spec ?? {}, spec) }),
        })),
        plan: preview(parts, specs, due).filter(({ subject }) => isOwnName(tenant, subject)),
      }
    if (dryRun || due.length === 0) return report
    const stamp = { time: new Date(store.clock.nowMs()).toISOString(), who: whoIs(call).slice(0, 256), rollbackTo: rollback?.to }
    let historyBytes = 0
    // The rules come before the workloads that they bind.
    const batch = due
      .toSorted((one, other) => Number(one.spec.kind === 'workload') - Number(other.spec.kind === 'workload'))
      .slice(0, BATCH)
      .map((change) => ({ ...change, entry: entryFor(change.spec, contents.revisions(change.spec), stamp) }))
      .filter(({ entry }, index) => (historyBytes += JSON.stringify(entry.history).length) <= BATCH_HISTORY_BYTES || index === 0)
    const entries = batch.map(({ change, spec }) => ({
      who: whoIs(call),
      what: rollback ? 'rollback' : 'apply',
      subject: spec.name,
      why: `the ${spec.kind} spec was ${rollback ? `rolled back to revision ${rollback.to}` : change}`,
      details: { ...spec },
    }))
    const steps = batch.map(({ entry }) => putLive(specKey(entry.spec), entry))
    if (!(await audit.apply(entries, [...steps, NEW_VERSION], { conditions: [unchanged], signal }))) continue
    for (const { spec } of batch) written.add(specKey(spec))
    if (due.length === batch.length) return report
  }
}

/** How many hand-overs one transaction forgets. Each takes two of its 128 steps. */
const FORGOTTEN_MAX = 50

/** The spec of a workload stays, marked, until the loop has ended its workloads. Nothing else makes the loop end one. */
export async function deleteSpec(parts: Parts, order: DeleteOrder, call: OperationCall, isDry = false): Promise<Deletion> {
  const { audit, contents, node, store } = parts
  const { kind, name } = order
  const { signal, tenant } = call
  requireRole(kind, call)
  if (!isOwnName(tenant, name)) throw unknownSpec(parts, kind, name, tenant)
  // Repeats until no other change has come first.
  for (;;) {
    await store.sync(signal)
    const { isDeleted, isInDoubt, revision, spec } = contents.spec(kind, name) ?? {}
    const forgotten = kind === 'workload' ? forgetHandOver(parts, name) : []
    if (spec === undefined && forgotten.length === 0) throw unknownSpec(parts, kind, name, tenant)
    const running = (spec?.kind === 'workload' ? namesOf(spec) : []).filter(
      (one) => (node.ownership.known(one) ?? { ended: '' }).ended === undefined,
    )
    // Only their names tie these to the spec, which is too little to delete their state.
    const left = kind === 'workload' ? leftBy(parts, name) : []
    const stays = [left.length > 0 && leftInWords(left), whatStays(parts, { kind, name })].filter(Boolean).join('; ') || undefined
    const basis = checkBasis(`the ${kind} spec ${name}`, [revision, running, kind === 'pool' && stays], order.basis)
    const keepsDisks = spec?.kind === 'workload' && isMachine(spec)
    const deletion = { stays, destroys: keepsDisks ? undefined : describeState(parts, running), running, basis }
    if (isDeleted && !isInDoubt) return deletion
    const unchanged = store.unchanged()
    const inUse = kind === 'tenant' ? await nameInUse(parts, name, signal) : undefined
    if (inUse !== undefined) throw refusal([`the tenant ${name} still has ${inUse}: delete that first`])
    if (isDry) return deletion
    if (kind === 'tenant' && !(await eraseSecrets(store, name, unchanged, signal))) continue
    const key = specKey({ kind, name })
    const step =
      kind === 'workload' && spec !== undefined
        ? putLive(key, { ...entryFor(spec, contents.revisions(spec)), isDeleted: true })
        : deleteLive(key)
    const entry = { who: whoIs(call), what: 'delete', subject: name, why: `the ${kind} spec was deleted`, details: { kind } }
    const steps = [step, ...forgotten.slice(0, FORGOTTEN_MAX).flat(), ...leftoversOf({ kind, name }), NEW_VERSION]
    if ((await audit.apply([entry], steps, { conditions: [unchanged], signal })) && forgotten.length <= FORGOTTEN_MAX) return deletion
  }
}

/** Says what `deleteSpec` would do, and refuses what it would. */
export async function previewDeletion(parts: Parts, order: DeleteOrder, call: OperationCall): Promise<Omit<DryRun, 'isDryRun'>> {
  const { kind, name } = order
  const { basis, destroys, running, stays } = await deleteSpec(parts, order, call, true)
  const spec = parts.contents.spec(kind, name)?.spec
  const effects = [
    spec === undefined ? `the hand-over of ${name} would be forgotten` : `the ${kind} spec ${name} would be deleted`,
    ...(running.length > 0 ? [`${some(running)} would end${destroys ? `, and all their state would be deleted: ${destroys}` : ''}`] : []),
    ...(stays === undefined ? [] : [stays]),
  ]
  return { effects, basis }
}

/** Says where the state of running workloads lies. */
function describeState({ node }: Parts, running: readonly string[]): string | undefined {
  const places = running.map((name) => {
    const { keepers = [], owner } = node.ownership.known(name) ?? {}
    const copies = keepers.filter((keeper) => keeper !== owner)
    return `${name} on ${owner}${copies.length > 0 ? ` (copied to ${copies.join(' and ')})` : ''}`
  })
  return places.length === 0 ? undefined : some(places)
}

/**
 * The steps that forget the hand-overs of a workload, or of each shard of a program. The loop forgets those of declared shards once they
 * have all ended, since it would start one anew whose record is gone while the spec is not yet marked as deleted.
 */
function forgetHandOver({ contents, node }: Parts, name: string): readonly (readonly TransactionStep[])[] {
  const records = [...contents.handOvers].filter(([one]) => one === name || programOfShard(one) === name)
  for (const [one, { open }] of records)
    if (open !== undefined) throw controlError('ERR_CONTROL_HAND_OVER', `the hand-over of ${one} with ${open.cluster} is not settled yet`)
  if ((contents.declared.get(name)?.spec.shards ?? 1) > 1) return []
  return records.map(([one, record]) => forgetting(one, record, node.handOvers.holdKey(one))).filter(({ length }) => length > 0)
}

export function unknownSpec(parts: Parts, kind: string | undefined, name: string, tenant?: string): Error {
  const { contents, node } = parts
  const specs = contents.specs().filter(({ spec }) => isOwnSpec(tenant, spec))
  const names = specs.flatMap(({ spec }) => (spec.kind === (kind ?? spec.kind) ? [spec.name] : []))
  const parent = isOwnName(tenant, name) && (contents.declared.get(name)?.spec.name ?? specThatLeft(parts, name))
  const other = specs.find(({ spec }) => spec.name === name)?.spec.kind
  const grant = isOwnName(tenant, name) && node.ownership.known(name)
  const meant = similarWord(name, names)
  const hints = [
    other && `a ${other} spec has that name (--kind ${other})`,
    parent && `it is one of the workloads of the spec ${parent}`,
    grant && grant.ended === undefined && `the workload of that name was started by hand, on ${grant.owner}`,
    meant !== undefined && `did you mean "${meant}"?`,
    names.length > 0 && `there ${names.length > 1 ? 'are' : 'is'} ${some(names)}`,
  ]
  return controlError(
    'ERR_CONTROL_UNKNOWN',
    `there is no ${kind === undefined ? '' : `${kind} `}spec ${name}: ${hints.find(Boolean) || 'none is declared'}`,
  )
}

function requireRole(kind: string, { role, tenant }: OperationCall): void {
  const denied = (message: string): Error => new DwcpError('ERR_CORE_DENIED', message)
  if (kind === 'workload') return
  if (tenant !== undefined) throw denied('a tenant can change only the specs of its workloads')
  if (kind === 'backup' && role !== undefined)
    throw denied("a backup spec names paths, so it cannot be changed from afar: run the command on a member's machine")
  if (role !== undefined && role !== 'admin') throw denied(`a ${kind} spec needs the role admin`)
}

async function withDigests(parts: Parts, specs: readonly Spec[], isDry: boolean, call: OperationCall): Promise<readonly Spec<string>[]> {
  const digests = new Map<unknown, string>()
  for (const [index, spec] of specs.entries()) {
    const source = spec.kind === 'workload' ? spec.program : undefined
    if (source === undefined || digests.has(source)) continue
    if (typeof source === 'string' && isDigest(source)) {
      digests.set(source, source)
      continue
    }
    const module = typeof source === 'string' ? await loadBundled(source) : source
    if (module === undefined)
      throw refusal([`spec ${index + 1}: "program" must be a bundled program, or the digest of an uploaded one; a node reads no file`])
    if (!isDry) await sendParts(module, (part) => putPart(parts, part, call))
    digests.set(source, digestOf(module))
  }
  // JSON drops what is undefined, so that a spec equals itself after it was stored.
  return specs.map(
    (spec): Spec<string> => JSON.parse(JSON.stringify(spec.kind === 'workload' ? { ...spec, program: digests.get(spec.program) } : spec)),
  )
}

type Change = Omit<SpecChange, 'kind' | 'name'> & { readonly spec: Spec<string> }

/** @throws `ERR_CONTROL_SPEC` if a spec does not fit to what is stored or runs. */
function changesOf(
  parts: Parts,
  specs: readonly Spec<string>[],
  { dryRun, retry, tenant }: { readonly dryRun: boolean; readonly retry: boolean; readonly tenant: string | undefined },
): readonly Change[] {
  const { contents, node, store } = parts
  const runs = (name: string): boolean => (node.ownership.known(name) ?? { ended: '' }).ended === undefined
  const applied = new Set(specs.map(specKey))
  const others = declaredBy(contents.specs().filter(({ spec }) => !applied.has(specKey(spec))))
  const mistakes: string[] = []
  const memos = contents.memos()
  let count = others.size
  const changes = specs.map((given): Change => {
    const { isDeleted, revision, spec: former } = contents.spec(given.kind, given.name) ?? {}
    // Without the key a workload keeps the labels of its start, so a spec that gives its labels up has to say so.
    const hadLabels = former?.kind === 'workload' && former.nodeLabels !== undefined
    const spec = hadLabels && given.kind === 'workload' ? { ...given, nodeLabels: given.nodeLabels ?? {} } : given
    const change =
      former === undefined ? 'created' : isDeleted || !isDeepStrictEqual(former, spec) ? 'changed' : retry ? 'retried' : 'unchanged'
    if (spec.kind === 'peer' && spec.name === node.fleet.name)
      mistakes.push(`${spec.name}: this cluster has that name itself; apply the card in the other one, which needs another name`)
    if (spec.kind === 'peer' && !spec.quota && !spec.tenants) return { spec, change, note: 'it has no quota, so it can run nothing here' }
    if (
      spec.kind === 'backup' &&
      former?.kind === 'backup' &&
      spec.keep !== undefined &&
      spec.keep < (former.keep ?? Number.POSITIVE_INFINITY)
    ) {
      const note = `it takes a backup at once, and then deletes its backups in ${spec.to}, except the newest ${spec.keep} and their bases`
      return { spec, change, note }
    }
    if (spec.kind !== 'workload' && spec.kind !== 'node') return { spec, change }
    if (spec.kind === 'node') {
      const isKnown = node.fleet.nodes().some(({ id }) => id === spec.name)
      return { spec, change, ...(!isKnown && { note: `the fleet has no node ${spec.name} now` }) }
    }
    const names = new Set(namesOf(spec))
    const before = former === undefined ? [] : namesOf(former).filter(runs)
    const taken = [...names].find((name) => others.has(name))
    const running = former?.kind === 'workload' && before.some((name) => names.has(name)) ? former : undefined
    const fixed = running && changedButFixed(running, spec)
    const disks = former?.kind === 'workload' ? changeOfDisks(former, spec) : {}
    const stored = storedAs(store, spec)
    // A tenant may name what it has uploaded itself, and keep or go back to what an administrator has given it.
    const isKnown = isOwnName(tenant, stored) || contents.revisions(spec).some((one) => one.spec['program'] === spec.program)
    const source = isKnown ? sourceOf(store, stored) : undefined
    count += names.size
    // The loop notes each decision about a workload before it acts, so a deletion without such a note can be taken back.
    const isEnding = isDeleted && former !== undefined && namesOf(former).some((name) => memos.get(name)?.revision === revision)
    if (isEnding) mistakes.push(`${spec.name} is being deleted: apply it again when dwcp specs no longer lists it`)
    else if (taken !== undefined) mistakes.push(`${spec.name}: the spec ${others.get(taken)?.spec.name} declares ${taken} already`)
    else if (disks.refusal !== undefined && !isDeleted) mistakes.push(`${spec.name}: ${disks.refusal}`)
    else if (fixed !== undefined)
      mistakes.push(`${spec.name}: "${fixed}" cannot change while the workload runs; dwcp delete ends it, and deletes its state`)
    else if (spec.program !== undefined && !dryRun && source === undefined)
      mistakes.push(`${spec.name}: the program ${spec.program} is not stored: upload it first`)
    else if (source === '' && (spec.shards ?? 1) > 1) mistakes.push(`${spec.name}: "shards" is only for classes`)
    else if (source === '' && spec.health?.method !== undefined) mistakes.push(`${spec.name}: "health.method" is only for classes`)
    const left = before.filter((name) => !names.has(name))
    const own = new Set([...before, ...leftBy(parts, spec.name)])
    const adopted = [...names].filter((name) => runs(name) && !own.has(name))
    const emptied = change === 'changed' ? deletedVolumesOf(spec) : []
    if (emptied.length > 0) return { spec, change, note: `deleted with all files, even if this release is rolled back: ${some(emptied)}` }
    if (disks.note !== undefined) return { spec, change, note: disks.note }
    if (isDeleted && left.length === 0) return { spec, change, note: 'its deletion is cancelled' }
    if (left.length > 0) return { spec, change, note: leftInWords(left) }
    const away = change === 'changed' ? [...names].filter((name) => contents.handOvers.get(name)?.awayAt !== undefined) : []
    if (away.length > 0) return { spec, change, note: `in another cluster, and getting this revision only on coming back: ${some(away)}` }
    const { incoming, learners } = node.group.status().members
    const needed = 1 + (spec.replicas ?? 0)
    const members = incoming.length + learners.length
    if (spec.whenFewer === 'wait' && needed > members)
      return { spec, change, note: `it answers nothing until the group has ${needed} members for its copies, and there are ${members}` }
    if (running?.replicas !== undefined && spec.replicas === undefined)
      return {
        spec,
        change,
        note: 'without "replicas", it gets as many as it was started with, and at least one in a group of three voters',
      }
    return {
      spec,
      change,
      ...(adopted.length > 0 && {
        note: `running already, and taken over with the options of its start, unless the spec has "replicas" or "nodeLabels": ${some(adopted)}`,
      }),
    }
  })
  if (count > WORKLOADS_MAX)
    mistakes.push(`at most ${WORKLOADS_MAX} workloads can be declared${tenant ? ' in the group' : `, and these specs would make ${count}`}`)
  if (mistakes.length > 0) throw refusal(mistakes)
  return changes
}

/** An older member cannot read such a spec. As the leader it would leave the workload alone, and as its node it would not do what it says. */
function requireSupport(parts: Parts, specs: readonly Spec[]): void {
  for (const spec of specs) {
    if (spec.kind === 'tenant' && spec.bridges !== undefined) requireFeature(parts, 'bridges', `${spec.name}: "bridges"`)
    if (spec.kind !== 'workload') continue
    if (spec.bridge !== undefined) requireFeature(parts, 'bridges', `${spec.name}: "bridge"`)
    if (spec.diskImages !== undefined) requireFeature(parts, 'disk-images', `${spec.name}: "diskImages"`)
  }
}

function requireFeature({ node }: Parts, feature: Parameters<Parts['node']['fleet']['supports']>[1], what: string): void {
  const { incoming, learners } = node.group.status().members
  const isOlder = ({ id, state, kinds }: FleetMember): boolean =>
    state === 'alive' && kinds !== undefined && [...incoming, ...learners].includes(id) && !node.fleet.supports(id, feature)
  const older = node.fleet.nodes().find(isOlder)
  if (older !== undefined) throw refusal([`${what} needs a newer version on all members: upgrade ${older.id} first`])
}

function changedButFixed(former: WorkloadSpec<string>, next: WorkloadSpec<string>): string | undefined {
  if ((former.image === undefined) !== (next.image === undefined)) return 'image'
  const [one, other] = [former, next].map((spec) => ({
    durable: spec.program !== undefined,
    shards: 1,
    whenFewer: 'go on',
    domain: 'trusted',
    ...spec,
  }))
  return [...FIXED, ...(one?.durable ? [] : (['program'] as const))].find((key) => !isDeepStrictEqual(one?.[key], other?.[key]))
}

function preview(parts: Parts, specs: readonly Spec<string>[], due: readonly Change[]): ApplyReport['plan'] {
  const changed = new Set(due.map(({ spec }) => specKey(spec)))
  const all: readonly StoredSpec[] = [
    ...parts.contents.specs().filter(({ spec }) => !changed.has(specKey(spec))),
    ...due.map(({ spec }) => ({ spec, revision: -1 })),
  ]
  const { actions, workloads } = planNow(parts, { busy: new Map(), since: new Map() }, all)
  const subjects = new Set(actions.map(({ subject }) => subject))
  const names = new Set(specs.flatMap((spec) => (spec.kind === 'workload' ? namesOf(spec) : [])))
  const nodes = new Set(specs.flatMap(({ kind, name }) => (kind === 'node' ? [name] : [])))
  const waiting = [...workloads].filter(
    ([name, { node = '', state }]) => (names.has(name) || nodes.has(node)) && !subjects.has(name) && state !== 'running',
  )
  // A spec of a node, a tenant or a peer may set other workloads going. What the loop would do anyway is left out.
  const anyway = new Set(planNow(parts, { busy: new Map(), since: new Map() }).actions.map(({ action, subject }) => `${action} ${subject}`))
  const isConcerned = ({ action, subject }: Action): boolean =>
    names.has(subject) || nodes.has(workloads.get(subject)?.node ?? subject) || !anyway.has(`${action} ${subject}`)
  return [
    ...actions.filter(isConcerned).map(({ action, node, subject, why }) => ({ action, subject, node, why })),
    ...waiting.map(([subject, { why }]) => ({ action: 'wait' as const, subject, why })),
  ]
}
