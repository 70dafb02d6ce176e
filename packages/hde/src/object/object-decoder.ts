import { isUint8Array } from 'node:util/types'
import { checkArray, checkFunction, disposeOnError, listOf, oneOf, untilAborted, withMethods, withoutUndefined } from '@dwcp/base'
import { checkBase, checkDigestKind, checkFrames, checkOptions } from '../arguments.js'
import { type ChunkDecoder, type ChunkLimits, createChunkDecoder } from '../chunks/chunk-decoder.js'
import type { DigestKind } from '../chunks/modes.js'
import { CHUNK_MAGIC } from '../chunks/stream-format.js'
import type { DeltaBase } from '../delta/base.js'
import { blocksOf } from '../delta/blocks.js'
import type { DeltaLimits } from '../delta/bounds.js'
import { createDeltaDecoder, type DeltaDecodeOptions } from '../delta/decoder.js'
import { MAGIC } from '../delta/format.js'
import { FrameReader } from '../delta/frame-reader.js'
import { decodeObject } from '../dictionaries/objects.js'
import { DICTIONARY_MAGIC, receiveDictionary } from '../dictionaries/sent-dictionaries.js'
import { createDictionaryStore } from '../dictionaries/store.js'
import type { DictionaryStore } from '../dictionaries/store-types.js'
import type { DocumentLimits } from '../documents/session.js'
import type { JsonValue } from '../documents/values.js'
import { corrupt, limitExceeded } from '../errors.js'
import type { BaselineStore } from '../store/store.js'
import { DOCUMENTS_MAGIC, type DocumentSet, decodeDocumentSet } from './document-set.js'
import { decodePageSet, PAGES_MAGIC, type PageSet } from './page-set.js'

/** The limits that bound the memory of a decoder. @public */
export interface ObjectLimits extends DeltaLimits, ChunkLimits, DocumentLimits {
  /** The longest object that may come in a single frame, as those with a dictionary do. @defaultValue 16 MiB */
  readonly smallObjectBytes: number
  /** The longest dictionary that may be sent before an object. @defaultValue 256 KiB */
  readonly dictionaryBytes: number
  /** The most pages of a set. Each number takes 4 bytes of memory. @defaultValue 2^20 */
  readonly pages: number
}

type BytesDecodeOptions = DeltaDecodeOptions & { readonly as?: never }

/** How a page set is decoded. @public */
export interface PageSetDecodeOptions {
  readonly as: 'pages'
  /** The older version of the whole object that the encoder used. @defaultValue the baseline that the stream names, from `baselines` */
  readonly base?: DeltaBase
  readonly signal?: AbortSignal
}

/** How documents are decoded. @public */
export interface DocumentSetDecodeOptions {
  readonly as: 'documents'
  /** The former versions that the encoder was given, in the same order. @defaultValue none */
  readonly former?: DocumentSet['former']
  readonly signal?: AbortSignal
}

/** Where a decoder finds baselines and dictionaries, and what it accepts. @public */
export interface DecoderOptions {
  readonly baselines?: BaselineStore
  /** The store for dictionaries, including those that are sent before objects. @defaultValue a new store */
  readonly dictionaries?: DictionaryStore
  /** The kinds of digest that streams of chunks may use. Accept `xxh3-128` only from trusted peers. @defaultValue ['blake3'] */
  readonly digests?: readonly DigestKind[]
  /** Replaces some of the limits. @defaultValue `DEFAULT_DELTA_LIMITS`, `DEFAULT_CHUNK_LIMITS` and `DEFAULT_DOCUMENT_LIMITS` */
  readonly limits?: Partial<ObjectLimits>
}

/** Decodes the frames of an {@link ObjectEncoder}. @public */
export interface ObjectDecoder {
  /**
   * Yields the object in parts, each verified. The object is complete only when the generator ends without an error. The frames may be cut
   * into any pieces. `baselines.put(decoder.decode(frames))` stores the object.
   *
   * @throws `ERR_HDE_BASELINE_MISSING` and `ERR_HDE_DICTIONARY_MISSING` if the object must be encoded again without the baseline or
   * dictionary; `ERR_HDE_CORRUPT`; `ERR_HDE_LIMIT`; `ERR_HDE_VERSION`; `signal.reason`.
   */
  decode(frames: Frames, options?: DeltaDecodeOptions & { readonly as?: never }): AsyncGenerator<Uint8Array, void, undefined>
  /**
   * Decodes a page set. It yields whole pages in ascending order, after it has verified all page numbers. Frames of anything else are
   * `ERR_HDE_CORRUPT`.
   */
  decode(frames: Frames, options: PageSetDecodeOptions): AsyncGenerator<PageSet, void, undefined>
  /** Decodes documents. It yields them in their order, in batches. Frames of anything else are `ERR_HDE_CORRUPT`. */
  decode(frames: Frames, options: DocumentSetDecodeOptions): AsyncGenerator<JsonValue[], void, undefined>
  /**
   * Creates the receiver of one object that the encoder asks about before it sends it. The receiver answers the questions and decodes the
   * frames. Until it is disposed, nothing that it has reported as present is evicted.
   *
   * @param name - The name under which the store has former versions of the object.
   */
  receiver(name?: string): ChunkDecoder
}

/** The most bytes that a frame of one object has besides the object. */
const FRAME_OVERHEAD_BYTES = 1024

/** Creates a decoder for the frames of `createEncoder`. @public */
export function createDecoder(options: DecoderOptions = {}): ObjectDecoder {
  checkOptions(options, { dictionaries: withMethods('add', 'get'), digests: listOf(checkDigestKind) })
  const { baselines, dictionaries = createDictionaryStore(), digests, limits = {} } = options
  const { smallObjectBytes = 16 * 1024 ** 2, dictionaryBytes = 256 * 1024, pages: mostPages = 2 ** 20 } = limits
  const delta = createDeltaDecoder({ limits, ...withoutUndefined({ baselines }) })
  const chunkOptions = { limits, ...(digests && { digests }) }

  function decode(frames: Frames, wanted?: BytesDecodeOptions): AsyncGenerator<Uint8Array, void, undefined>
  function decode(frames: Frames, wanted: PageSetDecodeOptions): AsyncGenerator<PageSet, void, undefined>
  function decode(frames: Frames, wanted: DocumentSetDecodeOptions): AsyncGenerator<JsonValue[], void, undefined>
  function decode(frames: Frames, wanted: BytesDecodeOptions | PageSetDecodeOptions | DocumentSetDecodeOptions = {}): AsyncGenerator {
    checkFrames('frames', frames)
    checkOptions(wanted, { as: oneOf(['pages', 'documents']), base: checkBase, former: checkArray, onProgress: checkFunction })
    if (wanted.as === 'pages') return decodePageSet(frames, { delta, baselines, mostPages, base: wanted.base, signal: wanted.signal })
    return wanted.as === 'documents' ? decodeDocuments(frames, wanted) : decodeBytes(frames, wanted)
  }

  async function* decodeDocuments(frames: Frames, { former, signal }: DocumentSetDecodeOptions): AsyncGenerator<JsonValue[]> {
    const { whole } = await takeDictionary(frames, signal)
    yield* decodeDocumentSet(whole, former, { limits, dictionaries, ...(signal && { signal }) })
  }

  async function* decodeBytes(frames: Frames, wanted: DeltaDecodeOptions): AsyncGenerator<Uint8Array> {
    const { signal } = wanted
    const abortOptions = signal && { signal }
    const { head, whole } = await takeDictionary(frames, signal)
    if (startsWith(head, PAGES_MAGIC) || startsWith(head, DOCUMENTS_MAGIC))
      throw corrupt('pages or documents instead of bytes: decode them with the option `as`')
    if (startsWith(head, MAGIC)) yield* delta.decode(whole, wanted)
    else if (startsWith(head, CHUNK_MAGIC)) {
      await using receiver = createChunkDecoder(chunkOptions)
      yield* receiver.decode(whole, abortOptions)
    } else {
      const frame = await collect(whole, smallObjectBytes + FRAME_OVERHEAD_BYTES)
      yield await decodeObject(frame, { objectBytes: smallObjectBytes, dictionaries, ...abortOptions })
    }
  }

  /** Takes a dictionary from the front of the frames, if there is one, and adds it to the store. @returns the frames that follow. */
  async function takeDictionary(frames: Frames, signal: AbortSignal | undefined): ReturnType<typeof peek> {
    const all = await peek(isUint8Array(frames) ? frames : untilAborted(frames, signal))
    if (!startsWith(all.head, DICTIONARY_MAGIC)) return all
    const reader = new FrameReader(all.whole, dictionaryBytes + FRAME_OVERHEAD_BYTES)
    await disposeOnError(reader, () => receiveDictionary(reader, dictionaries, dictionaryBytes))
    return peek(reader.rest())
  }

  return {
    decode,
    receiver: (name) => createChunkDecoder({ ...chunkOptions, ...(baselines && { store: baselines }), ...withoutUndefined({ name }) }),
  }
}

async function collect(parts: Frames, mostBytes: number): Promise<Uint8Array> {
  const pieces = isUint8Array(parts) ? [parts] : blocksOf(parts, mostBytes + 1)
  for await (const piece of pieces) {
    if (piece.length <= mostBytes) return piece
    throw limitExceeded('the length of a frame', piece.length, mostBytes, 'raise limits.smallObjectBytes')
  }
  return new Uint8Array()
}

/** Frames that may be cut into any pieces. */
export type Frames = Uint8Array | AsyncIterable<Uint8Array>

function startsWith(bytes: Uint8Array, magic: Uint8Array): boolean {
  return Buffer.compare(bytes.subarray(0, magic.length), magic) === 0
}

/** Reads the first bytes, at least as many as a magic number has. @returns them as `head`, and all frames from the start as `whole`. */
async function peek(frames: Frames): Promise<{ readonly head: Uint8Array; readonly whole: Frames }> {
  if (isUint8Array(frames)) return { head: frames, whole: frames }
  const source = frames[Symbol.asyncIterator]()
  let head = new Uint8Array()
  while (head.length < MAGIC.length) {
    const next = await source.next()
    if (next.done) break
    head = new Uint8Array(Buffer.concat([head, next.value]))
  }
  return { head, whole: yieldAll(head, source) }
}

async function* yieldAll(head: Uint8Array, source: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield head
    for (let next = await source.next(); !next.done; next = await source.next()) yield next.value
  } finally {
    await source.return?.()
  }
}
