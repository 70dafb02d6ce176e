import type { ApiOperations } from '@dwcp/gateway/client'
import { useMemo } from 'preact/hooks'
import type { DashboardState } from '../src/dashboard/dashboard-state.js'
import { type WorkloadRow, workloadRows } from '../src/dashboard/workload-rows.js'
import { api } from './connection.js'
import { type LinkHistories, useLinkHistories } from './links.js'
import type { Order } from './order-dialog.js'
import { type Polled, usePolled } from './polling.js'

/** The result of an operation. */
export type Answer<Name extends keyof ApiOperations> = ApiOperations[Name]['result']
/** A spec with its state. */
export type ListedSpec = Answer<'spec.list'>['specs'][number]

/** What all views of the page share. */
export interface View extends DashboardState {
  readonly isLive: boolean
  readonly hasGroup: boolean
  readonly caller: Answer<'whoami'> | undefined
  /** Whether a role allows orders and logs for a workload or a spec. It is undefined until the node has answered. */
  readonly mayDeploy: (name: string) => boolean | undefined
  /** No role in a tenant allows a move. */
  readonly mayMove: boolean
  readonly mayDrain: boolean
  /** Opens the dialog of an order. */
  readonly onOrder: (order: Order) => void
  readonly declared: Polled<Answer<'spec.list'>>
  readonly overview: Polled<Answer<'control.overview'>>
  readonly rows: readonly WorkloadRow[]
  /** They are kept here so that they grow while another view is shown. */
  readonly linkHistories: LinkHistories
}

/** Adds to the fleet what the control plane says. */
export function useView(state: DashboardState, isLive: boolean, onOrder: View['onOrder']): View {
  const { fleet } = state
  const hasGroup = fleet.group !== undefined || state.isTenant === true
  const { value: caller, failure } = usePolled(async (options, last?: Answer<'whoami'>) => last ?? api.call('whoami', {}, options), isLive)
  const declared = usePolled((options) => api.call('spec.list', {}, options), isLive && hasGroup)
  const overview = usePolled((options) => api.call('control.overview', {}, options), isLive && hasGroup)
  // An older node has no overview, but its list tells the state of each spec that has one workload.
  const single = (): Answer<'control.overview'>['workloads'] =>
    (declared.value?.specs ?? []).flatMap((one) => (one.workloads === 1 && !one.spec['count'] ? [{ ...one, spec: one.name }] : []))
  const rows = useMemo(() => workloadRows(fleet, overview.value?.workloads ?? single()), [fleet, overview, declared])
  const mayDeploy = (name: string): boolean | undefined => {
    // An older node does not tell the role either. It still refuses what the role does not allow.
    if (caller === undefined) return failure === undefined ? undefined : true
    const own = Object.entries(caller.tenantRoles ?? {}).flatMap(([tenant, role]) => (name.startsWith(`${tenant}/`) ? [role] : []))
    return (state.isTenant && caller.tenantRoles ? own : [caller.role, ...own]).some((role) => role !== 'viewer' && role !== 'caller')
  }
  const mayMove = !state.isTenant && mayDeploy('') === true
  return {
    ...state,
    isLive,
    hasGroup,
    caller,
    mayDeploy,
    mayMove,
    mayDrain: mayMove && caller?.role !== 'deployer',
    onOrder,
    declared,
    overview,
    rows,
    linkHistories: useLinkHistories(fleet.links, isLive),
  }
}
