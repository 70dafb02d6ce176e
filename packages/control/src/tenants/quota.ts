import { checkObject } from '@dwcp/base'
import type { NodeResources } from '@dwcp/core'
import { bytesIn, type PeerQuota, type PeerSpec, type Quota } from '../specs/spec.js'

/** What counts against a {@link Quota}. What is left out is not compared. */
export interface QuotaUse extends Partial<NodeResources> {
  readonly workloads?: number
  readonly storeBytes?: number
}

/** Names the limit that a use passes, as in "its quota of 8 cores (it would have 8.5)". Undefined if it passes none. */
export function whyOverQuota(quota: Quota, use: QuotaUse): string | undefined {
  checkObject('quota', quota)
  checkObject('use', use)
  const { cpu = Infinity, memory = '', store = '', workloads = Infinity } = quota
  const { cpuMilli = 0, memoryBytes = 0, storeBytes = 0, workloads: count = 0 } = use
  if (count > workloads) return `its quota of ${workloads} workloads (it would have ${count})`
  if (cpuMilli > Math.round(cpu * 1000)) return `its quota of ${cpu} cores (it would have ${cpuMilli / 1000})`
  if (memoryBytes > bytesIn(memory)) return `its quota of ${memory} of memory (it would have ${Math.ceil(memoryBytes / 2 ** 20)}MiB)`
  return storeBytes > bytesIn(store) ? `its quota of ${store} in the store (it would have ${storeBytes} bytes)` : undefined
}

/** What a peer may run here for a tenant, or without one. Undefined if its card admits none of that. */
export function quotaOf(spec: PeerSpec, tenant: string | undefined): PeerQuota | undefined {
  checkObject('spec', spec)
  return tenant === undefined ? spec.quota : spec.tenants?.[tenant]?.quota
}
