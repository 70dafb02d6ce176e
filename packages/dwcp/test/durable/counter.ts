import { setTimeout as wait } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { connectClient, type WorkloadClient } from '../../src/index.ts'
import { kv } from '../../src/samples.ts'

/** A client that raises a number by compare-and-swap. After an answer that was lost, or a request done twice, the next swap fails. */
export class Counter {
  readonly #client: WorkloadClient
  readonly #workload: string
  readonly #key = crypto.randomUUID()
  #count = 0

  private constructor(client: WorkloadClient, workload: string) {
    this.#client = client
    this.#workload = workload
  }

  static async connect(nodes: readonly string[], workload = 'store'): Promise<Counter> {
    const client = await connectClient({ nodes, plaintext: true })
    onTestFinished(() => client.close())
    const counter = new Counter(client, workload)
    await counter.raise()
    return counter
  }

  async raise(): Promise<void> {
    const swap = kv.cas(this.#key, this.#count === 0 ? undefined : Buffer.from(`${this.#count}`), Buffer.from(`${this.#count + 1}`))
    const { status, value } = kv.decode((await this.#client.request(this.#workload, swap, { timeoutMs: 50_000 })).payload)
    expect(status, `it was told ${this.#count}, and the workload has "${Buffer.from(value).toString()}"`).toBe('done')
    this.#count++
  }

  /** Raises the number all through `work`, and once more after it. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const over = new AbortController()
    const raising = async (): Promise<void> => {
      while (!over.signal.aborted) {
        await this.raise()
        await wait(10)
      }
      await this.raise()
    }
    const [, result] = await Promise.all([raising(), work().finally(() => over.abort())])
    return result
  }
}
