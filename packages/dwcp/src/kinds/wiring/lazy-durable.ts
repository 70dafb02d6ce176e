import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { untilRoom } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { DurableParts, RestingDisks } from '../../durable/durable-parts.js'
import type { DurableWorkloads } from '../../durable/durable-workloads.js'
import type { DurablePrograms } from '../../programs/durable/durable-programs.js'
import type { KindOptions } from '../kinds.js'

/** What is known only once the node has joined its fleet. */
type FleetParts = Pick<DurableParts, 'candidates'> & Omit<DurableParts['peers'], keyof OwnerChecks>
type OwnerChecks = Pick<DurableParts['peers'], 'requireNoSecrets' | 'requireOwner'>
type LazyParts = Omit<DurableParts, 'candidates' | 'disks' | 'peers'> & OwnerChecks & { readonly options: KindOptions }

/** Loads the code and opens the store of durable workloads when a node first needs them. */
export class LazyDurable implements AsyncDisposable {
  /** The node sets this when it has read its disks. */
  disks: RestingDisks | undefined
  readonly #parts: LazyParts
  readonly #closing = new AbortController()
  #opening: Promise<DurablePrograms> | undefined
  #opened: DurablePrograms | undefined
  /** Undefined until `start`. */
  #fleet: FleetParts | undefined

  constructor(parts: LazyParts) {
    this.#parts = parts
  }

  /** Undefined while this node has had nothing to do with durable workloads. */
  get current(): DurableWorkloads | undefined {
    return this.#opened?.life
  }

  /** The life of a workload's state, if this node has a readable copy that tells one. */
  lifeOf(id: string): string | undefined {
    const { loaded, stores } = this.current ?? {}
    return (loaded?.get(id)?.replica.position ?? stores?.get(id)?.content)?.life || undefined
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
    this.#startIfReady()
    group?.ownership
      .durableInUse({ signal })
      .then(() => untilRoom(() => this.open(), { signal, onFull }))
      .catch((error: unknown) => {
        if (!signal.aborted) logger.error({ error }, 'the store of durable workloads could not be opened; this node keeps no copies')
      })
  }

  async open(): Promise<DurableWorkloads> {
    return (await this.programs()).life
  }

  async programs(): Promise<DurablePrograms> {
    this.#closing.signal.throwIfAborted()
    this.#opening ??= this.#open()
    return this.#opening
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.self} is closing`))
    await this.#opening?.catch(() => undefined)
    await this.current?.[Symbol.asyncDispose]()
  }

  async #open(): Promise<DurablePrograms> {
    try {
      const { openDurable } = await import('./open-durable.js')
      const candidates = (workload: WorkloadId): readonly NodeId[] => this.#fleet?.candidates(workload) ?? []
      const peers: DurableParts['peers'] = {
        members: () => this.#fleet?.members() ?? [],
        supports: (node, feature) => this.#fleet?.supports(node, feature) ?? false,
        labelsOf: (node) => this.#fleet?.labelsOf(node),
        whyNoKeeper: (workload, node) => this.#fleet?.whyNoKeeper(workload, node),
        whyCannotRun: (workload, node) => this.#fleet?.whyCannotRun(workload, node),
        hasFailedDisk: (node) => this.#fleet?.hasFailedDisk(node) ?? false,
        isGone: (node) => this.#fleet?.isGone(node) ?? true,
        doubtedMs: (node) => this.#fleet?.doubtedMs(node) ?? 0,
        isHidden: (node) => this.#fleet?.isHidden(node) ?? true,
        isUntrusted: (node) => this.#fleet?.isUntrusted(node) ?? true,
        requireOwner: this.#parts.requireOwner,
        requireNoSecrets: this.#parts.requireNoSecrets,
        isAsleep: (workload) => this.#fleet?.isAsleep(workload) ?? false,
        verifyOn: async (...question) => this.#fleet?.verifyOn(...question) ?? [],
        authorize: (from) => {
          if (this.#fleet === undefined) throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.self} is starting`)
          this.#fleet.authorize(from)
        },
      }
      this.#opened = await openDurable({ ...this.#parts, wasm: this.#parts.options.wasm, candidates, peers, disks: () => this.disks })
    } catch (error) {
      this.#opening = undefined
      throw error
    }
    this.#parts.table.answerFor(this.#opened.life)
    this.#startIfReady()
    return this.#opened
  }

  #startIfReady(): void {
    if (this.#opened === undefined || this.#fleet === undefined) return
    const { formerStates, life } = this.#opened
    life.start()
    void formerStates.run(life.closing)
  }
}
