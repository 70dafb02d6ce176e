import type { NodeId } from '@dwcp/interface'
import type { SyncContext } from './sync-context.js'

export interface PeerWaitOptions {
  /** The peers that count at the moment, the preferred ones first. */
  readonly candidates: () => readonly NodeId[]
  /** How many must succeed. If there are fewer candidates, all of them must. */
  readonly count: number
  readonly attempt: (peer: NodeId, done: (hasSucceeded: boolean) => void) => void
  readonly onDone: (successes: number) => void
}

const MAX_FIRST_ATTEMPTS = 16
const MAX_ATTEMPTS_AT_ONCE = 64

/** Tries something with peers until enough of them have succeeded. The longer that takes, the more peers it tries at once. */
export class PeerWait implements Disposable {
  readonly #context: SyncContext
  readonly #options: PeerWaitOptions
  readonly #succeeded = new Set<NodeId>()
  readonly #trying = new Set<NodeId>()
  #spare = 0
  #timer: Disposable | undefined
  #isOver = false

  constructor(context: SyncContext, options: PeerWaitOptions) {
    this.#context = context
    this.#options = options
    this.#widen()
  }

  [Symbol.dispose](): void {
    this.#isOver = true
    this.#timer?.[Symbol.dispose]()
  }

  #widen(): void {
    this.#timer = this.#context.host.after(this.#context.tuning.gossipMs, () => {
      this.#spare += 1
      this.#widen()
    })
    this.#advance()
  }

  #advance(): void {
    if (this.#isOver) return
    const { candidates, count, onDone } = this.#options
    const open = candidates().filter((peer) => !this.#succeeded.has(peer))
    const missing = Math.min(count - this.#succeeded.size, open.length)
    if (missing <= 0) {
      this[Symbol.dispose]()
      return onDone(this.#succeeded.size)
    }
    const width = Math.min(Math.min(missing, MAX_FIRST_ATTEMPTS) + this.#spare, MAX_ATTEMPTS_AT_ONCE)
    for (const peer of open.slice(0, width)) if (!this.#trying.has(peer)) this.#try(peer, 0)
  }

  #try(peer: NodeId, failures: number): void {
    const { host, tuning } = this.#context
    if (this.#isOver) return
    if (failures > 0 && !this.#options.candidates().includes(peer)) return void this.#trying.delete(peer)
    this.#trying.add(peer)
    this.#options.attempt(peer, (hasSucceeded) => {
      if (!hasSucceeded)
        return void host.after(Math.min(failures * tuning.gossipMs, tuning.antiEntropyMs), () => this.#try(peer, failures + 1))
      this.#succeeded.add(peer)
      this.#advance()
    })
  }
}
