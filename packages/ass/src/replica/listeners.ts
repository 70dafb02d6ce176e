import { disposable } from '@dwcp/base'

/** The listeners of one event, which are called synchronously. */
export class Listeners<Arguments extends readonly unknown[]> {
  readonly #listeners = new Set<(...values: Arguments) => void>()

  add(listener: (...values: Arguments) => void): Disposable {
    this.#listeners.add(listener)
    return disposable(() => this.#listeners.delete(listener))
  }

  emit(...values: Arguments): void {
    for (const listener of this.#listeners) listener(...values)
  }
}
