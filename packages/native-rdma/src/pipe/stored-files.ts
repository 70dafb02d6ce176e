// What the files of backups need beside a pipe: digests of their bytes, and the records of a machine's archive.
import type { FileHash, PageSink } from '@dwcp/interface'
import { checkInteger } from '../addon/check-arguments.js'
import { unavailable } from '../addon/errors.js'
import { runAbortable } from '../addon/native-job.js'
import { MAX_DESCRIPTOR, NativeSink, plainError, type Refusal } from './page-ends.js'
import { errorOf, pipeBackend, requirePipes } from './pipe.js'

/** Options of {@link createFileHash}. @public */
export interface FileHashOptions {
  /** `xxh3` has 128 bits. */
  readonly algorithm: 'sha256' | 'xxh3' | 'crc32'
  /** Where the hashed bytes begin. @defaultValue 0 */
  readonly offsetBytes?: number
  /** The CRC of what comes before them. @defaultValue 0 */
  readonly crc?: number
  /** Makes the error if the file cannot be read, or ends early. */
  readonly refusal?: Refusal
  readonly signal?: AbortSignal | undefined
}

/** In the order of `enum class FileDigest` in native/pipe/stored_files.h. */
const ALGORITHMS = ['sha256', 'xxh3', 'crc32']

/** Whether this host has pipes, and {@link createFileHash} too. @public */
export function hasFileHashes(): boolean {
  return pipeBackend().kind === 'native' && requirePipes().fileDigestProblem() === ''
}

/**
 * Hashes an open file on a thread of the pool. Its steps throw the error of `refusal`, or `signal.reason`.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export function createFileHash(descriptor: number, options: FileHashOptions): FileHash {
  const { algorithm, crc = 0, offsetBytes = 0, refusal = plainError, signal } = options
  checkInteger('descriptor', descriptor, 0, MAX_DESCRIPTOR)
  checkInteger('offsetBytes', offsetBytes, 0, Number.MAX_SAFE_INTEGER)
  checkInteger('crc', crc, 0, 2 ** 32 - 1)
  const kind = ALGORITHMS.indexOf(algorithm)
  if (kind < 0) throw new RangeError(`algorithm must be one of ${ALGORITHMS.join(', ')}`)
  const addon = requirePipes()
  if (addon.fileDigestProblem() !== '') throw unavailable('the hash of a file', addon.fileDigestProblem())
  const held = addon.fileHashCreate(kind, crc)
  let atBytes = offsetBytes
  let isReady = true
  const claim = (): void => {
    if (!isReady) throw new TypeError('the hash of a file is busy, has failed, or is finished')
    isReady = false
  }
  return {
    async readTo(endBytes) {
      checkInteger('endBytes', endBytes, atBytes, Number.MAX_SAFE_INTEGER)
      claim()
      await runAbortable(signal, (stop) => addon.fileHashUpdate(held, descriptor, atBytes, endBytes - atBytes, stop)).catch(
        (error: unknown) => Promise.reject(errorOf(error, refusal)),
      )
      atBytes = endBytes
      isReady = true
    },
    digest() {
      claim()
      const digest = addon.fileHashFinish(held)
      if (digest.length === 0) throw unavailable('the hash of a file', `${algorithm} has failed`)
      return digest
    },
  }
}

/**
 * Adds the pages of a disk to the end of an open file, as the records of a machine's archive. It syncs nothing.
 *
 * @param descriptor - Must not be in the mode for appending, since the head of a record may be written again.
 * @param disk - `entry` is its index in the archive. Clusters of zeros get a record only with `keepsZeros`.
 * @public
 */
export function recordSink(
  descriptor: number,
  disk: { readonly entry: number; readonly keepsZeros: boolean },
  refusal?: Refusal,
): PageSink {
  const { entry, keepsZeros } = disk
  checkInteger('descriptor', descriptor, 0, MAX_DESCRIPTOR)
  checkInteger('entry', entry, 0, 2 ** 16 - 1)
  if (typeof keepsZeros !== 'boolean') throw new TypeError('keepsZeros must be a boolean')
  return new NativeSink((addon) => addon.recordSink(descriptor, entry, keepsZeros), refusal)
}
