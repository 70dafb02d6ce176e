import type { NodeResources } from '@dwcp/core'
import type { NodeRequirements } from '@dwcp/core/placement'
import { isMachine, programIn } from '../specs/image-specs.js'
import { digestOfSettings } from '../specs/settings.js'
import { bytesIn, namesOf, type SpecResources, type WorkloadSpec } from '../specs/spec.js'
import { Rules } from '../tenants/rules.js'
import type { StoredSpec } from './plan-types.js'

/** One workload of a spec, with the defaults filled in. */
export interface Declared extends Omit<StoredSpec, 'spec'> {
  readonly name: string
  readonly spec: WorkloadSpec<string>
  /** What its rollouts release: the digest of its program, or the version of its image. */
  readonly program: string | undefined
  /** The digest of the spec's `env`. */
  readonly settings: string
  readonly isDurable: boolean
  readonly demand: NodeResources
  readonly requirements: NodeRequirements & { readonly kind: string }
  readonly tenant: string | undefined
  readonly rules: Rules
}

/** These are the defaults of `--on auto`. Without any demand, a node would never fill up. */
const DEMAND = { cpu: 0.1, memory: '64MiB' }

export const resourcesOf = ({ cpu = 0, memory = '0B' }: SpecResources = {}): NodeResources => ({
  cpuMilli: Math.round(cpu * 1000),
  memoryBytes: bytesIn(memory),
})

export const DEFAULT_DEMAND: NodeResources = resourcesOf(DEMAND)

export function declaredBy(specs: readonly StoredSpec[]): ReadonlyMap<string, Declared> {
  const declared = new Map<string, Declared>()
  const rules = new Rules(specs.map(({ spec }) => spec))
  for (const { isDeleted, isInDoubt, revision, spec } of specs) {
    if (spec.kind !== 'workload') continue
    const demand = resourcesOf({ cpu: spec.demand?.cpu ?? DEMAND.cpu, memory: spec.demand?.memory ?? DEMAND.memory })
    const isDurable = spec.durable ?? spec.program !== undefined
    const kind = spec.driver ?? (isMachine(spec) ? 'qemu' : 'wasm')
    const program = programIn(spec)
    const tenant = rules.tenant(rules.tenantOf(spec.name))
    const requirements = { kind, domain: spec.domain ?? 'trusted', nodeLabels: spec.nodeLabels, bridge: spec.bridge, tenant }
    for (const name of namesOf(spec))
      declared.set(name, {
        revision,
        isDeleted,
        isInDoubt,
        name,
        spec,
        program,
        settings: digestOfSettings(spec.env),
        isDurable,
        demand,
        requirements,
        rules,
        tenant: rules.tenantOf(name),
      })
  }
  return declared
}

/** What the workloads of a tenant take of its quota. */
export function useOf(declared: ReadonlyMap<string, Declared>, tenant: string): NodeResources & { readonly workloads: number } {
  const demands = [...declared.values()].flatMap((one) => (one.tenant === tenant ? [one.demand] : []))
  const sum = (what: keyof NodeResources): number => demands.reduce((total, demand) => total + demand[what], 0)
  return { workloads: demands.length, cpuMilli: sum('cpuMilli'), memoryBytes: sum('memoryBytes') }
}

/** One tenant's failed upgrade must not halt that of another. */
export const rolloutOf = ({ spec, tenant = '' }: Declared): string => `${tenant}/${spec.image ?? spec.program}`
