import { isDeepStrictEqual } from 'node:util'
import { LinkedAbort, sleep, unlessAborted } from '@dwcp/base'
import type { OperationContext, OperationParts } from '../entry/operation.js'

/** Changes often come in bursts, for which one view is made. */
const COLLECT_MS = 50
/** A view costs time for each node and workload, so a large fleet waits longer between two, up to this. */
const COLLECT_MAX_MS = 5000
const COLLECT_ENTRY_MS = 1
/** The health of a group can change without a change of the fleet, so it is compared this often. */
const COMPARE_MS = 1000

interface Sized {
  readonly nodes: readonly unknown[]
  readonly workloads: readonly unknown[]
}

/** Makes each view of the fleet once for all callers of a node. A view that has not changed stays the same object. */
export class SharedView<View extends Sized> {
  readonly #parts: OperationParts
  readonly #make: (parts: OperationParts) => Promise<View>
  #latest: View | undefined
  /** The version of the fleet's records when the latest view was begun. */
  #version = -1
  #making: Promise<unknown> = Promise.resolve()
  #queued: Promise<View> | undefined
  #paced: Promise<View> | undefined

  constructor(parts: OperationParts, make: (parts: OperationParts) => Promise<View>) {
    this.#parts = parts
    this.#make = make
  }

  /** Gives a view that was begun after this call. */
  fresh(): Promise<View> {
    this.#queued ??= this.#making.then(() => {
      this.#queued = undefined
      const made = this.#makeNow()
      this.#making = made.catch(() => undefined)
      return made
    })
    return this.#queued
  }

  /** Tells a fresh view, and then the latest one after each change, until the caller cancels or the node closes. */
  async follow({ signal }: Pick<OperationContext, 'signal'>, tell: (view: View, told: View | undefined) => Promise<void>): Promise<never> {
    using ended = new LinkedAbort(signal, this.#parts.context.closing)
    let told: View | undefined
    // Ends when the caller cancels or the node closes.
    for (let view = await this.fresh(); ; view = this.#latest ?? view) {
      ended.signal.throwIfAborted()
      if (view === told) await unlessAborted(ended.signal, (this.#paced ??= this.#afterChange(view)))
      else await tell(view, told)
      told = view
    }
  }

  async #makeNow(): Promise<View> {
    this.#version = this.#parts.fleet.view.version
    const view = await this.#make(this.#parts)
    if (this.#latest === undefined || !isDeepStrictEqual(view, this.#latest)) this.#latest = view
    return this.#latest
  }

  async #afterChange(last: View): Promise<View> {
    const { context, fleet } = this.#parts
    const version = this.#version
    try {
      await fleet.view.until(() => fleet.view.version !== version, COMPARE_MS)
      const bySizeMs = COLLECT_ENTRY_MS * (last.nodes.length + last.workloads.length)
      await sleep(context.clock, Math.min(COLLECT_MAX_MS, Math.max(COLLECT_MS, bySizeMs)), context.closing)
      return await this.fresh()
    } finally {
      this.#paced = undefined
    }
  }
}
