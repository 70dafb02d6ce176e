import * as v from 'valibot'
import { type NodeSpec, namesOf, type Spec, type SpecName, type TenantSpec, type WorkloadSpec } from '../specs/spec.js'

const Size = v.optional(v.number())
const Text = v.optional(v.string())
const Names = v.optional(v.array(v.string()))
const Quota = v.object({ cpu: Size, memory: Text, workloads: Size, store: Text, requestsPerSecond: Size })
/** Unknown fields are ignored, so that a spec which only a later version can read binds too. */
const Binding = v.variant('kind', [
  v.object({ kind: v.literal('workload'), name: v.string(), count: Size, shards: Size, jurisdictions: Names }),
  v.object({ kind: v.literal('node'), name: v.string(), jurisdiction: Text, price: Size, tenant: Text }),
  v.object({
    kind: v.literal('tenant'),
    name: v.string(),
    quota: v.optional(Quota),
    jurisdictions: Names,
    dedicated: v.optional(v.boolean()),
    allowFetch: Names,
    effects: Names,
    machines: Names,
    bridges: Names,
  }),
])

/** What the specs say about who owns a name, and where a workload may be. It never changes: new specs make new rules. */
export class Rules {
  readonly #tenants = new Map<string, TenantSpec>()
  readonly #nodes = new Map<string, NodeSpec>()
  readonly #workloads = new Map<string, WorkloadSpec>()
  /** The specs of the tenants and workloads that have `jurisdictions`. */
  readonly bound: readonly (TenantSpec | WorkloadSpec)[]
  /** Whether any workload may be kept from any node. */
  readonly isBinding: boolean

  constructor(values: readonly unknown[]) {
    const specs = values.filter((value): value is Spec => v.is(Binding, value))
    this.bound = specs.flatMap((spec) => ((spec.kind === 'tenant' || spec.kind === 'workload') && spec.jurisdictions ? [spec] : []))
    this.isBinding = this.bound.length > 0 || specs.some((spec) => spec.kind === 'tenant' || (spec.kind === 'node' && spec.tenant))
    for (const spec of specs) {
      if (spec.kind === 'tenant') this.#tenants.set(spec.name, spec)
      if (spec.kind === 'node') this.#nodes.set(spec.name, spec)
      if (spec.kind === 'workload' && spec.jurisdictions) for (const name of namesOf(spec)) this.#workloads.set(name, spec)
    }
  }

  tenant(name: string | undefined): TenantSpec | undefined {
    return this.#tenants.get(name ?? '')
  }

  node(id: string): NodeSpec | undefined {
    return this.#nodes.get(id)
  }

  /** The tenant of a workload or a key. A prefix names one only once that is declared. */
  tenantOf(name: string): string | undefined {
    return this.tenant(name.slice(0, Math.max(0, name.indexOf('/'))))?.name
  }

  /** Where a workload may be, by its own spec and its tenant's. Undefined if it may be anywhere. */
  jurisdictionsOf(workload: string): readonly string[] | undefined {
    const own = this.#workloads.get(workload)?.jurisdictions
    const tenants = this.tenant(this.tenantOf(workload))?.jurisdictions
    return own?.filter((one) => tenants?.includes(one) ?? true) ?? tenants
  }

  /** Why the data of a workload may not be at a place in this jurisdiction, or in none that is declared. */
  whyNotIn(workload: string, jurisdiction: string | undefined): string | undefined {
    const allowed = this.jurisdictionsOf(workload)
    if (allowed === undefined || allowed.includes(jurisdiction ?? '')) return undefined
    if (allowed.length === 0) return `the specs of ${workload} and its tenant have no jurisdiction in common`
    return `it is in ${jurisdiction ?? 'no declared jurisdiction'}, and ${workload} must stay in ${allowed.join(' or ')}`
  }

  /** Why a node may neither run a workload nor keep a copy of it. The reason never names another tenant. */
  whyNotOn(workload: string, node: string): string | undefined {
    const { jurisdiction, tenant: reservedFor } = this.node(node) ?? {}
    const tenant = this.tenant(this.tenantOf(workload))
    if (tenant?.dedicated && reservedFor !== tenant.name) return `it is not reserved for ${tenant.name}, which is dedicated`
    if (reservedFor !== undefined && reservedFor !== tenant?.name) return 'it is reserved for other workloads'
    return this.whyNotIn(workload, jurisdiction)
  }
}

/** Whether a caller of this tenant may know of a workload's name. A caller without a tenant may know of all. */
export const isOwnName = (tenant: string | undefined, name: string): boolean => tenant === undefined || name.startsWith(`${tenant}/`)

/** A tenant sees its workloads' specs, and its own. */
export const isOwnSpec = (tenant: string | undefined, { kind, name }: SpecName): boolean =>
  tenant === undefined || (kind === 'workload' ? isOwnName(tenant, name) : kind === 'tenant' && name === tenant)
