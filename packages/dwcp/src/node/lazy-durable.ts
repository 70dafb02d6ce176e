import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { untilRoom } from '@dwcp/base'
import { DwcpError, type NodeId, type StoredBytes, type WorkloadId, type WorkloadImage, type WorkloadSpec } from '@dwcp/interface'
import type { DurableParts } from '../durable/durable-parts.js'
import type { DurableWorkloads } from '../durable/durable-workloads.js'
import type { KindOptions } from '../kinds/kinds.js'
import { programOf } from '../kinds/programs/driver.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import { ForeignArrival } from '../workloads/handed-over.js'

/** What is known only once the node has joined its fleet. */
type FleetParts = Pick<DurableParts, 'candidates'> & DurableParts['peers']
type LazyParts = Omit<DurableParts, 'candidates' | 'peers' | 'wasm'> & { readonly options: KindOptions }

/** Loads the code and opens the store of durable workloads when a node first needs them. */
export class LazyDurable implements AsyncDisposable {
  /** Undefined while this node has had nothing to do with durable workloads. */
  current: DurableWorkloads | undefined
  readonly #parts: LazyParts
  readonly #closing = new AbortController()
  #opening: Promise<DurableWorkloads> | undefined
  /** Undefined until `start`. */
  #fleet: FleetParts | undefined

  constructor(parts: LazyParts) {
    this.#parts = parts
  }

  async openIfStored(): Promise<void> {
    const { dataDirectory, ownership, self } = this.#parts
    const ownsOne = ownership.allKnown().some(({ keepers, owner }) => keepers !== undefined && owner === self)
    if (ownsOne || existsSync(join(dataDirectory, 'durable'))) await this.open()
  }

  /** Call this when the node can run workloads. */
  start(fleet: FleetParts): void {
    const { group, logger } = this.#parts
    const { signal } = this.#closing
    const onFull = (error: unknown): void =>
      logger.warn({ error }, 'this node keeps no copies of durable workloads until its disk has room')
    this.#fleet = fleet
    this.current?.start()
    group?.ownership
      .durableInUse({ signal })
      .then(() => untilRoom(() => this.open(), { signal, onFull }))
      .catch((error: unknown) => {
        if (!signal.aborted) logger.error({ error }, 'the store of durable workloads could not be opened; this node keeps no copies')
      })
  }

  async open(): Promise<DurableWorkloads> {
    this.#closing.signal.throwIfAborted()
    this.#opening ??= this.#open()
    return this.#opening
  }

  /** Starts a new durable workload. */
  async begin(spec: WorkloadSpec, options: DurableOptions): Promise<void> {
    const { arrival, id, image, isCheckpoint } = spec
    const program = isCheckpoint === true && image ? { id, checkpoint: image } : await programOf(spec, this.#parts.options.wasm)
    await (await this.open()).begin(program, options, arrival instanceof ForeignArrival ? arrival : undefined)
  }

  /** Gives a new checkpoint of a workload of this node to `sink`. @returns false if its program has finished. */
  async copy(id: WorkloadId, sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal): Promise<boolean> {
    const workload = (await this.open()).loaded.require(id)
    if (this.#parts.table.status(id).state === 'ended') return false
    await workload.copy(sink, signal)
    return true
  }

  /** Lets a program of this node go on from the checkpoint of a backup. @throws `ERR_OWNERSHIP_EPOCH` unless it has this epoch */
  async restore(id: WorkloadId, epoch: number, checkpoint: WorkloadImage): Promise<void> {
    const { logger, table } = this.#parts
    const durable = await this.open()
    await durable.busy(id)
    if (durable.owned(id)?.epoch !== epoch) throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${id} has moved or begun anew meanwhile`)
    const bytes = { filePath: checkpoint.path, [Symbol.asyncIterator]: () => checkpoint.stream()[Symbol.asyncIterator]() }
    await durable.loaded.require(id).revert(() => bytes, { isFromBackup: true })
    table.changed(id)
    logger.warn({ workload: id }, 'the state of the workload was replaced by that of a backup')
    // A revert must not undo the restore in passing.
    await durable.formerStates.forget(id)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} is closing`))
    await this.#opening?.catch(() => undefined)
    await this.current?.[Symbol.asyncDispose]()
  }

  async #open(): Promise<DurableWorkloads> {
    try {
      const { openDurable } = await import('../durable/durable-workloads.js')
      const candidates = (workload: WorkloadId): readonly NodeId[] => this.#fleet?.candidates(workload) ?? []
      const peers: DurableParts['peers'] = {
        supports: (node, feature) => this.#fleet?.supports(node, feature) ?? false,
        labelsOf: (node) => this.#fleet?.labelsOf(node),
        isHidden: (node) => this.#fleet?.isHidden(node) ?? true,
        isUntrusted: (node) => this.#fleet?.isUntrusted(node) ?? true,
        authorize: (from) => {
          if (this.#fleet === undefined) throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.self} is starting`)
          this.#fleet.authorize(from)
        },
      }
      this.current = await openDurable({ ...this.#parts, wasm: this.#parts.options.wasm, candidates, peers })
    } catch (error) {
      this.#opening = undefined
      throw error
    }
    this.#parts.table.answerFor(this.current)
    if (this.#fleet !== undefined) this.current.start()
    return this.current
  }
}
