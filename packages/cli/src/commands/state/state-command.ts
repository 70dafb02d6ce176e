import { type ControlArguments, LinkedAbort, unlessAborted } from '@dwcp/base'
import type { StateStatus, WrittenValue } from '@dwcp/core'
import { isDwcpError, systemClock } from '@dwcp/interface'
import { Argument } from 'commander'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { printDryRun } from '../../connection/dry-run.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { closeAll, type ReachedNode, reachNodes } from '../../connection/state-directory.js'
import { cliError, usageError } from '../../errors.js'
import { readInput } from '../../files/text-files.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { outputFor } from '../../terminal/output.js'
import { formatTable, right } from '../../terminal/table.js'
import { formatDuration, parseDuration } from '../../terminal/units.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { parseValue, refuseAlteredArguments, textOf } from './typed-value.js'

interface StateFlags extends DirectoryFlags {
  readonly timeout?: number
  readonly strong?: boolean
  readonly text?: boolean
}

interface MapList extends StateStatus {
  readonly maps: readonly { readonly name: string; readonly keys: number; readonly consistency: string }[]
}

const TIMEOUT_MS = 30_000
const VALUE_BYTES_MAX = 2 ** 20

export function addStateCommand(program: Command): void {
  const state = program
    .command('state')
    .summary('use the maps that the nodes of a fleet share')
    .description('Reads and writes the maps that the nodes of a fleet share, through a running node of this user.')
    .hook('preAction', refuseAlteredArguments)
  const plain = (usage: string, description: string): Command => addDirectoryFlag(state.command(usage)).description(description).jsonLines()
  const timed = (usage: string, description: string): Command =>
    plain(usage, description).parsed(
      '--timeout <duration>',
      'how long to wait for an answer',
      parseDuration,
      TIMEOUT_MS,
      formatDuration(TIMEOUT_MS),
    )
  const strong = (usage: string, description: string): Command =>
    timed(usage, description).option('--strong', "go through the log of the node's group")

  strong('set <map> <key>', 'Writes a value, and waits until other nodes have it.')
    .argument('<value>', 'JSON or plain text, or - to read it from standard input')
    .option('--text', 'store the value as text, even if it looks like JSON')
    .action(async (map: string, key: string, typed: string, flags: StateFlags) => {
      const text = typed === '-' ? textOf(await readInput(VALUE_BYTES_MAX)) : typed
      await write({ map, key, value: flags.text ? text : parseValue(text) }, flags)
    })
  strong('get <map> <key>', 'Prints a value: a text as it is, and anything else as JSON.').action(get)
  strong('delete <map> <key>', 'Deletes a key, and waits until other nodes know that.')
    .yes()
    .dryRun()
    .action(async (map: string, key: string, flags: StateFlags & ConfirmFlags) => {
      const preview = (): Promise<unknown> => ask('state.write', { map, key, dryRun: true }, flags)
      if (flags.dryRun) return printDryRun(await preview(), outputFor(flags.json))
      await confirmLoss(flags, { preview, question: `Delete the key "${key}" of the map ${map}?` })
      // A key that was deleted looks like one that never existed, so this only says what the node knows.
      const { value } = answerWith<{ key: string; value?: unknown }>(
        await ask('state.get', { map, key }, { ...flags, strong: false }),
        'key',
      )
      await write({ map, key }, flags)
      if (value === undefined) outputFor(flags.json).line(`but this node knew no key ${printable(key)} in the map ${printable(map)}`)
    })
  strong('list [map]', 'Prints the keys and values of a map, or the names of all maps.').action(list)
  plain('watch <map>', 'Prints the changes of a map until it is interrupted.').action(async (map: string, flags: StateFlags) => {
    await ask('state.watch', { map }, flags).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_CLI_INTERRUPTED')) throw error
    })
  })
  timed('conflicts <map> <key>', 'Prints the values of a key that were written concurrently, and their authors.').action(conflicts)
  timed('consistency <map>', "Prints whether a map's writes go through the log of the group, or switches that.")
    .addArgument(new Argument('[to]', 'the new consistency').choices(['eventual', 'strong']))
    .action(async (map: string, to: string | undefined, flags: StateFlags) => {
      const { consistency } = answerWith<{ consistency: string }>(await ask('state.consistency', { map, to }, flags), 'consistency')
      outputFor(flags.json).tell([`${map} is ${consistency}`], { map, consistency })
    })
}

async function write({ value, ...place }: ControlArguments, flags: StateFlags): Promise<void> {
  const answer = answerWith<{ consistency: string; copies?: number }>(await ask('state.write', { ...place, value }, flags), 'consistency')
  const { copies } = answer
  const others = copies === 0 ? 'only' : `and ${copies} more`
  const where = copies === undefined ? "in the group's log" : `on this node ${others}`
  outputFor(flags.json).tell([`${value === undefined ? 'deleted' : 'written'} ${where}`], { ...place, ...answer })
}

async function get(map: string, key: string, flags: StateFlags): Promise<void> {
  const { value } = answerWith<{ key: string; value?: unknown }>(await ask('state.get', { map, key }, flags), 'key')
  if (value === undefined) throw cliError('ERR_CLI_NO_KEY', `the map ${map} has no key ${key}; dwcp state list ${map} prints its keys`)
  const output = outputFor(flags.json)
  output.value(typeof value === 'string' ? value : JSON.stringify(value))
  output.record({ map, key, value })
}

async function list(map: string | undefined, flags: StateFlags): Promise<void> {
  if (map !== undefined)
    return outputFor(flags.json).tell([], answerWith<{ keys: number }>(await ask('state.list', { map }, flags), 'keys'))
  if (flags.strong) throw usageError('--strong reads one map: name it')
  const answer = answerWith<MapList>(await ask('state.maps', {}, flags), 'maps')
  const rows = answer.maps.map(({ name, keys, consistency }) => [printable(name), String(keys), consistency])
  const lines = rows.length === 0 ? ['there are no maps'] : [...formatTable(['map', right('keys'), 'consistency'], rows)]
  if (answer.excluded.length > 0) lines.push(`excluded for lying: ${answer.excluded.map(printable).join(', ')}`)
  if (answer.problem !== undefined) lines.push(answer.problem)
  outputFor(flags.json).tell(lines, answer)
}

async function conflicts(map: string, key: string, flags: StateFlags): Promise<void> {
  const answer = answerWith<{ conflicts: WrittenValue<unknown>[] }>(await ask('state.conflicts', { map, key }, flags), 'conflicts')
  const rows = answer.conflicts.map(({ author, timeMs, field = '', value }) => [
    printable(author),
    new Date(timeMs).toISOString(),
    printable(field),
    valueText(value),
  ])
  outputFor(flags.json).tell(rows.length === 0 ? ['no conflict'] : formatTable(['author', 'time', 'field', 'value'], rows), {
    map,
    key,
    ...answer,
  })
}

/** Asks a node of the fleet, or a member of a group if the operation needs one. Keys that the node sends meanwhile are printed. */
async function ask(op: string, args: ControlArguments, flags: StateFlags): Promise<unknown> {
  using interruption = listenForInterruption({ isWatching: op === 'state.watch' })
  const { dir, strong, timeout } = flags
  using waiting = new LinkedAbort(interruption)
  const { signal } = waiting
  const advice = 'dwcp fleet shows which nodes can be reached. A change may still be made'
  if (timeout !== undefined)
    waiting.abortAfter(systemClock, timeout, () => cliError('ERR_CLI_NO_ANSWER', `no answer within ${formatDuration(timeout)}: ${advice}`))
  const onEvent = (event: ControlArguments): void =>
    outputFor(flags.json).tell(typeof event['key'] === 'string' ? [`${printable(event['key'])}\t${valueText(event['value'])}`] : [], event)
  const first = await reachFleet(dir)
  const nodes: ReachedNode[] = [first]
  let refusal: unknown
  try {
    for (const { caller } of nodes) {
      try {
        return await unlessAborted(signal, caller.call(op, { ...args, strong }, { signal, onEvent }))
      } catch (error) {
        refusal = error
        if (!isDwcpError(error, 'ERR_ASS_NO_GROUP')) break
        if (caller === first.caller) nodes.push(...(await reachNodes(dir)))
      }
    }
  } finally {
    closeAll(nodes)
  }
  throw refusal
}

const valueText = (value: unknown): string => (value === undefined ? '(deleted)' : JSON.stringify(value))

/** Other nodes choose names and keys, which must not break lines or steer the terminal. */
const printable = (text: string): string => (/\p{Cc}/u.test(text) ? JSON.stringify(text) : text)
