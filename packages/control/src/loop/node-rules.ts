import type { NodeRules } from '@dwcp/core'
import { DEFAULT_DEMAND } from '../plan/declared.js'
import type { Parts } from './parts.js'

/** The rules that the node obeys, whoever gives it an order. Once the control plane is closed, they stay as they were. */
export function nodeRules({ contents, quota, store }: Parts): NodeRules {
  return {
    async refresh(name, signal) {
      for await (const _ of store.changes(signal ? AbortSignal.any([signal, store.closing]) : store.closing)) if (store.revision >= 0) break
      signal?.throwIfAborted()
      // A fleet that declares no rules asks its group no more than it did. A name with a slash may belong to a tenant that is just new.
      if (!store.closing.aborted && (name.includes('/') || (name !== '' && contents.rules.isBinding))) await store.sync(signal)
    },
    tenant: (name) => contents.rules.tenant(name),
    whyNotOn: (workload, node) => contents.rules.whyNotOn(workload, node),
    limitsOf: (workload) => (contents.rules.tenantOf(workload) ? (contents.declared.get(workload)?.demand ?? DEFAULT_DEMAND) : undefined),
    withinQuota: quota.within,
  }
}
