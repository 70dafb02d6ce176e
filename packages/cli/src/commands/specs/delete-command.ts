import type { Command } from '../../command.js'
import { requireDoneBefore } from '../../connection/done-before.js'
import { printDryRun } from '../../connection/dry-run.js'
import { tellLosses } from '../../connection/loss-notice.js'
import { withControl } from '../../connection/reach-control.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { addWaitFlags, follow, type WaitFlags } from './spec-changes.js'

interface DeleteFlags extends WaitFlags, ConfirmFlags {
  readonly kind: string
}

/** Adds `dwcp delete`. */
export function addDeleteCommand(program: Command): void {
  addWaitFlags(program.command('delete'), 'its workloads have ended')
    .summary('delete a spec, its workloads and the state of its programs')
    .description(
      'Deletes a spec and its history. The loop ends the workloads that it declares, and deletes their state. Those that a lower count has left behind keep running, and are named. At a terminal it asks first.',
    )
    .argument('<name>', 'the name of the spec')
    .option('--kind <kind>', 'the kind of the spec, such as node or backup', 'workload')
    .yes()
    .dryRun()
    .action(deleteSpec)
}

function deleteSpec(name: string, flags: DeleteFlags): Promise<void> {
  const { dryRun, kind, wait = false } = flags
  return withControl(flags, async (control, output, caller) => {
    const preview = (): Promise<unknown> => caller.call('spec.delete', { kind, name, dryRun: true })
    const hasState = kind === 'workload' && (await tellLosses(caller, 'delete', name))
    if (dryRun) return printDryRun(await preview(), output)
    const question = `Delete ${name}${kind === 'workload' ? ', with the state of its programs' : ''}?`
    let stays: string | undefined
    let destroys: string | undefined
    try {
      const basis = (await confirmLoss(flags, { preview, question }))?.basis
      await control.delete(name, { kind, basis, onStays: (what) => (stays = what), onDestroys: (what) => (destroys = what) })
    } catch (error) {
      const removal = { unknownCode: 'ERR_CONTROL_UNKNOWN', what: 'delete', subject: name, details: { kind } }
      await requireDoneBefore(error, removal, (...call) => caller.call(...call))
      // A workload without a spec may have the name by now, and the refusal says how to end it.
      if (hasState) throw error
      return output.tell(`the ${kind} spec ${name} was deleted before`, { kind, name, deleted: true })
    }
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
