import { onAbort } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'

/** The most workloads that migrate to one target at the same time: as many as a target accepts by default (`maxArrivals`). */
const MAX_MIGRATING = 16
/** The most workloads that are stopped at the same time on their way to one target. They all wait for its disks and processors. */
const MAX_STOPPED = 2
/** The same for workloads whose standbys have caught up, and whose last rounds are therefore small. */
const MAX_STOPPED_WARM = 4

/** The turns of one outgoing migration. Disposing of it passes them on to others. */
export interface MigrationTurns extends Disposable {
  /** Resolves when the target may be asked to prepare. */
  waitToBegin(signal: AbortSignal): Promise<void>
  /** Call this when the target has prepared and has begun to receive state. */
  prepared(): void
  /** Resolves when the workload may be stopped. The value says whether it had to wait for that. */
  waitToStop(signal: AbortSignal, isWarm?: boolean): Promise<boolean>
  /** Call this when the workload runs on for now: another one may then be stopped. */
  keepRunning(): void
}

type Wish = 'leave' | 'stop'

/**
 * Keeps the pauses of workloads short that migrate to the same node. Few are stopped at the same time, and none while the target
 * prepares for others, which takes it much longer than the last round of a stopped one.
 */
export class TurnsByTarget {
  readonly #targets = new Map<NodeId, TargetTurns>()

  to(node: NodeId): MigrationTurns {
    const target = this.#targets.get(node) ?? new TargetTurns(() => this.#targets.delete(node))
    this.#targets.set(node, target)
    return target.newMigration()
  }
}

class TargetTurns {
  readonly #onUnused: () => void
  readonly #migrating = new Set<object>()
  readonly #preparing = new Set<object>()
  readonly #stopped = new Set<object>()
  readonly #warm = new WeakSet<object>()
  readonly #waiting: Readonly<Record<Wish, Map<object, () => void>>> = { leave: new Map(), stop: new Map() }
  #migrations = 0

  constructor(onUnused: () => void) {
    this.#onUnused = onUnused
  }

  newMigration(): MigrationTurns {
    const me = {}
    let isOver = false
    this.#migrations++
    const end = (...sets: readonly Set<object>[]): void => {
      for (const set of sets) set.delete(me)
      this.#admit()
    }
    return {
      waitToBegin: (signal) => this.#wait('leave', me, signal),
      prepared: () => end(this.#preparing),
      waitToStop: async (signal, isWarm) => {
        if (isOver || this.#stopped.has(me)) return false
        if (isWarm) this.#warm.add(me)
        const turn = this.#wait('stop', me, signal)
        const mustWait = !this.#stopped.has(me)
        await turn
        return mustWait
      },
      keepRunning: () => end(this.#stopped),
      [Symbol.dispose]: () => {
        if (isOver) return
        isOver = true
        end(this.#migrating, this.#preparing, this.#stopped)
        if (--this.#migrations === 0) this.#onUnused()
      },
    }
  }

  #wait(wish: Wish, who: object, signal: AbortSignal): Promise<void> {
    const waiting = this.#waiting[wish]
    return new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const listener = onAbort(signal, () => {
        waiting.delete(who)
        reject(signal.reason)
        this.#admit()
      })
      waiting.set(who, () => {
        listener[Symbol.dispose]()
        resolve()
      })
      this.#admit()
    })
  }

  /** Lets workloads stop before new migrations begin, so that those under way finish and make room. */
  #admit(): void {
    const { leave, stop } = this.#waiting
    for (const [who, begin] of stop) {
      if (this.#preparing.size > 0 || this.#stopped.size >= (this.#warm.has(who) ? MAX_STOPPED_WARM : MAX_STOPPED)) break
      stop.delete(who)
      this.#stopped.add(who)
      begin()
    }
    for (const [who, begin] of leave) {
      if (stop.size > 0 || this.#stopped.size > 0 || this.#migrating.size >= MAX_MIGRATING) break
      leave.delete(who)
      this.#migrating.add(who)
      this.#preparing.add(who)
      begin()
    }
  }
}
