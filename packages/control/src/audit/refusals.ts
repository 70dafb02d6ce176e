import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import * as v from 'valibot'
import type { Parts } from '../loop/parts.js'

const CHANNEL = 'dwcp:refusal'
const Refusal = v.object({ node: v.string(), who: v.string(), what: v.string() })
const MINUTE_MS = 60_000
/** So many callers fit into the text of a record. */
const NAMED = 8

/** Sums up the refusals of a node in one record for each minute, so that nobody can flood the log by being refused. */
export class Refusals implements Disposable {
  readonly #parts: Parts
  readonly #counts = new Map<string, number>()
  #timer: Disposable | undefined

  constructor(parts: Parts) {
    this.#parts = parts
    subscribe(CHANNEL, this.#count)
  }

  /** Records those that were counted so far. */
  async record(): Promise<void> {
    this.#timer?.[Symbol.dispose]()
    this.#timer = undefined
    const counts = [...this.#counts]
    this.#counts.clear()
    const why = counts.map(([whom, count]) => `${count} × ${whom}`).join(', ')
    const count = counts.reduce((sum, [, more]) => sum + more, 0)
    if (count > 0) await this.#parts.audit.record({ who: 'local', what: 'refusals', why, details: { count } })
  }

  [Symbol.dispose](): void {
    unsubscribe(CHANNEL, this.#count)
    this.#timer?.[Symbol.dispose]()
  }

  readonly #count = (refusal: unknown): void => {
    const { node, store } = this.#parts
    if (!v.is(Refusal, refusal) || refusal.node !== node.id) return
    const named = `${refusal.who.slice(0, 80)} (${refusal.what})`
    const whom = this.#counts.has(named) || this.#counts.size < NAMED ? named : 'others'
    this.#counts.set(whom, (this.#counts.get(whom) ?? 0) + 1)
    this.#timer ??= store.clock.after(MINUTE_MS, () => void this.record())
  }
}
