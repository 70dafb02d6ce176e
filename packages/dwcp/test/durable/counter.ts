import { setTimeout as wait } from 'node:timers/promises'
import { isDwcpError } from '@dwcp/interface'
import { expect, onTestFinished } from 'vitest'
import { kv } from '../../src/entries/samples.ts'
import { connectClient, type WorkloadClient } from '../../src/index.ts'

/** A client that raises a number by compare-and-swap. After an answer that was lost, or a request done twice, the next swap fails. */
export class Counter {
  readonly #client: WorkloadClient
  readonly #workload: string
  readonly #key = crypto.randomUUID()
  #count = 0
  /** Bytes that are added to the number, to make the log grow faster. */
  readonly #padBytes: number

  private constructor(client: WorkloadClient, workload: string, padBytes: number) {
    this.#padBytes = padBytes
    this.#client = client
    this.#workload = workload
  }

  static async connect(nodes: readonly string[], workload = 'store', padBytes = 0): Promise<Counter> {
    const client = await connectClient({ nodes, plaintext: true })
    onTestFinished(() => client.close())
    const counter = new Counter(client, workload, padBytes)
    await counter.raise()
    return counter
  }

  async raise(): Promise<void> {
    const bytesOf = (count: number) => Buffer.from(`${count}${' '.repeat(this.#padBytes)}`)
    const swap = kv.cas(this.#key, this.#count === 0 ? undefined : bytesOf(this.#count), bytesOf(this.#count + 1))
    const { status, value } = kv.decode(await this.#ask(swap))
    expect(status, `it was told ${this.#count}, and the workload has "${Buffer.from(value).toString().trim()}"`).toBe('done')
    this.#count++
  }

  /** Asks again while the disk is full, as that error tells a client to. */
  async #ask(request: Uint8Array): Promise<Uint8Array> {
    // Repeats until the test's own time is up.
    for (;;) {
      try {
        return (await this.#client.request(this.#workload, request, { timeoutMs: 50_000 })).payload
      } catch (error) {
        if (!isDwcpError(error, 'ERR_WORKLOAD_DISK_FULL')) throw error
      }
      await wait(10)
    }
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
