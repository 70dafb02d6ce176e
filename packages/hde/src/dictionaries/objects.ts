import { ByteWriter, checkBytes, checkString, withMethods } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { lz4Decompress, zstdCompress, zstdCompressWith, zstdDecompress, zstdDecompressWith } from '@dwcp/native-rdma/codec'
import { checkLimit, checkOptions } from '../arguments.js'
import { corrupt, limitExceeded, unsupportedVersion } from '../errors.js'
import { deltaKernelsOnce } from '../kernels.js'
import type { Packed } from '../packing.js'
import { readerOf } from '../reader-of.js'
import { dictionaryNamed, digestOf, NAME_BYTES, nameOfDigest } from './name.js'
import type { DictionaryStore } from './store-types.js'

const DEFAULT_OBJECT_BYTES = 16 << 20

/** The options of {@link encodeObject}. @public */
export interface ObjectEncodeOptions {
  /** The store that has the dictionary of this kind, and that takes the object as a sample. @defaultValue none */
  readonly dictionaries?: Pick<DictionaryStore, 'current' | 'get' | 'sample'>
  /** The kind of the object. Objects of one kind share a dictionary. @defaultValue `''` */
  readonly kind?: string
  readonly signal?: AbortSignal
}

/** The options of {@link decodeObject}. @public */
export interface ObjectDecodeOptions {
  /** The store that has the frame's dictionary. @defaultValue none */
  readonly dictionaries?: Pick<DictionaryStore, 'get'>
  /** The longest object that is accepted. @defaultValue 16 MiB */
  readonly objectBytes?: number
  readonly signal?: AbortSignal
}

/**
 * Encodes one small object, with the dictionary of its kind if that makes it shorter. A frame without a dictionary can be decoded
 * everywhere. The object becomes a sample of its kind.
 *
 * @throws `signal.reason`.
 * @public
 */
export async function encodeObject(object: Uint8Array, options: ObjectEncodeOptions = {}): Promise<Uint8Array> {
  checkBytes('object', object)
  checkOptions(options, { dictionaries: withMethods('current', 'get', 'sample'), kind: checkString })
  const { dictionaries, kind = '', signal } = options
  signal?.throwIfAborted()
  dictionaries?.sample(kind, 'bytes', () => object.slice())
  const digest = dictionaries?.current(kind)
  const frame = await packObject(object, digest === undefined ? undefined : dictionaries?.get(digest), signal)
  signal?.throwIfAborted()
  return frame
}

/**
 * Decodes a frame of {@link encodeObject}.
 *
 * @throws `ERR_HDE_DICTIONARY_MISSING` if the frame needs a dictionary that is not here. Fetch it (`details.digest` is the beginning of
 * its digest) or have the object sent without one. `ERR_HDE_CORRUPT`, `ERR_HDE_LIMIT`, `ERR_HDE_VERSION`.
 * @public
 */
export async function decodeObject(frame: Uint8Array, options: ObjectDecodeOptions = {}): Promise<Uint8Array> {
  checkBytes('frame', frame)
  checkOptions(options, { dictionaries: withMethods('get'), objectBytes: checkLimit })
  const { dictionaries, objectBytes = DEFAULT_OBJECT_BYTES, signal } = options
  signal?.throwIfAborted()
  const object = await unpackObject(frame, dictionaries, objectBytes)
  signal?.throwIfAborted()
  return object
}

/** The version of the format that docs/internals/wire/dictionaries.md describes. */
const VERSION = 1
const METHODS = { raw: 0, lz4: 1, zstd: 2, dictionary: 3 } as const
const VERSION_SHIFT = 4
const CHECK_BYTES = 8
const ZSTD_LEVEL = 19
/** Every zstd frame starts with these bytes, so the frames of this format leave them out. */
const ZSTD_MAGIC = Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd)

/** Encodes an object with the dictionary, with a codec alone, or raw, whichever is shortest. */
export async function packObject(object: Uint8Array, dictionary: Uint8Array | undefined, signal?: AbortSignal): Promise<Uint8Array> {
  const { hash } = await deltaKernelsOnce()
  let packed = await packAlone(object, signal)
  if (dictionary !== undefined) {
    const zstd = await zstdCompressWith(object, dictionary, { level: ZSTD_LEVEL })
    const bytes = Buffer.concat([nameOfDigest(digestOf(dictionary)), zstd.subarray(ZSTD_MAGIC.length)])
    if (bytes.length < packed.bytes.length) packed = { method: METHODS.dictionary, bytes }
  }
  const head = new ByteWriter().u8((VERSION << VERSION_SHIFT) | packed.method)
  return new Uint8Array(Buffer.concat([head.finish(), packed.bytes, hash.xxh3_128(object).subarray(0, CHECK_BYTES)]))
}

/** Tells whether a frame of {@link packObject} needs a dictionary. */
export function namesDictionary([first = 0]: Uint8Array): boolean {
  return (first & 0x0f) === METHODS.dictionary
}

async function packAlone(object: Uint8Array, signal?: AbortSignal): Promise<Packed> {
  const options = { level: ZSTD_LEVEL, ...(signal && { signal }) }
  const packed = { method: METHODS.zstd, bytes: (await zstdCompress(object, options)).subarray(ZSTD_MAGIC.length) }
  return packed.bytes.length < object.length ? packed : { method: METHODS.raw, bytes: object }
}

/** Decodes and verifies the object of a frame. It may be at most `objectBytes` long. */
export async function unpackObject(
  frame: Uint8Array,
  store: ObjectDecodeOptions['dictionaries'],
  objectBytes: number,
): Promise<Uint8Array> {
  const kernels = await deltaKernelsOnce()
  const object = await unpack(frame, store, objectBytes)
  if (Buffer.compare(kernels.hash.xxh3_128(object).subarray(0, CHECK_BYTES), frame.subarray(-CHECK_BYTES)) === 0) return object
  throw corrupt('an object whose digest is not the one that was sent with it')
}

async function unpack(frame: Uint8Array, store: ObjectDecodeOptions['dictionaries'], objectBytes: number): Promise<Uint8Array> {
  if (frame.length < 1 + CHECK_BYTES) throw corrupt('an object that ends early')
  const reader = readerOf(frame.subarray(0, -CHECK_BYTES))
  const first = reader.u8()
  const version = first >>> VERSION_SHIFT
  if (version !== VERSION) throw unsupportedVersion('an object', version, VERSION)
  const limit = { maxBytes: objectBytes }
  try {
    switch (first & 0x0f) {
      case METHODS.raw: {
        const body = new Uint8Array(reader.rest())
        if (body.length > objectBytes) throw limitExceeded('an object', body.length, objectBytes, 'raise objectBytes')
        return body
      }
      case METHODS.lz4: {
        const lengthBytes = reader.varint()
        if (lengthBytes > objectBytes) throw limitExceeded('an object', lengthBytes, objectBytes, 'raise objectBytes')
        return await lz4Decompress(reader.rest(), { lengthBytes })
      }
      case METHODS.zstd:
        return await zstdDecompress(Buffer.concat([ZSTD_MAGIC, reader.rest()]), limit)
      case METHODS.dictionary: {
        const dictionary = dictionaryNamed(reader.take(NAME_BYTES), store)
        return await zstdDecompressWith(Buffer.concat([ZSTD_MAGIC, reader.rest()]), dictionary, limit)
      }
      default:
        throw corrupt('an object packed by an unknown method')
    }
  } catch (error) {
    if (isDwcpError(error, 'ERR_NATIVE_CORRUPT')) throw corrupt('an object that its codec does not decode', {}, error)
    if (isDwcpError(error, 'ERR_NATIVE_TOO_LARGE')) throw limitExceeded('an object', objectBytes + 1, objectBytes, 'raise objectBytes')
    throw error
  }
}
