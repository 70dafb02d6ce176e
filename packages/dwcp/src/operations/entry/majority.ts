// A member that is cut off has old news, so it must not conclude from them that something does not exist.
import { unlessLate } from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { Name } from '../../links/message-parser.js'
import type { OperationContext, OperationParts } from './operation.js'

const GROUP_MS = 2000
const Subject = v.object({ workload: Name })
const Keyed = v.object({ key: v.string() })

/** Whether a majority has told this node who owns a workload. Gossip heals later than the group does, and must have found the leader too. */
export async function catchUp({ context: { clock, group }, node }: OperationParts, workload: WorkloadId = ''): Promise<boolean> {
  if (group === undefined) return true
  const gone = node.fleet.nodes().filter(({ state }) => state === 'gone')
  const read = group.ownership.current(workload).then(() => !gone.some(({ id }) => id === group.group.status().leader))
  return (await unlessLate(clock, GROUP_MS, read)) === true
}

/** Carries a call out. If it fails for want of a workload or a job, the group must confirm that. @throws `ERR_CORE_BUSY` if it does not. */
export async function withProvenAbsence(args: unknown, context: OperationContext, call: () => Promise<unknown>): Promise<unknown> {
  const { role, tenant } = context
  const isVisible = v.is(Subject, args) && (role === undefined || tenant === undefined || args.workload.startsWith(`${tenant}/`))
  const workload = isVisible ? args.workload : undefined
  const isOwned = (): boolean => {
    const grant = workload === undefined ? undefined : context.context.group?.ownership.known(workload)
    return grant !== undefined && grant.ended === undefined
  }
  const wasOwned = isOwned()
  try {
    return await call()
  } catch (cause) {
    // With a key, any such error also claims that the key has no job.
    const isAbsent =
      isDwcpError(cause, 'ERR_CORE_UNKNOWN_WORKLOAD') &&
      (v.is(Keyed, args) || cause.details['reason'] === 'missing' || cause.details['reason'] === 'ended')
    if (!isAbsent && !isDwcpError(cause, 'ERR_CORE_UNKNOWN_JOB')) throw cause
    if ((await catchUp(context, workload)) && (wasOwned || !isOwned())) throw cause
    const message = `this node does not know that ${isAbsent ? 'workload' : 'job'}, and no majority of its group has confirmed that there is none`
    throw new DwcpError('ERR_CORE_BUSY', `${message}: ask again, or ask another member`, {
      cause,
      retryable: true,
      details: { reason: 'no-majority' },
    })
  }
}
