import type { GroupHealth, Problem } from '@dwcp/core/internal'
import { EXIT } from '../errors.js'
import { type Output, printNotice } from './output.js'

/** Says in one line who leads a group, and whether it can work. */
export function groupText({ answering, hasMajority, leader, voters }: GroupHealth): string {
  const count = `${voters.filter((id) => answering.includes(id)).length} of ${voters.length} voters answer`
  return `${hasMajority ? `led by ${leader}` : 'no majority'}, ${count}`
}

export function printProblems(problems: readonly Problem[] | undefined, output: Output, indent = ''): void {
  for (const { message } of problems ?? []) output.line(`${indent}${output.palette.yellow(`! ${message}`)}`)
}

/** Makes the command fail, although it has printed its result. With `--json` that result stays the last line. */
export function failCheck(why: string): void {
  printNotice(`dwcp: ERR_CLI_UNHEALTHY: ${why}`)
  process.exitCode = EXIT.failed
}

/** Makes the command fail unless the node has said that all is well. One of a former version cannot say that. */
export function checkProblems(node: string, problems: readonly Problem[] | undefined): void {
  const [first, ...others] = problems ?? [{ message: `${node} runs an older version, which cannot say whether it is healthy` }]
  if (first !== undefined) failCheck(`${first.message}${others.length > 0 ? ` (and ${others.length} more)` : ''}`)
}
