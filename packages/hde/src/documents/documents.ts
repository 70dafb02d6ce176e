import { checkArray, checkBytes, checkFields, checkString, listOf, oneOf, withMethods } from '@dwcp/base'
import { checkOptions, withLimits } from '../arguments.js'
import { dictionaryNamed } from '../dictionaries/name.js'
import type { DictionaryStore } from '../dictionaries/store-types.js'
import { deltaKernelsOnce } from '../kernels.js'
import { decodeBatch, encodeBatch, type LoadedDictionary } from './batch.js'
import { BYTE_FORMS, type Form, JSON_VALUES, MSGPACK } from './forms.js'
import { loadDictionary } from './loaded-dictionary.js'
import { DEFAULT_DOCUMENT_LIMITS, type DocumentLimits } from './session.js'
import type { JsonValue } from './values.js'

/** The options of {@link encodeDocuments} and {@link encodeDocumentBytes}. @public */
export interface DocumentEncodeOptions {
  /** The store that has the dictionary of this kind, and that takes the documents as samples. @defaultValue none */
  readonly dictionaries?: Pick<DictionaryStore, 'current' | 'get' | 'sample'>
  /** The kind of the documents. Those of one kind share a dictionary. @defaultValue `''` */
  readonly kind?: string
  /** The limits of the decoder. @defaultValue {@link DEFAULT_DOCUMENT_LIMITS} */
  readonly limits?: Partial<DocumentLimits>
  /** Aborts the work at its next step. */
  readonly signal?: AbortSignal
}

/** The options of {@link decodeDocuments} and {@link decodeDocumentBytes}. @public */
export interface DocumentDecodeOptions {
  /** Replaces some of the limits. @defaultValue {@link DEFAULT_DOCUMENT_LIMITS} */
  readonly limits?: Partial<DocumentLimits>
  /** The store that has the frame's dictionary. @defaultValue none */
  readonly dictionaries?: Pick<DictionaryStore, 'get'>
  readonly signal?: AbortSignal
}

/**
 * Encodes a batch of documents as differences to former versions that the decoder has too. The documents are split into columns, so
 * unchanged values take hardly any bytes, numbers take as many bits as their differences, and names and digests take only their new parts.
 * Documents without a former version share their structure, keys and texts.
 *
 * Documents with more than 64 levels of nesting are sent as text.
 *
 * @param previous - For each document its former version, or undefined if it has none.
 * @throws `TypeError` for a value that JSON does not have (-0 becomes 0); `RangeError` if `previous` has another length than `documents`;
 * `ERR_HDE_LIMIT`.
 * @example
 * ```ts
 * import { decodeDocuments, encodeDocuments } from '@dwcp/hde'
 * const former = [{ node: 'a', load: 0.25 }]
 * const bytes = await encodeDocuments([{ node: 'a', load: 0.5 }], former)
 * console.log(bytes.length, await decodeDocuments(bytes, former))
 * ```
 * @public
 */
export async function encodeDocuments(
  documents: readonly JsonValue[],
  previous: readonly (JsonValue | undefined)[],
  options: DocumentEncodeOptions = {},
): Promise<Uint8Array> {
  return encode(JSON_VALUES, documents, previous, options, (document) => Buffer.from(JSON.stringify(document)))
}

/**
 * Decodes the documents of {@link encodeDocuments}. It needs the same former versions.
 *
 * @throws `ERR_HDE_BASELINE_MISSING` if the former versions are not those of the encoder; `ERR_HDE_CORRUPT`; `ERR_HDE_LIMIT`;
 * `ERR_HDE_VERSION`.
 * @public
 */
export async function decodeDocuments(
  bytes: Uint8Array,
  previous: readonly (JsonValue | undefined)[],
  options: DocumentDecodeOptions = {},
): Promise<JsonValue[]> {
  return decode(JSON_VALUES, bytes, previous, options)
}

/**
 * Encodes documents that are bytes of JSON text or MessagePack, like {@link encodeDocuments}. The decoder returns exactly the same bytes. A
 * document is sent whole if parsing and writing would change its bytes, for example because of white space, unusual numbers, integers in
 * more bytes than needed, or keys that are not texts. It is then compressed with the former versions as a reference.
 *
 * @throws `RangeError` if `previous` has another length than `documents`; `ERR_HDE_LIMIT`.
 * @public
 */
export async function encodeDocumentBytes(
  documents: readonly Uint8Array[],
  previous: readonly (Uint8Array | undefined)[],
  options: DocumentEncodeOptions & { readonly form: 'json' | 'msgpack' },
): Promise<Uint8Array> {
  listOf(checkBytes)('documents', documents)
  return encode(formOf(options, previous), documents, previous, options, (document) => document.slice())
}

/**
 * Decodes the documents of {@link encodeDocumentBytes}. It needs the same former versions and form.
 *
 * @throws the errors of {@link decodeDocuments}.
 * @public
 */
export async function decodeDocumentBytes(
  bytes: Uint8Array,
  previous: readonly (Uint8Array | undefined)[],
  options: DocumentDecodeOptions & { readonly form: 'json' | 'msgpack' },
): Promise<Uint8Array[]> {
  return decode(formOf(options, previous), bytes, previous, options)
}

function formOf(options: { readonly form: 'json' | 'msgpack' }, previous: unknown): Form<Uint8Array> {
  checkFields('options', options, { form: oneOf(Object.keys(BYTE_FORMS)) })
  listOf((name, former) => former === undefined || checkBytes(name, former))('previous', previous)
  return BYTE_FORMS[options.form]
}

async function encode<Document>(
  form: Form<Document>,
  documents: readonly Document[],
  formers: readonly (Document | undefined)[],
  options: DocumentEncodeOptions,
  sampleOf: (document: Document) => Uint8Array,
): Promise<Uint8Array> {
  checkArray('documents', documents)
  checkArray('previous', formers)
  checkOptions(options, { dictionaries: withMethods('current', 'get', 'sample'), kind: checkString })
  const { dictionaries, kind = '', limits, signal } = options
  if (documents.length !== formers.length)
    throw new RangeError(`${documents.length} documents, but ${formers.length} former versions: pass one or undefined for each document`)
  const kernels = await deltaKernelsOnce()
  // A dictionary is used only if some document has no former version, because a former version helps more.
  const digest = formers.includes(undefined) ? dictionaries?.current(kind) : undefined
  const dictionary = digest === undefined ? undefined : dictionaries?.get(digest)
  const loaded = dictionary === undefined ? undefined : await loadDictionary(kernels, dictionary)
  const batch = { form, formers, dictionary: loaded }
  const bytes = await encodeBatch(kernels, batch, documents, withLimits(DEFAULT_DOCUMENT_LIMITS, limits), signal)
  // Samples are taken after encoding. A batch that exceeds the limits is encoded again in parts, and must not be sampled twice.
  for (const document of documents) dictionaries?.sample(kind, form === MSGPACK ? 'msgpack' : 'json', () => sampleOf(document))
  return bytes
}

async function decode<Document>(
  form: Form<Document>,
  bytes: Uint8Array,
  formers: readonly (Document | undefined)[],
  options: DocumentDecodeOptions,
): Promise<Document[]> {
  checkBytes('bytes', bytes)
  checkArray('previous', formers)
  checkOptions(options, { dictionaries: withMethods('get') })
  const { limits, dictionaries, signal } = options
  const kernels = await deltaKernelsOnce()
  const loaded = (name: Uint8Array): Promise<LoadedDictionary> => loadDictionary(kernels, dictionaryNamed(name, dictionaries))
  return decodeBatch(kernels, { form, formers }, bytes, withLimits(DEFAULT_DOCUMENT_LIMITS, limits), signal, loaded)
}
