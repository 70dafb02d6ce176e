import type { WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { Rulebook } from '../../rulebook.js'
import { EFFECT_USES_MAX, type EffectUse } from '../../workloads/owned-programs.js'
import { allowedHosts } from './allowed-hosts.js'
import type { EffectOptions } from './program-types.js'

export const EffectUsesSchema: v.GenericSchema<readonly EffectUse[]> = v.pipe(
  v.array(v.object({ kind: v.picklist(['fetch', 'function']), name: v.pipe(v.string(), v.maxLength(512)) })),
  v.maxLength(EFFECT_USES_MAX),
)

/** Says which of these effects a node would refuse to a workload. Undefined if it allows all. */
export function whyEffectsFail(
  { options, rules }: { readonly options: EffectOptions; readonly rules: Rulebook },
  workload: WorkloadId,
  uses: readonly EffectUse[],
): string | undefined {
  const tenant = rules.tenantOf(workload)
  const whyNot = ({ kind, name }: EffectUse): string | undefined => {
    const isIn = (hosts: readonly string[] = []): boolean => URL.canParse(name) && allowedHosts(hosts)(new URL(name))
    const what = kind === 'fetch' ? `${workload} fetches from ${name}` : `${workload} calls the function "${name}"`
    if (tenant !== undefined && !(kind === 'fetch' ? isIn(tenant.allowFetch) : tenant.effects?.includes(name)))
      return `${what}, which the spec of the tenant ${tenant.name} does not allow there`
    if (kind === 'fetch') return isIn(options.allowFetch) ? undefined : `${what}, which that node's --allow-fetch lacks`
    return Object.hasOwn(options.effects ?? {}, name) ? undefined : `${what}, which that node's "effects" lack`
  }
  return uses.map(whyNot).find((why) => why !== undefined)
}
