import { every, unlessAborted, Wakeups } from '@dwcp/base'
import type { DwcpNode } from '@dwcp/core'
import type { Store } from '../store/store.js'

/** Some things change without an event, such as a date or a file. All rounds are made at least this often for those. */
const LONGEST_REST_MS = 60_000
/** The figures of a workload follow its last change by up to two points of its meter. */
const SETTLE_MS = 12_000

/** Times the periodic work of a member, which rests while the store, the group, the fleet and the node stay as they are. */
export class Rounds {
  readonly #node: DwcpNode
  readonly #store: Store
  readonly #report: (error: unknown) => void
  readonly #wakeups = new Wakeups()
  #workloadChangedMs = Number.NEGATIVE_INFINITY

  constructor(node: DwcpNode, store: Store, report: (error: unknown) => void) {
    this.#node = node
    this.#store = store
    this.#report = report
  }

  /** Whether the figures of a workload on this node may change. Those of one that has slept for a while do not. */
  get hasActiveWorkload(): boolean {
    const node = this.#node
    const isAwake = (name: string): boolean =>
      node.workload(name)?.sleep === undefined && node.workloads(name).some(({ state }) => state === 'running')
    if (this.#store.clock.monotonicMs() - this.#workloadChangedMs < SETTLE_MS) return true
    return node.ownership.allKnown(node.id).some(({ ended, workload }) => ended === undefined && isAwake(workload))
  }

  /** Follows the changes until the control plane closes. */
  async run(): Promise<void> {
    const node = this.#node
    const { clock, closing: signal, tickClock } = this.#store
    const follow = async <Change>(changes: AsyncIterable<Change>, matters: (change: Change) => boolean = () => true): Promise<void> => {
      for await (const change of changes) {
        if (signal.aborted) return
        if (matters(change)) this.wake()
      }
    }
    using _owners = node.ownership.watchDurable(() => this.wake())
    using _timer = every(tickClock, LONGEST_REST_MS, () => this.wake())
    // These end with the group or the node, so nothing waits for them.
    for (const following of [
      follow(node.group.changes()),
      // Only a leader looks at the workloads of other nodes.
      follow(node.fleet.changes({ signal }), ({ kind }) => kind === 'nodes' || node.group.status().role === 'leader'),
      follow(node.changes({ signal }), ({ kind }) => {
        if (kind === 'workload') this.#workloadChangedMs = clock.monotonicMs()
        return kind === 'workload'
      }),
    ])
      following.catch(this.#report)
    await follow(this.#store.changes(signal))
  }

  /** Tells of a change that has no event. */
  wake(): void {
    this.#wakeups.wake()
  }

  /** Yields now, and whenever something has changed since. It ends when the signal aborts. */
  async *changes(signal: AbortSignal): AsyncIterable<void> {
    while (!signal.aborted) {
      const changed = this.#wakeups.next()
      yield
      await unlessAborted(signal, changed).catch(() => undefined)
    }
  }

  pauses(intervalMs: number): (isBusy: boolean) => Promise<void> {
    return this.#wakeups.pauses(this.#store.tickClock, intervalMs, this.#store.closing)
  }

  /** Runs `work` after each change, at most once in `intervalMs`. It runs again without a change if it fails or returns true. */
  async repeat(intervalMs: number, work: () => Promise<unknown>): Promise<void> {
    const pause = this.pauses(intervalMs)
    let isBusy = true
    for (await pause(isBusy); !this.#store.closing.aborted; await pause(isBusy)) {
      try {
        isBusy = (await work()) === true
      } catch (error) {
        isBusy = true
        this.#report(error)
      }
    }
  }
}
