import type { Grant, NodeId } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import { parseOutcome, parseWhereabouts, type Whereabouts } from './migration-messages.js'

/**
 * How long to wait for the answer of the node that got the workload, and how long that node waits for the next one if it gave the
 * workload away.
 */
const ASK_MS = 4_000
const ASK_ON_MS = 2_000

/**
 * Asks the owner in a grant what has become of the workload since.
 * @throws `ERR_MIGRATION_UNANSWERED`, `ERR_MIGRATION_REFUSED` if the owner cannot say, `ERR_MIGRATION_CLOSED`.
 */
export async function askWhereabouts(
  { requestClient, closing }: Pick<MigrationContext, 'requestClient' | 'closing'>,
  { epoch, owner, workload }: Grant,
  timeoutMs: number = ASK_MS,
): Promise<Whereabouts> {
  const options = { timeoutMs, signal: closing }
  const told = parseWhereabouts(await requestClient.request(owner, { question: 'heard', workload }, options))
  if (told !== undefined) return told
  // An older node says only whether the workload has ended there.
  const outcome = parseOutcome(await requestClient.request(owner, { question: 'outcome', workload, epoch }, options))
  return { owner, epoch, ...(outcome?.outcome === 'lost' ? { ended: outcome.reason } : {}) }
}

/**
 * Answers `from`, which gave the workload to this node. `now` is the grant known here. If this node gave the workload away, it asks the
 * new owner.
 */
export async function tellWhereabouts(
  context: Pick<MigrationContext, 'requestClient' | 'closing' | 'self' | 'logger'>,
  now: Grant | undefined,
  from: NodeId,
): Promise<Whereabouts> {
  const { logger, self } = context
  if (now === undefined) return { owner: self, epoch: 0, ended: `${self} knows nothing of it any more` }
  const { ended, epoch, owner, workload } = now
  const known = { owner, epoch, ...(ended === undefined ? {} : { ended }) }
  if (ended !== undefined || owner === self || owner === from) return known
  try {
    return await askWhereabouts(context, now, ASK_ON_MS)
  } catch (error) {
    logger.debug({ workload, owner, error }, 'the next owner of a workload did not answer; its last known owner is reported')
    return known
  }
}
