import type { TransactionStep } from '@dwcp/core/consensus'
import type { Parts } from '../loop/parts.js'
import { digestOfSettings } from '../specs/settings.js'
import { namesOf, type WorkloadSpec } from '../specs/spec.js'
import { specKey } from '../store/contents.js'
import { appliedMsOf, entryFor, hasRelease, revisionsOf, withNeeds } from '../store/revisions.js'
import { putLive } from '../store/store.js'
import type { Incoming } from './admission.js'
import { arrivingSpec } from './arriving-spec.js'

/** What a cluster stores when a workload arrives, and the spec in that, if there is a new one. @throws `ERR_CONTROL_HAND_OVER` */
export function arrivalSteps(
  parts: Parts,
  cluster: string,
  incoming: Incoming,
): { readonly spec?: WorkloadSpec<string> | undefined; readonly steps: readonly TransactionStep[] } {
  const { contents, store } = parts
  const { env, health, name, program } = incoming.spec
  const { appliedMs, hasShardsHere, spec } = arrivingSpec(parts, cluster, incoming)
  const settings = digestOfSettings(env)
  // It keeps the settings that it comes with, until the loop releases others to it.
  const memo = { revision: 0, ...contents.memo(name), settings, next: undefined }
  const steps = hasShardsHere ? [] : [putLive(`memos/${name}`, memo)]
  const stamp = { time: new Date(store.clock.nowMs()).toISOString(), who: `cluster:${cluster}` }
  const winner = spec ?? contents.declared.get(name)?.spec
  if (winner === undefined) return { steps }
  const revisions = withNeeds(contents.revisions(winner), [memo])
  const isKnown = [...revisions, { spec: { ...winner } }].some((one) => hasRelease(one, { program, settings }))
  if (isKnown || hasShardsHere)
    return { spec, steps: spec ? [...steps, putLive(specKey(spec), entryFor(spec, revisions, { ...stamp, appliedMs }))] : steps }
  // What it runs has lost to a newer revision. It enters the history below that one, so that a bad release can go back to it.
  const own = revisions.at(-1)
  const withRunning = entryFor({ ...winner, program, env, health }, revisions, { ...stamp, appliedMs: incoming.appliedMs })
  const kept = withNeeds(
    revisionsOf(withRunning),
    namesOf(winner).flatMap((one) => contents.memo(one) ?? []),
  )
  const entry = entryFor(winner, kept, { ...stamp, who: own?.who, appliedMs: appliedMsOf(own) })
  return { spec, steps: [...steps, putLive(specKey(winner), entry)] }
}
