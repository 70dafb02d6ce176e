import { sleep } from '@dwcp/base'
import type { OperationCall } from '@dwcp/core'
import { controlError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import type { Memo, StoredSpec } from '../plan/plan-types.js'
import { KINDS } from '../specs/check-specs.js'
import { isImageVersion } from '../specs/image-specs.js'
import { namesOf } from '../specs/spec.js'
import { digestOfSpec } from '../store/contents.js'
import { isOwnSpec } from '../tenants/rules.js'
import { LaterMoves } from './later-moves.js'
import { type Status, troubleInWords } from './read-status.js'
import { unknownSpec } from './write-specs.js'

/** A spec to wait for. With only its kind and name, any spec of that name will do, and so will its deletion. */
export interface AwaitedSpec {
  readonly kind: string
  readonly name: string
  /** The `digest` that `apply` has given. The wait fails if another spec takes this one's place, or if it is deleted. */
  readonly digest?: string | undefined
  /** Waits for its deletion, and fails if it is applied again. */
  readonly isDeleted?: boolean | undefined
}

const POLL_MS = 25
/** How long the report of an upgrade is awaited once the workload runs. It never comes if the leader has died meanwhile. */
const REPORT_WAIT_MS = 10_000
/** The states in which a spec needs nothing more, and those from which only its user can help it. */
const SETTLED = [
  'running',
  'finished',
  'stopped',
  'handed over',
  'written',
  'linked',
  'unlinked',
  'declared',
  'drained',
  'alive',
  'suspect',
  'gone',
  'unknown',
]
const STUCK = ['failed', 'halted']

/** @throws `ERR_CONTROL_FAILED`, `ERR_CONTROL_REPLACED`; `ERR_CONTROL_UNKNOWN` for a name that neither a spec nor a record has. */
export async function waitForSpecs(
  parts: Parts,
  named: readonly AwaitedSpec[],
  status: (signal: AbortSignal) => Promise<Status>,
  { send, signal, tenant }: Pick<OperationCall, 'send' | 'signal' | 'tenant'>,
): Promise<void> {
  const { audit, contents, store } = parts
  const storedOf = (spec: AwaitedSpec): StoredSpec | undefined =>
    isOwnSpec(tenant, spec) ? contents.spec(spec.kind, spec.name) : undefined
  const whyReplaced = (): string | undefined => named.map((spec) => whyNotAwaited(spec, storedOf(spec))).find(Boolean)
  await store.reach(0, signal)
  // It would pass for one that was deleted.
  const misspelt = named.find(({ kind }) => !Object.hasOwn(KINDS, kind))
  if (misspelt !== undefined) throw unknownSpec(parts, misspelt.kind, misspelt.name, tenant)
  // Another member may have written the spec a moment ago.
  if (whyReplaced() !== undefined || !named.every(storedOf)) await store.sync(signal)
  for (const spec of named.filter((one) => storedOf(one) === undefined && one.digest === undefined && !one.isDeleted)) {
    const records = isOwnSpec(tenant, spec) ? await audit.list(1, ({ subject }) => subject === spec.name, signal) : []
    if (records.length === 0) throw unknownSpec(parts, spec.kind, spec.name, tenant)
  }
  const told = new Map<string, string>()
  const laterMoves = new LaterMoves()
  let unsettledMs = store.clock.monotonicMs()
  // Ends when the caller cancels, at the latest.
  for (;;) {
    const startMs = store.clock.monotonicMs()
    const now = await status(signal)
    const why = whyReplaced()
    if (why !== undefined) throw controlError('ERR_CONTROL_REPLACED', why)
    const all = named.flatMap((spec) => storedOf(spec) ?? []).map(({ spec }) => now.of(spec))
    const isReportDue = all.some(({ spec }) => spec.kind === 'workload' && namesOf(spec).some((one) => isUnreported(contents.memo(one))))
    const costMs = store.clock.monotonicMs() - startMs
    for (const { spec: _, ...one } of all) {
      const key = `${one.kind} ${one.name}`
      const text = `${one.status} ${one.state} ${one.why} ${one.losses}`
      if (told.get(key) !== text) await send(one)
      told.set(key, text)
    }
    const stuck = all.find(({ state }) => STUCK.includes(state))
    if (stuck !== undefined) throw controlError('ERR_CONTROL_FAILED', troubleInWords(stuck.name, stuck))
    const isDone = (workload: string): boolean => {
      const { state = 'ending' } = now.plan.workloads.get(workload) ?? {}
      // It has not run as a later revision of its spec declares.
      return laterMoves.excuses(`${workload} ${contents.declared.get(workload)?.revision}`, state) || SETTLED.includes(state)
    }
    const isSettled = all
      .flatMap(({ spec, state }) => (spec.kind === 'workload' ? namesOf(spec).map(isDone) : SETTLED.includes(state)))
      .every(Boolean)
    if (!isSettled) unsettledMs = store.clock.monotonicMs()
    if (isSettled && (!isReportDue || store.clock.monotonicMs() - unsettledMs > REPORT_WAIT_MS)) return
    await sleep(store.clock, Math.max(POLL_MS, 10 * costMs), signal)
    store.closing.throwIfAborted()
  }
}

/**
 * Whether the leader has ordered an upgrade, and has yet to note its outcome, which moves `upgradedMs` on. Any other member may see the
 * new program run before that.
 */
const isUnreported = (memo: Memo | undefined): boolean =>
  memo?.upgradedMs !== undefined && memo.upgradedMs === memo.release?.atMs && !isImageVersion(memo.release.to) && !memo.errors

function whyNotAwaited({ digest, isDeleted, kind, name }: AwaitedSpec, stored: StoredSpec | undefined): string | undefined {
  const spec = stored?.isDeleted ? undefined : stored?.spec
  const what = isDeleted
    ? spec && 'applied again'
    : digest === undefined || (spec && digestOfSpec(spec) === digest)
      ? undefined
      : spec
        ? 'replaced by another'
        : 'deleted'
  return what && `the ${kind} spec ${name} was ${what} meanwhile: dwcp explain ${name} says by whom`
}
