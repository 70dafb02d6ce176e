import { setTimeout } from 'node:timers/promises'
import type { Rollout } from '@dwcp/control/internal'
import { answerWith, type ControlCaller, isUnknownOperation } from '../../connection/call.js'
import { cliError, usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, printNotice } from '../../terminal/output.js'
import { failCheck } from '../../terminal/problems.js'
import { formatDuration } from '../../terminal/units.js'

export interface RolloutFlags {
  readonly steps?: readonly number[]
  readonly wait?: number
  readonly detach?: boolean
  readonly status?: boolean
  readonly stop?: boolean
}

const POLL_MS = 250

export function parseSteps(text: string): readonly number[] {
  const steps = text.split(',').map((step) => Number(step.trim().replace(/%$/, '')))
  if (steps.every((step, at) => step > (steps[at - 1] ?? 0) && step <= 100)) return steps
  throw usageError(`--steps ${text}: write rising percentages up to 100, such as 10,50,100`)
}

/** Begins a rollout and follows it, or shows or stops one. It fails if the rollout that it follows does not reach its last step. */
export async function rollOut(caller: ControlCaller, flags: RolloutFlags, output: Output): Promise<void> {
  const { detach, status, steps = [10, 50, 100], stop, wait: waitMs = 300_000 } = flags
  if ((status || stop) && Object.values({ steps: flags.steps, wait: flags.wait, detach, both: status && stop }).some(Boolean))
    throw usageError('--status and --stop take no other option of a rollout')
  using signal = listenForInterruption()
  const call = async (operation: string, args = {}): Promise<Rollout | undefined> => {
    const answer = await caller.call(operation, args, { signal }).catch((error: unknown) => {
      if (!isUnknownOperation(error)) throw error
      throw cliError('ERR_CLI_NO_GROUP', 'a rollout needs a member of a group; without one, use "dwcp flags set v3RolloutPercentage=10"')
    })
    return answerWith<{ readonly rollout?: Rollout }>(answer).rollout
  }
  let rollout = await (status || stop ? call(`flags.rollout-${stop ? 'stop' : 'status'}`) : call('flags.rollout', { steps, waitMs }))
  if (rollout === undefined) {
    output.line('there has been no rollout')
    return output.record({})
  }
  for (const { percentage, nodes } of rollout.steps) output.line(`${percentage} %: ${nodes.join(', ') || 'no further node'}`)
  let shown = ''
  // Ends with the rollout, or when the user interrupts the command.
  for (;;) {
    const text = stateText(rollout)
    if (text !== shown) {
      output.tell(text, rollout)
    }
    shown = text
    if (status || stop || detach || rollout.state === 'done') return
    if (rollout.state !== 'running') return failCheck(text)
    await setTimeout(POLL_MS)
    if (signal.aborted) printNotice('dwcp: the rollout continues; "dwcp flags rollout --stop" ends it')
    rollout = (await call('flags.rollout-status')) ?? rollout
  }
}

function stateText({ backTo, reason, state, step, steps, waitMs }: Rollout): string {
  const at = `${steps[step]?.percentage} %`
  if (state === 'running') return `step ${step + 1} of ${steps.length}: watching ${at} for ${formatDuration(waitMs)}`
  if (state === 'done') return `the rollout is done at ${at}`
  return state === 'stopped'
    ? `the rollout has stopped at ${at}: ${reason}`
    : `the rollout was rolled back from ${at} to ${backTo} %: ${reason}`
}
