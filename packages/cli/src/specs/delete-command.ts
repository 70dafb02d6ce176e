import type { DryRun } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../command.js'
import { confirm } from '../confirm.js'
import { answerWith } from '../control/call.js'
import { type DryRunFlags, printDryRun } from '../control/dry-run.js'
import { tellLosses } from '../control/loss-notice.js'
import { harmless } from '../harmless.js'
import { withControl } from './reach-control.js'
import { addWaitFlags, follow, type WaitFlags } from './spec-changes.js'

interface DeleteFlags extends WaitFlags, DryRunFlags {
  readonly kind: string
  readonly yes?: boolean
}

/** Adds `dwcp delete`. */
export function addDeleteCommand(program: Command): void {
  addWaitFlags(program.command('delete'), 'its workloads have ended')
    .summary('delete a spec, and end its workloads')
    .description(
      'Deletes a spec and its history. The loop ends the workloads that it declares, and deletes their state. Those that a lower count has left behind run on, and are named. At a terminal it asks first.',
    )
    .argument('<name>', 'the name of the spec')
    .option('--kind <kind>', 'the kind of the spec, such as node or backup', 'workload')
    .option('--yes', 'do not ask')
    .dryRun()
    .action(deleteSpec)
}

function deleteSpec(name: string, flags: DeleteFlags): Promise<void> {
  const { dryRun, json, kind, wait = false, yes } = flags
  return withControl(flags, async (control, output, caller) => {
    const preview = (): Promise<unknown> => caller.call('spec.delete', { kind, name, dryRun: true })
    if (kind === 'workload') await tellLosses(caller, 'delete', name)
    if (dryRun) return printDryRun(await preview(), output)
    let basis: string | undefined
    // The question goes to the standard error, so a script that has redirected that would wait without a word.
    if (!yes && !json && process.stdin.isTTY && process.stderr.isTTY) {
      const shown: Omit<DryRun, 'isDryRun'> = await preview().then(
        (answer) => answerWith<DryRun>(answer, 'effects'),
        // An older node has no dry run.
        (error: unknown) =>
          isDwcpError(error, 'ERR_CORE_OLDER_NODE')
            ? { effects: [`the ${kind} spec ${name} would be deleted, with all the state of its workloads`] }
            : Promise.reject(error),
      )
      basis = shown.basis
      await confirm(`${shown.effects.map(harmless).join('\n')}\nDelete ${harmless(name)}?`, 'nothing was deleted')
    }
    let stays: string | undefined
    let destroys: string | undefined
    await control.delete(name, { kind, basis, onStays: (what) => (stays = what), onDestroys: (what) => (destroys = what) })
    try {
      if (wait) await follow(control, [{ kind, name, isDeleted: true }], flags, output)
      output.line(`${kind} ${name} is deleted${kind === 'workload' && !wait ? ', and the loop ends it' : ''}`)
    } finally {
      // The deletion goes on if the wait fails.
      if (destroys !== undefined) output.line(`  this destroys the state of ${destroys}`)
      if (stays !== undefined) output.line(`  ${output.palette.yellow(stays)}`)
    }
    output.record({ kind, name, deleted: true, stays, destroys })
  })
}
