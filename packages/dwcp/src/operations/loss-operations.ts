import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { copiesInWords } from '../machines/off-copies.js'
import { backupInWords, callAsTenant } from '../rulebook.js'
import { DEPLOY, type OperationContext, type Operations, operation } from './entry/operation.js'
import { Text } from './entry/schemas.js'
import { lastCopyOf, lostOf } from './last-copies.js'

/** How many workloads of a spec with `count` are described. */
const NAMED_MAX = 5
const Step = v.picklist(['end', 'delete', 'revive', 'revert', 'force-disks', 'blank-disks', 'delete-disks'])

/** The operation that commands call before a step that loses anything. */
export const LOSS_OPERATIONS: Operations = {
  losses: operation({
    summary:
      'Says what a `step` would lose of a workload, and names its newest copy and backup. `on` is the node whose disks the step is about. There is no `notice` if it would lose no stored state.',
    ...DEPLOY,
    isChange: false,
    isRead: true,
    tenants: 'confined',
    needsOneWorkload: false,
    args: v.object({ workload: Text, step: Step, on: v.optional(Text) }),
    result: v.object({ notice: v.optional(v.string()) }),
    handle: ({ on, step, workload }, context) =>
      callAsTenant(context.role && context.tenant, workload, async () => {
        const { rules } = context.context
        const notices: string[] = []
        // Only a deletion loses anything under the name of a spec, and only of the workloads that it declares.
        const names = step === 'delete' ? (rules.countedBy(workload) ?? [workload]) : rules.workloadsOf(workload) ? [] : [workload]
        for (const name of names.slice(0, NAMED_MAX)) {
          const loss = await lossOf(step, name, on, context)
          if (loss !== undefined) notices.push(`${loss}; ${backupInWords(name, rules.lastBackupOf(name))}`)
        }
        if (notices.length > 0 && names.length > NAMED_MAX) notices.push(`the spec has ${names.length - NAMED_MAX} more workloads`)
        return { notice: notices.join('\n') || undefined }
      }),
  }),
}

async function lossOf(
  step: v.InferOutput<typeof Step>,
  workload: WorkloadId,
  on: NodeId | undefined,
  call: OperationContext,
): Promise<string | undefined> {
  const { fleet, node, runtime } = call
  const left = await lastCopyOf(workload, call)
  const grant = runtime.ownership.known(workload)
  const isLive = grant !== undefined && grant.ended === undefined
  // The volumes of an image stay as they are, and so does the root that it leaves.
  if (step === 'revert' && fleet.view.workloads().some(({ id, image }) => id === workload && image !== undefined)) return undefined
  if (step === 'revert') return `this loses all that ${workload} has written since its last upgrade`
  const isMissing = fleet.statuses.missing().includes(workload)
  if (step === 'revive') {
    if (isMissing)
      return `the only copy of ${workload} is missing or damaged on ${grant?.owner}, so there is nothing to resume from until its files are back`
    if (left !== undefined) return `this resumes from the copy that is left on ${left}, and loses any later answers`
    // A program that has only trapped stays loaded, and goes on with all its answers.
    const isLoaded = fleet.view.holders(workload).length > 0
    const why = node.fleet.reportedProblems?.().find((one) => one.kind === 'workload' && one.workload === workload)?.message
    return isLoaded || why === undefined ? undefined : `this resumes from the copy that is left, and loses any later answers (${why})`
  }
  if (step === 'end' || step === 'delete') {
    if (left !== undefined) return `this gives up the lost state of ${workload}, and deletes the copy that is left on ${left}`
    if (isMissing || lostOf(workload, call).includes(workload)) return `this gives up the lost state of ${workload}`
    const keepers = isLive ? grant.keepers : fleet.view.holders(workload)[0]?.durable?.keepers
    if (keepers === undefined || fleet.disks.heardOf(workload).all.length > 0) return undefined
    return `this deletes the state of ${workload}, with all its copies, on ${keepers.join(', ')}`
  }
  const known = await fleet.disks.survey(workload)
  if (known.all.length === 0 && grant?.keepers === undefined) return undefined
  // The step is refused while the disks that it is about are in use.
  if (known.all.some((one) => !one.isOff && known.answers(one.node) && (step !== 'delete-disks' || one.node === (on ?? one.node))))
    return undefined
  if (step === 'blank-disks') return `this gives ${workload} blank disks, without what it has written; ${copiesInWords(known)}`
  if (step === 'delete-disks' && on === undefined) return `this deletes the disks of ${workload} on each node that answers`
  const here = on ?? node.id
  const what =
    step === 'force-disks' ? `this boots the disks on ${here}, without any later write to` : `this deletes the disks on ${here} of`
  return `${what} ${workload}; ${copiesInWords(known, here)}`
}
