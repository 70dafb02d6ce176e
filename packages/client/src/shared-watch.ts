import { disposable } from '@dwcp/base'
import type { Call } from './call.js'
import { type FleetState, stateOf } from './fleet-state.js'

interface Follower {
  onState(state: FleetState): void
  onError(error: unknown): void
}

const watches = new WeakMap<Call, SharedWatch>()

/** Tells a follower each state of the fleet, until the result is disposed or it gets an error. */
export function watchFleet(call: Call, follower: Follower): Disposable {
  const watch = watches.get(call) ?? new SharedWatch(call)
  watches.set(call, watch)
  return watch.add(follower)
}

/**
 * All waits and events of a client share one call, since a browser has only six connections to a host. A new follower must not get a
 * state from before an order that it has just given. So the call is made anew for it, and then takes the place of the former one.
 */
class SharedWatch {
  readonly #call: Call
  /** Each follower, with the number of the first call that began after it. */
  readonly #followers = new Map<Follower, number>()
  #calls = 0
  #current: AbortController | undefined
  /** The call that has yet to give its first state. */
  #next: AbortController | undefined

  constructor(call: Call) {
    this.#call = call
  }

  add(follower: Follower): Disposable {
    this.#followers.set(follower, this.#calls + 1)
    this.#callIfDue()
    return disposable(() => this.#remove(follower))
  }

  #callIfDue(): void {
    if (this.#next !== undefined || ![...this.#followers.values()].some((first) => first > this.#calls)) return
    const number = ++this.#calls
    const own = new AbortController()
    this.#next = own
    const onEvent = (view: Parameters<typeof stateOf>[0]): void => {
      if (own.signal.aborted) return
      if (this.#next === own) {
        this.#current?.abort()
        this.#current = own
        this.#next = undefined
        this.#callIfDue()
      }
      const state = stateOf(view)
      for (const [follower, first] of this.#followers) if (first <= number) follower.onState(state)
    }
    this.#call('fleet-watch', {}, { signal: own.signal, onEvent }).catch((error: unknown) => {
      if (own.signal.aborted) return
      // The other call may be at a node that is well.
      const isNext = this.#next === own
      if (isNext) this.#next = undefined
      for (const [follower, first] of this.#followers) if (isNext ? first === number : first <= number) this.#fail(follower, error)
      this.#callIfDue()
    })
  }

  #fail(follower: Follower, error: unknown): void {
    this.#remove(follower)
    follower.onError(error)
  }

  #remove(follower: Follower): void {
    if (!this.#followers.delete(follower) || this.#followers.size > 0) return
    for (const call of [this.#current, this.#next]) call?.abort()
    this.#current = undefined
    this.#next = undefined
  }
}
