import { join } from 'node:path'
import { codeOf, readFileLimited, replaceFile, SerialQueue } from '@dwcp/base'
import { DwcpError, type HostedWorkload, type Logger, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { type Needs, NeedsSchema } from '../fleet/fleet-messages.js'
import { NO_NEEDS, type Room } from '../fleet/room.js'
import type { Kinds } from '../kinds/kinds.js'

interface SurvivorParts {
  readonly dataDirectory: string
  readonly kinds: Kinds
  readonly room: Room
  readonly logger: Logger
}

/** A workload that has outlived an earlier process of this node. */
export interface Survivor {
  readonly workload: HostedWorkload
  readonly needs: Needs
}

const FILE = 'survivors.json'
const MAX_FILE_BYTES = 16 << 20
const StoredSchema = v.pipe(v.string(), v.parseJson(), v.array(v.tuple([v.string(), NeedsSchema])))

/**
 * Finds the workloads that have outlived an earlier process, and records in a file those that would outlive this one. The file has their
 * needs, and keeps a node that lacks their driver from calling them lost while they run.
 */
export class Survivors implements AsyncDisposable {
  readonly #parts: SurvivorParts
  readonly #path: string
  readonly #found: Survivor[] = []
  readonly #writes = new SerialQueue()
  #stored = '[]'
  #isClosed = false

  constructor(parts: SurvivorParts) {
    this.#parts = parts
    this.#path = join(parts.dataDirectory, FILE)
  }

  /** Asks all drivers. The workloads are left untouched. @throws `ERR_CORE_STORED_WORKLOAD` */
  async find(): Promise<void> {
    const { kinds } = this.#parts
    const stored = await this.#read()
    for (const [workload, { kind }] of stored) {
      if (kinds.find(kind)?.recover !== undefined) continue
      const remedy = `start the node as before, or delete ${this.#path} if it no longer runs`
      const message = `${workload} may still run on this host, and this node has no driver for its kind, ${kind}: ${remedy}`
      throw new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { workload, kind } })
    }
    for (const driver of kinds.drivers) {
      const workloads = (await driver.recover?.()) ?? []
      const needsOf = async (workload: HostedWorkload): Promise<Needs> => {
        const { memoryBytes } = await workload.stats().catch(() => NO_NEEDS.demand)
        return { ...NO_NEEDS, kind: driver.kind, demand: { cpuMilli: 0, memoryBytes } }
      }
      for (const workload of workloads) this.#found.push({ workload, needs: stored.get(workload.id) ?? (await needsOf(workload)) })
    }
  }

  /** The names of what `find` has found, until it is taken. */
  get names(): readonly WorkloadId[] {
    return this.#found.map(({ workload }) => workload.id)
  }

  /** Hands over what `find` has found. */
  take(): readonly Survivor[] {
    return this.#found.splice(0)
  }

  outlivesNode(workload: WorkloadId): boolean {
    const { kinds, room } = this.#parts
    return kinds.find(room.needsOf(workload).kind)?.recover !== undefined
  }

  /** Brings the file up to date. Await this before a workload that would outlive the node begins or arrives. */
  async save(): Promise<void> {
    const { kinds, room } = this.#parts
    if (this.#isClosed || kinds.drivers.every((driver) => driver.recover === undefined)) return
    const text = JSON.stringify(room.reserved().flatMap((id) => (this.outlivesNode(id) ? [[id, room.needsOf(id)]] : [])))
    await this.#writes.run(async () => {
      if (text !== this.#stored) await replaceFile(this.#path, (file) => file.writeFile(text))
      this.#stored = text
    })
  }

  saveInBackground(): Promise<void> {
    return this.save().catch((error: unknown) => this.#parts.logger.warn({ error }, `${FILE} could not be written`))
  }

  /** Writes the file for the last time, before the node lets go of the workloads. */
  async saveLast(): Promise<void> {
    const saved = this.saveInBackground()
    this.#isClosed = true
    await saved
  }

  /** Lets go of what nobody has taken, because the node could not start. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.take().map(async ({ workload }) => workload.detach?.()))
  }

  async #read(): Promise<ReadonlyMap<WorkloadId, Needs>> {
    try {
      this.#stored = String(await readFileLimited(this.#path, { maxBytes: MAX_FILE_BYTES }))
      return new Map(v.parse(StoredSchema, this.#stored))
    } catch (cause) {
      if (codeOf(cause) === 'ENOENT') return new Map()
      const message = `${this.#path} cannot be read: restore it, or delete it and give the node the same drivers as before`
      throw new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { cause })
    }
  }
}
