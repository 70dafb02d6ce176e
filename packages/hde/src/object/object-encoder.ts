import { isUint8Array } from 'node:util/types'
import { checkArray, checkBoolean, checkFields, checkObject, checkString, withMethods } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import { checkLimits, checkOptions } from '../arguments.js'
import { type ChunkHave, createChunkEncoder } from '../chunks/chunk-encoder.js'
import type { ChunkMode } from '../chunks/modes.js'
import type { DeltaBase } from '../delta/base.js'
import { isStream } from '../delta/blocks.js'
import { checkEncodeOptions, createDeltaEncoder, type DeltaEncodeOptions, type DeltaEncoderOptions } from '../delta/encoder.js'
import { encodeObject, namesDictionary } from '../dictionaries/objects.js'
import { type PinnedDictionary, pinDictionary, SentDictionaries } from '../dictionaries/sent-dictionaries.js'
import type { DictionaryStore } from '../dictionaries/store-types.js'
import type { DocumentLimits } from '../documents/session.js'
import { type DocumentSet, encodeDocumentSet, usesDictionary } from './document-set.js'
import { encodePageSet, type PageSet } from './page-set.js'
import { type ObjectEncoderStats, type ObjectTier, TierCounters } from './tier-counters.js'

/** The objects that an encoder accepts: bytes, a file or other content (`fileBase`), a stream, pages of an object, or documents. @public */
export type EncoderInput = Uint8Array | DeltaBase | AsyncIterable<Uint8Array> | PageSet | DocumentSet

/** What the decoder has of an object, and how its encoding is followed. @public */
export interface EncodeOptions extends Omit<DeltaEncodeOptions, 'onProgress'> {
  /** The result of {@link ObjectEncoder.have}: what the decoder has of this object. */
  readonly have?: ChunkHave
  /** The kind of a small object or of documents. Those of one kind share a dictionary. */
  readonly kind?: string
  /** Is called after each frame. */
  readonly onProgress?: (progress: ObjectEncoderStats) => void
}

/** Where an encoder finds baselines and dictionaries, and how it encodes. @public */
export interface EncoderOptions extends DeltaEncoderOptions {
  /** The dictionaries for small objects and documents with a `kind`. Each such object is a sample for training. @defaultValue none */
  readonly dictionaries?: DictionaryStore
  /**
   * Whether a dictionary is sent before the first object that needs it. This works for a single decoder that decodes all objects in the
   * order of their encoding. Set it to false if frames go to several decoders, or if they get dictionaries in another way.
   * @defaultValue true
   */
  readonly sendDictionaries?: boolean
  /** How objects are cut into chunks for {@link ObjectEncoder.have}. @defaultValue 'content' */
  readonly chunks?: ChunkMode
  /** The decoder's limits for the documents of one frame. Longer lists take several frames. @defaultValue `DEFAULT_DOCUMENT_LIMITS` */
  readonly limits?: Partial<DocumentLimits>
}

/** Encodes bytes, files, page sets and documents as frames. @public */
export interface ObjectEncoder {
  /**
   * Asks the decoder's side what it has of an object. Use it if this side does not know or does not have what the other side has. It takes
   * less than 100 bytes if the other side has all of the object.
   *
   * @param ask - Sends a question to `answer` of `ObjectDecoder.receiver`, and returns the answer.
   * @throws the errors of `ChunkEncoder.have`.
   */
  have(
    object: Uint8Array | DeltaBase,
    ask: (question: Uint8Array) => Promise<Uint8Array>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<ChunkHave>
  /**
   * Encodes an object into frames for `createDecoder`. docs/internals/wire describes them (delta.md, chunks.md, dictionaries.md,
   * objects.md). Of a long object, at most a block of 128 MiB and a window of 256 MiB of its base are in memory at a time.
   *
   * For a page set, `base` and `baseline` are an older version of the whole object, of any length. Documents bring their former versions
   * themselves. The decoder must be told to expect either of the two, by its option `as`.
   *
   * @throws `TypeError` for more than one of `base`, `baseline` and `have`, or one that this kind of object cannot have; `RangeError` for
   * page numbers that do not ascend or do not exist, or bytes of the wrong length; `ERR_HDE_LIMIT` for one document that exceeds `limits`;
   * `signal.reason`; errors of reading the object or a base.
   */
  encode(object: EncoderInput, options?: EncodeOptions): AsyncGenerator<Uint8Array, void, undefined>
  /**
   * Reports that the decoder lacks a dictionary. `digest` is `details.digest` of its `ERR_HDE_DICTIONARY_MISSING`. The dictionary is then
   * sent again before the next object that needs it. Encode the refused object again, with or without its kind.
   */
  dictionaryMissing(digest: Digest): void
  stats(): ObjectEncoderStats
}

type EncodedFrames = AsyncGenerator<Uint8Array, void, undefined>
type PinnedOptions = { readonly kind: string; readonly dictionaries: PinnedDictionary }

/** Objects that are longer than this are not compressed with a dictionary, because one of 16 KiB gains nothing there. */
const SMALL_OBJECT_BYTES = 256 * 1024

/**
 * Creates an encoder for bytes, files, pages and documents. It sends only what the decoder cannot get from a base, from a baseline that
 * both sides have in their stores, from its own chunks, or from a dictionary. If `link` is given, the level follows the rate of the link
 * and the speed of the processor.
 *
 * @example
 * ```ts
 * import { createDecoder, createEncoder, createMemoryStore } from '@dwcp/hde'
 * const [ours, theirs] = [await createMemoryStore(), await createMemoryStore()]
 * const older = new Uint8Array(100_000).fill(1)
 * const { digest } = await ours.put(older)
 * await theirs.put(older)
 * const frames = createEncoder({ baselines: ours, link: () => 125e6 }).encode(new Uint8Array(100_001).fill(1), { baseline: digest })
 * for await (const part of createDecoder({ baselines: theirs }).decode(frames)) console.log(part.length)
 *
 * const written = { pages: Uint32Array.of(3), pageBytes: 4096, lengthBytes: 100_000, bytes: new Uint8Array(4096).fill(2) }
 * const pages = createEncoder({ baselines: ours }).encode(written, { baseline: digest })
 * for await (const part of createDecoder({ baselines: theirs }).decode(pages, { as: 'pages' })) console.log(part.pages.join())
 *
 * const documents = createEncoder().encode({ documents: [{ node: 'a', load: 0.5 }], former: [{ node: 'a', load: 0.25 }] })
 * const former = [{ node: 'a', load: 0.25 }]
 * for await (const part of createDecoder().decode(documents, { as: 'documents', former })) console.log(part)
 * ```
 * @public
 */
export function createEncoder(options: EncoderOptions = {}): ObjectEncoder {
  checkOptions(options, { dictionaries: withMethods('current', 'get', 'sample'), sendDictionaries: checkBoolean, limits: checkLimits })
  const { dictionaries: store, sendDictionaries = true, chunks: mode, limits = {}, ...deltaOptions } = options
  const delta = createDeltaEncoder(deltaOptions)
  // Pages have an encoder of their own, because they compress unlike files, and measurements of the last blocks choose the level.
  const pages = createDeltaEncoder(deltaOptions)
  const chunks = createChunkEncoder(mode === undefined ? {} : { chunks: mode })
  const sent = sendDictionaries ? new SentDictionaries() : undefined
  const counters = new TierCounters()
  let missedPageBaselines = 0
  const stats = (): ObjectEncoderStats => counters.stats(delta.stats(), { ...pages.stats(), missedBaselines: missedPageBaselines })

  async function* encodeSmall(object: Uint8Array, wanted: PinnedOptions): EncodedFrames {
    const frame = await encodeObject(object, wanted)
    if (sent !== undefined && namesDictionary(frame)) yield* sent.sendIfNew(wanted.kind, wanted.dictionaries)
    yield frame
  }

  async function* encodeDocuments(set: DocumentSet, pinned: PinnedOptions | undefined, signal: AbortSignal | undefined): EncodedFrames {
    if (sent !== undefined && pinned !== undefined && usesDictionary(set)) yield* sent.sendIfNew(pinned.kind, pinned.dictionaries)
    yield* encodeDocumentSet(set, { ...pinned, ...(signal && { signal }), limits }, (rawBytes) => counters.add('documents', rawBytes))
  }

  return {
    have: (object, ask, wanted) => chunks.have(object, ask, wanted),
    async *encode(object, wanted = {}) {
      checkObject('object', object)
      checkEncodeOptions(wanted)
      checkOptions(wanted, { kind: checkString })
      const { have, kind, onProgress, ...ofDelta } = wanted
      const { base, baseline, signal } = ofDelta
      const abortOptions = signal === undefined ? {} : { signal }
      const count = (tier: ObjectTier, frames: EncodedFrames, rawBytes = 0): EncodedFrames =>
        counters.count(tier, frames, () => onProgress?.(stats()), rawBytes)
      const pin = (): PinnedOptions | undefined =>
        store === undefined || kind === undefined ? undefined : { kind, dictionaries: pinDictionary(store, kind), ...abortOptions }
      const hasBase = base !== undefined || baseline !== undefined
      if ('documents' in object) {
        checkFields('object', object, { documents: checkArray }, { former: checkArray })
        if (hasBase || have !== undefined) throw new TypeError('documents have former versions, not a base, a baseline or `have`')
        yield* count('documents', encodeDocuments(object, pin(), signal))
      } else if ('pages' in object) {
        if (have !== undefined || (base !== undefined && baseline !== undefined))
          throw new TypeError('pages have a base or a baseline, not both, nor `have`')
        await using kept = baseline === undefined ? undefined : await deltaOptions.baselines?.base(baseline)
        if (baseline !== undefined && kept === undefined) missedPageBaselines += 1
        yield* count('pages', encodePageSet(pages, object, base ?? kept, ofDelta))
      } else if (have !== undefined) {
        if (hasBase) throw new TypeError('an object has a base, a baseline or `have`, not two of them')
        if (!isUint8Array(object) && isStream(object))
          throw new TypeError('an object with `have` must be bytes or a base, because it is read a second time')
        yield* count('chunks', chunks.encode(object, { have, ...abortOptions }), isUint8Array(object) ? object.length : object.lengthBytes)
      } else {
        const isSmall = isUint8Array(object) && object.length <= SMALL_OBJECT_BYTES && !hasBase
        const pinned = isSmall ? pin() : undefined
        if (isSmall && pinned !== undefined) yield* count('dictionary', encodeSmall(object, pinned), object.length)
        else yield* count('delta', delta.encode(object, ofDelta))
      }
    },
    dictionaryMissing(digest) {
      checkString('digest', digest)
      sent?.forget(digest)
    },
    stats,
  }
}
