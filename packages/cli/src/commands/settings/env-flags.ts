import { stat } from 'node:fs/promises'
import type { Command } from '../../command.js'
import { usageError } from '../../errors.js'

export interface EnvFlags {
  readonly env?: readonly string[]
  readonly envFile?: readonly string[]
  readonly envFrom?: readonly string[]
}

export function addEnvFlags(command: Command): Command {
  return addEnvFileFlag(
    command.repeated('--env <NAME=value>', 'a setting: env.NAME of a class, or a variable of an image; can be repeated'),
  )
}

/** Node reads the file of `--env-file` itself, wherever that flag stands, and so empties a pipe. It leaves `--env-from` alone. */
export function addEnvFileFlag(command: Command): Command {
  return command
    .repeated('--env-file <file>', 'a file with lines NAME=value, such as .env; can be repeated')
    .repeated('--env-from <pipe>', 'the same from a pipe, or from the standard input with -')
}

/**
 * Reads the files, and then the flags, of which each hides what came before. A name without a value takes that of this process's
 * environment. Undefined if there are neither files nor flags. @throws `ERR_CLI_USAGE`
 */
export async function readEnv({ env = [], envFile = [], envFrom = [] }: EnvFlags): Promise<Record<string, string> | undefined> {
  if (env.length + envFile.length + envFrom.length === 0) return undefined
  const [{ parseEnvFile, readText }, wire] = await Promise.all([import('./env-file.js'), import('@dwcp/program/internal/wire')])
  const values = new Map<string, string>()
  for (const file of [...envFile, ...envFrom]) {
    const text = await readText(file)
    if (text === '' && (file === '-' || (await stat(file)).isFIFO()))
      throw usageError(
        `nothing has come from the pipe ${file}${envFile.includes(file) ? ', since Node reads it first: give it to --env-from' : ''}`,
      )
    for (const pair of parseEnvFile(text, file)) values.set(...pair)
  }
  for (const [index, text] of env.entries()) {
    const [name = '', ...parts] = text.split('=')
    const why = wire.whyNoEnvName(name)
    if (why !== undefined) throw usageError(`setting ${index + 1} is not NAME=value: ${why}`)
    const value = parts.length > 0 ? parts.join('=') : process.env[name]
    if (value === undefined) throw usageError(`${name} has no value, and is no variable of this shell: write ${name}=value`)
    values.set(name, value)
  }
  const why = wire.whyEnvIsTooLarge('values', values)
  if (why !== undefined) throw usageError(why)
  return Object.fromEntries(values)
}
