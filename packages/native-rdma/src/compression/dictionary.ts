import { checkArray } from '@dwcp/base'
import { addonWith, type Backend } from '../addon/addon.js'
import { checkBorrowable, checkInteger, checkOptions } from '../addon/check-arguments.js'
import { corrupt, tooLarge, unavailable } from '../addon/errors.js'
import { withAddonError } from '../addon/native-job.js'
import { ZSTD_LEVELS } from './codec-backend.js'
import { decodeZstd } from './zstd/zstd-decoder.js'
import { readZstdDictionary } from './zstd/zstd-dictionary.js'
import { readZstdFrame } from './zstd/zstd-frame.js'
import { compressByZlib } from './zstd-zlib.js'

/** Which implementation of dictionaries this host uses, and why. @public */
export interface DictionaryBackend extends Backend {
  /** Whether dictionaries can be trained, which needs the addon. */
  readonly canTrain: boolean
  /** Always true, since Node itself has zstd. */
  readonly canEncode: boolean
}

export interface DictionaryCodec {
  readonly backend: DictionaryBackend
  train(samples: readonly Uint8Array[], maxBytes: number): Promise<Uint8Array>
  compress(source: Uint8Array, dictionary: Uint8Array, level: number): Promise<Uint8Array>
  decompress(frame: Uint8Array, dictionary: Uint8Array, maxBytes: number): Promise<Uint8Array>
}

const DEFAULT_DICTIONARY_BYTES = 16 << 10
/** `ZDICT_DICTSIZE_MIN` of zstd. */
const MIN_DICTIONARY_BYTES = 256
const MAX_DICTIONARY_BYTES = 1 << 20
const MAX_SAMPLE_BYTES = 1 << 30

let chosen: DictionaryCodec | undefined
function codec(): DictionaryCodec {
  chosen ??= chooseDictionaries()
  return chosen
}

function chooseDictionaries(): DictionaryCodec {
  const { addon, backend } = addonWith('dictionary')
  if (addon === undefined) return javaScriptDictionaries(backend.reason)
  return {
    backend: { ...backend, canTrain: true, canEncode: true },
    train(samples, maxBytes) {
      const lengths = Uint32Array.from(samples, (sample) => sample.length)
      const all = new Uint8Array(Buffer.concat(samples))
      return withAddonError('training a dictionary', maxBytes, addon.dictionaryTrain(all, new Uint8Array(lengths.buffer), maxBytes))
    },
    compress: (source, dictionary, level) =>
      withAddonError('zstd', Number.POSITIVE_INFINITY, addon.dictionaryCompress(source, dictionary, level)),
    decompress: (frame, dictionary, maxBytes) =>
      withAddonError('a zstd frame', maxBytes, addon.dictionaryDecompress(frame, dictionary, maxBytes)),
  }
}

/** Encodes with Node's zlib, decodes in JavaScript, and cannot train. */
export function javaScriptDictionaries(reason: string): DictionaryCodec {
  return {
    backend: { kind: 'js', reason, canTrain: false, canEncode: true },
    async train() {
      throw unavailable('training a dictionary', reason)
    },
    compress: (source, dictionary, level) => compressByZlib(source, level, dictionary),
    async decompress(frame, dictionary, maxBytes) {
      const { id, content, ...start } = readZstdDictionary(dictionary)
      const shape = readZstdFrame(frame, id)
      if (typeof shape === 'string') throw corrupt('a zstd frame', shape)
      if (shape.contentBytes === undefined) throw corrupt('a zstd frame', 'it declares no content size')
      if (shape.contentBytes > maxBytes) throw tooLarge('a zstd frame', maxBytes, `it declares ${shape.contentBytes}`)
      return decodeZstd(frame, shape, maxBytes, content, start)
    },
  }
}

/** Which implementation serves dictionaries on this host, and why. @public */
export function dictionaryBackend(): DictionaryBackend {
  return codec().backend
}

/**
 * Trains a dictionary on samples of one kind (zstd's fast COVER, after Liao, Petri, Moffat, Wirth 2016). It helps to compress objects that
 * are too small to repeat much by themselves. It runs on the libuv thread pool and takes about a second for 4 MB of samples, which are
 * copied first.
 *
 * @param samples - Objects of this kind. zstd needs at least about 8, and for good results 100 times the dictionary's bytes in all.
 * @param options - `dictionaryBytes`: the longest allowed dictionary, 256 bytes to 1 MiB; default 16 KiB.
 * @throws `ERR_NATIVE_UNAVAILABLE` without the addon, or where the samples are too few or too short to train on.
 * @example
 * ```ts
 * import { dictionaryBackend, zstdCompressWith, zstdTrain } from '@dwcp/native-rdma/codec'
 * const samples = Array.from({ length: 500 }, (_, at) => new TextEncoder().encode(`{"node":"node-${at}","phase":"Ready","load":${at / 8}}`))
 * if (dictionaryBackend().canTrain) {
 *   const dictionary = await zstdTrain(samples, { dictionaryBytes: 4096 })
 *   console.log((await zstdCompressWith(new TextEncoder().encode('{"node":"node-7","phase":"Ready","load":1}'), dictionary)).length)
 * }
 * ```
 * @public
 */
export async function zstdTrain(samples: readonly Uint8Array[], options: { readonly dictionaryBytes?: number } = {}): Promise<Uint8Array> {
  checkOptions(options)
  checkArray('samples', samples)
  const { dictionaryBytes = DEFAULT_DICTIONARY_BYTES } = options
  for (const sample of samples) checkBorrowable({ sample })
  checkInteger('dictionaryBytes', dictionaryBytes, MIN_DICTIONARY_BYTES, MAX_DICTIONARY_BYTES)
  const total = samples.reduce((sum, sample) => sum + sample.length, 0)
  if (total > MAX_SAMPLE_BYTES) throw new RangeError(`the samples have ${total} bytes, and at most ${MAX_SAMPLE_BYTES} are allowed`)
  return codec().train(samples, dictionaryBytes)
}

/**
 * Compresses `source` into one Zstandard frame that declares its content size. The decoder needs the same dictionary, which the frame does
 * not name. Bytes that do not begin like a trained dictionary are used as plain content. It runs on the libuv thread pool. Do not change or
 * transfer either array until the promise settles. Each thread keeps the dictionary that it used last.
 *
 * @param options - `level`: -131072 (fastest) to 22 (smallest); default 3.
 * @throws `ERR_NATIVE_CORRUPT` for a damaged dictionary; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export async function zstdCompressWith(
  source: Uint8Array,
  dictionary: Uint8Array,
  options: { readonly level?: number } = {},
): Promise<Uint8Array> {
  checkOptions(options)
  const { level = ZSTD_LEVELS.default } = options
  checkBorrowable({ source, dictionary })
  checkInteger('level', level, ZSTD_LEVELS.min, ZSTD_LEVELS.max)
  return codec().compress(source, dictionary, level)
}

/**
 * Gives the content of exactly one frame of {@link zstdCompressWith}. A wrong dictionary gives wrong bytes or an error, so verify a digest.
 * Without the addon it runs on the calling thread.
 *
 * @param options - `maxBytes`: how many bytes the frame may decode to. Nothing above it is allocated.
 * @throws `ERR_NATIVE_TOO_LARGE` past `maxBytes`; `ERR_NATIVE_CORRUPT`; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export async function zstdDecompressWith(
  frame: Uint8Array,
  dictionary: Uint8Array,
  options: { readonly maxBytes: number },
): Promise<Uint8Array> {
  checkOptions(options)
  checkBorrowable({ frame, dictionary })
  checkInteger('maxBytes', options.maxBytes, 0, Number.MAX_SAFE_INTEGER)
  return codec().decompress(frame, dictionary, options.maxBytes)
}
