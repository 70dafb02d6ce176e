import { similarWord } from '@dwcp/base'
import type { FlagsOfNode, FleetFlags } from '@dwcp/core/internal'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { usageError } from '../../errors.js'
import { outputFor } from '../../terminal/output.js'
import { failCheck } from '../../terminal/problems.js'
import { formatTable } from '../../terminal/table.js'
import { parseDuration } from '../../terminal/units.js'
import { parseSteps, type RolloutFlags, rollOut } from './rollout.js'

interface CommonFlags extends DirectoryFlags {
  readonly reason?: string
}

const COMPONENT_COUNT = 6
const VALUES: Readonly<Record<string, boolean>> = { true: true, on: true, false: false, off: false }

export function addFlagsCommand(program: Command): void {
  const flags = program
    .command('flags')
    .summary('switch components of all nodes between v3 and v1')
    .description('Shows and changes the flags of the whole fleet. Only a rollout needs a group and its majority.')
  const command = (name: string, description: string, isDefault = false): Command =>
    addDirectoryFlag(flags.command(name, { isDefault })).description(description).jsonLines()
  const order = (name: string, description: string): Command =>
    command(name, description).option('--reason <text>', 'why, for the audit log')

  command('show', 'list the flags, who has set them, and what each node does (the default)', true).action((options: CommonFlags) =>
    ask('flags', {}, options),
  )
  order('set', 'set flags on all nodes')
    .argument('<flag=value...>', 'such as enableV3Compression=false or v3RolloutPercentage=50')
    .action(async (pairs: readonly string[], options: CommonFlags) =>
      ask('flags.set', { flags: await changesOf(pairs.map(parsePair)) }, options),
    )
  order('unset', 'leave flags to each node’s own file again')
    .argument('<flag...>', 'such as enableV3Compression')
    .action(async (names: readonly string[], options: CommonFlags) =>
      ask('flags.set', { flags: await changesOf(names.map((name) => [name, null])) }, options),
    )
  order('kill', 'make all components of all nodes behave as in v1, at once').action((options: CommonFlags) =>
    ask('flags.kill', {}, options),
  )
  order('unkill', 'undo the kill switch').action((options: CommonFlags) => ask('flags.restore', {}, options))
  command('rollout', 'bring v3 to more and more nodes, and roll back if these regress')
    .option('--steps <percentages>', 'the share of the nodes in each step (default: 10,50,100)', parseSteps)
    .parsed('--wait <duration>', 'how long each step is watched (default: 5min)', parseDuration)
    .option('--detach', 'return once the rollout has begun')
    .option('--status', 'show the present or the last rollout')
    .option('--stop', 'end the rollout at its present step')
    .action(async (options: CommonFlags & RolloutFlags, { output }: Command) => {
      using node = await reachFleet(options.dir)
      await rollOut(node.caller, options, output)
    })
}

/** An order fails, with its result printed, unless every node obeys. */
async function ask(operation: string, args: object, { dir, json, reason }: CommonFlags): Promise<void> {
  using node = await reachFleet(dir)
  const answer = await node.caller.call(operation, { ...args, reason })
  const result = answerWith<FleetFlags>(answer, 'flags', 'orders', 'nodes')
  outputFor(json).tell(flagLines(result), result)
  const troubles = troublesOf(result)
  if (operation !== 'flags' && troubles.length > 0) failCheck(`the change is made, but ${troubles.join('; ')}`)
}

function parsePair(text: string): readonly [string, boolean | number] {
  const [, name, written = ''] = /^([^=]+)=(.+?)%?$/.exec(text) ?? []
  const word = written.toLowerCase()
  const value = Object.hasOwn(VALUES, word) ? VALUES[word] : /^\d+(\.\d+)?$/.test(word) ? Number(word) : undefined
  if (name === undefined || value === undefined) throw usageError(`${text}: write FLAG=true, FLAG=false, or v3RolloutPercentage=NUMBER`)
  return [name, value]
}

async function changesOf(pairs: readonly (readonly [string, unknown])[]): Promise<object> {
  const names = Object.keys((await import('@dwcp/core/internal')).FLAG_DEFAULTS)
  const nameOf = (given: string): string => {
    const name = names.find((one) => one.toLowerCase() === given.toLowerCase())
    const like = names.find((one) => one.toLowerCase().includes(given.toLowerCase())) ?? similarWord(given, names)
    const hint = like === undefined ? `the flags are ${names.join(', ')}` : `did you mean "${like}"?`
    if (name === undefined) throw usageError(`there is no flag "${given}"; ${hint}`)
    return name
  }
  return Object.fromEntries(pairs.map(([given, value]) => [nameOf(given), value]))
}

function flagLines({ flags, nodes, orders }: FleetFlags): readonly string[] {
  const rows = Object.entries(flags).map(([name, value]) => {
    const { by, node = '', reason = '', serial = 0 } = orders.findLast((order) => name in order.flags) ?? {}
    return [name, String(value), by === undefined ? `on ${node}` : `by ${by} on ${node}`, new Date(serial).toISOString(), reason]
  })
  return [
    ...(flags.forceV1Mode ? ['the kill switch is on; "dwcp flags unkill" undoes it'] : []),
    ...(rows.length === 0 ? ['no flag is set for the fleet'] : formatTable(['flag', 'value', 'set', 'at', 'reason'], rows)),
    '',
    ...formatTable(
      ['node', 'uses'],
      nodes.map((node) => [node.id, usesText(node)]),
    ),
  ]
}

/** Says which nodes have not confirmed an order. */
function troublesOf({ nodes }: FleetFlags): readonly string[] {
  const about = (state: FlagsOfNode['state'], text: string): readonly string[] => {
    const names = nodes.flatMap((node) => (node.state === state ? [node.id] : []))
    return names.length === 0 ? [] : [`${names.join(', ')} ${text}`]
  }
  return [
    ...about('silent', 'did not answer, and will obey once back in the fleet'),
    ...about('older', 'cannot obey: an older version reads only its own flags file'),
  ]
}

function usesText({ state, v1 = [] }: FlagsOfNode): string {
  if (state !== 'obeys') return state === 'silent' ? 'unknown: it does not answer' : 'its own flags file: it runs an older version'
  return v1.length === 0 ? 'v3' : v1.length === COMPONENT_COUNT ? 'v1' : `v3, but v1 for ${v1.join(', ')}`
}
