import { Semaphore } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'

/** The most workloads that migrate to one target at the same time: as many as a target accepts by default (`maxArrivals`). */
const MAX_MIGRATING = 16
/** The most workloads that are stopped at the same time on their way to one target. They all wait for its disks and processors. */
const MAX_STOPPED = 2
/** The same for workloads whose standbys have caught up, and whose last rounds are therefore small. */
const MAX_STOPPED_WARM = 4

/** The slots of one outgoing migration. Disposing of it passes them on to others. */
export interface MigrationSlots extends Disposable {
  /** Resolves when the target may be asked to prepare. */
  waitToBegin(signal: AbortSignal): Promise<void>
  /** Call this when the target has prepared and has begun to receive state. */
  prepared(): void
  /** Resolves when the workload may be stopped. The value says whether it had to wait for that. */
  waitToStop(signal: AbortSignal, isWarm?: boolean): Promise<boolean>
  /** Call this when the workload runs on for now: another one may then be stopped. */
  keepRunning(): void
}

interface Migration {
  /** Whether the target has prepared for it. */
  isPrepared: boolean
  /** Whether its standby has caught up. */
  isWarm: boolean
}

/**
 * Keeps the pauses of workloads short that migrate to the same node. Few are stopped at the same time, and none while the target
 * prepares for others, which takes it much longer than the last round of a stopped one.
 */
export class SlotsByTarget {
  readonly #targets = new Map<NodeId, TargetSlots>()

  to(node: NodeId): MigrationSlots {
    const target = this.#targets.get(node) ?? new TargetSlots(() => this.#targets.delete(node))
    this.#targets.set(node, target)
    return target.newMigration()
  }
}

class TargetSlots {
  readonly #onUnused: () => void
  /** Workloads stop before new migrations begin, so that those under way finish first. */
  readonly #migrating: Semaphore<Migration> = new Semaphore(() =>
    this.#stopped.holders.size + this.#stopped.waitingCount > 0 ? 0 : MAX_MIGRATING,
  )
  readonly #stopped: Semaphore<Migration> = new Semaphore(({ isWarm }) => {
    if ([...this.#migrating.holders].some(({ isPrepared }) => !isPrepared)) return 0
    return isWarm ? MAX_STOPPED_WARM : MAX_STOPPED
  })
  #migrations = 0

  constructor(onUnused: () => void) {
    this.#onUnused = onUnused
  }

  newMigration(): MigrationSlots {
    const migration: Migration = { isPrepared: false, isWarm: false }
    let isOver = false
    this.#migrations++
    return {
      waitToBegin: async (signal) => {
        signal.throwIfAborted()
        await this.#migrating.acquire(migration, signal)
      },
      prepared: () => {
        migration.isPrepared = true
        this.#stopped.admit()
      },
      waitToStop: async (signal, isWarm) => {
        if (isOver || this.#stopped.holders.has(migration)) return false
        if (isWarm) migration.isWarm = true
        signal.throwIfAborted()
        const granted = this.#stopped.acquire(migration, signal)
        const mustWait = !this.#stopped.holders.has(migration)
        // If this wait is aborted, it holds up new migrations no longer.
        await granted.finally(() => this.#migrating.admit())
        return mustWait
      },
      keepRunning: () => {
        this.#stopped.release(migration)
        this.#migrating.admit()
      },
      [Symbol.dispose]: () => {
        if (isOver) return
        isOver = true
        migration.isPrepared = true
        this.#stopped.release(migration)
        this.#migrating.release(migration)
        if (--this.#migrations === 0) this.#onUnused()
      },
    }
  }
}
