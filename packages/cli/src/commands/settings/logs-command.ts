import type { LogLine } from '@dwcp/core'
import { readDuration } from '@dwcp/interface/internal'
import type { Command } from '../../command.js'
import { answerWith, hasFields, printWarning } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { wholeNumber } from '../../terminal/units.js'
import { printLogLine } from './log-text.js'
import { reachAny } from './reach-any.js'

interface LogFlags extends DirectoryFlags {
  readonly follow?: boolean
  readonly object?: string
  readonly level?: string
  readonly since?: object
  readonly tail?: number
}

const MAX_LINES = 10_000

export function addLogsCommand(program: Command): void {
  addDirectoryFlag(program.command('logs'))
    .summary('print what a program has logged')
    .description(
      'Prints the lines that a program has logged, with time, level and object, from all nodes on which it has run. It also works after the workload has ended. For a spec with count, each line names its workload.',
    )
    .argument('<workload>')
    .option('-f, --follow', 'keep printing new lines, also through moves and upgrades')
    .option('--object <name>', 'only the lines of this object; "" is the main object')
    .choice('--level <level>', 'only the lines of this level and above', ['debug', 'info', 'warn', 'error'])
    .parsed('--since <when>', 'only the lines of the last 10m, or since 2026-01-31T12:00Z', parseSince)
    .parsed('-n, --tail <count>', `how many of the lines so far are printed (default: ${MAX_LINES})`, wholeNumber(0, MAX_LINES))
    .jsonLines()
    .action(async (workload: string, { dir, follow, level, object, since, tail = MAX_LINES }: LogFlags, { output }: Command) => {
      using signal = listenForInterruption({ isWatching: true })
      using node = await reachAny('logs.read', workload, dir)
      const onEvent = (event: object): void => {
        if (hasFields<{ line: LogLine }>(event, 'line')) printLogLine(output, event.line, workload)
        else if (hasFields<{ warning: string }>(event, 'warning')) printWarning(event.warning)
      }
      const reading = node.caller.call('logs.read', { workload, follow, level, object, limit: tail, ...since }, { signal, onEvent })
      // Ctrl-C is the usual end of following.
      const result = await reading.catch((error: unknown) => (follow && signal.aborted ? { lines: [], notes: [] } : Promise.reject(error)))
      const { lines, notes } = answerWith<{ lines: readonly LogLine[]; notes: readonly string[] }>(result, 'lines', 'notes')
      for (const line of lines) printLogLine(output, line, workload)
      for (const note of notes) printWarning(note)
    })
}

/** The node subtracts a duration from its own time, since the clock of this machine may differ. */
function parseSince(text: string, flag: string): object {
  if (readDuration(text) !== undefined) return { since: text }
  const sinceMs = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN
  if (sinceMs >= 0) return { sinceMs }
  throw usageError(`${flag} ${text}: write a duration such as 30s, 10m or 2h, or a time such as 2026-01-31T12:00Z`)
}
