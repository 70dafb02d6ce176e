import { CLOCK_TOLERANCE_MS, sleepUntilAborted } from '@dwcp/base'
import type { Parts } from '../loop/parts.js'
import { digestOf } from '../specs/modules.js'
import { BEGUN, type Begun, begunBackups, type Outcome, outcomeSteps } from '../store/backup-outcomes.js'
import { deleteLive, isAtRevision, LIVE, putLive } from '../store/store.js'

/** Each member withdraws a problem within two of its ticks, and then tells the others. */
const WITHDRAWAL_MS = 6000
const LOOK_MS = 100

/** The note that a backup has begun. It is disposed of when the backup has ended. */
export interface Attempt extends Disposable {
  readonly key: string
}

/** Notes each ordered backup in the store while it runs, since a node that dies cannot record the failure. */
export class Attempts {
  readonly #parts: Parts
  readonly #running = new Set<string>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async begin(what: Omit<Begun, 'node' | 'time'>): Promise<Attempt> {
    const { node, report, store } = this.#parts
    const begun = { ...what, node: node.id, time: new Date(store.clock.nowMs()).toISOString() }
    const key = BEGUN + digestOf(JSON.stringify(begun))
    this.#running.add(key)
    // A store that is full must still be backed up.
    await store.use(undefined, (kv, options) => kv.txn([putLive(key, begun)], options)).catch(report)
    return { key, [Symbol.dispose]: () => void this.#running.delete(key) }
  }

  /** Waits until no member reports a failure that a success has cured, since a script may check the fleet right after its backup. */
  async withdrawn(error: string, signal: AbortSignal): Promise<void> {
    const { node, store } = this.#parts
    // A problem has only the start of a long error.
    const text = `has failed: ${error.slice(0, 64)}`
    const isReported = (): boolean =>
      (node.fleet.reportedProblems?.() ?? []).some(({ kind, message }) => kind === 'backup' && message.includes(text))
    for (let waitedMs = 0; waitedMs < WITHDRAWAL_MS && !signal.aborted && isReported(); waitedMs += LOOK_MS)
      await sleepUntilAborted(store.clock, LOOK_MS, signal)
  }

  /** Records a failure for each backup whose node is gone or has restarted. @returns whether any backup was noted */
  async failInterrupted(): Promise<boolean> {
    const { audit, contents, node, store } = this.#parts
    const noted = [...begunBackups(store)]
    for (const [rest, { node: writer, place, schedule, tenant, time, who }] of noted) {
      const key = BEGUN + rest
      const isThere = node.fleet.nodes().some(({ id, state }) => id === writer && state !== 'gone')
      const isOver = writer === node.id ? !this.#running.has(key) : !isThere && node.group.status().role === 'leader'
      const entry = store.get(key)
      if (!isOver || entry === undefined) continue
      const error = `it was interrupted, since ${writer} stopped before it had recorded the end of the backup`
      const found = contents.spec('backup', schedule ?? '')?.spec
      const spec = found?.kind === 'backup' ? found : undefined
      const isLast = (former: Outcome | undefined): boolean =>
        former === undefined || former.time <= time || Date.parse(former.time) > store.clock.nowMs() + CLOCK_TOLERANCE_MS
      const steps = [deleteLive(key), ...outcomeSteps(store, { kind: 'backup', tenant, spec }, { time, place, error }, isLast)]
      const record = { who, what: 'backup.run', subject: schedule, details: { place, tenant }, error }
      await audit.apply([record], steps, { conditions: [isAtRevision(LIVE + key, entry.revision)] })
    }
    return noted.length > 0
  }
}
