import { messageOf } from '@dwcp/base'
import { allowedHosts, type OperationCall, SECRETS_PREFIX } from '@dwcp/core/internal'
import * as v from 'valibot'
import { controlError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import { type Declared, declaredBy, useOf } from '../plan/declared.js'
import { refusal } from '../specs/check-specs.js'
import type { Spec, TenantSpec } from '../specs/spec.js'
import type { AuditRecord } from '../store/audit-log.js'
import { specKey } from '../store/contents.js'
import { DELETED_TENANTS, secretTimesIn } from '../store/leftovers.js'
import { whyOverQuota } from '../tenants/quota.js'

/** The store uses these prefixes itself. */
const RESERVED = ['dwcp', 'election', 'lock']
const CPU_MILLI_MIN = 10
const Tokens = v.object({ tokens: v.array(v.object({ name: v.string(), tenant: v.optional(v.string()) })) })

/**
 * Checks specs against what the stored ones say about tenants. Write them only on condition that those have not changed since.
 *
 * @throws `ERR_CONTROL_SPEC`, `ERR_CONTROL_QUOTA`
 */
export async function checkTenants(
  parts: Parts,
  specs: readonly Spec<string>[],
  call: Pick<OperationCall, 'signal' | 'tenant'>,
  { isRestored = false }: { readonly isRestored?: boolean } = {},
): Promise<void> {
  const { contents } = parts
  const { declared, rules } = contents
  const applied = new Set(specs.map(specKey))
  const all = [...contents.specs().filter(({ spec }) => !applied.has(specKey(spec))), ...specs.map((spec) => ({ spec, revision: -1 }))]
  const planned = declaredBy(all)
  const tenants = all.flatMap(({ spec }) => (spec.kind === 'tenant' ? [spec] : []))
  const mistakes = new Set<string | undefined>()
  const added = specs.flatMap(({ kind, name }) => (kind === 'tenant' && !rules.tenant(name) ? [name] : []))
  for (const name of isRestored ? [] : await deletedAmong(parts, added, call.signal))
    mistakes.add(
      `a tenant ${name} was deleted, and a new one would read its old keys, logs and records: choose another name, or bring it back with dwcp backup restore --tenant ${name} --in-place --from PLACE`,
    )
  for (const spec of specs) {
    if (spec.kind !== 'tenant') continue
    const isNew = added.includes(spec.name)
    let inUse = isNew ? await nameInUse(parts, spec.name, call.signal) : undefined
    if (isNew && !isRestored) inUse ??= await leftUnder(parts, spec.name, call.signal)
    mistakes.add(inUse ? `the tenant ${spec.name} cannot be declared, since it would own ${inUse}` : mistakeInTenant(spec, tenants))
  }
  for (const workload of planned.values()) if (applied.has(specKey(workload.spec))) mistakes.add(mistakeIn(workload))
  for (const former of declared.values())
    if (former.tenant !== undefined && applied.has(specKey(former.spec)))
      mistakes.add(whyNotShrunk(parts, former, planned.get(former.name), call))
  mistakes.delete(undefined)
  if (mistakes.size > 0) throw refusal([...mistakes].map(String))
  for (const { name, quota = {} } of tenants) {
    const before = useOf(declared, name)
    const after = useOf(planned, name)
    // A tenant that is beyond a lowered quota may still change its workloads, as long as it takes no more.
    const grown = (['workloads', 'cpuMilli', 'memoryBytes'] as const).flatMap((what) =>
      after[what] > before[what] ? [[what, after[what]]] : [],
    )
    const why = whyOverQuota(quota, Object.fromEntries(grown))
    if (why !== undefined) throw controlError('ERR_CONTROL_QUOTA', `the tenant ${name} would pass ${why}`)
  }
}

/** Version 3.4.0 has left no mark of a deleted tenant, so the audit log is asked too. */
async function deletedAmong({ audit, store }: Parts, names: readonly string[], signal: AbortSignal): Promise<readonly string[]> {
  if (names.length === 0) return []
  const isDeletion = ({ details, subject, what }: AuditRecord): boolean =>
    what === 'delete' && details?.['kind'] === 'tenant' && names.includes(subject ?? '')
  const records = await audit.list(Number.POSITIVE_INFINITY, isDeletion, signal)
  return names.filter((name) => store.get(DELETED_TENANTS + name) !== undefined || records.some(({ subject }) => subject === name))
}

/** Names one thing that a tenant of this name has, or would get by being declared. */
export async function nameInUse({ contents, node, quota }: Parts, tenant: string, signal: AbortSignal): Promise<string | undefined> {
  const prefix = `${tenant}/`
  const running = (await node.ownership.grants()).flatMap(({ ended, workload }) => (ended === undefined ? [workload] : []))
  const workload = [...contents.declared.keys(), ...running].find((name) => name.startsWith(prefix))
  if (workload !== undefined) return `the workload ${workload}`
  if (RESERVED.includes(tenant) || (await quota.hasKeys(tenant, signal))) return `keys of the store that begin with "${prefix}"`
  if (!node.operations.list().some(({ name }) => name === 'token.list')) return undefined
  const token = v.parse(Tokens, await node.operations.call('token.list', {}, { signal })).tokens.find((one) => one.tenant === tenant)
  return token && `the token ${token.name}`
}

/** Names one thing that has outlasted its workload, or waits for one, and that a new tenant of this name could read. */
async function leftUnder({ node, store }: Parts, tenant: string, signal: AbortSignal): Promise<string | undefined> {
  const prefix = `${tenant}/`
  const ended = (await node.ownership.grants()).map(({ workload }) => workload)
  const former = [...ended, ...node.backups.machines.list().map(({ id }) => id)].find((name) => name.startsWith(prefix))
  if (former !== undefined) return `the logs, records and disks that the workload ${former} has left: choose another name`
  const { entries } = await store.readAll(SECRETS_PREFIX + prefix, signal)
  const entry = entries.find(({ value }) => Object.values(secretTimesIn(value)).some((secret) => 'sealed' in secret))
  return entry && `the secrets of ${entry.key.slice(SECRETS_PREFIX.length)}: delete them, and set those of the tenant once it is declared`
}

function mistakeInTenant({ allowFetch = [], machines = [], name }: TenantSpec, tenants: readonly TenantSpec[]): string | undefined {
  try {
    allowedHosts(allowFetch)
  } catch (error) {
    return `${name}: ${messageOf(error)}`
  }
  // A definition names the disk images of its machine, and its network.
  const other = tenants.find((one) => one.name !== name && one.machines?.some((machine) => machines.includes(machine)))
  return other && `${name}: one of its machines belongs to ${other.name}, and tenants share none`
}

function mistakeIn({ demand, name, rules, spec, tenant }: Declared): string | undefined {
  if (rules.jurisdictionsOf(name)?.length === 0) return `${spec.name}: its tenant allows none of its jurisdictions`
  if (tenant === undefined) return undefined
  // Nothing is known of what a driver lets its workloads reach.
  if (spec.driver !== undefined) return `${spec.name}: a tenant can have programs and machines, but no workload of another driver`
  // An image chooses the ports of its host, and the size of its machine.
  if ((spec.image ?? spec.diskImage) !== undefined) return `${spec.name}: a tenant cannot run images`
  if (spec.machine !== undefined && !rules.tenant(tenant)?.machines?.includes(spec.machine))
    return `${spec.name}: the spec of the tenant ${tenant} has no ${spec.machine} in "machines"`
  return demand.cpuMilli < CPU_MILLI_MIN
    ? `${spec.name}: its demand is its limit, so it needs ${CPU_MILLI_MIN / 1000} cores at least`
    : undefined
}

/** What runs on must stay in the quota. */
function whyNotShrunk(
  { node }: Parts,
  former: Declared,
  next: Declared | undefined,
  { tenant }: Pick<OperationCall, 'tenant'>,
): string | undefined {
  const grant = node.ownership.known(former.name)
  if (tenant === undefined || former.isDeleted || grant?.ended !== undefined) return undefined
  // One that has no grant yet may be starting at this moment.
  const what = next === undefined ? '"count"' : next.demand.memoryBytes < former.demand.memoryBytes ? 'its memory' : undefined
  return what && `${former.spec.name}: only an administrator can lower ${what}, which would not free what runs; dwcp delete ends it`
}
