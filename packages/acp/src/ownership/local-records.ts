import { disposable } from '@dwcp/base'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import type { OwnershipRecord } from './record.js'

/** The ownership records that a node knows. They may be outdated. */
export abstract class LocalRecords {
  /** Grows whenever a record changes. */
  changeCount = 0
  readonly #watchers = new Map<WorkloadId, Set<() => void>>()
  readonly #durableWatchers = new Set<(workload: WorkloadId) => void>()
  /** A node asks for its own records many times a second, and they are few among many. */
  #owned: { readonly owner: NodeId; readonly records: readonly OwnershipRecord[] } | undefined

  abstract get(workload: WorkloadId): OwnershipRecord | undefined
  abstract records(): readonly OwnershipRecord[]
  /** Whether the workload ended so long ago, at this epoch or later, that its record was deleted. */
  abstract isForgotten(workload: WorkloadId, epoch: number): boolean

  ownedBy(owner: NodeId): readonly OwnershipRecord[] {
    if (this.#owned?.owner !== owner) this.#owned = { owner, records: this.records().filter((record) => record.owner === owner) }
    return this.#owned.records
  }

  /** Calls `watcher` after each change to the workload. */
  watch(workload: WorkloadId, watcher: () => void): Disposable {
    const watchers = this.#watchers.get(workload) ?? new Set()
    this.#watchers.set(workload, watchers.add(watcher))
    return disposable(() => {
      watchers.delete(watcher)
      if (watchers.size === 0 && this.#watchers.get(workload) === watchers) this.#watchers.delete(workload)
    })
  }

  watchDurable(watcher: (workload: WorkloadId) => void): Disposable {
    this.#durableWatchers.add(watcher)
    return disposable(() => void this.#durableWatchers.delete(watcher))
  }

  protected notify(workload: WorkloadId): void {
    this.changeCount++
    this.#owned = undefined
    for (const watcher of [...(this.#watchers.get(workload) ?? [])]) watcher()
    if (this.get(workload)?.keepers !== undefined) for (const watcher of [...this.#durableWatchers]) watcher(workload)
  }

  protected notifyAll(): void {
    this.changeCount++
    this.#owned = undefined
    const durable = this.records().flatMap(({ keepers, workload }) => (keepers === undefined ? [] : [workload]))
    for (const workload of new Set([...this.#watchers.keys(), ...durable])) this.notify(workload)
  }
}
