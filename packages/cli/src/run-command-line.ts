import { errorRecord, versionOfBuild } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { CommanderError } from 'commander'
import type { Command } from './command.js'
import { EXIT, exitCodeOf } from './errors.js'
import { packageFolder } from './package-folder.js'
import { createRootCommand } from './root-command.js'
import { outputFor, printNotice } from './terminal/output.js'

/** Runs one command line, prints its error if it fails, and resolves to the exit status. */
export async function runCommandLine(words: readonly string[]): Promise<number> {
  try {
    const parser = await loadParser(words[0], versionOfBuild(packageFolder()))
    const apart = words[0] === 'exec' ? (await import('./commands/machines/exec-command.js')).withCommandApart(parser, words) : words
    await parser.parseAsync(apart, { from: 'user' })
    return Number(process.exitCode ?? EXIT.done)
  } catch (error) {
    // Commander has already printed its error.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage
    const record = errorRecord(error)
    // The stack of what a class has thrown begins with its name and message, and has the lines of its source.
    const stack = isDwcpError(error, 'ERR_PROGRAM_THREW') ? error.stack : undefined
    outputFor(words[0] !== 'exec' && words.includes('--json')).record({ error: { ...record, stack } })
    // The message of a system error has its code already, at times behind the name of the call.
    const message = record.message.replace(/^(?:\w+ )?(\w+): /, (whole, code) => (code === record.code ? '' : whole))
    printNotice(`dwcp: ${record.code}: ${stack ?? message}`)
    const isExpected = isDwcpError(error) || (error instanceof Error && 'syscall' in error)
    if (!isExpected && error instanceof Error && error.stack !== undefined) printNotice(error.stack)
    return exitCodeOf(error)
  }
}

/** A node keeps the code of its parser for as long as it runs, so the commands that start one load no others. */
async function loadParser(command: string | undefined, version: string): Promise<Command> {
  if (command !== 'node' && command !== 'run') return (await import('./program.js')).createProgram(version)
  const parser = createRootCommand(version)
  const { addNodeCommands } = await import('./daemon/commands.js')
  addNodeCommands(parser)
  return parser
}
