import type { WorkloadStatus } from '@dwcp/core'
import { DwcpError, type UpgradeReport } from '@dwcp/interface'
import type { Command } from '../command.js'
import { answerWith } from '../control/call.js'
import { type DryRunFlags, printDryRun } from '../control/dry-run.js'
import { tellLosses } from '../control/loss-notice.js'
import { addDirectoryFlag, type DirectoryFlags } from '../control/node-flags.js'
import { findOrderTaker } from '../control/running-node.js'
import { outputFor } from '../output.js'
import { programArguments } from '../program-source.js'
import { addEnvFlags, type EnvFlags, readEnv } from '../settings/env-flags.js'
import { upgradeLines } from './upgrade-text.js'

export function addOrderCommands(program: Command): void {
  addDirectoryFlag(program.command('revive'))
    .summary('let a durable workload go on after its program has failed')
    .description(
      'Lets a durable workload go on from its state before the failure. The requests that it was working on are refused. A program that was lost with a buried node goes on from the copy that this node has brought back.',
    )
    .argument('<workload>')
    .json()
    .action((workload: string, flags: DirectoryFlags) => callOwner('revive', { workload }, flags, `${workload} runs again`))
  addEnvFlags(addDirectoryFlag(program.command('upgrade')))
    .summary('replace the program of a durable workload')
    .description(
      'Replaces the program of a running durable workload. The old program hands its state to the new one (docs/guides/upgrades.md explains how). If that fails, the old one goes on. For a class, the command prints what was kept, added, dropped and ended.',
    )
    .argument('<workload>')
    .argument('<file>', 'the new program: a class in a .ts or .js file, or a .wasm module')
    .option('--dry-run', 'try the new program on a copy of the state, run no effect, and print the report')
    .json()
    .action((workload: string, source: string, flags: DirectoryFlags & DryRunFlags & EnvFlags) => {
      const tried = `${workload} could run ${source}; this was a dry run, and nothing was changed`
      return callOwner('upgrade', { workload, source }, flags, flags.dryRun ? tried : `${workload} runs ${source} now`)
    })
  addDirectoryFlag(program.command('end'))
    .summary('end a workload at once')
    .description(
      'Ends a workload on a node of this user, or of its fleet. The state of a program is deleted, and its name can be used again. A virtual machine has its plug pulled, and its disks stay: stop shuts it down, and delete-disks deletes them. A declared workload that has lost its state begins anew after this.',
    )
    .argument('<workload>')
    .option('--reason <text>', 'the reason, which is written to the journal', 'ended by its operator')
    .dryRun()
    .json()
    .action(
      async (
        workload: string,
        { dir, dryRun, reason }: DirectoryFlags & DryRunFlags & { readonly reason: string },
        { output }: Command,
      ) => {
        using taker = await findOrderTaker('end', workload, dir)
        const { caller, directory, owner } = taker
        await tellLosses(caller, 'end', workload)
        if (dryRun) return printDryRun(await caller.call('end', { workload, dryRun }), output)
        await caller.call('end', { workload, reason })
        output.tell(`${workload} has ended${owner === undefined ? '' : ` on ${owner}`}`, { workload, ended: true, reason, directory })
      },
    )
}

async function callOwner(
  operation: string,
  { workload, source }: { readonly workload: string; readonly source?: string },
  { dir, dryRun, json, ...flags }: DirectoryFlags & DryRunFlags & EnvFlags,
  success: string,
): Promise<void> {
  const env = await readEnv(flags)
  using taker = await findOrderTaker(operation, workload, dir)
  const { caller, directory } = taker
  if (operation === 'revive') await tellLosses(caller, operation, workload)
  const args = { workload, env, ...(dryRun && { dryRun }), ...(source !== undefined && (await programArguments(source, directory))) }
  const status = answerWith<WorkloadStatus & { readonly upgrade?: UpgradeReport; readonly note?: string }>(
    await caller.call(operation, args),
    'id',
    'state',
  )
  outputFor(json).tell([success, ...upgradeLines(status.upgrade), ...(status.note ? [status.note] : [])], { ...status, directory })
  const { notCarried = 0, tried } = status.upgrade ?? {}
  if (dryRun && notCarried > 0)
    throw new DwcpError('ERR_WORKLOAD_TRAPPED', `${notCarried} of ${tried} objects would keep their former code`, { details: { workload } })
}
