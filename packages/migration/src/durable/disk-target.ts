import type { Digest, Grant, LentMemory, StateChunk, WorkloadManifest } from '@dwcp/interface'
import { maxHostStateBytes, WasmTarget } from '../wasm/driver/wasm-target.js'
import type { WorkerThread } from '../wasm/driver/worker-thread.js'
import { invalidState, unsupported, wasmError } from '../wasm/errors.js'
import { WASM_PAGE_BYTES } from '../wasm/module/module-check.js'
import { isOpaquePart, PartJoiner } from '../wasm/state-parts.js'
import { decodeHostState } from '../wasm/worker/host-state.js'
import { decodeLogEnd } from './checkpoint-format.js'
import { type Profile, profileOf } from './durable-settings.js'
import type { DurableTarget, DurableWorkload } from './durable-types.js'
import { Instance, newThread, type Runtime } from './instance.js'
import type { LocalDisk, LogEnd, NewImage } from './local-disk.js'
import { MemoryDigest } from './memory-digest.js'

interface DiskTargetOptions {
  readonly isKeeper: boolean
  /** The disk of a workload that is not loaded here. The signal aborts when it is loaded or removed. */
  borrow(id: string): { readonly disk: LocalDisk; readonly signal: AbortSignal }
  adopt(instance: Instance, place: LogEnd, epoch: number): Promise<DurableWorkload>
}

interface Prepared {
  readonly id: string
  readonly profile: Profile
  readonly maxMemoryBytes: number
  readonly target: WasmTarget
}

/** What has arrived so far. */
interface Received {
  instance?: Instance
  image?: NewImage | undefined
  host?: Uint8Array | undefined
  logEnd?: Uint8Array | undefined
  digest?: Digest
  isStopped?: boolean
  /** The write of the latest pages. */
  writing?: Promise<void> | undefined
  tracking?: Promise<unknown> | undefined
}

/**
 * Receives a workload into a worker and into a new image at the same time. A copy that this node keeps stays valid until the image is
 * committed as a checkpoint of the same log. A keeper needs no image, because its copy gets every record up to the stop.
 */
export class DiskTarget implements DurableTarget {
  readonly #runtime: Runtime
  readonly #options: DiskTargetOptions
  readonly #digest: MemoryDigest
  #prepared: Prepared | undefined
  #thread: WorkerThread | undefined
  #arrived: { readonly instance: Instance; readonly place: LogEnd } | undefined
  readonly #received: Received = {}

  constructor(runtime: Runtime, options: DiskTargetOptions) {
    this.#runtime = runtime
    this.#options = options
    this.#digest = new MemoryDigest(runtime.hash)
  }

  async prepare(manifest: WorkloadManifest): Promise<void> {
    if (this.#prepared !== undefined || this.#thread !== undefined) throw wasmError('ERR_WORKLOAD_STATE', 'this target was used already')
    const { limits, hash, logger, record, dirtyTracking } = this.#runtime
    const profile = profileOf(manifest)
    for (const name of ['maxClients', 'maxRequestBytes', 'maxReplyBytes', 'maxMailboxBytes'] as const) {
      if (profile.limits[name] > limits[name])
        throw unsupported(`its ${name} is ${profile.limits[name]}, and ${limits[name]} is allowed here`)
    }
    const target = new WasmTarget({
      limits: { ...limits, ...profile.limits },
      hash: async () => hash,
      logger,
      recording: record !== undefined,
      dirtyTracking,
      newThread: (id) => (this.#thread = newThread(this.#runtime, id)),
      parking: undefined,
    })
    const { durable: _durable, note: _note, ...requires } = manifest.requires
    await target.prepare({ ...manifest, requires })
    this.#prepared = { id: manifest.workload, profile, maxMemoryBytes: manifest.regions[0]?.maxLengthBytes ?? 0, target }
  }

  async import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const prepared = this.#prepared
    if (prepared === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'import needs a target that was prepared')
    const { id, profile, maxMemoryBytes, target } = prepared
    const { disk, signal } = this.#options.borrow(id)
    const received = this.#received
    try {
      const digest = await target.import(this.#store(chunks, { ...prepared, disk }, received))
      // The migration reports the difference. Nothing of such a state is kept.
      if (digest !== received.digest) return digest
      const { instance, image, host, logEnd } = received
      if (!instance || !host || !logEnd) throw invalidState('it does not say where its log ends')
      const end = decodeLogEnd(logEnd)
      const recording = Promise.all([instance.thread.call('record', end), instance.thread.call('untrack', undefined)])
      recording.catch(() => undefined)
      const check = (): void => {
        signal.throwIfAborted()
        if (this.#prepared !== prepared) throw wasmError('ERR_WORKLOAD_STATE', 'the target was discarded while state arrived')
        const { content } = disk
        if (content?.life === profile.life && content.ends.some(({ term }) => term > end.term))
          throw invalidState('this node has a copy from a later owner')
      }
      if (image !== undefined) {
        const memoryBytes = decodeHostState(host, this.#runtime.limits).memoryPages * WASM_PAGE_BYTES
        const digests = { program: instance.program, memoryDigest: this.#digest.of(memoryBytes) }
        await received.writing
        await image.commit({ ...end, ...digests, profile, host, memoryBytes, maxMemoryBytes }, check)
      }
      await recording
      check()
      const place = { life: profile.life, index: end.index, term: end.term }
      if (!disk.endsAt(place))
        throw wasmError('ERR_WORKLOAD_STATE', `this node has stopped keeping "${id}" during the migration; try again`)
      instance.failure = end.failure
      instance.hasBase = image !== undefined
      this.#arrived = { instance, place }
      return digest
    } finally {
      await received.writing?.catch(() => undefined)
      if (this.#arrived === undefined) await this.#closeImage()
    }
  }

  async memory(region: number, lengthBytes: number): Promise<LentMemory | undefined> {
    // Pages that are placed in the memory do not pass here, so an image would lack them.
    return this.#received.image === undefined ? this.#prepared?.target.memory(region, lengthBytes) : undefined
  }

  async sync(): Promise<void> {
    const received = this.#received
    if (received.isStopped) return
    // Protecting a whole memory takes long, so the tracker that checkpoints will use is started before the pause.
    received.tracking ??= received.instance?.thread.call('track', undefined)
    await Promise.all([received.tracking, received.image?.sync()])
  }

  async start(grant: Grant): Promise<DurableWorkload> {
    if (this.#arrived === undefined || grant.workload !== this.#prepared?.id) {
      throw wasmError('ERR_WORKLOAD_STATE', `start needs a target that has received the whole state of "${grant.workload}"`)
    }
    const workload = await this.#options.adopt(this.#arrived.instance, this.#arrived.place, grant.epoch)
    this.#prepared = undefined
    // Deleting the copy that the image has replaced takes time, so it begins after the pause.
    await workload.start().finally(() => void this.#closeImage().catch(() => undefined))
    return workload
  }

  async discard(): Promise<void> {
    const prepared = this.#prepared
    this.#prepared = undefined
    await Promise.all([prepared?.target.discard(), this.#arrived && this.#closeImage()])
  }

  async #closeImage(): Promise<void> {
    const { image } = this.#received
    this.#received.image = undefined
    await image?.[Symbol.asyncDispose]()
  }

  /** Passes each chunk to the worker's target, which checks it, and then writes it to the disk. */
  async *#store(
    chunks: AsyncIterable<StateChunk>,
    prepared: Prepared & { readonly disk: LocalDisk },
    received: Received,
  ): AsyncGenerator<StateChunk> {
    const { limits } = this.#runtime
    const moduleParts = new PartJoiner('module', limits.maxModuleBytes)
    const hostParts = new PartJoiner('host', maxHostStateBytes(limits))
    const logParts = new PartJoiner('log', maxHostStateBytes(limits))
    const takeOpaque = async (bytes: Uint8Array): Promise<void> => {
      if (received.instance !== undefined) return void (received.host = hostParts.add(bytes))
      const module = moduleParts.add(bytes)
      if (module === undefined || this.#thread === undefined) return
      received.instance = new Instance(this.#runtime, { ...prepared, module, thread: this.#thread, digest: this.#digest })
      const isKept = this.#options.isKeeper && prepared.disk.content?.life === prepared.profile.life
      if (!isKept) received.image = await prepared.disk.newImage(module)
    }
    const takePages = async (pages: Uint32Array, bytes: Uint8Array): Promise<void> => {
      this.#digest.update(pages, bytes)
      await received.writing
      if (!received.isStopped) return received.image?.write(pages, bytes)
      // In the pause the next chunk does not wait for the disk, so these bytes must be copied.
      received.writing = received.image?.write(pages.slice(), new Uint8Array(bytes))
      received.writing?.catch(() => undefined)
    }
    for await (const chunk of chunks) {
      if (chunk.kind === 'opaque' && isOpaquePart('log', chunk.bytes)) {
        received.logEnd = logParts.add(chunk.bytes)
        continue
      }
      yield chunk
      if (chunk.kind === 'opaque') await takeOpaque(chunk.bytes)
      else if (chunk.kind === 'stopped') received.isStopped = true
      else if (chunk.kind === 'final') received.digest = chunk.digest
      else if (chunk.kind === 'pages' && received.image !== undefined) await takePages(chunk.pages, chunk.bytes)
    }
  }
}
