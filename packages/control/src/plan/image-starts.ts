// A machine turns off when its command ends, and for a change of its options. So a start may begin a release, or take one back.
import { decodeEnding } from '@dwcp/interface/internal'
import { healthRulesOf } from '../specs/health.js'
import type { Declared } from './declared.js'
import { TRIES_MAX } from './outcome.js'
import type { Action, Memo, ObservedWorkload } from './plan-types.js'

interface ImageStart extends Pick<Action, 'keepsProgram'> {
  readonly changes: Partial<Memo>
  /** Present if it starts with its former version. */
  readonly why?: string
}

/** The version to which a machine has gone back or is going, since its release does worse or could not be carried out. */
function wayBackIn({ halt, release, upgradedMs }: Memo): string | undefined {
  const isBack = release?.worse === undefined ? halt !== undefined && upgradedMs === undefined : release.stuck === undefined
  return isBack ? release?.from : undefined
}

/** The version that the loop has given a machine last. */
export const versionIn = (memo: Memo): string | undefined =>
  wayBackIn(memo) ?? (memo.upgradedMs === undefined ? undefined : memo.release?.to) ?? memo.version

/**
 * Decides with which version the machine of an image starts.
 *
 * @param last - Its last run, as the group's log has it. Gossip tells of its disks only later.
 */
export function planImageStart(workload: Declared, memo: Memo, last: Pick<ObservedWorkload, 'ended' | 'epoch'>, nowMs: number): ImageStart {
  const { name, program: to = '', spec } = workload
  const { errors, release, upgradedMs } = memo
  const { cause, reason } = decodeEnding(last.ended ?? '')
  // An order that has failed, or was lost with its leader, may have left any version on the disks.
  const hasRun = errors === undefined && last.epoch > (memo.epoch ?? 0) && cause !== 'ordered' && cause !== 'not-started'
  const back = wayBackIn(memo)
  if (back !== undefined) return { changes: { version: back }, keepsProgram: hasRun && release?.isBack === true }
  const from = versionIn(memo)
  if (from !== undefined && from !== to) {
    const begun = { from, to, atMs: nowMs, ...(cause === 'exited' && { hadTrapped: true }) }
    return { changes: { version: to, release: begun, upgradedMs: nowMs } }
  }
  const refusal = (errors?.count ?? 0) >= TRIES_MAX ? Object.values(errors?.byNode ?? {}).at(-1) : undefined
  const failure = hasRun && cause === 'exited' ? reason : refusal
  const isWatched = release !== undefined && !release.hadTrapped && nowMs - (upgradedMs ?? release.atMs) < healthRulesOf(spec).watchMs
  if (failure === undefined || !isWatched || release.stuck !== undefined)
    return { changes: { version: to }, keepsProgram: hasRun && from === to }
  const worse = `${name} has failed after its upgrade: ${failure}`
  return {
    changes: { version: release.from, halt: worse, release: { ...release, worse } },
    why: `it is being rolled back to its former version, since ${worse}`,
  }
}
