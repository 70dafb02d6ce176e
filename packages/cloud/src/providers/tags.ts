import { checkObject, checkString, isRecord } from '@dwcp/base'
import type { PoolSite } from '@dwcp/control'

/** Says for which cluster a provider acts, and where. */
export interface ProviderOptions extends Omit<PoolSite, 'provider'> {
  readonly cluster: string
}

export const CLUSTER_TAG = 'dwcp-cluster'

/** The value of the cluster's tag, in the characters that all clouds allow. */
export function tagOf(options: Pick<ProviderOptions, 'cluster'>): string {
  checkObject('options', options)
  checkString('cluster', options.cluster)
  return options.cluster
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]/g, '-')
    .slice(0, 63)
}

/** Makes a handler for `catch` that lets all errors pass but those with this value in a field. */
export const ignoring =
  (field: string, value: unknown) =>
  (error: unknown): undefined => {
    if (!isRecord(error) || error[field] !== value) throw error
  }
