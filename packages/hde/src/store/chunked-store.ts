import { checkString, SerialQueue } from '@dwcp/base'
import { type Digest, DwcpError } from '@dwcp/interface'
import { checkChunkMode, checkOptions, checkSource } from '../arguments.js'
import { chunksIn, segmentsOf } from '../chunks/cut.js'
import type { DigestKind } from '../chunks/modes.js'
import { digestText, startObjectDigest } from '../chunks/object-digest.js'
import { chunkedBase, type DeltaBase } from '../delta/base.js'
import type { HdeErrorCode } from '../errors.js'
import type { Catalog, HeldChunk, HeldObject, NewChunk, ObjectHead } from './catalog.js'
import type { ChunkStorage, PackWriter } from './chunk-storage.js'
import type { Baseline, BaselineStore, PutOptions, StoreOptions, StoreStats } from './store.js'

const MAX_NAME_CHARACTERS = 200

/** An object that is being stored. It claims chunks that the store already has, so that they are not evicted. Its new ones are its own. */
interface IncomingObject<Place> {
  readonly id: number
  readonly order: (HeldChunk<Place> | NewChunk<Place>)[]
  readonly claimed: Set<HeldChunk<Place>>
  readonly added: Map<string, NewChunk<Place>>
}

/** A {@link BaselineStore} that keeps its chunks in any {@link ChunkStorage}. */
export class ChunkedStore<Place> implements BaselineStore {
  readonly digest: DigestKind
  /** The catalog of chunks, in which a chunk decoder looks up the digests that it receives. */
  readonly catalog: Catalog<Place>
  readonly #storage: ChunkStorage<Place>
  readonly #maxBytes: number
  /** Changes of the catalog and the storage run one after the other. */
  readonly #changes: SerialQueue = new SerialQueue()
  #closed = false
  #evicted = 0
  #damaged = 0

  constructor(catalog: Catalog<Place>, storage: ChunkStorage<Place>, options: Required<StoreOptions>) {
    this.catalog = catalog
    this.#storage = storage
    this.#maxBytes = options.bytes
    this.digest = options.digest
  }

  get generation(): string {
    return this.catalog.generation
  }

  async put(object: Uint8Array | DeltaBase | AsyncIterable<Uint8Array>, options: PutOptions = {}): Promise<Baseline> {
    checkSource('object', object)
    checkOptions(options, { name: checkString, chunks: checkChunkMode })
    const { name = '', chunks: mode = 'content', signal } = options
    if (name.length > MAX_NAME_CHARACTERS) throw new RangeError(`a name of ${name.length} characters: at most ${MAX_NAME_CHARACTERS}`)
    this.#requireOpen()
    const incoming: IncomingObject<Place> = { id: this.catalog.nextId(), order: [], claimed: new Set(), added: new Map() }
    const writer = await this.#storage.begin()
    try {
      const whole = await startObjectDigest(this.digest)
      let lengthBytes = 0
      for await (const segment of segmentsOf(object, mode, this.digest, signal)) {
        signal?.throwIfAborted()
        for (const { key, offset, lengthBytes: length } of chunksIn(segment, this.digest))
          await this.#addChunk(incoming, writer, key, segment.bytes.subarray(offset, offset + length))
        if (writer.lengthBytes > this.#maxBytes) throw this.#full(writer.lengthBytes)
        await whole.update(segment.bytes, signal)
        lengthBytes += segment.bytes.length
      }
      const digest = digestText(this.digest, whole.digest())
      return await this.#changes.run(() => this.#commit({ digest, name, mode, lengthBytes }, incoming, writer))
    } catch (error) {
      await this.#changes.run(() => this.#releaseClaims(incoming))
      throw error
    } finally {
      await writer.discard()
    }
  }

  has(digest: Digest): boolean {
    checkString('digest', digest)
    return this.catalog.get(digest) !== undefined
  }

  async base(digest: Digest): Promise<DeltaBase | undefined> {
    checkString('digest', digest)
    this.#requireOpen()
    const object = this.catalog.get(digest)
    if (object === undefined) return undefined
    object.pins += 1
    return chunkedBase(
      object.chunks,
      (chunks) => this.read(chunks),
      () => {
        object.pins -= 1
        this.catalog.use(object)
      },
    )
  }

  latest(name?: string): readonly Baseline[] {
    checkString('name', name ?? '')
    const found = [...this.catalog.objects()].filter((object) => name === undefined || object.name === name)
    return found.toReversed().map(baselineOf)
  }

  delete(digest: Digest): Promise<void> {
    checkString('digest', digest)
    return this.#changes.run(async () => {
      const object = this.catalog.get(digest)
      if (object !== undefined && object.pins === 0) await this.#remove(object)
    })
  }

  stats(): StoreStats {
    const objects = [...this.catalog.objects()]
    const rawBytes = objects.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
    const counts = { evicted: this.#evicted, damaged: this.#damaged }
    return { baselines: objects.length, chunks: this.catalog.chunkCount, rawBytes, keptBytes: this.#storage.keptBytes, ...counts }
  }

  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    await this.#changes.idle()
    await this.#storage.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Returns the bytes of chunks. If one is damaged, every object that has it is dropped. @throws `ERR_HDE_STORE_DAMAGED` */
  async read(chunks: readonly HeldChunk<Place>[]): Promise<readonly Uint8Array[]> {
    const read = await this.#storage.read(chunks)
    return chunks.map((chunk, index) => {
      const bytes = read[index]
      if (bytes === undefined) throw this.#dropDamaged(chunk)
      return bytes
    })
  }

  /** Keeps chunks from being evicted. @returns a function that ends this, to be called once. */
  hold(chunks: Iterable<HeldChunk<Place>>): () => Promise<void> {
    const held: IncomingObject<Place> = { id: this.catalog.nextId(), order: [], claimed: new Set(chunks), added: new Map() }
    for (const chunk of held.claimed) this.catalog.claim(chunk, held.id)
    return () => this.#changes.run(() => this.#releaseClaims(held))
  }

  /** Evicts objects until the store is within its limit, which may be lower than when it was last open. */
  fit(): Promise<void> {
    return this.#changes.run(() => this.#makeRoom(0))
  }

  async #addChunk(incoming: IncomingObject<Place>, writer: PackWriter<Place>, key: string, bytes: Uint8Array): Promise<void> {
    const held = this.catalog.chunk(key)
    if (held !== undefined) {
      incoming.order.push(held)
      if (!incoming.claimed.has(held)) this.catalog.claim(held, incoming.id)
      incoming.claimed.add(held)
      return
    }
    const added = incoming.added.get(key) ?? { key, lengthBytes: bytes.length, place: await writer.add(key, bytes) }
    incoming.added.set(key, added)
    incoming.order.push(added)
  }

  async #commit(what: ObjectHead, incoming: IncomingObject<Place>, writer: PackWriter<Place>): Promise<Baseline> {
    this.#requireOpen()
    const held = this.catalog.get(what.digest)
    if (held !== undefined) {
      await this.#releaseClaims(incoming)
      this.catalog.use(held)
      this.catalog.markNewest(held)
      return baselineOf(held)
    }
    await this.#makeRoom(writer.costBytes(incoming.order.length))
    await writer.commit(what, incoming.order)
    const fresh: HeldChunk<Place>[] = []
    const chunks = incoming.order.map((chunk) => {
      const known = 'owners' in chunk ? chunk : this.catalog.chunk(chunk.key)
      if (known !== undefined) return known
      const added = this.catalog.addChunk(chunk)
      fresh.push(added)
      return added
    })
    for (const chunk of new Set(chunks)) if (!incoming.claimed.has(chunk)) this.catalog.claim(chunk, incoming.id)
    const added = this.catalog.add({ ...what, id: incoming.id, chunks })
    await writer.settle(fresh)
    return baselineOf(added)
  }

  async #makeRoom(moreBytes: number): Promise<void> {
    while (this.#storage.keptBytes + moreBytes > this.#maxBytes) {
      const victim = this.catalog.leastValuable()
      if (victim === undefined) throw this.#full(this.#storage.keptBytes + moreBytes)
      this.#evicted += 1
      await this.#remove(victim)
    }
  }

  async #remove(object: HeldObject<Place>): Promise<void> {
    await this.#storage.reclaim(this.catalog.remove(object), object.digest)
  }

  #dropDamaged(chunk: HeldChunk<Place>): DwcpError<HdeErrorCode> {
    this.catalog.unlist(chunk)
    const lost = [...this.catalog.objects()].filter((object) => object.chunks.includes(chunk))
    const dropped = this.#changes.run(async () => {
      for (const object of lost) {
        if (this.catalog.get(object.digest) !== object) continue
        this.#damaged += 1
        await this.#remove(object)
      }
    })
    // An error here needs no report: the next `put`, or the next opening of the store, runs into it again.
    void dropped.catch(() => undefined)
    const digests = lost.map(({ digest }) => digest)
    const text = `${digests.join(', ') || 'a chunk'} was changed from outside of the store, and is dropped: encode again without it`
    return new DwcpError('ERR_HDE_STORE_DAMAGED', text, { details: { digests } })
  }

  async #releaseClaims(incoming: IncomingObject<Place>): Promise<void> {
    const unused = [...incoming.claimed].filter((chunk) => this.catalog.release(chunk, incoming.id))
    incoming.claimed.clear()
    await this.#storage.reclaim(unused)
  }

  #requireOpen(): void {
    if (this.#closed)
      throw new DwcpError<HdeErrorCode>('ERR_HDE_STATE', 'this store is closed: open it again', { details: { state: 'closed' } })
  }

  #full(neededBytes: number): DwcpError<HdeErrorCode> {
    const text = `an object needs ${neededBytes} bytes in all beside what is in use, and the store may take ${this.#maxBytes}: raise bytes`
    return new DwcpError('ERR_HDE_STORE_FULL', text, { retryable: true, details: { neededBytes, limitBytes: this.#maxBytes } })
  }
}

function baselineOf<Place>({ digest, name, lengthBytes, chunks }: HeldObject<Place>): Baseline {
  return { digest, name, lengthBytes, chunks: chunks.length }
}
