import { BATCH_PAGES, BufferPool, batchesOf, PAGE_BYTES } from '@dwcp/base/moves'
import type { Digest, Grant, LentMemory, PageSink, Region, StateChunk, WorkloadManifest, WorkloadTarget } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { memorySink } from '@dwcp/native-rdma/internal/pipe'
import { invalidState, unsupported, wasmError } from '../errors.js'
import { checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { createPageTree, type PageTree } from '../page-tree.js'
import { isOpaquePart, PartJoiner } from '../state-parts.js'
import { decodeHostState } from '../worker/host-state.js'
import type { WasmLimits } from '../worker/worker-limits.js'
import type { KnownState } from './export-state.js'
import type { ParkedWorkload, Parking } from './parking.js'
import type { WasmRuntime } from './wasm-options.js'
import { ABI_VERSIONS, STATE_VERSION, type WasmWorkload, WorkerWasmWorkload } from './wasm-workload.js'
import { WorkerThread } from './worker-thread.js'

export interface WasmTargetOptions extends WasmRuntime {
  readonly hash: () => Promise<Hash>
  readonly parking?: Parking | undefined
  /** Called with the module when all of it has arrived, and with the worker that is started for it. */
  readonly onModule?: (module: Uint8Array, thread: WorkerThread) => void
  /** Called with the bytes of the host state when the worker has taken it. */
  readonly onHostState?: (bytes: Uint8Array) => void
}

/** How many batches may be on their way to the worker, and so in memory, at the same time. */
const WRITES_AHEAD = 4
/**
 * The most bytes of the host state without requests and replies (globals and numbers), and of each request or reply without its
 * payload.
 */
const HOST_STATE_BYTES = 8 << 20
const REQUEST_OVERHEAD_BYTES = 1 << 10
const MAX_DIGEST_BYTES = 256

/** The length of the longest host state within these limits. */
export function maxHostStateBytes(limits: WasmLimits): number {
  return Math.min(HOST_STATE_BYTES + 2 * (limits.maxMailboxBytes + limits.maxClients * REQUEST_OVERHEAD_BYTES), 2 ** 32 - 1)
}

/** What has arrived of a workload so far. */
interface ReceivedState {
  readonly manifest: WorkloadManifest
  readonly maxMemoryBytes: number
  thread?: WorkerThread
  module?: Uint8Array
  /** The workload's parked memory from its last stay on this node, until state arrives. */
  parked: ParkedWorkload | undefined
  known?: KnownState
  complete: boolean
}

/** Receives a workload page by page into a worker, which runs nothing before `start`. */
export class WasmTarget implements WorkloadTarget {
  readonly #options: WasmTargetOptions
  #received: ReceivedState | undefined
  #reader: StateReader | undefined
  #started = false

  constructor(options: WasmTargetOptions) {
    this.#options = options
  }

  async prepare(manifest: WorkloadManifest): Promise<void> {
    if (this.#received !== undefined || this.#started)
      throw wasmError('ERR_WORKLOAD_STATE', 'this target is prepared already; use another one or discard')
    const { maxMemoryBytes } = this.#options.limits
    if (manifest.kind !== 'wasm') throw unsupported(`its kind is "${manifest.kind}", and this driver runs "wasm"`)
    if (manifest.version !== STATE_VERSION)
      throw unsupported(`its state format is version ${manifest.version}; this node knows ${STATE_VERSION}`)
    for (const [name, value] of Object.entries(manifest.requires)) {
      if (name !== 'abi' || !ABI_VERSIONS.includes(value))
        throw unsupported(`it requires ${name} ${value}; this node offers abi ${ABI_VERSIONS.join(' and ')}`)
    }
    const [region, second] = manifest.regions
    if (region === undefined || second !== undefined) throw unsupported(`${manifest.regions.length} regions; a WebAssembly memory is one`)
    const { pageBytes, lengthBytes, maxLengthBytes } = region
    const fits =
      Number.isSafeInteger(lengthBytes) && lengthBytes >= 0 && lengthBytes % WASM_PAGE_BYTES === 0 && lengthBytes <= maxLengthBytes
    if (pageBytes !== PAGE_BYTES || !fits || maxLengthBytes % WASM_PAGE_BYTES !== 0) {
      throw unsupported(`a region of ${lengthBytes} of ${maxLengthBytes} bytes in pages of ${pageBytes}`)
    }
    if (maxLengthBytes > maxMemoryBytes) {
      throw unsupported(`its memory may grow to ${maxLengthBytes} bytes, and ${maxMemoryBytes} are allowed here (maxMemoryBytes)`, {
        maxMemoryBytes,
      })
    }
    const parked = await this.#claimParked(manifest.workload, region)
    this.#received = { manifest, maxMemoryBytes: maxLengthBytes, parked, complete: false }
  }

  get former(): Digest | undefined {
    return this.#received?.parked?.digest
  }

  async #claimParked(workload: string, { lengthBytes, maxLengthBytes }: Region): Promise<ParkedWorkload | undefined> {
    const { parking } = this.#options
    const parked = parking?.claim(workload)
    if (parked !== undefined && parked.memoryBytes <= lengthBytes && parked.maxMemoryBytes === maxLengthBytes) return parked
    // This is not awaited: the source need not wait until the memory is freed.
    void parked?.thread.terminate({ kind: 'moved' })
    void parking?.makeRoom(lengthBytes)
    return undefined
  }

  async import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const received = this.#received
    if (received === undefined || received.thread !== undefined || received.complete) {
      throw wasmError('ERR_WORKLOAD_STATE', 'import needs a target that was prepared and has received nothing yet')
    }
    const tree = createPageTree(await this.#options.hash(), received.manifest.regions)
    const reader = new StateReader(this.#options, received, tree)
    this.#reader = reader
    try {
      for await (const chunk of chunks) {
        if (this.#received !== received) throw wasmError('ERR_WORKLOAD_STATE', 'the target was discarded while state arrived')
        await reader.take(chunk)
      }
      await reader.finish()
      const digest = tree.root()
      received.known = { digest, hashes: tree.hashes(0) }
      return digest
    } finally {
      this.#reader = undefined
      await reader.settle()
      // The target may have been discarded before there was a worker to end.
      if (this.#received !== received) await this.#abandon(received)
    }
  }

  async memory(region: number, lengthBytes: number): Promise<LentMemory | undefined> {
    return this.#reader?.memory(region, lengthBytes)
  }

  async sink(region: number, { lengthBytes }: { readonly lengthBytes: number }): Promise<PageSink | undefined> {
    const memory = await this.memory(region, lengthBytes)
    return memory && memorySink({ ...memory, lengthBytes })
  }

  async start(grant: Grant): Promise<WasmWorkload> {
    const received = this.#received
    if (received?.complete !== true || received.thread === undefined || received.module === undefined) {
      throw wasmError('ERR_WORKLOAD_STATE', 'start needs a target that has received the whole state')
    }
    const { thread, module, maxMemoryBytes, known: arrived } = received
    if (grant.workload !== received.manifest.workload) {
      throw wasmError('ERR_WORKLOAD_STATE', `the grant is for "${grant.workload}", and "${received.manifest.workload}" is here`)
    }
    this.#started = true
    this.#received = undefined
    const { hash, parking } = this.#options
    const parts = { id: grant.workload, thread, module, hash: await hash(), maxMemoryBytes, parking, arrived }
    const workload = new WorkerWasmWorkload(this.#options, parts)
    await workload.start()
    return workload
  }

  async discard(): Promise<void> {
    const received = this.#received
    this.#received = undefined
    if (received !== undefined) await this.#abandon(received)
  }

  /** Ends the worker of an import that is given up. A parked memory that the import did not use is parked again. */
  async #abandon(received: ReceivedState): Promise<void> {
    const { manifest, parked, thread } = received
    received.parked = undefined
    await thread?.terminate({ kind: 'closed' })
    if (parked !== undefined) await this.#options.parking?.park(manifest.workload, parked)
  }
}

/** Reads the arriving state, in this order: module, pages and rounds, `stopped`, last pages, host state, `final`. */
class StateReader {
  readonly #options: WasmTargetOptions
  readonly #received: ReceivedState
  readonly #tree: PageTree
  readonly #writes = new Set<Promise<unknown>>()
  readonly #buffers = new BufferPool(BATCH_PAGES * PAGE_BYTES, WRITES_AHEAD)
  readonly #moduleParts: PartJoiner
  readonly #sinceParts = new PartJoiner('since', MAX_DIGEST_BYTES)
  readonly #hostParts: PartJoiner
  #failure: unknown
  /** The worker's memory, if it was asked to lend it and can. */
  #lentMemory: LentMemory | undefined
  #isLent = false
  #stopped = false
  #restored = false

  constructor(options: WasmTargetOptions, received: ReceivedState, tree: PageTree) {
    const { limits } = options
    this.#options = options
    this.#received = received
    this.#tree = tree
    this.#moduleParts = new PartJoiner('module', limits.maxModuleBytes)
    this.#hostParts = new PartJoiner('host', maxHostStateBytes(limits))
  }

  async take(chunk: StateChunk): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#received.complete) throw invalidState('something comes after the end')
    switch (chunk.kind) {
      case 'opaque':
        this.#tree.opaque(chunk.bytes)
        return this.#received.module === undefined ? this.#takeModule(chunk.bytes) : this.#takeHost(chunk.bytes)
      case 'pages':
        if (chunk.placed === undefined) return this.#takePages(chunk.region, chunk.pages, chunk.bytes)
        this.#tree.set(chunk.region, chunk.pages, chunk.placed)
        return
      case 'round':
        return
      case 'stopped':
        this.#stopped = true
        return
      case 'final':
        if (!this.#restored) throw invalidState('the end comes before the host state')
        this.#received.complete = true
    }
  }

  /** Lends the worker's memory to a native job, which writes pages up to `lengthBytes` and has checked their order. */
  async memory(region: number, lengthBytes: number): Promise<LentMemory | undefined> {
    const thread = this.#mayTakePages(region)
    if (lengthBytes > this.#received.maxMemoryBytes)
      throw invalidState(`pages up to ${lengthBytes} of ${this.#received.maxMemoryBytes} bytes`)
    if (!this.#isLent || (this.#lentMemory !== undefined && this.#lentMemory.lengthBytes < lengthBytes)) {
      this.#lentMemory = await thread.call('lend', lengthBytes)
      this.#isLent = true
    }
    return this.#lentMemory
  }

  async finish(): Promise<void> {
    await this.settle()
    if (this.#failure !== undefined) throw this.#failure
    if (!this.#received.complete) throw invalidState('it ends early')
  }

  async settle(): Promise<void> {
    await Promise.all(this.#writes)
  }

  /** Continues from the parked memory: the workload was here before, and only changes arrive. */
  async #takeSince(bytes: Uint8Array): Promise<void> {
    const digest = this.#sinceParts.add(bytes)
    const { parked, manifest } = this.#received
    if (digest === undefined || parked === undefined || new TextDecoder().decode(digest) !== parked.digest)
      throw invalidState('it builds on a state that is not here')
    this.#received.parked = undefined
    this.#received.thread = parked.thread
    this.#received.module = parked.module
    parked.thread.wake()
    this.#tree.begin(0, parked.hashes)
    this.#lentMemory = await parked.thread.call('lend', manifest.regions[0]?.lengthBytes ?? 0)
    this.#isLent = true
  }

  async #takeModule(bytes: Uint8Array): Promise<void> {
    if (isOpaquePart('since', bytes)) return this.#takeSince(bytes)
    const whole = this.#moduleParts.add(bytes)
    if (whole === undefined) return
    const { maxMemoryBytes, manifest } = this.#received
    // The module is checked here too, so that one that is refused costs no thread.
    checkModule(whole, maxMemoryBytes)
    this.#received.module = whole
    const { parked } = this.#received
    this.#received.parked = undefined
    await parked?.thread.terminate({ kind: 'moved' })
    const thread = new WorkerThread(this.#options, manifest.workload)
    this.#received.thread = thread
    this.#options.onModule?.(whole, thread)
    const memoryBytes = manifest.regions[0]?.lengthBytes ?? 0
    await thread.load(whole, { ...this.#options.limits, maxMemoryBytes }, { seed: 0, restoring: true, memoryBytes })
  }

  async #takePages(region: number, pages: Uint32Array, bytes: Uint8Array): Promise<void> {
    const thread = this.#mayTakePages(region)
    const { maxMemoryBytes } = this.#received
    if (bytes.length !== pages.length * PAGE_BYTES) throw invalidState(`${pages.length} pages in ${bytes.length} bytes`)
    const limit = maxMemoryBytes / PAGE_BYTES
    let before = -1
    for (const page of pages) {
      if (page <= before || page >= limit) throw invalidState(`page ${page} after ${before}, of at most ${limit}`)
      before = page
    }
    if (pages.length === 0) return
    this.#tree.update(0, pages, bytes)
    for (const batch of batchesOf(pages, bytes)) await this.#write(thread, batch.pages, batch.bytes)
  }

  #mayTakePages(region: number): WorkerThread {
    const { thread } = this.#received
    if (thread === undefined) throw invalidState('pages come before the module')
    if (this.#restored) throw invalidState('pages come after the host state')
    if (region !== 0) throw invalidState(`pages of region ${region}; there is one region`)
    return thread
  }

  async #write(thread: WorkerThread, pages: Uint32Array, bytes: Uint8Array): Promise<void> {
    // The bytes are lent only until the next chunk is asked for. Posting a view of them would clone the whole buffer.
    const own = new Uint8Array(this.#buffers.take(), 0, bytes.length)
    own.set(bytes)
    const write = thread.call('write', { pages, bytes: own }, { transfer: [own.buffer] }).then(
      ({ buffer }) => this.#buffers.giveBack(buffer),
      (error: unknown) => {
        this.#failure ??= error
      },
    )
    this.#writes.add(write)
    void write.then(() => this.#writes.delete(write))
    if (this.#writes.size >= WRITES_AHEAD) await Promise.race(this.#writes)
  }

  async #takeHost(bytes: Uint8Array): Promise<void> {
    if (!this.#stopped) throw invalidState('host state comes before the stop')
    if (this.#restored) throw invalidState('a second host state')
    const whole = this.#hostParts.add(bytes)
    if (whole === undefined) return
    const state = decodeHostState(whole, this.#options.limits)
    await this.settle()
    if (this.#failure !== undefined) throw this.#failure
    await this.#received.thread?.call('restore', state)
    this.#restored = true
    this.#options.onHostState?.(whole)
  }
}
