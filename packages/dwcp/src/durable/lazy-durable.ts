import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { WasmWorkload } from '@dwcp/migration'
import type { DurableParts } from './durable-parts.js'
import type { DurableWorkloads } from './durable-workloads.js'

/** Loads the code and opens the store of durable workloads when a node first needs them. */
export class LazyDurable implements AsyncDisposable {
  /** Undefined while this node has had nothing to do with durable workloads. */
  current: DurableWorkloads | undefined
  readonly #parts: DurableParts
  readonly #closing = new AbortController()
  #opening: Promise<DurableWorkloads> | undefined
  #isStarted = false

  constructor(parts: DurableParts) {
    this.#parts = parts
  }

  async openIfStored(): Promise<void> {
    const { dataDirectory, ownership, self } = this.#parts
    const ownsOne = ownership.allKnown().some(({ keepers, owner }) => keepers !== undefined && owner === self)
    if (ownsOne || existsSync(join(dataDirectory, 'durable'))) await this.open()
  }

  /** Call this when the node can run workloads. */
  start(): void {
    const { group, logger } = this.#parts
    const { signal } = this.#closing
    this.#isStarted = true
    this.current?.start()
    group?.ownership
      .durableInUse({ signal })
      .then(() => this.open())
      .catch((error: unknown) => {
        if (!signal.aborted) logger.error({ error }, 'the store of durable workloads could not be opened; this node keeps no copies')
      })
  }

  async open(): Promise<DurableWorkloads> {
    this.#closing.signal.throwIfAborted()
    this.#opening ??= this.#open()
    return this.#opening
  }

  /** Stands in for a workload whose only copy cannot be loaded, so that its clients learn why. */
  unreadable(id: WorkloadId): Pick<WasmWorkload, 'request'> | undefined {
    const error = this.current?.loaded.failures.get(id)
    const grant = error === undefined ? undefined : this.current?.owned(id)
    return grant && grant.keepers?.length === 1 ? { request: () => Promise.reject(error) } : undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} is closing`))
    await this.#opening?.catch(() => undefined)
    await this.current?.[Symbol.asyncDispose]()
  }

  async #open(): Promise<DurableWorkloads> {
    try {
      const { openDurable } = await import('./open-durable.js')
      this.current = await openDurable(this.#parts)
    } catch (error) {
      this.#opening = undefined
      throw error
    }
    if (this.#isStarted) this.current.start()
    return this.current
  }
}
