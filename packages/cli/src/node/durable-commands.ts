import type { WorkloadStatus } from '@dwcp/core'
import type { Command } from 'commander'
import { answerWith, closing } from '../control/call.js'
import { outputFor } from '../output.js'
import { programArguments } from '../program-source.js'
import { addDirectoryFlag, type DirectoryFlags } from './node-flags.js'
import { findOrderTaker } from './running-node.js'

export function addDurableCommands(program: Command): void {
  addDirectoryFlag(program.command('revive'))
    .summary('let a durable workload go on after its program has failed')
    .description('Lets a durable workload go on from its state before the failure. The requests that it was working on are refused.')
    .argument('<workload>')
    .option('--json', 'print one JSON object')
    .action((workload: string, flags: DirectoryFlags) => callOwner('revive', { workload }, flags, `${workload} runs again`))
  addDirectoryFlag(program.command('upgrade'))
    .summary('replace the program of a durable workload')
    .description(
      'Replaces the program of a running durable workload. The old program hands its state to the new one (docs/guides/programs.md explains how). If that fails, the old one goes on.',
    )
    .argument('<workload>')
    .argument('<file>', 'the new program: a class in a .ts or .js file, or a .wasm module')
    .option('--json', 'print one JSON object')
    .action((workload: string, source: string, flags: DirectoryFlags) =>
      callOwner('upgrade', { workload, source }, flags, `${workload} runs ${source} now`),
    )
}

async function callOwner(
  operation: string,
  { workload, source }: { readonly workload: string; readonly source?: string },
  { dir, json }: DirectoryFlags,
  success: string,
): Promise<void> {
  const { caller, directory } = await findOrderTaker(operation, workload, dir)
  using _closed = closing(caller)
  const args = { workload, ...(source !== undefined && (await programArguments(source, directory))) }
  const status = answerWith<WorkloadStatus>(await caller.call(operation, args), 'id', 'state')
  const output = outputFor(json)
  output.line(success)
  output.record({ ...status, directory })
}
