/** Whether a caller of this tenant may know of a workload's name. A caller without a tenant may know of all. */
export const isOwnName = (tenant: string | undefined, name: string): boolean => tenant === undefined || name.startsWith(`${tenant}/`)

/** A tenant sees its workloads' specs, and its own. */
export const isOwnSpec = (tenant: string | undefined, { kind, name }: { readonly kind: string; readonly name: string }): boolean =>
  tenant === undefined || (kind === 'workload' ? isOwnName(tenant, name) : kind === 'tenant' && name === tenant)
