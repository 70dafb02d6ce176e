import { isRecord } from '@dwcp/base'
import { printNotice } from '../terminal/output.js'
import type { ControlCaller } from './call.js'

/** Says on the standard error what a step is about to lose, and names the newest copy and backup. It asks nothing. @returns whether it has said anything */
export async function tellLosses(caller: ControlCaller, step: string, workload: string, on?: string): Promise<boolean> {
  // Best effort: a failure shows in the step itself.
  const answer = await caller.call('losses', { workload, step, on }).catch(() => undefined)
  if (!isRecord(answer) || typeof answer['notice'] !== 'string') return false
  printNotice(`dwcp: ${answer['notice']}`)
  return true
}
