import { type ByteReader, ByteWriter } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import { framed, HASH_BYTES } from '../delta/format.js'
import { FrameReader } from '../delta/frame-reader.js'
import { type DocumentDecodeOptions, type DocumentEncodeOptions, decodeDocuments, encodeDocuments } from '../documents/documents.js'
import { DEFAULT_DOCUMENT_LIMITS, type DocumentLimits } from '../documents/session.js'
import type { JsonValue } from '../documents/values.js'
import { corrupt, type HdeErrorCode, limitExceeded, unsupportedVersion } from '../errors.js'
import { deltaKernelsOnce } from '../kernels.js'

/** A list of documents, of any length. @public */
export interface DocumentSet {
  readonly documents: readonly JsonValue[]
  /** For each document the older version that the decoder has, or undefined if it has none. @defaultValue none */
  readonly former?: readonly (JsonValue | undefined)[]
}

/** The first bytes of a stream of documents, as in docs/internals/wire/objects.md. */
export const DOCUMENTS_MAGIC: Uint8Array = new TextEncoder().encode('DWCPdocs')
const VERSION = 1
const KINDS = { head: 1, batch: 2, end: 3 } as const
/** The length of the check at the end of each batch. */
const CHECK_BYTES = 8
/** The most documents in a batch. The default limits allow this many with 60 members each. Larger batches would save little more. */
const BATCH_DOCUMENTS = 1_024
/** An upper bound for the bytes that one member or element takes in the columns. */
const NODE_BYTES = 64

/** Tells whether a dictionary helps: only if some document has no former version, because a former version helps more. */
export function usesDictionary({ documents, former }: DocumentSet): boolean {
  return documents.length > 0 && (former === undefined || former.includes(undefined))
}

/** Encodes documents in batches that keep within the limits. @param counted - Is called with the length of each batch's JSON text. */
export async function* encodeDocumentSet(
  { documents, former }: DocumentSet,
  options: DocumentEncodeOptions,
  counted: (rawBytes: number) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  if (former !== undefined && former.length !== documents.length)
    throw new RangeError(`${documents.length} documents, but ${former.length} former versions: pass one or undefined for each document`)
  const limit = options.limits?.documents ?? DEFAULT_DOCUMENT_LIMITS.documents
  if (!(limit >= 1)) throw new RangeError(`limits.documents is ${limit}: it must be 1 or more`)
  const { hash } = await deltaKernelsOnce()
  const checks = hash.stream()
  const head = new ByteWriter().u8(KINDS.head).u8(VERSION).varint(documents.length)
  yield new Uint8Array(Buffer.concat([DOCUMENTS_MAGIC, framed(head.finish(), [])]))
  let most = Math.min(BATCH_DOCUMENTS, limit)
  for (let at = 0; at < documents.length;) {
    const { batch, count } = await encodeWithinLimits(documents.slice(at, at + most), former?.slice(at, at + most), options)
    counted(Buffer.byteLength(JSON.stringify(documents.slice(at, at + count))))
    checks.update(batch.subarray(-CHECK_BYTES))
    yield framed(new ByteWriter().u8(KINDS.batch).varint(count).finish(), [batch])
    at += count
    most = count
  }
  yield framed(Uint8Array.of(KINDS.end), [checks.digest()])
}

/** Encodes as many of the documents as the limits allow. It starts with all, and halves their number each time that they are too many. */
async function encodeWithinLimits(
  documents: readonly JsonValue[],
  former: DocumentSet['former'],
  options: DocumentEncodeOptions,
): Promise<{ readonly batch: Uint8Array; readonly count: number }> {
  // The loop ends because the number is halved until it is 1.
  for (let count = documents.length; ; count = Math.ceil(count / 2)) {
    const some = documents.slice(0, count)
    try {
      return { batch: await encodeDocuments(some, former?.slice(0, count) ?? some.map(() => undefined), options), count }
    } catch (error) {
      if (count <= 1 || !isDwcpError(error, 'ERR_HDE_LIMIT')) throw error
    }
  }
}

/** Yields the documents of each batch, verified. */
export async function* decodeDocumentSet(
  frames: Uint8Array | AsyncIterable<Uint8Array>,
  former: DocumentSet['former'],
  options: DocumentDecodeOptions,
): AsyncGenerator<JsonValue[], void, undefined> {
  const limits: DocumentLimits = { ...DEFAULT_DOCUMENT_LIMITS, ...options.limits }
  const { hash } = await deltaKernelsOnce()
  const checks = hash.stream()
  await using source = new FrameReader(frames, 2 * limits.documentBytes + NODE_BYTES * limits.nodes, options.signal)
  await source.magic(DOCUMENTS_MAGIC)
  const total = readHead(await source.fields())
  if (former !== undefined && former.length !== total) {
    const text = `${total} documents were sent, but there are ${former.length} former versions here: have them sent without these`
    throw new DwcpError<HdeErrorCode>('ERR_HDE_BASELINE_MISSING', text, { details: { documents: total, former: former.length } })
  }
  for (let at = 0; at < total;) {
    const reader = await source.fields()
    if (reader.u8() !== KINDS.batch) throw corrupt('a frame of another kind instead of a batch of documents')
    const count = reader.varint()
    if (count === 0 || count > total - at) throw corrupt(`a batch of ${count} documents where ${total - at} are left`)
    if (count > limits.documents)
      throw limitExceeded('the documents of a batch', count, limits.documents, 'send fewer at once, or raise limits.documents')
    const batch = reader.rest()
    const held = former?.slice(at, at + count) ?? Array.from({ length: count }, () => undefined)
    const documents = await decodeDocuments(batch, held, options)
    if (documents.length !== count) throw corrupt(`a batch of ${documents.length} documents where ${count} were declared`)
    checks.update(batch.subarray(-CHECK_BYTES))
    at += count
    yield documents
  }
  const end = await source.fields()
  if (end.u8() !== KINDS.end || Buffer.compare(end.take(HASH_BYTES), checks.digest()) !== 0)
    throw corrupt('the documents are not those that were encoded')
  end.end()
  if (!(await source.atEnd())) throw corrupt('bytes follow the end of the documents')
}

function readHead(reader: ByteReader): number {
  if (reader.u8() !== KINDS.head) throw corrupt('a stream of documents that does not begin with its head')
  const version = reader.u8()
  if (version !== VERSION) throw unsupportedVersion('a stream of documents', version, VERSION)
  const total = reader.varint()
  reader.end()
  return total
}
