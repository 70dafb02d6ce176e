import type { Digest, Grant, LentMemory, PageSink, StateChunk, WorkloadManifest } from '@dwcp/interface'
import { maxHostStateBytes, WasmTarget } from '../../driver/wasm-target.js'
import type { WorkerThread } from '../../driver/worker-thread.js'
import { invalidState, unsupported, wasmError } from '../../errors.js'
import { isOpaquePart, PartJoiner } from '../../state-parts.js'
import { ArrivingCopy } from './arriving-copy.js'
import { type Profile, profileOf } from './durable-settings.js'
import type { DurableTarget, DurableWorkload } from './durable-types.js'
import { Instance, type Runtime } from './instance.js'
import type { LocalDisk, LogEnd } from './local-disk.js'
import { decodeLogPart, type LogEndState, type LogPart } from './log-parts.js'
import { BATCH_BYTES } from './log-records.js'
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
  copy?: ArrivingCopy | undefined
  host?: Uint8Array | undefined
  end?: LogEndState
  digest?: Digest
  isStopped?: boolean
  tracking?: Promise<unknown> | undefined
  recording?: Promise<unknown>
}

/** Receives a workload into a worker and onto the disk at the same time. A keeper writes nothing, because it gets every record anyway. */
export class DiskTarget implements DurableTarget {
  readonly #runtime: Runtime
  readonly #options: DiskTargetOptions
  readonly #digest: MemoryDigest
  #prepared: Prepared | undefined
  #loaded: { readonly module: Uint8Array; readonly thread: WorkerThread } | undefined
  #arrived: { readonly instance: Instance; readonly place: LogEnd } | undefined
  readonly #received: Received = {}

  constructor(runtime: Runtime, options: DiskTargetOptions) {
    this.#runtime = runtime
    this.#options = options
    this.#digest = new MemoryDigest(runtime.hash)
  }

  async prepare(manifest: WorkloadManifest): Promise<void> {
    if (this.#prepared !== undefined || this.#loaded !== undefined) throw wasmError('ERR_WORKLOAD_STATE', 'this target was used already')
    const { limits, hash } = this.#runtime
    const profile = profileOf(manifest)
    for (const name of ['maxClients', 'maxRequestBytes', 'maxReplyBytes', 'maxMailboxBytes'] as const) {
      if (profile.limits[name] > limits[name])
        throw unsupported(`its ${name} is ${profile.limits[name]}, and ${limits[name]} is allowed here`)
    }
    const target = new WasmTarget({
      ...this.#runtime,
      limits: { ...limits, ...profile.limits },
      hash: async () => hash,
      onModule: (module, thread) => (this.#loaded = { module, thread }),
      onHostState: (bytes) => (this.#received.host = bytes),
    })
    const { durable: _durable, note: _note, stopped: _stopped, ...requires } = manifest.requires
    await target.prepare({ ...manifest, requires })
    this.#prepared = { id: manifest.workload, profile, maxMemoryBytes: manifest.regions[0]?.maxLengthBytes ?? 0, target }
  }

  async import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const prepared = this.#prepared
    if (prepared === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'import needs a target that was prepared')
    const { id, profile, target } = prepared
    const { disk, signal } = this.#options.borrow(id)
    const received = this.#received
    const check = (term: number): void => {
      signal.throwIfAborted()
      if (this.#prepared !== prepared) throw wasmError('ERR_WORKLOAD_STATE', 'the target was discarded while state arrived')
      const { content } = disk
      if (content?.life === profile.life && content.ends.some((end) => end.term > term))
        throw invalidState('this node has a copy from a later owner')
    }
    try {
      const digest = await target.import(this.#store(chunks, { ...prepared, disk, check }))
      // The migration reports the difference. Only what was verified before is on the disk.
      if (digest !== received.digest) return digest
      const { instance, copy, host, end } = received
      if (!instance || !host || !end) throw invalidState('it does not say where its log ends')
      const { failure, index, term } = end
      const recording = this.#record(end)
      if (copy?.hasCheckpoint === false) await copy.takeCheckpoint(end, host)
      await Promise.all([recording, copy?.sync()])
      check(term)
      const place = { life: profile.life, index, term }
      if (!disk.endsAt(place))
        throw wasmError('ERR_WORKLOAD_STATE', `this node has stopped keeping "${id}" during the migration; try again`)
      instance.failure = failure
      this.#arrived = { instance, place }
      return digest
    } finally {
      if (this.#arrived === undefined) await this.#closeCopy()
    }
  }

  async memory(region: number, lengthBytes: number): Promise<LentMemory | undefined> {
    // An image is written from the decoder's bytes, so the decoder must not place them.
    return this.#received.copy?.hasCheckpoint === false ? undefined : this.#prepared?.target.memory(region, lengthBytes)
  }

  async sink(region: number, run: { readonly lengthBytes: number }): Promise<PageSink | undefined> {
    return this.#prepared?.target.sink(region, run)
  }

  async sync(): Promise<void> {
    const received = this.#received
    if (received.isStopped) return
    // Protecting a whole memory takes long, so the tracker that checkpoints will use is started before the pause.
    received.tracking ??= received.recording ?? received.instance?.thread.call('track', undefined)
    await Promise.all([received.tracking, received.copy?.sync()])
  }

  async start(grant: Grant): Promise<DurableWorkload> {
    if (this.#arrived === undefined || grant.workload !== this.#prepared?.id) {
      throw wasmError('ERR_WORKLOAD_STATE', `start needs a target that has received the whole state of "${grant.workload}"`)
    }
    const { instance, place } = this.#arrived
    instance.hasBase = this.#received.copy?.isBase === true
    const workload = await this.#options.adopt(instance, place, grant.epoch)
    this.#prepared = undefined
    // Deleting the copy that the image has replaced takes time, so it begins after the pause.
    await workload.start().finally(() => void this.#closeCopy().catch(() => undefined))
    return workload
  }

  async discard(): Promise<void> {
    const prepared = this.#prepared
    this.#prepared = undefined
    await Promise.all([prepared?.target.discard(), this.#arrived && this.#closeCopy()])
  }

  async #closeCopy(): Promise<void> {
    const { copy } = this.#received
    this.#received.copy = undefined
    await copy?.[Symbol.asyncDispose]()
  }

  /** Passes each chunk to the worker's target, which checks it, and then writes it to the disk. */
  async *#store(
    chunks: AsyncIterable<StateChunk>,
    prepared: Prepared & { readonly disk: LocalDisk; readonly check: (term: number) => void },
  ): AsyncGenerator<StateChunk> {
    const { limits } = this.#runtime
    const received = this.#received
    const digest = this.#digest
    const logParts = new PartJoiner('log', 2 * maxHostStateBytes(limits) + BATCH_BYTES)
    const takeModule = async (): Promise<void> => {
      if (received.instance !== undefined || this.#loaded === undefined) return
      received.instance = new Instance(this.#runtime, { ...prepared, ...this.#loaded, digest })
      if (this.#options.isKeeper && prepared.disk.content?.life === prepared.profile.life) return
      const image = await prepared.disk.newImage(received.instance.module)
      received.copy = new ArrivingCopy({ ...prepared, image, digest, limits, program: received.instance.program })
    }
    for await (const chunk of chunks) {
      if (chunk.kind === 'opaque' && isOpaquePart('log', chunk.bytes)) {
        const whole = logParts.add(chunk.bytes)
        if (whole !== undefined) await this.#takeLogPart(decodeLogPart(whole))
        continue
      }
      yield chunk
      if (chunk.kind === 'opaque') await takeModule()
      else if (chunk.kind === 'stopped') received.isStopped = true
      else if (chunk.kind === 'final') received.digest = chunk.digest
      else if (chunk.kind === 'pages' && received.copy?.hasCheckpoint === false) {
        const memory = chunk.placed && (await prepared.target.memory(0, 0))
        if (memory !== undefined) await received.copy.takePlaced(chunk.pages, memory)
        else await received.copy.takePages(chunk.pages, chunk.bytes, received.isStopped === true)
      }
    }
  }

  async #takeLogPart(part: LogPart): Promise<void> {
    const { copy, recording } = this.#received
    if (part.kind === 'end') return void (this.#received.end = part.end)
    if ((part.kind === 'checkpoint') !== (recording === undefined)) throw invalidState('the parts of its log come in the wrong order')
    if (part.kind === 'records') await copy?.takeRecords(part.records)
    else await Promise.all([this.#record(part.end), copy?.takeCheckpoint(part.end, part.host, part.memoryDigest)])
  }

  /** Makes the worker durable, once. The pages that arrive afterwards belong to its next checkpoint. */
  #record({ failure, refused }: LogEndState): Promise<unknown> {
    const received = this.#received
    const thread = received.instance?.thread
    if (thread === undefined) throw invalidState('its log comes before the module')
    received.recording ??= Promise.all([thread.call('record', { failure, refused }), thread.call('untrack', undefined)])
    received.recording.catch(() => undefined)
    return received.recording
  }
}
