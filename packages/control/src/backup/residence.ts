import * as v from 'valibot'
import { namesOf, type WorkloadSpec } from '../specs/spec.js'
import type { Store } from '../store/store.js'

const Size = v.optional(v.number())
/** It is read apart from the other fields, so that a spec of a later version binds too. */
const Bound = v.object({
  spec: v.object({ kind: v.string(), name: v.string(), count: Size, shards: Size, jurisdictions: v.array(v.string()) }),
})
const Located = v.object({ spec: v.object({ jurisdiction: v.string() }) })

export interface Rule extends Pick<WorkloadSpec, 'name' | 'count' | 'shards'> {
  readonly kind: string
  readonly jurisdictions: readonly string[]
}

/** The specs that say where their data may be: all, or those of one tenant. */
export function rulesIn(store: Store, tenant: string | undefined): readonly Rule[] {
  const all = store.under('specs/').flatMap(([, { value }]) => (v.is(Bound, value) ? [value.spec] : []))
  return all.filter(({ kind, name }) => tenant === undefined || (kind === 'tenant' ? name === tenant : name.startsWith(`${tenant}/`)))
}

/** Where a workload may be, by its own spec and its tenant's. Undefined if it may be anywhere. */
export function allowedFor(rules: readonly Rule[], workload: string): readonly string[] | undefined {
  const [first, ...others] = rules
    .filter((rule) => (rule.kind === 'tenant' ? workload.startsWith(`${rule.name}/`) : namesOf(rule).includes(workload)))
    .map(({ jurisdictions }) => jurisdictions)
  return first?.filter((one) => others.every((other) => other.includes(one)))
}

/** What the stored spec of a node declares. */
export const jurisdictionIn = (stored: unknown): string | undefined => (v.is(Located, stored) ? stored.spec.jurisdiction : undefined)
