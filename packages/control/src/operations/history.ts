import type { OperationCall } from '@dwcp/core'
import { controlError } from '../errors.js'
import { programsSince, whyNoWayBack } from '../loop/going-back.js'
import type { Parts } from '../loop/parts.js'
import { refusal } from '../specs/check-specs.js'
import { differencesOf, type SpecDifference } from '../specs/differences.js'
import { withoutDeletions } from '../specs/image-specs.js'
import { namesOf, type Spec, type SpecName } from '../specs/spec.js'
import { holdersOf } from '../store/image-copies.js'
import { isSameRelease, type Revision, releaseOf } from '../store/revisions.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'
import { isOwnSpec } from '../tenants/rules.js'
import { Status } from './read-status.js'
import { type ApplyReport, unknownSpec, writeSpecs } from './write-specs.js'

/** One version of a spec. */
export interface SpecRevision extends Omit<Revision, 'appliedMs' | 'haltedWith' | 'isNeeded'> {
  readonly isCurrent: boolean
  /** What it has changed against the revision before it. The oldest one that is kept has none. */
  readonly changes: readonly SpecDifference[]
  /** Set if its program or its image was deleted to make room, so that only `apply` can bring it back. */
  readonly isProgramGone?: boolean | undefined
}

/** The kept revisions of a spec, oldest first. */
export interface SpecHistory {
  readonly kind: string
  readonly name: string
  readonly revisions: readonly SpecRevision[]
}

/** The result of `rollback`. */
export interface RollbackReport extends ApplyReport {
  /** The revision that was applied again. */
  readonly to: number
}

/** Reads the history from this member's mirror. @throws `ERR_CONTROL_UNKNOWN` */
export function historyOf(parts: Parts, { kind, name }: SpecName, tenant: string | undefined): SpecHistory {
  const { contents, store } = parts
  const all = isOwnSpec(tenant, { kind, name }) ? contents.revisions({ kind, name }) : []
  if (all.length === 0) throw unknownSpec(parts, kind, name, tenant)
  const revisions = all.map(({ appliedMs: _appliedMs, haltedWith, isNeeded: _isNeeded, ...revision }, index): SpecRevision => {
    const { image, program } = revision.spec
    return {
      ...revision,
      ...(haltedWith !== undefined && {
        halt:
          revision.halt ??
          `its ${image === undefined ? 'program' : 'image'} has done badly${revision.spec['env'] ? ' with these settings' : ''}, as revision ${haltedWith} has shown`,
      }),
      isCurrent: index === all.length - 1,
      changes: differencesOf(releaseOf((all[index - 1] ?? revision).spec), releaseOf(revision.spec)),
      ...(typeof image === 'string' && holdersOf(parts, image).length === 0 && { isProgramGone: true }),
      ...(typeof program === 'string' && sourceOf(store, storedAs(store, { name, program })) === undefined && { isProgramGone: true }),
    }
  })
  return { kind, name, revisions }
}

/**
 * Applies a former revision as a new one, with all the checks of `apply`. Without `to` it takes the newest that differs from the current
 * one and has not halted, so that a second rollback does not bring a bad release back.
 *
 * @throws `ERR_CONTROL_SPEC`, `ERR_CONTROL_UNKNOWN`; `ERR_CONTROL_REPLACED` if another order changes the spec first.
 */
export async function rollBack(
  parts: Parts,
  { dryRun, kind, name, to }: SpecName & { readonly to?: number | undefined; readonly dryRun?: boolean | undefined },
  call: OperationCall,
): Promise<RollbackReport> {
  await parts.store.sync(call.signal)
  const { revisions } = historyOf(parts, { kind, name }, call.tenant)
  const stored = parts.contents.spec(kind, name)
  if (stored === undefined) throw refusal([`${name} was applied by a later version: run the command on a member that has it`])
  if (stored.isDeleted) throw refusal([`${name} is being deleted: only dwcp apply cancels that`])
  const target = rollbackTarget(revisions, stored.spec, to)
  if (target === undefined) {
    const kept = `its revisions are ${revisions.map(({ number }) => number).join(', ')}`
    const why = to !== undefined ? `no revision ${to}; ${kept}` : 'no earlier revision'
    const advice = to === undefined && revisions.length > 1 ? ` that differs and has not halted; ${kept}, so choose one with --to` : ''
    throw controlError('ERR_CONTROL_UNKNOWN', `the ${kind} spec ${name} has ${why}${advice}`)
  }
  const code = 'image' in target.spec ? 'image' : 'program'
  if (target.isProgramGone)
    throw refusal([`${name}: the ${code} of revision ${target.number} is no longer stored: apply a file that has that ${code}`])
  await requireWayBack(parts, { current: stored.spec, revisions, target }, call.signal)
  // Workloads that a lower count left behind would keep the bad release, and a tenant may not lower it at all.
  const count = 'count' in stored.spec ? stored.spec.count : undefined
  const keepsCount = Number(count) > Number(target.spec['count']) && (call.tenant !== undefined || revisions.at(-1)?.halt !== undefined)
  const spec = {
    ...releaseOf(target.spec),
    ...withoutDeletions(target.spec),
    ...(keepsCount && { count }),
    ...('stopped' in stored.spec && { stopped: stored.spec.stopped }),
  }
  const rollback = { to: target.number, from: stored }
  const change = programChange(parts, stored.spec, target)
  const { changes, plan } = await writeSpecs(parts, { specs: [spec], dryRun, rollback }, call)
  const noted = changes.map((one) =>
    change && one.change === 'changed' ? { ...one, note: [change, one.note].filter(Boolean).join('; ') } : one,
  )
  return { changes: noted, plan, to: target.number }
}

/** The revision with the number `to`, or else the newest that differs from the current spec and has not halted. */
export const rollbackTarget = (
  revisions: readonly SpecRevision[],
  current: Spec<string>,
  to: number | undefined,
): SpecRevision | undefined =>
  revisions.findLast(({ halt, number, spec }) => (to === undefined ? halt === undefined && !isSameRelease(spec, current) : number === to))

/** Refuses what the loop's own rollback would. It counts on the current program having run, unless its release has halted. */
async function requireWayBack(
  parts: Parts,
  { current, revisions, target }: { current: Spec<string>; revisions: readonly SpecRevision[]; target: SpecRevision },
  signal: AbortSignal,
): Promise<void> {
  const { program: to } = target.spec
  if (current.kind !== 'workload' || typeof to !== 'string') return
  const { plan } = new Status(parts)
  const names = namesOf(current).filter((one) => (parts.node.ownership.known(one) ?? { ended: '' }).ended === undefined)
  const running = names.flatMap((one) => plan.programOf?.(one) ?? current.program ?? [])
  const last = revisions.findLastIndex(({ halt, spec }) => halt === undefined || running.some((one) => one === spec['program']))
  const since = programsSince(revisions.slice(0, last + 1), target.number)
  if (names.length === 0 || [...running, ...since.slice(-1)].every((one) => one === to)) return
  const why = await whyNoWayBack(parts.store, { name: current.name, to, from: running, between: since }, signal)
  if (why !== undefined) throw refusal([`${current.name} cannot be rolled back: ${why}`])
}

/** After a halt, other programs run than the spec names, so the differences of the specs do not show what is replaced. */
function programChange(parts: Parts, spec: Spec<string>, target: SpecRevision): string | undefined {
  const { program } = target.spec
  const others = new Status(parts).of(spec).programs?.filter((one) => one !== program) ?? []
  if (typeof program !== 'string' || others.length === 0) return undefined
  return `the program that runs changes: ${others.map((one) => one.slice(0, 19)).join(', ')} → ${program.slice(0, 19)}`
}
