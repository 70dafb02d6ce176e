import { decodeEnding, type Grant, type NodeId } from '@dwcp/interface/internal'
import { incidentId, type JobRecord } from './job-types.js'

type Incident = Omit<JobRecord, 'startedMs'>

/** The record of a replica that has taken a workload over. */
export function failoverOf({ epoch, owner, workload }: Grant, from: NodeId): Incident {
  const id = incidentId('failover', workload, owner, epoch)
  return { id, kind: 'failover', state: 'succeeded', node: owner, workload, args: { from, to: owner } }
}

/** The record of a workload whose state is gone. */
export function lossOf({ epoch, owner, workload }: Pick<Grant, 'epoch' | 'owner' | 'workload'>, message: string, uid?: string): Incident {
  const id = incidentId('loss', workload, owner, epoch, uid)
  return { id, kind: 'loss', state: 'failed', node: owner, workload, args: {}, error: { code: 'ERR_CORE_WORKLOAD_LOST', message } }
}

/** The record of a workload that has ended with its process or its node. Undefined for any other grant. */
export function lossIn(grant: Grant | undefined, uid?: string): Incident | undefined {
  const { cause, detail } = decodeEnding(grant?.ended ?? '')
  return grant && (cause === 'lost' || cause === 'node-dead') ? lossOf(grant, `${grant.workload} is lost: ${detail}`, uid) : undefined
}
