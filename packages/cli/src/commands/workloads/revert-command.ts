import type { DryRun, WorkloadStatus } from '@dwcp/core'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import { tellLosses } from '../../connection/loss-notice.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { findOrderTaker } from '../../connection/running-node.js'
import { confirm } from '../confirm.js'

type RevertFlags = DirectoryFlags & DryRunFlags & { readonly yes?: boolean }

export function addRevertCommand(program: Command): void {
  addDirectoryFlag(program.command('discard-upgrade'))
    .summary('undo the last upgrade, and lose what a program has written since')
    .description(
      'Returns a durable workload to the program and the state that it had before its last upgrade, for 24 hours after that. All that was written since is lost, so it asks first. To keep the data, upgrade to the former code instead. The machine of a container image reboots into its former version, and keeps its volumes as they are.',
    )
    .argument('<workload>')
    .expects()
    .yes('do not ask; a script needs this')
    .dryRun()
    .json()
    .action(async (workload: string, flags: RevertFlags, { output }: Command) => {
      const { dir, dryRun, yes } = flags
      const args = { workload, ...expectedIn(flags) }
      using taker = await findOrderTaker('revert', workload, dir)
      const { caller, directory } = taker
      await tellLosses(caller, 'revert', workload)
      if (dryRun || !yes) {
        const preview = await caller.call('revert', { ...args, dryRun: true })
        if (dryRun) return printDryRun(preview, output)
        await confirm(`${answerWith<DryRun>(preview, 'effects').effects.join('.\n')}.`, 'nothing was changed')
      }
      const status = answerWith<WorkloadStatus>(await caller.call('revert', args), 'id', 'state')
      const now = status.image
        ? `runs its former image ${status.image.id.slice(0, 12)}`
        : 'has its program and its state from before the upgrade'
      output.tell(`${workload} ${now}`, { ...status, directory })
    })
}
