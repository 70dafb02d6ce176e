import type { DryRun } from '@dwcp/core'
import type { Output } from '../terminal/output.js'
import { answerWith } from './call.js'

/** The flag that `Command.dryRun` adds. */
export interface DryRunFlags {
  readonly dryRun?: boolean
}

/** Prints the answer to a call with `dryRun`. */
export function printDryRun(answer: unknown, output: Output): void {
  const dryRun = answerWith<DryRun>(answer, 'isDryRun', 'effects')
  output.tell([...dryRun.effects, 'this was a dry run: nothing was changed'], dryRun)
}
