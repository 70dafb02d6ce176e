import { createHash } from 'node:crypto'
import {
  type Digest,
  DwcpError,
  type ExportControl,
  type Grant,
  type HostedEnd,
  type HostedWorkload,
  type HostingDriver,
  type HostingTarget,
  type StateChunk,
  type WorkloadDriver,
  type WorkloadManifest,
  type WorkloadSpec,
} from '@dwcp/interface'

const PAGE_BYTES = 4096
const KIND = 'memory'
const BATCH_PAGES = 16

/** A workload that is a byte array and a chain of steps over it: the whole contract in one process, for tests. */
export interface MemoryWorkload extends HostedWorkload {
  readonly running: boolean
  /** Steps taken over its whole life, on whichever node. */
  readonly steps: number
  /** Changes pages, if it runs; a step that is lost or repeated changes the chain for good. */
  step(times?: number): void
  /** Over the memory as it is. */
  digest(): Digest
  /** Stops it for good, as if it had done so by itself. */
  exit(end: HostedEnd): void
}

export interface MemoryDriverOptions {
  /** Steps between two chunks of an export: how busy it is while it is copied. @defaultValue 3 */
  readonly stepsPerChunk?: number
  /** Told of every begin and end of running, so that a test can see two at once. */
  readonly onRunning?: (id: string, running: boolean) => void
}

/** @returns a driver, and `run` to make a workload that runs at once. */
export function createMemoryDriver(options: MemoryDriverOptions = {}): WorkloadDriver & {
  run(id: string, pages: number): MemoryWorkload
} {
  return {
    kind: KIND,
    target: () => new Target(options),
    run(id, pages) {
      const workload = new Instance(id, new Uint8Array(pages * PAGE_BYTES), options)
      workload.begin()
      return workload
    },
  }
}

export interface HostingMemoryOptions extends MemoryDriverOptions {
  /** Stands for a host on which workloads outlive their node, and has all that live there. Give it to the node's next process too. */
  readonly host?: Map<string, MemoryWorkload>
  readonly trustedOnly?: boolean
}

/** @returns a driver for `NodeOptions.drivers`. A spec has `pages`, and its image becomes the start of the memory. */
export function createHostingMemoryDriver(options: HostingMemoryOptions = {}): HostingDriver {
  const { host, trustedOnly = false } = options
  const bytesOf = ({ pages }: WorkloadSpec): number => {
    if (typeof pages !== 'number' || !Number.isInteger(pages) || pages < 1) throw new RangeError('pages must be a whole number above 0')
    return pages * PAGE_BYTES
  }
  return {
    kind: KIND,
    capabilities: { requests: false, durable: false, upgrade: false, trustedOnly },
    maxImageBytes: 64 << 20,
    inspect: async (spec) => ({ memoryBytes: bytesOf(spec) }),
    async run(spec) {
      const memory = new Uint8Array(bytesOf(spec))
      let at = 0
      for await (const piece of spec.image?.stream() ?? []) {
        memory.set(piece, at)
        at += piece.length
      }
      return new Instance(spec.id, memory, options)
    },
    target: () => new Target(options),
    ...(host && { recover: async () => [...host.values()] }),
  }
}

class Instance implements MemoryWorkload {
  readonly id: string
  readonly finished: Promise<HostedEnd>
  readonly detach?: () => Promise<void>
  #settle: (end: HostedEnd) => void = () => undefined
  readonly #memory: Uint8Array
  readonly #view: DataView
  readonly #options: HostingMemoryOptions
  readonly #dirty = new Set<number>()
  #running = false

  constructor(id: string, memory: Uint8Array, options: HostingMemoryOptions) {
    this.id = id
    this.#memory = memory
    this.#view = new DataView(memory.buffer)
    this.#options = options
    this.finished = new Promise((resolve) => (this.#settle = resolve))
    options.host?.set(id, this)
    if (options.host !== undefined) this.detach = () => Promise.resolve()
  }

  get running(): boolean {
    return this.#running
  }

  get steps(): number {
    return this.#view.getUint32(0)
  }

  begin(): void {
    this.#running = true
    this.#options.onRunning?.(this.id, true)
  }

  step(times = 1): void {
    for (let i = 0; i < times && this.#running; i++) {
      const count = this.#view.getUint32(0)
      const chain = Math.imul(this.#view.getUint32(4) ^ count, 0x9e3779b1) + 1
      const at = 8 + ((chain >>> 0) % ((this.#memory.length - 16) / 4)) * 4
      this.#write(at, Math.imul(this.#view.getUint32(at) + chain, 0x85ebca6b))
      this.#write(4, chain)
      this.#write(0, count + 1)
    }
  }

  digest(): Digest {
    return `sha-256:${createHash('sha256').update(this.#memory).digest('hex')}`
  }

  describe(): Promise<WorkloadManifest> {
    const region = { pageBytes: PAGE_BYTES, lengthBytes: this.#memory.length, maxLengthBytes: this.#memory.length }
    return Promise.resolve({ workload: this.id, kind: KIND, version: 1, regions: [region], requires: {} })
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    yield { kind: 'opaque', bytes: new TextEncoder().encode('memory workload') }
    this.#dirty.clear()
    let pages = Array.from({ length: this.#memory.length / PAGE_BYTES }, (_, page) => page)
    while (!control.stop.aborted) {
      yield* this.#batches(pages, control)
      pages = [...this.#dirty].sort((x, y) => x - y)
      yield { kind: 'round', remainingBytes: pages.length * PAGE_BYTES, dirtyBytesPerSecond: 0 }
      for (const page of pages) this.#dirty.delete(page)
    }
    this.#end()
    yield { kind: 'stopped' }
    const left = new Set([...pages, ...this.#dirty])
    yield* this.#batches(
      [...left].sort((x, y) => x - y),
      control,
    )
    yield { kind: 'final', digest: this.digest() }
  }

  resume(): Promise<void> {
    if (!this.#running) this.begin()
    return Promise.resolve()
  }

  start(): Promise<void> {
    return this.resume()
  }

  async stats(): Promise<{ readonly memoryBytes: number }> {
    return { memoryBytes: this.#memory.length }
  }

  async release(): Promise<void> {
    this.exit({ kind: 'moved' })
  }

  async close(): Promise<void> {
    this.exit({ kind: 'closed' })
  }

  exit(end: HostedEnd): void {
    const { host } = this.#options
    this.#end()
    if (host?.get(this.id) === this) host.delete(this.id)
    this.#settle(end)
  }

  *#batches(pages: readonly number[], control: ExportControl): Generator<StateChunk, void, undefined> {
    for (let at = 0; at < pages.length; at += BATCH_PAGES) {
      control.signal.throwIfAborted()
      const batch = Uint32Array.from(pages.slice(at, at + BATCH_PAGES))
      const bytes = new Uint8Array(batch.length * PAGE_BYTES)
      batch.forEach((page, i) => bytes.set(this.#memory.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES), i * PAGE_BYTES))
      this.step(this.#options.stepsPerChunk ?? 3)
      yield { kind: 'pages', region: 0, pages: batch, bytes }
    }
  }

  #write(at: number, value: number): void {
    this.#view.setUint32(at, value >>> 0)
    this.#dirty.add(Math.floor(at / PAGE_BYTES))
  }

  #end(): void {
    if (!this.#running) return
    this.#running = false
    this.#options.onRunning?.(this.id, false)
  }
}

class Target implements HostingTarget {
  readonly #options: HostingMemoryOptions
  #manifest: WorkloadManifest | undefined
  #memory: Uint8Array | undefined
  /** The paused workload, from the end of the import until its start. */
  #arrived: Instance | undefined

  constructor(options: HostingMemoryOptions) {
    this.#options = options
  }

  async prepare(manifest: WorkloadManifest): Promise<void> {
    const [region] = manifest.regions
    if (manifest.kind !== KIND || manifest.version !== 1 || region === undefined || Object.keys(manifest.requires).length > 0) {
      const text = `a memory driver does not run ${manifest.kind} version ${manifest.version} with these requirements`
      throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', text)
    }
    this.#manifest = manifest
    this.#memory = new Uint8Array(region.lengthBytes)
  }

  async import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const memory = this.#memory
    if (memory === undefined) throw new TypeError('prepare first')
    for await (const chunk of chunks) {
      if (chunk.kind !== 'pages') continue
      chunk.pages.forEach((page, i) => memory.set(chunk.bytes.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES), page * PAGE_BYTES))
    }
    this.#arrived = new Instance(this.#manifest?.workload ?? '', memory, this.#options)
    return this.#arrived.digest()
  }

  async start(grant: Grant): Promise<HostedWorkload> {
    const workload = this.#arrived
    if (!grant.active || workload === undefined) throw new TypeError('import first, and start under an active grant')
    this.#memory = undefined
    this.#arrived = undefined
    workload.begin()
    return workload
  }

  async discard(): Promise<void> {
    this.#memory = undefined
    await this.#arrived?.close()
    this.#arrived = undefined
  }
}
