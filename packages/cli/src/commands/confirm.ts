import { createInterface } from 'node:readline/promises'
import { onAbort } from '@dwcp/base'
import type { DryRun } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import { answerWith } from '../connection/call.js'
import { cliError, usageError } from '../errors.js'
import { harmless } from '../terminal/harmless.js'
import { listenForInterruption } from '../terminal/interruption.js'

/** The flags with which a command that destroys data asks nothing. `Command.yes` adds the first. */
export interface ConfirmFlags {
  readonly yes?: boolean
  readonly json?: boolean
  readonly dryRun?: boolean
}

interface Loss {
  /** Says what will be lost, and ends with a question mark. */
  readonly question: string
  /** The error's message after any answer but yes. @defaultValue 'nothing was deleted' */
  readonly declined?: string
  /** Calls the operation as a dry run. Its effects are shown before the question. */
  readonly preview?: () => Promise<unknown>
}

/** Asks the user to type yes. @throws `ERR_CLI_USAGE` without a terminal; `ERR_CLI_INTERRUPTED` with `declined` after any other answer */
export async function confirm(question: string, declined: string): Promise<void> {
  if (!process.stdin.isTTY) throw usageError(`${question} Confirm it with --yes`)
  const terminal = createInterface({ input: process.stdin, output: process.stderr, terminal: false })
  // The caller may catch Ctrl-C too, which would otherwise leave the question open.
  using signal = listenForInterruption()
  using _declining = onAbort(signal, () => terminal.close())
  const closed = new Promise<string>((done) => terminal.once('close', () => done('')))
  const answer = await Promise.race([terminal.question(`${question} Type yes: `), closed])
  terminal.close()
  if (answer.trim().toLowerCase() !== 'yes') throw cliError('ERR_CLI_INTERRUPTED', declined)
}

/**
 * Asks a person at a terminal before data is destroyed. A script is not asked, and goes ahead.
 *
 * @returns the dry run that the person has seen, if any.
 * @throws `ERR_CLI_INTERRUPTED` after any answer but yes; the errors of `preview`
 */
export async function confirmLoss({ dryRun, json, yes }: ConfirmFlags, loss: Loss): Promise<DryRun | undefined> {
  // The question goes to the standard error, so a script that has redirected that would wait without a word.
  if (yes || json || dryRun || !process.stdin.isTTY || !process.stderr.isTTY) return undefined
  const { declined = 'nothing was deleted', preview, question } = loss
  const shown = await preview?.().then(
    (answer) => answerWith<DryRun>(answer, 'effects'),
    // An older node has no dry run.
    (error: unknown) => (isDwcpError(error, 'ERR_CORE_OLDER_NODE') ? undefined : Promise.reject(error)),
  )
  await confirm([...(shown?.effects ?? []), question].map(harmless).join('\n'), declined)
  return shown
}
