// What a cluster checks before a workload leaves it, and before one comes.
import { randomUUID } from 'node:crypto'
import { isRecord } from '@dwcp/base'
import { programOfShard, unshardedModule } from '@dwcp/core/internal'
import { controlError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import { declaredBy } from '../plan/declared.js'
import { checkSpecs } from '../specs/check-specs.js'
import { digestOf } from '../specs/modules.js'
import { namesOf, type WorkloadSpec } from '../specs/spec.js'
import { identityOf, splitShards } from '../store/awaited-shards.js'
import { readProgram, storedAs } from '../store/stored-programs.js'
import { quotaOf, whyOverQuota } from '../tenants/quota.js'
import { runningRevision } from './running-revision.js'

/** What goes along with a workload. */
export interface Manifest {
  readonly spec: WorkloadSpec<string>
  /** When that spec was applied. An earlier version neither sends nor reads it, and a workload without a spec has none. */
  readonly appliedMs?: number | undefined
  readonly tenant?: string | undefined
  /** The same in all clusters. A workload gets it when it first leaves its home, unless that has an earlier version. */
  readonly identity?: string | undefined
  /** The hosts and functions that it uses, which the target must allow. An earlier version neither sends nor reads them. */
  readonly effects?: unknown
  /** Which of the spec's shards it is, from 0 on. Absent for a program without shards. */
  readonly shard?: number | undefined
}

/** A manifest that has come from another cluster, with the name of the workload that it is for. */
export interface Incoming extends Manifest {
  readonly workload: string
}

const MIB = 2 ** 20
const IDENTITY_LENGTH_MAX = 64

export const handOverRefusal = (message: string): Error => controlError('ERR_CONTROL_HAND_OVER', message)

export async function requireOwnStore({ store }: Parts, signal: AbortSignal | undefined): Promise<void> {
  const { settings } = await store.use(signal, (kv, options) => kv.status(options))
  if (settings === undefined) throw handOverRefusal("a hand-over needs the control plane in the group's own store, and it is in etcd")
}

/** The manifest of a workload that runs here, and the program that it names. One without a spec gets a plain one. */
export async function manifestOf(parts: Parts, name: string, signal: AbortSignal): Promise<Manifest & { readonly program: Uint8Array }> {
  const { contents, node, store } = parts
  const { declared, handOvers, rules } = contents
  const workload = node.workload(name)
  const own = declared.get(name)
  const { durable, shards = 1, state } = node.workloads().find(({ id }) => id === name) ?? {}
  if (workload?.module === undefined || durable === undefined)
    throw handOverRefusal(`${name} is no durable program that runs on ${node.id}`)
  if (state !== 'running' || handOvers.get(name)?.open !== undefined || own?.isDeleted)
    throw handOverRefusal(`${name} is moving, paused or ending; dwcp explain ${name} says more`)
  const { appliedMs, spec: running } = own === undefined ? {} : runningRevision(parts, own)
  const program =
    running?.program === undefined ? unshardedModule(workload.module) : await readProgram(store, storedAs(store, running), signal)
  const needed = own?.demand ?? node.fleet.workloads().find(({ id }) => id === name)?.demand
  const { memoryBytes } = await workload.stats()
  const spec: WorkloadSpec<string> = {
    ...(running ?? { kind: 'workload', demand: needed?.cpuMilli ? { cpu: needed.cpuMilli / 1000 } : undefined }),
    name: shards > 1 ? programOfShard(name) : name,
    count: undefined,
    shards: shards > 1 ? shards : undefined,
    program: digestOf(program),
    jurisdictions: rules.jurisdictionsOf(name),
  }
  // The target counts the demand against its quota.
  const isEnough = memoryBytes <= demandOf(spec).memoryBytes
  const demand = isEnough ? spec.demand : { ...spec.demand, memory: `${Math.ceil(memoryBytes / MIB)}MiB` }
  const names = namesOf(spec)
  const identity = identityOf(handOvers, names) ?? (handOvers.get(name)?.guestOf === undefined ? randomUUID() : undefined)
  const shard = shards > 1 ? names.indexOf(name) : undefined
  return {
    spec: { ...spec, demand },
    appliedMs,
    tenant: rules.tenantOf(name),
    identity,
    effects: node.handOvers.effectsOf(name),
    shard,
    program,
  }
}

/** Checks what another cluster has sent as a manifest. @throws `ERR_CONTROL_SPEC` */
export function checkManifest(manifest: unknown): Incoming {
  const { appliedMs, effects, identity, shard = 0, spec: given, tenant } = isRecord(manifest) ? manifest : {}
  const [spec] = checkSpecs([given])
  const isOne = spec?.kind === 'workload' && spec.count === undefined && spec.durable !== false
  if (!isOne || typeof spec.program !== 'string') throw handOverRefusal('the spec is not that of one durable program')
  if (identity !== undefined && (typeof identity !== 'string' || identity.length > IDENTITY_LENGTH_MAX))
    throw handOverRefusal(`the identity is no text of up to ${IDENTITY_LENGTH_MAX} characters`)
  const workload = typeof shard === 'number' ? namesOf(spec)[shard] : undefined
  if (workload === undefined) throw handOverRefusal('the spec has no such shard')
  if ((spec.shards ?? 1) > 1 && identity === undefined) throw handOverRefusal('a shard must come with the identity of its program')
  // A spec with a program has no image.
  const { image: _image, diskImage: _diskImage, diskImages: _diskImages, ...keys } = spec
  return {
    workload,
    spec: { ...keys, program: spec.program },
    appliedMs: typeof appliedMs === 'number' && Number.isSafeInteger(appliedMs) ? appliedMs : undefined,
    tenant: typeof tenant === 'string' ? tenant : undefined,
    identity,
    effects,
  }
}

/** Why this node does not take a workload from a cluster, if the workload has a memory of this size. */
export function whyNotAdmitted({ contents, node }: Parts, cluster: string, manifest: Manifest, memoryBytes = 0): string | undefined {
  const { borders, declared, handOvers, rules } = contents
  const { spec, tenant } = manifest
  const { jurisdictions, name } = spec
  const card = borders.card(cluster)
  const quota = card && quotaOf(card, tenant)
  const whose = tenant === undefined ? 'workloads without a tenant' : `the tenant ${tenant}`
  if (quota === undefined) return `the card of ${cluster} has no quota for ${whose}`
  if (rules.tenantOf(name) !== tenant) return tenant === undefined ? `the name ${name} belongs to a tenant` : `there is no tenant ${tenant}`
  const place = rules.node(node.id)?.jurisdiction
  if (jurisdictions?.includes(place ?? '') === false)
    return `it is in ${place ?? 'no declared jurisdiction'}, and ${name} must stay in ${jurisdictions.join(' or ')}`
  const unfit = node.handOvers.whyEffectsFail(name, manifest.effects ?? [])
  if (unfit !== undefined) return unfit
  // All shards count from the first on, so that a quota does not stop a program half-way.
  const names = namesOf(spec)
  const split = splitShards(handOvers, node)
  const guests = [...handOvers].flatMap(([other, { awayAt, guestOf, open }]) => {
    const host = open?.step === 'arriving' ? open.cluster : awayAt === undefined || split.has(other) ? guestOf : undefined
    return host === cluster && !names.includes(other) && rules.tenantOf(other) === tenant ? (declared.get(other)?.demand ?? []) : []
  })
  const demand = demandOf(spec)
  const over = whyOverQuota(quota, {
    workloads: guests.length + names.length,
    cpuMilli: guests.reduce((sum, guest) => sum + guest.cpuMilli, names.length * demand.cpuMilli),
    memoryBytes: guests.reduce((sum, guest) => sum + guest.memoryBytes, names.length * Math.max(demand.memoryBytes, memoryBytes)),
  })
  return over && `${cluster} would pass ${over}`
}

export function demandOf(spec: WorkloadSpec<string>): { readonly cpuMilli: number; readonly memoryBytes: number } {
  return declaredBy([{ spec, revision: 0 }]).get(spec.name)?.demand ?? { cpuMilli: 0, memoryBytes: 0 }
}
