import { resolve } from 'node:path'
import type { RunOptions, StartedWorkload } from '@dwcp/core'
import type { Command } from 'commander'
import { answerWith } from '../control/call.js'
import { cliError, usageError } from '../errors.js'
import { parsePairs, parseResources } from '../fleet/fleet-flags.js'
import { reachFleet } from '../fleet/reach-fleet.js'
import { outputFor } from '../output.js'
import { BUNDLED } from '../program-source.js'
import { type ReachedNode, reachNodes } from '../state-directory.js'
import { addDirectoryFlag } from './node-flags.js'

interface StartFlags extends Pick<RunOptions, 'on' | 'demand' | 'nodeLabels'> {
  readonly dir: readonly string[]
  readonly id?: string
  readonly json?: boolean
}

export function addStartCommand(program: Command): void {
  addDirectoryFlag(program.command('start'))
    .summary('start a WebAssembly program on a running node')
    .description(
      'Starts a WebAssembly program on a running node of this user, or with --on anywhere in its fleet. The program is a file that the node can read, or one of hash-chain, kv, simulation.',
    )
    .argument('<file.wasm>', 'the program')
    .option('--id <name>', 'the name of the workload on all nodes (default: the name of the program)')
    .option('--on <node>', 'the name of a node of the fleet, or auto for the best one')
    .option('--demand <resources>', 'what the workload reserves on its node, such as cpu=0.5,memory=256MiB', (text) =>
      parseResources(text, '--demand'),
    )
    .option('--node-labels <pairs>', 'the labels that its node must have, such as region=eu', (text) => parsePairs(text, '--node-labels'))
    .option('--json', 'print one JSON object')
    .action(async (source: string, { dir, id, on, demand, nodeLabels, json = false }: StartFlags) => {
      const { caller, directory } = await (on === undefined ? findOnlyNode(dir) : reachFleet(dir))
      try {
        // The node may have another working directory, so it gets the absolute path.
        const file = BUNDLED.some((name) => name === source) ? source : resolve(source)
        const status = answerWith<StartedWorkload>(await caller.call('run', { program: file, id, on, demand, nodeLabels }), 'id')
        const output = outputFor(json)
        output.line(`${status.id} runs on ${on === undefined ? `the node in ${directory}` : status.owner}`)
        if (status.placement) output.line(`  ${status.placement.reason}`)
        output.record({ ...status, directory })
      } finally {
        caller.close()
      }
    })
}

/** @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if several nodes run. */
async function findOnlyNode(directories: readonly string[]): Promise<ReachedNode> {
  const [node, ...others] = await reachNodes(directories)
  if (node === undefined)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp node, or say where it is with --dir')
  if (others.length === 0) return node
  for (const { caller } of [node, ...others]) caller.close()
  const known = [node, ...others].map(({ directory }) => directory).join(', ')
  throw usageError(`several nodes of this user run: say with --dir on which one to start it; there are ${known}`)
}
