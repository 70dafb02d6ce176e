import { ByteWriter } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { NAME_BYTES } from '../dictionaries/name.js'
import { corrupt, type HdeErrorCode, limitExceeded, unsupportedVersion } from '../errors.js'
import type { DeltaKernels } from '../kernels.js'
import { checkMethod, NOTHING, type Packed, packStream, REFERRING, unpack } from '../packing.js'
import { readerOf } from '../reader-of.js'
import type { Form } from './forms.js'
import { codeNodes, Model } from './model.js'
import { PayloadReader, PayloadWriter } from './payload.js'
import { RangeReader, RangeWriter } from './range-coder.js'
import { Budget, type DocumentLimits } from './session.js'
import { emptyNodes, type Node } from './tree.js'

const VERSION = 2
const FORM_MASK = 3
const FLAGS = { formers: 4, group: 8, dictionary: 16 } as const
const CHECK_BYTES = 8
const FORMERS_CHECK_BYTES = 4
const ZSTD_LEVEL = 19
/** Shorter payloads are compressed without a reference, because it would save too little for the time that it takes. */
const REFERENCED_BYTES = 256

/** What both sides know of a batch of documents: their form, their former versions and a dictionary. */
export interface Batch<Document> {
  readonly form: Form<Document>
  readonly formers: readonly (Document | undefined)[]
  readonly groupBy?: string | undefined
  readonly dictionary?: LoadedDictionary | undefined
}

/** A dictionary, ready for use. */
export interface LoadedDictionary {
  /** The name by which frames refer to the dictionary. */
  readonly name: Uint8Array
  readonly model: Model
  readonly reference: Uint8Array
}

export async function encodeBatch<Document>(
  kernels: DeltaKernels,
  { form, formers, groupBy, dictionary: loaded }: Batch<Document>,
  documents: readonly Document[],
  limits: DocumentLimits,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  signal?.throwIfAborted()
  checkCount(documents.length, limits)
  const payload = new PayloadWriter()
  const coder = new RangeWriter()
  const nodes = documents.map((document) => form.nodeOf(document))
  codeNodes(new Model(loaded?.model), { coder, payload, budget: new Budget(limits), groupBy }, nodesOf(form, formers), nodes)
  const columns = coder.finish()
  const { bytes, partBytes } = payload.finish()
  const known = formers.some((former) => former !== undefined) ? form.canonical(formers) : undefined
  const packed = bytes.length > 0 ? await packPayload(bytes, referenceOf(known, loaded)) : undefined
  signal?.throwIfAborted()
  const hasFormers = known === undefined ? 0 : FLAGS.formers
  const hasGroup = groupBy === undefined ? 0 : FLAGS.group
  const flags = form.code | hasFormers | hasGroup | (loaded === undefined ? 0 : FLAGS.dictionary)
  const head = new ByteWriter().u8(VERSION).u8(flags).varint(documents.length).varint(columns.length).varint(bytes.length)
  if (packed !== undefined) head.varint(partBytes).u8(packed.method)
  const parts = [head.finish()]
  if (known !== undefined) parts.push(kernels.hash.xxh3_128(known).subarray(0, FORMERS_CHECK_BYTES))
  if (loaded !== undefined) parts.push(loaded.name)
  if (groupBy !== undefined) parts.push(Uint8Array.of(Buffer.byteLength(groupBy)), Buffer.from(groupBy))
  parts.push(columns, packed?.bytes ?? NOTHING, kernels.hash.xxh3_128(form.canonical(documents)).subarray(0, CHECK_BYTES))
  return new Uint8Array(Buffer.concat(parts))
}

async function packPayload(bytes: Uint8Array, reference: Uint8Array): Promise<Packed> {
  const plain = await packStream(bytes, NOTHING, ZSTD_LEVEL)
  if (reference.length === 0 || bytes.length < REFERENCED_BYTES) return plain
  const referenced = await packStream(bytes, reference, ZSTD_LEVEL)
  return referenced.bytes.length < plain.bytes.length ? referenced : plain
}

export async function decodeBatch<Document>(
  kernels: DeltaKernels,
  { form, formers }: Batch<Document>,
  frame: Uint8Array,
  limits: DocumentLimits,
  signal?: AbortSignal,
  dictionary?: (name: Uint8Array) => Promise<LoadedDictionary>,
): Promise<Document[]> {
  signal?.throwIfAborted()
  const reader = readerOf(frame)
  const version = reader.u8()
  if (version !== VERSION) throw unsupportedVersion('documents', version, VERSION)
  const flags = reader.u8()
  if ((flags & FORM_MASK) !== form.code) throw corrupt('documents of another form')
  const count = reader.varint()
  const columnBytes = reader.varint()
  const payloadBytes = reader.varint()
  checkCount(count, limits)
  if (payloadBytes > limits.documentBytes)
    throw limitExceeded('the payload of documents', payloadBytes, limits.documentBytes, 'raise documentBytes')
  const partBytes = payloadBytes > 0 ? reader.varint() : 0
  const method = payloadBytes > 0 ? reader.u8() : 0
  checkMethod(method, (flags & (FLAGS.formers | FLAGS.dictionary)) !== 0)
  const known = (flags & FLAGS.formers) === 0 ? undefined : verifyFormers(kernels, form, formers, count, reader.take(FORMERS_CHECK_BYTES))
  const loaded = (flags & FLAGS.dictionary) === 0 ? undefined : await dictionary?.(reader.take(NAME_BYTES))
  if ((flags & FLAGS.dictionary) !== 0 && loaded === undefined) throw corrupt('documents made with a dictionary, where none may be used')
  const groupBy = (flags & FLAGS.group) === 0 ? undefined : Buffer.from(reader.take(reader.u8())).toString()
  const columns = new RangeReader(reader.take(columnBytes))
  const rest = reader.rest()
  if (rest.length < CHECK_BYTES) throw corrupt('a batch that ends early')
  const reference = method === REFERRING ? referenceOf(known, loaded) : NOTHING
  const packed = { method, bytes: rest.subarray(0, -CHECK_BYTES) }
  const bytes = payloadBytes === 0 ? NOTHING : await unpack(packed, reference, payloadBytes)
  signal?.throwIfAborted()
  const payload = new PayloadReader(bytes, partBytes)
  const older = (flags & FLAGS.formers) === 0 ? [] : nodesOf(form, formers)
  const way = { coder: columns, payload, budget: new Budget(limits), groupBy }
  const nodes = codeNodes(new Model(loaded?.model), way, older, emptyNodes(count))
  if (!payload.atEnd) throw corrupt('bytes that no document uses')
  const documents = nodes.map((node) => form.documentOf(node))
  if (Buffer.compare(kernels.hash.xxh3_128(form.canonical(documents)).subarray(0, CHECK_BYTES), rest.subarray(-CHECK_BYTES)) !== 0) {
    throw corrupt('documents whose digest is not the one that was sent with them')
  }
  return documents
}

function checkCount(count: number, limits: DocumentLimits): void {
  if (count > limits.documents)
    throw limitExceeded('the documents of a batch', count, limits.documents, 'send fewer at once, or raise documents')
}

function referenceOf(formers: Uint8Array | undefined, loaded: LoadedDictionary | undefined): Uint8Array {
  if (loaded === undefined) return formers ?? NOTHING
  return formers === undefined ? loaded.reference : Buffer.concat([loaded.reference, formers])
}

function nodesOf<Document>(form: Form<Document>, formers: readonly (Document | undefined)[]): (Node | undefined)[] {
  return formers.map((former) => (former === undefined ? undefined : form.nodeOf(former)))
}

function verifyFormers<Document>(
  kernels: DeltaKernels,
  form: Form<Document>,
  formers: readonly (Document | undefined)[],
  count: number,
  check: Uint8Array,
): Uint8Array {
  // This also refuses a dictionary that claims former versions, because it has none.
  if (count === 0 || count !== formers.length) throw corrupt('former versions of another number of documents')
  const known = form.canonical(formers)
  if (Buffer.compare(kernels.hash.xxh3_128(known).subarray(0, FORMERS_CHECK_BYTES), check) === 0) return known
  throw new DwcpError<HdeErrorCode>(
    'ERR_HDE_BASELINE_MISSING',
    'the former versions here are not those of the encoder: have the documents sent without former versions',
  )
}
