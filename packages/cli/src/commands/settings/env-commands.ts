import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import type { ControlArguments } from '@dwcp/base'
import type { EnvEntry, EnvReport } from '@dwcp/core'
import type { Command } from '../../command.js'
import { answerWith, printWarning } from '../../connection/call.js'
import { printDryRun } from '../../connection/dry-run.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { cliError, usageError } from '../../errors.js'
import { outputFor } from '../../terminal/output.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { addEnvFileFlag, type EnvFlags, readEnv } from './env-flags.js'
import { reachAny } from './reach-any.js'

type Flags = DirectoryFlags & ConfirmFlags & EnvFlags & { readonly replace?: boolean; readonly file?: string }

export function addEnvCommands(program: Command): void {
  const subcommand = (parent: Command, name: string, description: string): Command =>
    addDirectoryFlag(parent.command(name)).description(description).argument('<workload>').json()
  const env = program
    .command('env')
    .summary('change the settings of a class')
    .description('Changes and lists the settings that a running class reads as env. A change needs no build and no restart.')
  addEnvFileFlag(subcommand(env, 'set', 'change settings, all or none'))
    .argument('[NAME=value...]')
    .expects()
    .option('--replace', 'delete the settings that are not named')
    .yes('with --replace: do not ask at a terminal')
    .dryRun()
    .action(async (workload: string, pairs: readonly string[], flags: Flags) => {
      const settings = await readEnv({ ...flags, env: pairs })
      if (settings === undefined && !flags.replace) throw usageError('give NAME=value, or a file with --env-file')
      const question = flags.replace ? `Delete all other settings of ${workload}?` : undefined
      await change(
        'env.set',
        { workload, settings: settings ?? {}, replace: flags.replace, ...expectedIn(flags) },
        flags,
        `set ${namesOf(settings)}`,
        question,
      )
    })
  subcommand(env, 'delete', 'delete settings')
    .argument('<NAME...>')
    .expects()
    .yes()
    .dryRun()
    .action(async (workload: string, names: readonly string[], flags: Flags) => {
      const settings = Object.fromEntries(names.map((name) => [name, null]))
      await change(
        'env.set',
        { workload, settings, ...expectedIn(flags) },
        flags,
        `has no setting ${names.join(', ')} now`,
        `Delete ${names.join(', ')}?`,
      )
    })
  subcommand(env, 'list', 'list the names of the settings and secrets, without their values').action((workload: string, flags: Flags) =>
    list(workload, flags, () => true),
  )

  const secret = program
    .command('secret')
    .summary('keep the secrets of a class')
    .description('Keeps secrets encrypted, and gives them to a class as env. No command prints one. The workload need not run yet.')
  addEnvFileFlag(subcommand(secret, 'set', 'set a secret, whose value is typed, piped in or read from a file'))
    .argument('[NAME]')
    .argument('[value...]', 'is refused, since the history of the shell would have it')
    .option('--file <file>', 'read the value from this file')
    .dryRun()
    .action(async (workload: string, name: string | undefined, rest: readonly string[], flags: Flags) => {
      if (rest.length > 0 || name?.includes('='))
        throw usageError(
          'a value on the command line stays in the history of the shell: give only the name, and type the value or pipe it in',
        )
      if ((name === undefined) === ((flags.envFile ?? flags.envFrom) === undefined) || (name === undefined && flags.file !== undefined))
        throw usageError('give either the name of a secret, or a file of secrets with --env-file')
      const secrets = name === undefined ? await readEnv(flags) : { [name]: await readSecret(name, flags.file) }
      if (Object.keys(secrets ?? {}).length === 0) throw usageError('the file has no line NAME=value')
      await change('secret.set', { workload, secrets }, flags, `stored the secret ${namesOf(secrets)}`)
    })
  subcommand(secret, 'delete', 'delete secrets')
    .argument('<NAME...>')
    .yes()
    .dryRun()
    .action((workload: string, names: readonly string[], flags: Flags) =>
      change('secret.delete', { workload, names }, flags, `has no secret ${names.join(', ')} now`, `Delete ${names.join(', ')}?`),
    )
  subcommand(secret, 'list', 'list the names of the secrets').action((workload: string, flags: Flags) =>
    list(workload, flags, ({ source }) => source === 'secret'),
  )
}

const namesOf = (values: object = {}): string => Object.keys(values).join(', ') || '(none)'

/** @param question - What to ask at a terminal, if the change deletes anything. */
async function change(
  operation: string,
  args: ControlArguments & { workload: string; names?: readonly string[] },
  flags: Flags,
  done: string,
  question?: string,
): Promise<void> {
  const output = outputFor(flags.json)
  using node = await reachAny(operation, args.workload, flags.dir)
  const preview = (): Promise<unknown> => node.caller.call(operation, { ...args, dryRun: true })
  if (flags.dryRun) return printDryRun(await preview(), output)
  if (question !== undefined) await confirmLoss(flags, { preview, question })
  const report = answerWith<EnvReport>(await node.caller.call(operation, args), 'names', 'notes')
  if (report.unknown !== undefined) {
    const rest = report.unknown.length < (args.names?.length ?? 0) ? '; the others are deleted' : ''
    throw cliError(
      'ERR_CLI_NO_KEY',
      `${args.workload} has never had a secret ${report.unknown.join(', ')}${rest}. "dwcp secret list" shows which it has`,
    )
  }
  output.tell([`${args.workload}: ${done}`, ...report.notes.map((note) => `  ${note}`)], { workload: args.workload, ...report })
}

async function list(workload: string, flags: Flags, isWanted: (entry: EnvEntry) => boolean): Promise<void> {
  using node = await reachAny('env.list', workload, flags.dir)
  const report = answerWith<EnvReport>(await node.caller.call('env.list', { workload }), 'names', 'notes')
  const names = report.names.filter(isWanted)
  const width = Math.max(0, ...names.map(({ name }) => name.length))
  const lines = names.map(
    ({ name, setMs, source }) => `${name.padEnd(width)}  ${source}${setMs ? `, set ${new Date(setMs).toISOString()}` : ''}`,
  )
  outputFor(flags.json).tell(lines.length > 0 ? lines : `${workload} has none`, { workload, names, notes: report.notes })
  if (!flags.json) for (const note of report.notes) printWarning(note)
}

/** One line break at the end is no part of the value, since `echo` and editors add it. */
async function readSecret(name: string, file: string | undefined): Promise<string> {
  const [{ readText }, { whyNoEnvName }] = await Promise.all([import('./env-file.js'), import('@dwcp/program/internal/wire')])
  const why = whyNoEnvName(name)
  if (why !== undefined) throw usageError(`that is no name of a secret: ${why}`)
  const refuse = (message: string): Error => usageError(`${message}. If the value of ${name} is no text, encode it with base64 first`)
  const value =
    file === undefined && process.stdin.isTTY ? await askUnseen(name) : (await readText(file ?? '-', refuse)).replace(/\r?\n$/, '')
  if (value === '') throw usageError(`the value of ${name} is empty: type it, pipe it in, or name its file with --file`)
  if (value.includes('\0')) throw usageError(`the value of ${name} is no text: encode it with base64 first`)
  return value
}

async function askUnseen(name: string): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  const terminal = createInterface({ input: process.stdin, output: nowhere, terminal: true })
  process.stderr.write(`The value of ${name} (it is not shown): `)
  const lines: string[] = []
  // The lines of a pasted text come in one turn.
  terminal.on('line', (line) => lines.push(line) === 1 && setImmediate(() => terminal.close()))
  await new Promise((done) => terminal.once('close', done))
  process.stderr.write('\n')
  if (lines.length > 1) throw usageError('the value has several lines: pipe it in, or name its file with --file')
  if (lines[0] === undefined) throw cliError('ERR_CLI_INTERRUPTED', 'no secret was set')
  return lines[0]
}
