import { setTimeout as wait } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { kv } from '../../src/entries/samples.ts'
import type { WorkloadClient } from '../../src/index.ts'

interface ChainOptions {
  readonly open?: number
  /** How long each sender rests after an answer. */
  readonly pauseMs?: () => number
}

const bytesOf = (count: number): Uint8Array | undefined => (count === 0 ? undefined : Buffer.from(String(count)))

/**
 * Keeps many swaps of one key open, each from the number of the call before to its own. A swap that is lost, done twice or begun out
 * of order is answered with "differs".
 */
export class Chain {
  answered = 0
  #called = 0
  #isOver = false
  readonly #running: Promise<unknown>

  constructor(client: Pick<WorkloadClient, 'request'>, { open = 32, pauseMs = () => 0 }: ChainOptions = {}) {
    const key = crypto.randomUUID()
    const send = async (): Promise<void> => {
      while (!this.#isOver) {
        const count = ++this.#called
        const swap = kv.cas(key, bytesOf(count - 1), bytesOf(count) ?? new Uint8Array(0))
        const { status, value } = kv.decode((await client.request('store', swap, { timeoutMs: 120_000 })).payload)
        if (status !== 'done') throw new Error(`swap ${count} found "${Buffer.from(value).toString()}"`)
        this.answered++
        await wait(pauseMs())
      }
    }
    this.#running = Promise.all(Array.from({ length: open }, send))
    this.#running.catch(() => undefined)
    onTestFinished(() => void (this.#isOver = true))
  }

  /** Waits for the answers to requests that are called after this. */
  async advance(): Promise<void> {
    const called = this.#called
    while (this.answered <= called) await Promise.race([this.#running, wait(5)])
  }

  async finish(): Promise<void> {
    await this.advance()
    this.#isOver = true
    await this.#running
    expect(this.answered).toBe(this.#called)
  }
}
