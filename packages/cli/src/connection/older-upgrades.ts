// A node of 3.4.0 lets the variables of a class start over in an upgrade, and says nothing. So the command gives it no such order.
import { DwcpError } from '@dwcp/interface'
import { type ControlCaller, isUnknownOperation } from './call.js'

/** Whether the node is one of 3.4.0. That has no jobs, and any later one answers this question in another way. */
export const carriesNoVariables = (caller: ControlCaller): Promise<boolean> => caller.call('jobs.get').then(() => false, isUnknownOperation)

/** Call this for a node that {@link carriesNoVariables}. @throws `ERR_CORE_OLDER_NODE` if the module is that of a class. */
export async function refuseClass(workload: string, module: Uint8Array): Promise<void> {
  if ((await import('@dwcp/core/internal')).moduleTraits(module).source === undefined) return
  const message = `the node is too old to carry the variables and static fields of ${workload}; upgrade it first. Once ${workload} runs on an upgraded node, you can name that one with --dir. Nothing was done`
  throw new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { workload } })
}
