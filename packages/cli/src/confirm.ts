import { createInterface } from 'node:readline/promises'
import { cliError, usageError } from './errors.js'

/** Asks the user to type yes. @throws `ERR_CLI_USAGE` without a terminal; `ERR_CLI_INTERRUPTED` with `declined` after any other answer */
export async function confirm(question: string, declined: string): Promise<void> {
  if (!process.stdin.isTTY) throw usageError(`${question} Confirm it with --yes`)
  const terminal = createInterface({ input: process.stdin, output: process.stderr, terminal: false })
  const closed = new Promise<string>((done) => terminal.once('close', () => done('')))
  const answer = await Promise.race([terminal.question(`${question} Type yes: `), closed])
  terminal.close()
  if (answer.trim().toLowerCase() !== 'yes') throw cliError('ERR_CLI_INTERRUPTED', declined)
}
