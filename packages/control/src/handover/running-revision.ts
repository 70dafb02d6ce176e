import { programOf } from '../loop/observer.js'
import type { Parts } from '../loop/parts.js'
import { releasedTo } from '../loop/released-settings.js'
import type { Declared } from '../plan/declared.js'
import { parseSpec } from '../specs/check-specs.js'
import type { WorkloadSpec } from '../specs/spec.js'
import { appliedMsOf, hasRelease } from '../store/revisions.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'

/**
 * The spec with which a workload leaves, and when that was applied. A release that was taken back, or has not reached the workload yet,
 * stays behind: the other cluster would take it for what the workload runs, and would have no way back.
 */
export function runningRevision(parts: Parts, workload: Declared): { readonly spec: WorkloadSpec<string>; readonly appliedMs: number } {
  const { contents, node, store } = parts
  const { name, spec } = workload
  const told = node.fleet.workloads().find((one) => one.id === name && one.node === node.id)?.durable?.program
  const program = programOf(parts, name, told ?? '') ?? spec.program
  const settings = releasedTo(parts, workload, (one) => one === program) ?? workload.settings
  const revisions = contents.revisions(spec)
  const running = revisions.findLast((one) => hasRelease(one, { program, settings }))
  const { spec: former } = parseSpec(running?.spec)
  if (former?.kind !== 'workload' || sourceOf(store, storedAs(store, { name, program })) === undefined)
    return { spec, appliedMs: appliedMsOf(revisions.at(-1)) }
  // A health method may be new in the release that stays behind.
  return { spec: { ...spec, program, env: former.env, health: former.health }, appliedMs: appliedMsOf(running) }
}
