import { setTimeout as sleep } from 'node:timers/promises'
import type { DwcpNode } from '@dwcp/core'

/** How many calls of a sweep are open at once. Each may wake a class. */
const LANES = 4

/** Calls durable counters through a node. Each answer must be one more than the last, so that a lost or doubled call shows. */
export class Counters {
  readonly #node: DwcpNode
  readonly #names: readonly string[]
  readonly #timeoutMs: number
  readonly #counts = new Map<string, number>()
  /** The last call of each counter that is not answered yet. */
  readonly #open = new Map<string, Promise<void>>()
  #failure: Error | undefined
  readonly #stopping = new AbortController()

  constructor(node: DwcpNode, names: readonly string[], timeoutMs: number) {
    this.#node = node
    this.#names = names
    this.#timeoutMs = timeoutMs
  }

  /** Calls each of these counters once. @throws the first failure of any call so far */
  async sweep(names: readonly string[] = this.#names, { isReleased = false }: { readonly isReleased?: boolean } = {}): Promise<void> {
    const left = [...names]
    const lane = async (): Promise<void> => {
      for (let name = left.pop(); name !== undefined && this.#failure === undefined; name = left.pop()) {
        await this.#raise(name)
        if (isReleased) await this.#call(name, 'isReleased')
      }
    }
    await Promise.all(Array.from({ length: LANES }, lane))
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Calls one counter after the other until {@link Counters.stop}, without waiting for the answers. */
  async load(gapMs: number): Promise<void> {
    for (let turn = 0; !this.#stopping.signal.aborted; turn++) {
      const name = this.#names[turn % this.#names.length] ?? ''
      if (!this.#open.has(name)) void this.#raise(name)
      await sleep(gapMs)
    }
  }

  /** @returns how many calls were answered in all. */
  async stop(): Promise<number> {
    this.#stopping.abort()
    await Promise.all(this.#open.values())
    if (this.#failure !== undefined) throw this.#failure
    return [...this.#counts.values()].reduce((sum, count) => sum + count, 0)
  }

  #raise(name: string): Promise<void> {
    const raise = async (): Promise<void> => {
      const expected = (this.#counts.get(name) ?? 0) + 1
      const count = await this.#call(name, 'raise')
      if (count !== expected) throw new Error(`${name} has answered ${String(count)} to call ${expected}: a call was lost or doubled`)
      this.#counts.set(name, expected)
    }
    const done: Promise<void> = Promise.resolve(this.#open.get(name))
      .then(raise)
      .catch((error: Error) => void (this.#failure ??= error))
      .finally(() => this.#open.get(name) === done && this.#open.delete(name))
    this.#open.set(name, done)
    return done
  }

  #call(workload: string, method: string): Promise<unknown> {
    return this.#node.programs.call({ workload }, method, [1], { timeoutMs: this.#timeoutMs }).catch((error: unknown) => {
      throw new Error(`${method} of ${workload} has failed: ${String(error)}; ${JSON.stringify(this.#node.workloads(workload))}`)
    })
  }
}
