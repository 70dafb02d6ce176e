import { setImmediate } from 'node:timers/promises'
import type { ByteReader } from '@dwcp/base'
import { checkBytes, checkString, listOf } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { checkDigestKind, checkOptions, withLimits } from '../arguments.js'
import { blocksOf } from '../delta/blocks.js'
import { FrameReader } from '../delta/frame-reader.js'
import { corrupt, type HdeErrorCode, limitExceeded } from '../errors.js'
import { NOTHING, REFERRING, unpack } from '../packing.js'
import type { HeldChunk } from '../store/catalog.js'
import { ChunkedStore } from '../store/chunked-store.js'
import type { BaselineStore } from '../store/store.js'
import type { DigestKind } from './modes.js'
import { digestText, startObjectDigest } from './object-digest.js'
import { KnownStretches, type Part, partBytes, partOfBase, readContext } from './parts.js'
import { levelIndex, type ObjectQuestion, type ReceivedQuestion, readQuestion, writeAnswer } from './question.js'
import { findRelated, indexPieces } from './related.js'
import { GROUP_BYTES } from './spans.js'
import { CHUNK_MAGIC, FRAMES, type GroupHead, readChunkEnd, readGroup } from './stream-format.js'

/** The limits that bound the memory and the work of a chunk decoder. @public */
export interface ChunkLimits {
  /** The most parts that one question may name. @defaultValue 2^20 */
  readonly tags: number
  /** The most raw bytes of missing parts in one group. The known content around them may take as much again. @defaultValue 4 MiB */
  readonly groupBytes: number
  /** The longest object. @defaultValue 2^53 - 1 */
  readonly objectBytes: number
  /** The most bytes of former versions that are searched for pieces. @defaultValue 256 MiB */
  readonly relatedBytes: number
}

/** The limits of a chunk decoder by default. @public */
export const DEFAULT_CHUNK_LIMITS: ChunkLimits = {
  tags: 1 << 20,
  groupBytes: GROUP_BYTES,
  objectBytes: Number.MAX_SAFE_INTEGER,
  relatedBytes: 256 << 20,
}

/** Where a chunk decoder finds chunks, and what it accepts. @public */
export interface ChunkDecoderOptions {
  /** The store with the chunks of this side. Without one, only streams of whole objects can be decoded. */
  readonly store?: BaselineStore
  /** The kinds of digest that are accepted. Accept `xxh3-128` only from trusted peers. @defaultValue ['blake3'] */
  readonly digests?: readonly DigestKind[]
  /** The name of former versions in the store. The newest of them is searched for pieces even if it has no equal chunk. */
  readonly name?: string
  /** Replaces some of the limits. @defaultValue {@link DEFAULT_CHUNK_LIMITS} */
  readonly limits?: Partial<ChunkLimits>
}

/** Receives one object. Until it is disposed, nothing that it has reported as present is evicted from the store. @public */
export interface ChunkDecoder extends AsyncDisposable {
  /**
   * Answers a question that `have` of the encoder asks.
   *
   * @throws `ERR_HDE_CORRUPT`; `ERR_HDE_LIMIT`; `ERR_HDE_VERSION`, also for a kind of digest that is not accepted.
   */
  answer(question: Uint8Array): Promise<Uint8Array>
  /**
   * Yields the object in parts. It is complete and the right one only when the generator ends without an error.
   *
   * @throws `ERR_HDE_CORRUPT`, also if a short digest matched a part with other content: then have the object encoded without `have`.
   * `ERR_HDE_LIMIT`, `ERR_HDE_VERSION`, `ERR_HDE_STORE_DAMAGED`, `signal.reason`.
   */
  decode(
    frames: Uint8Array | AsyncIterable<Uint8Array>,
    options?: { readonly signal?: AbortSignal },
  ): AsyncGenerator<Uint8Array, void, undefined>
}

/** A known stretch is yielded in parts of this length. */
const PART_BYTES = 1 << 20
/** The event loop gets a turn after this many parts, which take about a millisecond. */
const PARTS_AT_ONCE = 4_096

/**
 * Creates the receiver of one object that a `createChunkEncoder` sends.
 *
 * @throws `TypeError` for a store that `createMemoryStore` and `openDiskStore` did not create.
 * @public
 */
export function createChunkDecoder(options: ChunkDecoderOptions = {}): ChunkDecoder {
  checkOptions(options, { digests: listOf(checkDigestKind), name: checkString })
  const { store, digests = ['blake3'], name } = options
  if (store !== undefined && !(store instanceof ChunkedStore))
    throw new TypeError('store must be one of createMemoryStore or openDiskStore')
  return new ObjectReceiver(store, digests, name, withLimits(DEFAULT_CHUNK_LIMITS, options.limits))
}

class ObjectReceiver<Place> implements ChunkDecoder {
  readonly #store: ChunkedStore<Place> | undefined
  readonly #digests: readonly DigestKind[]
  readonly #name: string | undefined
  readonly #limits: ChunkLimits
  readonly #found = new Set<HeldChunk<Place>>()
  /** Chunks that were found in the store, but are not protected from eviction yet. */
  #unprotected: HeldChunk<Place>[] = []
  readonly #releases: (() => Promise<void>)[] = []
  #object: ObjectQuestion | undefined
  /** The level of the last question, as a number. */
  #level = -1
  #parts: readonly Part<Place>[] = []
  /** The frame that ends the stream, once it was read. */
  #endFrame: ByteReader | undefined

  constructor(store: ChunkedStore<Place> | undefined, digests: readonly DigestKind[], name: string | undefined, limits: ChunkLimits) {
    this.#store = store
    this.#digests = digests
    this.#name = name
    this.#limits = limits
  }

  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    checkBytes('question', bytes)
    const missing = this.#parts.filter((part) => part === undefined).length
    const question = readQuestion(bytes, missing, this.#limits.tags)
    // A peer may ask about each level only once, which bounds the work that it can cause here.
    const level = question.object !== undefined && question.counts.length === 0 ? -1 : levelIndex(question.level)
    const isNext = this.#object === undefined || level > this.#level
    if ((question.object === undefined) !== (this.#object !== undefined) || !isNext) throw corrupt('a question that is out of order')
    this.#level = level
    if (question.object !== undefined) this.#open(question.object)
    const store = this.#store
    if (store === undefined || store.digest !== this.#object?.kind) return this.#answerParts(question, () => undefined)
    const whole = question.object === undefined ? undefined : store.catalog.get(digestText(question.object.kind, question.object.digest))
    if (whole !== undefined) {
      this.#markFound(whole.chunks)
      this.#parts = [whole.chunks]
      this.#protectFound()
      return writeAnswer({ isWhole: true, hasRelated: false, held: [] })
    }
    if (question.level === 'pieces') {
      const related = findRelated(store, this.#found, this.#name)
      this.#releases.push(store.hold(new Set(related.flatMap(({ chunks }) => chunks))))
      const index = await indexPieces(store, related, this.#found, question.tagBytes, this.#limits.relatedBytes)
      return this.#answerParts(question, (tag) => {
        const piece = index.get(tag)
        return piece === undefined ? undefined : partOfBase(piece.base, piece.offset, piece.lengthBytes)
      })
    }
    const isRuns = question.level === 'runs'
    return this.#answerParts(question, (tag) => {
      const chunk = isRuns ? undefined : store.catalog.chunkByTag(tag)
      const chunks = isRuns ? store.catalog.runByTag(tag) : chunk === undefined ? undefined : [chunk]
      if (chunks !== undefined) this.#markFound(chunks)
      return chunks
    })
  }

  async *decode(
    frames: Uint8Array | AsyncIterable<Uint8Array>,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
    checkOptions(options)
    const { signal } = options
    await using source = new FrameReader(frames, 2 * this.#limits.groupBytes + 4096, signal)
    await source.magic(CHUNK_MAGIC)
    const whole = await Promise.all(this.#digests.map(async (kind) => ({ kind, digest: await startObjectDigest(kind) })))
    let lengthBytes = 0
    for await (const bytes of this.#object === undefined ? this.#decodeWhole(source) : this.#decodeMissing(source)) {
      signal?.throwIfAborted()
      lengthBytes += bytes.length
      this.#checkLength(lengthBytes)
      for (const { digest } of whole) await digest.update(bytes, signal)
      yield bytes
    }
    if (this.#endFrame === undefined) throw corrupt('a stream without its end')
    const end = readChunkEnd(this.#endFrame)
    const found = whole.find(({ kind }) => kind === end.kind)
    if (found === undefined) throw this.#digestRefused(end.kind)
    const isAsked = this.#object === undefined || Buffer.compare(this.#object.digest, end.digest) === 0
    if (!isAsked || end.lengthBytes !== lengthBytes || Buffer.compare(found.digest.digest(), end.digest) !== 0) {
      throw corrupt('the object is not the one that was encoded')
    }
    if (!(await source.atEnd())) throw corrupt('bytes follow the end of the stream')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const release of this.#releases.splice(0)) await release()
  }

  #open(object: ObjectQuestion): void {
    if (!this.#digests.includes(object.kind)) throw this.#digestRefused(object.kind)
    this.#checkLength(object.lengthBytes)
    this.#object = object
    this.#parts = object.lengthBytes === 0 ? [] : [undefined]
  }

  #checkLength(lengthBytes: number): void {
    const { objectBytes } = this.#limits
    if (lengthBytes > objectBytes) throw limitExceeded('an object', lengthBytes, objectBytes, 'raise limits.objectBytes')
  }

  /** Answers a question about the missing stretches, and replaces in `#parts` what was found. */
  async #answerParts({ counts, tagBytes, joinedTags }: ReceivedQuestion, heldOf: (tag: string) => Part<Place>): Promise<Uint8Array> {
    const known = new Map<string, Part<Place>>()
    const parts: Part<Place>[] = []
    const held: boolean[] = []
    let leftBytes = this.#object?.lengthBytes ?? 0
    const add = (part: Part<Place>): void => {
      leftBytes -= partBytes(part)
      if (leftBytes < 0) throw corrupt('a question about more than the object')
      // Missing parts that are next to each other count as one stretch.
      if (part !== undefined || parts.length === 0 || parts.at(-1) !== undefined) parts.push(part)
    }
    let stretch = 0
    for (const part of counts.length === 0 ? [] : this.#parts) {
      if (part !== undefined) add(part)
      else {
        for (let left = counts[stretch] ?? 0; left > 0; left -= 1) {
          const tag = joinedTags.slice(held.length * tagBytes, (held.length + 1) * tagBytes)
          // A peer may name the same part many times, so answers are remembered.
          const answer = known.has(tag) ? known.get(tag) : heldOf(tag)
          known.set(tag, answer)
          add(answer)
          held.push(answer !== undefined)
          if (held.length % PARTS_AT_ONCE !== 0) continue
          this.#protectFound()
          await setImmediate()
        }
        stretch += 1
      }
    }
    this.#protectFound()
    if (counts.length > 0) this.#parts = parts
    const hasRelated = this.#store !== undefined && findRelated(this.#store, this.#found, this.#name).length > 0
    return writeAnswer({ isWhole: false, hasRelated, held })
  }

  #markFound(chunks: readonly HeldChunk<Place>[]): void {
    for (const chunk of chunks) {
      if (!this.#found.has(chunk)) this.#unprotected.push(chunk)
      this.#found.add(chunk)
    }
  }

  /** Protects the chunks that were found from eviction. This must happen before the event loop runs anything else. */
  #protectFound(): void {
    if (this.#store !== undefined && this.#unprotected.length > 0) this.#releases.push(this.#store.hold(this.#unprotected))
    this.#unprotected = []
  }

  /** Decodes a stream that has the whole object, because the encoder did not ask before. */
  async *#decodeWhole(source: FrameReader): AsyncGenerator<Uint8Array, void, undefined> {
    for (let group = await this.#nextGroup(source); group !== undefined; group = await this.#nextGroup(source)) {
      yield await unpackGroup(group, NOTHING)
    }
  }

  /** Yields the parts that this side has and the parts that are sent, in the order of the object. */
  async *#decodeMissing(source: FrameReader): AsyncGenerator<Uint8Array, void, undefined> {
    const gaps = new KnownStretches(this.#parts, (chunks) => this.#read(chunks))
    let gap = 0
    let before = gaps.at(0)
    yield* blocksOf(before, PART_BYTES)
    let isBegun = false
    for (let group = await this.#nextGroup(source); group !== undefined; group = await this.#nextGroup(source)) {
      const { continues, lengths, packed } = group
      const ends = gap + lengths.length - (continues ? 1 : 0)
      if (ends >= gaps.count) throw corrupt('more parts than were missing')
      const first = gap
      const after = lengths.map((_, index) => (continues && index + 1 === lengths.length ? undefined : gaps.at(first + 1 + index)))
      const isReferring = packed.method === REFERRING
      const context = isReferring ? await readContext(lengths, isBegun ? undefined : before, after, this.#limits.groupBytes) : NOTHING
      const bytes = await unpackGroup(group, context)
      let at = 0
      for (const [index, length] of lengths.entries()) {
        yield bytes.subarray(at, at + length)
        at += length
        const known = after[index]
        if (known !== undefined) yield* blocksOf(known, PART_BYTES)
        before = known ?? before
      }
      gap = ends
      isBegun = continues
    }
    if (gap !== gaps.count - 1 || isBegun) throw corrupt('fewer parts than were missing')
  }

  #read(chunks: readonly HeldChunk<Place>[]): Promise<readonly Uint8Array[]> {
    if (this.#store === undefined) throw new TypeError('there are chunks but no store: this is a fault of this package')
    return this.#store.read(chunks)
  }

  async #nextGroup(source: FrameReader): Promise<GroupHead | undefined> {
    const reader = await source.fields()
    const kind = reader.u8()
    if (kind === FRAMES.group) return readGroup(reader, this.#limits.groupBytes)
    if (kind !== FRAMES.end) throw corrupt(`a frame of kind ${kind} instead of a group`)
    this.#endFrame = reader
    return undefined
  }

  #digestRefused(kind: DigestKind): DwcpError<HdeErrorCode> {
    const text = `an object with a ${kind} digest, but only ${this.#digests.join(', ')} is accepted here: have it sent with that`
    return new DwcpError('ERR_HDE_VERSION', text, { details: { kind, accepted: this.#digests } })
  }
}

function unpackGroup({ lengths, packed }: GroupHead, context: Uint8Array): Promise<Uint8Array> {
  const length = lengths.reduce((sum, each) => sum + each, 0)
  return unpack(packed, context, length)
}
