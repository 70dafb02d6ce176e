import { withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { MachineSpec } from '../kinds/run-spec.js'
import type { RunOptions, StartedWorkload } from '../node/node-options.js'
import type { OperationContext } from './operation.js'
import { requireNotDeclaredStopped } from './stop-program.js'

type MachineStart = MachineSpec & Pick<RunOptions, 'id' | 'on' | 'demand' | 'nodeLabels' | 'domain' | 'durable'>

/**
 * Starts a machine. Without an `id`, `machine` may also be the name of one that is off or declared, which then gets its own definition.
 * A declared one gets the needs of its spec, unless the order names others. A tenant can only start its declared machines, as declared.
 */
export async function startMachine({ machine, useDisks, ...given }: MachineStart, context: OperationContext): Promise<StartedWorkload> {
  const { fleet, node, principal, role, tenant } = context
  const { rules } = context.context
  const id = given.id ?? machine
  const isConfined = role !== undefined && tenant !== undefined
  await rules.refresh(id, context.signal)
  await requireNotDeclaredStopped(id, context)
  const { machine: declared, ...needs } = rules.machineOf(id) ?? {}
  const start = (definition: string, options: RunOptions): Promise<StartedWorkload> =>
    node.run(
      { machine: definition, ...withoutUndefined({ useDisks }) },
      {
        ...needs,
        ...options,
        ...withoutUndefined({ id, onBehalfOf: principal }),
      },
    )
  if (!isConfined) {
    const former = fleet.disks.known().find((one) => one.id === id && one.standing === 'own')?.fields['machine']
    return start(given.id === undefined ? (declared ?? former ?? machine) : machine, given)
  }
  if (declared === undefined || !id.startsWith(`${tenant}/`))
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${id}`, { details: { workload: id } })
  const { placement: _placement, ...status } = await start(declared, { on: 'auto' }).catch((error: unknown) => {
    // This error and the placement tell how full the nodes are.
    throw isDwcpError(error, 'ERR_CORE_NO_ROOM') ? new DwcpError(error.code, `there is no place for ${id}`, { retryable: true }) : error
  })
  return status
}
