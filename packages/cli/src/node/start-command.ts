import type { RunOptions, StartedWorkload } from '@dwcp/core'
import { type Command, Option } from 'commander'
import { answerWith, closing } from '../control/call.js'
import { isApi } from '../control/control-socket.js'
import { usageError, versionMismatch } from '../errors.js'
import { parsePairs, parseResources } from '../fleet/fleet-flags.js'
import { reachFleet } from '../fleet/reach-fleet.js'
import { outputFor } from '../output.js'
import { defaultName, programArguments } from '../program-source.js'
import { addDurableFlags, type DurableFlags, readDurable } from './durable-flags.js'
import { addDirectoryFlag, addShardsFlag, type DirectoryFlags } from './node-flags.js'
import { findOnlyNode, statusOf } from './running-node.js'

interface StartFlags extends DirectoryFlags, DurableFlags, Pick<RunOptions, 'shards' | 'on' | 'demand' | 'nodeLabels' | 'domain'> {
  readonly id?: string
  readonly machine?: string
}

export function addStartCommand(program: Command): void {
  addShardsFlag(addDurableFlags(addDirectoryFlag(program.command('start'))))
    .summary('start a program or a virtual machine on a running node')
    .description(
      'Starts a program or a virtual machine on a running node of this user, or with --on anywhere in its fleet. The program is a class in a .ts or .js file, a .wasm module, or one of hash-chain, kv, simulation.',
    )
    .argument('[file]', 'the program')
    .option('--machine <name>', 'start the machine of this definition, such as db for db.json in the --machines of its node')
    .option('--id <name>', 'the name of the workload on all nodes (default: the name of the program or machine)')
    .option('--on <node>', 'the name of a node of the fleet, or auto for the best one')
    .option('--demand <resources>', 'what the workload reserves on its node, such as cpu=0.5,memory=256MiB', (text) =>
      parseResources(text, '--demand'),
    )
    .option('--node-labels <pairs>', 'the labels that its node must have, such as region=eu', (text) => parsePairs(text, '--node-labels'))
    .addOption(
      new Option(
        '--domain <where>',
        'trusted keeps it in the trusted domain; any lets a drain take it out (default: any with --on auto)',
      ).choices(['trusted', 'any']),
    )
    .option('--json', 'print one JSON object')
    .action(
      async (
        source: string | undefined,
        { dir, id, machine, shards, on, demand, nodeLabels, domain, json = false, ...flags }: StartFlags,
      ) => {
        const durable = readDurable(flags)
        if ((source === undefined) === (machine === undefined)) throw usageError('name either a program, or a machine with --machine')
        if (durable && machine !== undefined) throw usageError('--durable is for programs: a machine outlives its node without it')
        if (shards && machine !== undefined) throw usageError('--shards is for classes')
        const { caller, directory } = await (on === undefined ? findOnlyNode(dir, 'on which one to start it') : reachFleet(dir))
        using _caller = closing(caller)
        // A node of a former version would ignore the demand, and reports no problems.
        if (domain === 'trusted' && (await statusOf({ caller })).problems === undefined) throw versionMismatch()
        const given =
          source === undefined ? { machine, id } : { ...(await programArguments(source, directory)), id: id ?? defaultName(source) }
        const args = { ...given, shards, on, demand, nodeLabels, domain, ...durable }
        const operation = machine === undefined ? (durable ? 'run-durable' : 'run') : 'run-machine'
        const status = answerWith<StartedWorkload>(await caller.call(operation, args), 'id')
        const output = outputFor(json)
        if (status.isNew === false) output.line(`${status.id} exists already, on ${status.owner}`)
        else
          output.line(`${status.id} runs on ${on === undefined ? `the node ${isApi(directory) ? 'at' : 'in'} ${directory}` : status.owner}`)
        if (status.shards) output.line(`  it has ${status.shards} shards, up to ${status.id}~${status.shards - 1}`)
        if (status.placement) output.line(`  ${status.placement.reason}`)
        const node = durable && (await statusOf({ caller }))
        if (node?.id.endsWith(`-${node.pid}`))
          output.line(`  this node is named after its process: to find its workloads again, restart it with --node-id ${node.id}`)
        output.record({ ...status, directory })
      },
    )
}
