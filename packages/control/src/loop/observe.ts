import { declaredBy } from '../plan/declared.js'
import { planDeclared } from '../plan/plan.js'
import type { History, Memo, Observed, Plan, StoredSpec } from '../plan/plan-types.js'
import type { AuditEntry } from '../store/audit-log.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { Observer } from './observer.js'
import type { Parts } from './parts.js'

/** What a member knows at one moment, for packages that carry out a kind of spec themselves. */
export interface LoopState {
  readonly specs: readonly StoredSpec[]
  readonly observed: Observed
  readonly memos: History['memos']
  readonly isPaused: boolean
  /** The values below `dwcp/control/live/` whose keys have this prefix, by the rest of their keys. */
  notes(prefix: string): ReadonlyMap<string, unknown>
  /**
   * Writes records of the audit log and such values in one transaction; `undefined` deletes a value.
   * @returns false if the specs or the pause have changed since this state was taken, or another `write` has come first.
   */
  write(entries: readonly AuditEntry[], notes: Readonly<Record<string, unknown>>): Promise<boolean>
}

const observers = new WeakMap<Parts['contents'], Observer>()

/** What this member knows now. It is the same object as before if nothing has changed. */
export const observe = (parts: Parts): Observed => observers.getOrInsertComputed(parts.contents, () => new Observer(parts)).observe()

/** Any member can make the plan, so any member can explain it. Only the leader knows which actions are under way. */
export function planNow(
  parts: Parts,
  history: Omit<History, 'memos'>,
  specs?: readonly StoredSpec[],
  observed: Observed = observe(parts),
): Plan {
  const { contents } = parts
  const wanted = specs ? { specs, declared: declaredBy(specs) } : { specs: contents.specs(), declared: contents.declared }
  const memos = withManualHalts(parts, observed)
  return planDeclared(wanted, observed, { ...history, memos }, parts.store.clock.nowMs())
}

/** The halt of a manual upgrade is written before it, and holds only while the workload runs another program than its spec names. */
function withManualHalts({ contents }: Parts, { workloads }: Observed): Map<string, Memo> {
  const memos = new Map(contents.memos())
  for (const [name, memo] of memos) {
    const { manualHalt, halt = manualHalt } = memo
    if (manualHalt === undefined || halt !== manualHalt) continue
    const declared = contents.declared.get(name)?.spec.program
    const isCurrent = (workloads.get(name)?.report?.program ?? declared) === declared
    memos.set(name, { ...memo, halt: isCurrent ? undefined : halt })
  }
  return memos
}

/** Take it and read it without an `await` in between, since most of it is worked out only when it is read. */
export function loopState(parts: Parts): LoopState {
  const { audit, contents, store } = parts
  const conditions = [store.unchanged()]
  let observed: Observed | undefined
  return {
    get specs() {
      return contents.specs()
    },
    get observed() {
      observed ??= observe(parts)
      return observed
    },
    get memos() {
      return contents.memos()
    },
    isPaused: contents.isPaused,
    notes: (prefix) => new Map(store.under(prefix).map(([key, { value }]) => [key, value])),
    async write(entries, notes) {
      const steps = Object.entries(notes).map(([key, value]) => (value === undefined ? deleteLive(key) : putLive(key, value)))
      return audit.apply(entries, [...steps, NEW_VERSION], { conditions })
    },
  }
}
