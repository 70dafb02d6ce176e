import type { WorkloadStatus } from '@dwcp/core'
import { DwcpError, isDwcpError, type UpgradeReport } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import { tellLosses } from '../../connection/loss-notice.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { carriesNoVariables, refuseClass } from '../../connection/older-upgrades.js'
import { findOrderTaker } from '../../connection/running-node.js'
import { outputFor } from '../../terminal/output.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { addImageUpgradeFlags, type ImageUpgradeFlags, programOf, upgradeImage } from '../machines/upgrade-image.js'
import { loadProgram, programArguments } from '../program-source.js'
import { addEnvFlags, type EnvFlags, readEnv } from '../settings/env-flags.js'
import { upgradeLines } from './upgrade-text.js'

export function addOrderCommands(program: Command): void {
  addDirectoryFlag(program.command('revive'))
    .summary('restart a failed durable workload from its saved state; an old copy loses later writes')
    .description(
      'Restarts a durable workload from its state before the failure. The requests that it was working on are refused. A program that was lost with a buried node resumes from the copy that this node has brought back. Where only an old copy is left, later writes are lost, so at a terminal it asks first.',
    )
    .argument('<workload>')
    .expects()
    .yes()
    .json()
    .action((workload: string, flags: DirectoryFlags) => callOwner('revive', { workload }, flags, `${workload} runs again`))
  addImageUpgradeFlags(addEnvFlags(addDirectoryFlag(program.command('upgrade'))))
    .summary('replace the program of a durable workload, or the image of a machine')
    .description(
      'Replaces the program of a running durable workload. The old program hands its state to the new one (docs/classes/upgrade-a-class.md explains how). If that fails, the old one keeps running. For a class, the command prints what was kept, added, dropped and ended. With --image, the machine of a container image reboots into that version with its volumes, and is rolled back unless the version proves healthy.',
    )
    .argument('<workload>')
    .argument('[file...]', 'the new program: a class in a .ts or .js file, or a .wasm module; with --image, its command')
    .expects()
    .option('--dry-run', 'try the new program on a copy of the state, run no effect, and print the report')
    .json()
    .action(
      (
        workload: string,
        words: readonly string[],
        flags: DirectoryFlags & DryRunFlags & EnvFlags & ImageUpgradeFlags,
        { output }: Command,
      ) => {
        if (flags.image !== undefined) return upgradeImage(workload, words, { ...flags, image: flags.image }, output)
        const source = programOf(words, flags)
        const tried = `${workload} could run ${source}; this was a dry run, and nothing was changed`
        return callOwner('upgrade', { workload, source }, flags, flags.dryRun ? tried : `${workload} runs ${source} now`)
      },
    )
  addDirectoryFlag(program.command('end'))
    .summary('end a workload at once, and delete the state of a program')
    .description(
      'Ends a workload on a node of this user, or of its fleet. The state of a program is deleted with all its replicas, and its name can be used again: stop keeps the state. A virtual machine has its plug pulled, and its disks stay: stop shuts it down, and delete-disks deletes them. A declared workload that has lost its state starts empty after this. At a terminal it asks first.',
    )
    .argument('<workload>')
    .option('--reason <text>', 'the reason, which is written to the journal', 'ended by its operator')
    .expects()
    .yes()
    .dryRun()
    .json()
    .action(async (workload: string, flags: DirectoryFlags & ConfirmFlags & { readonly reason: string }, { output }: Command) => {
      const { dir, dryRun, reason } = flags
      using taker = await findOrderTaker('end', workload, dir).catch((error: unknown) => {
        if (dryRun || !isDwcpError(error) || error.details['wasEnded'] !== true) throw error
        return undefined
      })
      if (taker === undefined) return output.tell(`${workload} was ended before`, { workload, ended: true })
      const { caller, directory, owner } = taker
      await tellLosses(caller, 'end', workload)
      const preview = (): Promise<unknown> => caller.call('end', { workload, ...expectedIn(flags), dryRun: true })
      if (dryRun) return printDryRun(await preview(), output)
      const question = `"dwcp stop" keeps the state of a durable program, and lets a machine shut down. End ${workload} instead?`
      await confirmLoss(flags, { preview, question, declined: 'nothing was ended' })
      await caller.call('end', { workload, ...expectedIn(flags), reason })
      output.tell(`${workload} has ended${owner === undefined ? '' : ` on ${owner}`}`, { workload, ended: true, reason, directory })
    })
}

async function callOwner(
  operation: string,
  { workload, source }: { readonly workload: string; readonly source?: string },
  flags: DirectoryFlags & ConfirmFlags & EnvFlags,
  success: string,
): Promise<void> {
  const { dir, dryRun, json } = flags
  const env = await readEnv(flags)
  using taker = await findOrderTaker(operation, workload, dir)
  const { caller, directory } = taker
  if (operation === 'revive' && (await tellLosses(caller, operation, workload)))
    await confirmLoss(flags, { question: `Revive ${workload} from that copy?`, declined: 'nothing was changed' })
  if (source !== undefined && (await carriesNoVariables(caller))) await refuseClass(workload, (await loadProgram(source)).module)
  const args = {
    workload,
    ...expectedIn(flags),
    env,
    ...(dryRun && { dryRun }),
    ...(source !== undefined && (await programArguments(source, directory))),
  }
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
