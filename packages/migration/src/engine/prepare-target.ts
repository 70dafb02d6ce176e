import { type Digest, DwcpError, type NodeId, type Workload } from '@dwcp/interface'
import { type MigrationContext, OUTCOME_TIMEOUT_MS } from './migration-context.js'
import { type MigrationQuestion, parsePrepareAnswer } from './migration-messages.js'

/** What a target has of a workload already. */
export interface HeldStates {
  readonly baselines: readonly Digest[]
  /** The state in which the workload arrived here, if the target still has it in memory. */
  readonly since: Digest | undefined
  /** The one of the workload's `knownStates` that the target has. */
  readonly knownState: Digest | undefined
  readonly extensions: readonly string[]
}

interface Asked {
  readonly workload: Workload
  readonly question: Extract<MigrationQuestion, { question: 'prepare' | 'standby' | 'preview' | 'prefetch' }>
  readonly signal: AbortSignal
}

/** Asks a target to prepare for a migration or a prefetch. */
export async function prepareTarget(context: MigrationContext, to: NodeId, asked: Asked): Promise<HeldStates> {
  try {
    return await askHeldStates(context, to, asked)
  } catch (error) {
    // The target may have prepared all the same. Without this message it would keep the memory until its idle timeout.
    cancelTarget(context, to, asked.question.migration)
    throw error
  }
}

/** Asks one of the questions that the target answers with a `PrepareAnswer`. */
export async function askHeldStates(context: MigrationContext, to: NodeId, { workload, question, signal }: Asked): Promise<HeldStates> {
  const timeoutMs = context.limits.prepareTimeoutMs * (workload.timing?.patience ?? 1)
  const answer = parsePrepareAnswer(await context.requestClient.request(to, question, { timeoutMs, signal }))
  if (answer === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `${to} sent an answer that this version does not know`)
  const { baselines, extensions, keptState } = answer
  return {
    baselines,
    since: workload.arrivedAs === keptState ? keptState : undefined,
    knownState: workload.knownStates?.find((state) => state === keptState),
    extensions,
  }
}

/** Tells a target to free what it has prepared, without waiting for its answer. */
export function cancelTarget({ logger, requestClient }: MigrationContext, to: NodeId, migration: string): void {
  void requestClient
    .request(to, { question: 'cancel', migration }, { timeoutMs: OUTCOME_TIMEOUT_MS })
    .catch((cause: unknown) => logger.debug({ cause }, 'a cancelled target did not answer'))
}
