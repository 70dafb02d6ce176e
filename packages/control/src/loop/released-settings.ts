// A class gets the settings that the loop has released to it, which may be those of an earlier revision than its spec's.
import type { TransactionStep } from '@dwcp/core/consensus'
import type { Declared } from '../plan/declared.js'
import { leadOf, settingsIn } from '../plan/releases.js'
import { digestOfSettings } from '../specs/settings.js'
import { specKey } from '../store/contents.js'
import { revisionsIn } from '../store/revisions.js'
import { putLive } from '../store/store.js'
import type { Parts } from './parts.js'

type SettingsParts = Pick<Parts, 'contents' | 'node' | 'store'>
type Settings = Readonly<Record<string, string>>

/** The digest of the settings that were released to a workload. Undefined if it just follows its spec. */
export function releasedTo(parts: SettingsParts, workload: Declared, runs: (program: string) => boolean): string | undefined {
  return settingsIn(parts.contents.memo(leadOf(workload)), runs)
}

/** The settings with that digest. Undefined if no kept revision has them, as after a hand-over: the class then keeps what it has. */
export function settingsNamed({ store }: SettingsParts, { spec }: Declared, digest: string | undefined): Settings | undefined {
  if (digest === undefined || digest === digestOfSettings(spec.env)) return spec.env ?? {}
  if (digest === '') return {}
  const found = revisionsIn(store.get(specKey(spec))).findLast((one) => digestOfSettings(one.spec['env']) === digest)
  return found && Object(found.spec['env'])
}

/** The steps that note the settings of the workloads that the loop has not started itself, so that their next change is a release. */
export function noteSettings(parts: SettingsParts, isBusy: (workload: string) => boolean): readonly TransactionStep[] {
  const { contents, node } = parts
  const steps: TransactionStep[] = []
  for (const workload of contents.declared.values()) {
    const { isDeleted, name, settings, spec } = workload
    if (spec.program === undefined || isDeleted || leadOf(workload) !== name || isBusy(name)) continue
    const memo = contents.memo(name)
    const runs = (node.ownership.known(name) ?? { ended: '' }).ended === undefined
    if (runs && memo?.settings === undefined) steps.push(putLive(`memos/${name}`, { revision: 0, ...memo, settings, next: undefined }))
  }
  return steps
}
