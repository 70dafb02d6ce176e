import type { Command } from 'commander'
import { closing } from '../control/call.js'
import { outputFor } from '../output.js'
import { addDirectoryFlag, type DirectoryFlags } from './node-flags.js'
import { findOrderTaker } from './running-node.js'

interface EndFlags extends DirectoryFlags {
  readonly reason: string
}

export function addEndCommand(program: Command): void {
  addDirectoryFlag(program.command('end'))
    .summary('end a workload and delete its state')
    .description('Ends a workload on a node of this user, or of its fleet. Its state is deleted, and its name can be used again.')
    .argument('<workload>')
    .option('--reason <text>', 'the reason, which is written to the journal', 'ended by its operator')
    .option('--json', 'print one JSON object')
    .action(async (workload: string, { dir, reason, json = false }: EndFlags) => {
      const output = outputFor(json)
      const { caller, directory, owner } = await findOrderTaker('end', workload, dir)
      using _caller = closing(caller)
      await caller.call('end', { workload, reason })
      output.line(`${workload} has ended${owner === undefined ? '' : ` on ${owner}`}`)
      output.record({ workload, ended: true, reason, directory })
    })
}
