import { isUint8Array } from 'node:util/types'
import { checkArray, checkFunction, checkString, integerIn, objectOf } from '@dwcp/base'
import { type Digest, DwcpError } from '@dwcp/interface'
import { checkChunkMode, checkContent, checkDigestKind, checkOptions } from '../arguments.js'
import { bytesBase, type DeltaBase } from '../delta/base.js'
import type { HdeErrorCode } from '../errors.js'
import { packStream } from '../packing.js'
import { type CutChunk, chunksIn, piecesOf, segmentsOf } from './cut.js'
import type { ChunkMode, DigestKind } from './modes.js'
import { digestText, loadDigestOf, startObjectDigest } from './object-digest.js'
import { type Level, type ObjectQuestion, readAnswer, writeQuestion } from './question.js'
import { runsOf, TAG_BYTES, tagOf } from './runs.js'
import { contextOf, groupsOf, joinSpans, type Span } from './spans.js'
import { CHUNK_MAGIC, writeChunkEnd, writeGroup } from './stream-format.js'

/** How a chunk encoder cuts, names and compresses objects. @public */
export interface ChunkEncoderOptions {
  /** How objects are cut. @defaultValue 'content' */
  readonly chunks?: ChunkMode
  /** The kind of digest that names objects and chunks. The decoder may refuse it. @defaultValue 'blake3' */
  readonly digest?: DigestKind
  /** The zstd level for the parts that are sent. @defaultValue 3 */
  readonly level?: number
}

/** What a decoder has of an object, by its own answers. @public */
export interface ChunkHave {
  readonly digest: Digest
  readonly lengthBytes: number
  /** How many bytes it does not have. */
  readonly missingBytes: number
  readonly missing: readonly { readonly offset: number; readonly lengthBytes: number }[]
  /** The length of all questions. */
  readonly askedBytes: number
  /** The length of all answers. */
  readonly answeredBytes: number
}

/** Sends objects to a decoder that may already have much of them. The encoder needs no copy of what the decoder has. @public */
export interface ChunkEncoder {
  /**
   * Asks the decoder what it has of an object, in one to four questions: about the whole, then about ever smaller parts of what is still
   * missing. These are runs of chunks, chunks, and pieces of about 600 bytes. If the decoder has the whole object, question and answer
   * take less than 100 bytes.
   *
   * @param ask - Sends a question to `answer` of the `ChunkDecoder`, and returns the answer.
   * @throws `ERR_HDE_CORRUPT` and `ERR_HDE_VERSION` for invalid answers; errors of `ask` and of reading the object; `signal.reason`.
   */
  have(
    object: Uint8Array | DeltaBase,
    ask: (question: Uint8Array) => Promise<Uint8Array>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<ChunkHave>
  /**
   * Encodes the parts that the decoder lacks by `have`, or the whole object without it. The object must be the one that `have` is about.
   * docs/internals/wire/chunks.md describes the frames.
   *
   * @throws errors of reading the object; `signal.reason`.
   */
  encode(
    object: Uint8Array | DeltaBase,
    options?: { readonly have?: ChunkHave; readonly signal?: AbortSignal },
  ): AsyncGenerator<Uint8Array, void, undefined>
}

interface Part extends Span {
  readonly tag: string
}

/** Tags are long enough that a false match has a chance of 1 in 2 to this power. After one, the object must be sent again. */
const COLLISION_BITS = 16
const MIN_TAG_BYTES = 5
/**
 * The first question also names the runs of an object if there are at most this many. For longer objects it asks about the whole alone,
 * which costs one more question if the decoder does not have it.
 */
const MAX_SHORT_RUNS = 4
const MAX_ZSTD_LEVEL = 22

/**
 * Creates an encoder that asks the other side what it has of an object, and sends the rest.
 *
 * @example
 * ```ts
 * import { createChunkDecoder, createChunkEncoder, createMemoryStore } from '@dwcp/hde'
 * const store = await createMemoryStore()
 * await store.put(new Uint8Array(100_000).fill(1), { name: 'an object' })
 * const [encoder, newer] = [createChunkEncoder(), new Uint8Array(100_001).fill(1)]
 * await using decoder = createChunkDecoder({ store, name: 'an object' })
 * const have = await encoder.have(newer, (question) => decoder.answer(question))
 * for await (const part of decoder.decode(encoder.encode(newer, { have }))) console.log(part.length)
 * ```
 * @public
 */
export function createChunkEncoder(options: ChunkEncoderOptions = {}): ChunkEncoder {
  checkOptions(options, { chunks: checkChunkMode, digest: checkDigestKind, level: integerIn({ max: MAX_ZSTD_LEVEL }) })
  const { chunks: mode = 'content', digest: kind = 'blake3', level = 3 } = options
  return {
    async have(object, ask, wanted = {}) {
      checkContent('object', object)
      checkFunction('ask', ask)
      checkOptions(wanted)
      const { signal } = wanted
      const source = isUint8Array(object) ? bytesBase(object) : object
      const described = await describe(source, mode, kind, signal)
      const whole: Span = { offset: 0, lengthBytes: source.lengthBytes }
      let missing: readonly Span[] = source.lengthBytes === 0 ? [] : [whole]
      let askedBytes = 0
      let answeredBytes = 0
      const round = async (name: Level, parts: readonly (readonly Part[])[], opening?: ObjectQuestion): Promise<boolean> => {
        signal?.throwIfAborted()
        const all = parts.flat()
        const counts = parts.map(({ length }) => length)
        const question = writeQuestion({ object: opening, level: name, counts, tags: all.map(({ tag }) => tag) })
        const bytes = await ask(question)
        const answer = readAnswer(bytes, all.length)
        askedBytes += question.length
        answeredBytes += bytes.length
        if (answer.isWhole) missing = []
        else if (all.length > 0) missing = joinSpans(all.filter((_, index) => answer.held[index] !== true))
        return answer.hasRelated
      }
      const opening = { lengthBytes: source.lengthBytes, kind, mode, digest: described.digest }
      const isShort = described.runs.length <= MAX_SHORT_RUNS
      let hasRelated = await round('runs', isShort && missing.length > 0 ? [described.runs] : [], opening)
      if (missing.length > 0 && !isShort) hasRelated = await round('runs', [described.runs])
      if (missing.length > 0) hasRelated = await round('chunks', partsOfStretches(missing, described.parts))
      if (missing.length > 0 && hasRelated && mode === 'content') await round('pieces', await tagPieces(source, missing, signal))
      const missingBytes = missing.reduce((sum, span) => sum + span.lengthBytes, 0)
      const digest = digestText(kind, described.digest)
      return { digest, lengthBytes: source.lengthBytes, missingBytes, missing, askedBytes, answeredBytes }
    },
    async *encode(object, wanted = {}) {
      checkContent('object', object)
      checkOptions(wanted, { have: objectOf({ digest: checkString, missing: checkArray }) })
      const { have, signal } = wanted
      const source = isUint8Array(object) ? bytesBase(object) : object
      requireSame(source, have)
      const whole = have === undefined ? await startObjectDigest(kind) : undefined
      const missing = have?.missing ?? (source.lengthBytes === 0 ? [] : [{ offset: 0, lengthBytes: source.lengthBytes }])
      // The caller owns what it gets, so this must be a copy.
      yield CHUNK_MAGIC.slice()
      const gaps = measureKnown(missing, source.lengthBytes)
      for (const group of groupsOf(missing)) {
        signal?.throwIfAborted()
        const bytes = await readSpans(source, group)
        await whole?.update(bytes, signal)
        const before = gaps.before(group)
        const after = group.map((span) => gaps.after(span))
        const context = await readSpans(source, contextOf(group, before, after))
        const last = group.at(-1)
        const continues = last !== undefined && gaps.after(last) === 0 && last.offset + last.lengthBytes < source.lengthBytes
        const packed = await packStream(bytes, context, level)
        yield writeGroup({ lengths: group.map(({ lengthBytes }) => lengthBytes), continues, packed })
      }
      const digest = whole?.digest() ?? Buffer.from(have?.digest.split(':')[1] ?? '', 'hex')
      yield writeChunkEnd(source.lengthBytes, kind, digest)
    },
  }

  function requireSame(source: DeltaBase, have: ChunkHave | undefined): void {
    if (have === undefined || (have.lengthBytes === source.lengthBytes && have.digest.startsWith(`${kind}:`))) return
    const text = `\`have\` is about another object, ${have.digest} of ${have.lengthBytes} bytes: call \`have\` for this object`
    throw new DwcpError<HdeErrorCode>('ERR_HDE_STATE', text, { details: { digest: have.digest } })
  }
}

interface ObjectDescription {
  readonly digest: Uint8Array
  readonly parts: readonly Part[]
  readonly runs: readonly Part[]
}

async function describe(source: DeltaBase, mode: ChunkMode, kind: DigestKind, signal?: AbortSignal): Promise<ObjectDescription> {
  const whole = await startObjectDigest(kind)
  const parts: Part[] = []
  const keys: string[] = []
  let offset = 0
  for await (const segment of segmentsOf(source, mode, kind, signal)) {
    signal?.throwIfAborted()
    for (const { key, offset: at, lengthBytes } of chunksIn(segment, kind, offset)) {
      parts.push({ offset: at, lengthBytes, tag: tagOf(key) })
      keys.push(key)
    }
    offset += segment.bytes.length
    await whole.update(segment.bytes, signal)
  }
  const runs = runsOf(keys, await loadDigestOf(kind)).map(({ first, chunks, tag }) => {
    const lengthBytes = parts.slice(first, first + chunks).reduce((sum, part) => sum + part.lengthBytes, 0)
    return { offset: parts[first]?.offset ?? 0, lengthBytes, tag }
  })
  return { digest: whole.digest(), parts, runs }
}

/** Returns the parts of each missing stretch. Stretches start and end where parts do. */
function partsOfStretches(missing: readonly Span[], parts: readonly Part[]): readonly (readonly Part[])[] {
  let next = 0
  return missing.map(({ offset, lengthBytes }) => {
    while ((parts[next]?.offset ?? offset) < offset) next += 1
    const first = next
    while ((parts[next]?.offset ?? Number.POSITIVE_INFINITY) < offset + lengthBytes) next += 1
    return parts.slice(first, next)
  })
}

/** Cuts each missing stretch into pieces. */
async function tagPieces(source: DeltaBase, missing: readonly Span[], signal?: AbortSignal): Promise<readonly (readonly Part[])[]> {
  const all: (readonly CutChunk[])[] = []
  for (const span of missing) {
    const parts: (readonly CutChunk[])[] = []
    for await (const pieces of piecesOf(source, span, signal)) parts.push(pieces)
    all.push(parts.flat())
  }
  const count = all.reduce((sum, { length }) => sum + length, 0)
  const tagBytes = Math.ceil((2 * Math.log2(count + 1) + COLLISION_BITS) / 8)
  const length = Math.max(MIN_TAG_BYTES, Math.min(TAG_BYTES, tagBytes))
  return all.map((pieces) => pieces.map(({ key, offset, lengthBytes }) => ({ offset, lengthBytes, tag: key.slice(0, length) })))
}

async function readSpans(source: DeltaBase, spans: readonly Span[]): Promise<Uint8Array> {
  const [only, second] = spans
  if (only !== undefined && second === undefined) return source.read(only.offset, only.lengthBytes)
  const parts: Uint8Array[] = []
  for (const { offset, lengthBytes } of spans) parts.push(await source.read(offset, lengthBytes))
  return Buffer.concat(parts)
}

/** Measures how many known bytes there are before and after each missing stretch. */
function measureKnown(missing: readonly Span[], totalBytes: number): { before(group: readonly Span[]): number; after(span: Span): number } {
  const starts = new Map<number, number>()
  const ends = new Map<number, number>()
  let end = 0
  for (const { offset, lengthBytes } of missing) {
    starts.set(offset, offset - end)
    ends.set(end, offset - end)
    end = offset + lengthBytes
  }
  ends.set(end, totalBytes - end)
  return {
    // A group that continues a stretch of the group before it has no known bytes before it.
    before: (group) => starts.get(group[0]?.offset ?? 0) ?? 0,
    after: ({ offset, lengthBytes }) => ends.get(offset + lengthBytes) ?? 0,
  }
}
