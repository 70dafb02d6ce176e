import { withoutUndefined } from '@dwcp/base'
import type { FeedOptions } from '@dwcp/core'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import { type Command, Option } from 'commander'
import { usageError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor } from '../output.js'
import { addClientFlags, type ClientFlags, connect } from './client-flags.js'

interface CallFlags extends ClientFlags, Pick<FeedOptions, 'from'> {
  readonly object?: string
  readonly follow?: boolean
}

export function addCallCommand(program: Command): void {
  addClientFlags(program.command('call'))
    .summary('call a method of a class, or follow one of its feeds')
    .description(
      'Calls a method of a class once, wherever it runs, and prints the result as JSON. An argument is JSON, or else text: 5 is a number, five and \'"5"\' are texts. Put -- before arguments that begin with a hyphen.',
    )
    .argument('<workload>')
    .argument('<method>', 'the method, or with --follow the feed')
    .argument('[arguments...]')
    .option('--object <name>', 'the object of this name, which is made at its first call (default: the main object)')
    .option('--follow', 'print each event of a feed on a line, until Ctrl-C')
    .addOption(
      new Option('--from <position>', 'follow from this position, or from next (default: oldest)')
        .argParser(parseFrom)
        .implies({ follow: true }),
    )
    .action(async (workload: string, member: string, words: readonly string[], flags: CallFlags) => {
      const { follow, from, object, timeout: timeoutMs } = flags
      if (follow && words.length > 0) throw usageError(`a feed takes no arguments: leave out ${words.join(' ')}, or --follow`)
      const args = words.map(parseArgument)
      using interruption = listenForInterruption({ isWatching: follow === true })
      const { signal } = interruption
      const output = outputFor(flags.json)
      const { toJson } = await import('@dwcp/program/wire')
      const print = (value: unknown, name: string, more: object): void => {
        const text = toJson(value)
        output.value(text)
        if (output.json) output.record({ workload, object, ...more, [name]: JSON.parse(text) })
      }
      await using client = await connect(flags)
      const target = { workload, object }
      if (!follow) return print(await client.programs.call(target, member, args, { signal, timeoutMs }).catch(withHint), 'result', {})
      try {
        for await (const { position, event } of client.programs.follow(target, member, {
          signal,
          timeoutMs,
          ...withoutUndefined({ from }),
        }))
          print(event, 'value', { event: 'feed', position })
      } catch (error) {
        if (!signal.aborted) throw error
      }
    })
}

function withHint(error: unknown): never {
  if (!isDwcpError(error, 'ERR_PROGRAM_NO_MEMBER')) throw error
  throw new DwcpError(error.code, `${error.message} (a feed needs --follow)`, { cause: error })
}

function parseArgument(word: string): unknown {
  try {
    return JSON.parse(word, (_key, value: unknown) => {
      // A long id would silently become another one.
      if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value
      throw usageError(`${word} has a number that is too large to be exact: to send it as text, write it in quotes, as in '"123"'`)
    })
  } catch (error) {
    if (error instanceof SyntaxError) return word
    throw error
  }
}

function parseFrom(text: string): FeedOptions['from'] {
  if (text === 'oldest' || text === 'next') return text
  if (!/^\d{1,15}$/.test(text)) throw usageError(`--from ${text}: write oldest, next or a position such as 0`)
  return Number(text)
}
