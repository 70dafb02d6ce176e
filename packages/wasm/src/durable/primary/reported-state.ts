import { disposable } from '@dwcp/base'
import type { ReplicaStats } from '@dwcp/interface'

/** The state of a durable program, and those who want to hear of its changes. They are called after the step that has made one. */
export class ReportedState {
  state: ReplicaStats['state'] = 'running'
  readonly #listeners = new Set<() => void>()

  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener)
    return disposable(() => void this.#listeners.delete(listener))
  }

  set(state: ReplicaStats['state']): void {
    if (state !== this.state) this.notify()
    this.state = state
  }

  notify(): void {
    for (const listener of this.#listeners) queueMicrotask(listener)
  }
}
