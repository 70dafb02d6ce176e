import { checkBytes, checkObject, checkOneOf } from '@dwcp/base'
import { addonWith, type Backend, loadKernels } from '../addon/addon.js'
import { checkBorrowable, checkInteger, checkOptions } from '../addon/check-arguments.js'
import { runJob, withAddonError } from '../addon/native-job.js'
import { applyStreamsJs } from './delta-apply.js'
import { matchStreamsJs } from './delta-match.js'
import { deltaReferenceJs } from './delta-reference.js'
import { type DeltaStreams, joinStreams, NO_STREAMS, splitStreams } from './delta-streams.js'

/** Options of {@link deltaMatch}: where the target lies in the base, and how much work the search may do. @public */
export interface DeltaMatchOptions {
  /**
   * The offset in the base at which the target's first byte would lie if nothing had moved. It may be negative or past the base's end.
   * @defaultValue 0
   */
  readonly position?: number
  /** How densely the base is indexed, and whether the search takes longer steps where nothing matches. @defaultValue 'balanced' */
  readonly effort?: 'fast' | 'balanced' | 'small'
  /** Aborts the work within milliseconds. Without the addon it is checked only before the work begins. */
  readonly signal?: AbortSignal
}

/** Which implementation computes and applies deltas on this host, and why. @public */
export function deltaBackend(): Backend {
  const found = loadKernels()
  return 'problem' in found ? addonWith('zstd').backend : { kind: 'native', reason: 'matching and patching on the thread pool' }
}

/**
 * Encodes `target` as operations on `base`: literals, copies from anywhere in the base, and patches to copies that almost match. A patch is
 * a difference of little-endian 32-bit numbers (after bsdiff, Percival 2003, whose differences are bytes). The result has six streams;
 * compress each of them separately. The index of the base takes up to 128 MiB while the call runs. Do not change or transfer the bytes
 * until the promise settles. Without the addon the work runs on the calling thread.
 *
 * @throws `ERR_NATIVE_OUT_OF_MEMORY`; `signal.reason`.
 * @example
 * ```ts
 * import { deltaApply, deltaMatch } from '@dwcp/native-rdma/delta'
 * const [older, newer] = ['one day in spring it rained', 'one day in May it rained'].map((text) => new TextEncoder().encode(text))
 * if (older === undefined || newer === undefined) throw new Error('two texts')
 * const streams = await deltaMatch(newer, older)
 * console.log(await deltaApply(streams, older, { lengthBytes: newer.length }))
 * ```
 * @public
 */
export async function deltaMatch(target: Uint8Array, base: Uint8Array, options: DeltaMatchOptions = {}): Promise<DeltaStreams> {
  checkOptions(options)
  const { position = 0, effort = 'balanced', signal } = options
  checkBorrowable({ target, base })
  checkOneOf('effort', effort, Object.keys(EFFORTS))
  requirePosition(position)
  const found = loadKernels()
  signal?.throwIfAborted()
  if ('problem' in found) return matchStreamsJs(target, base, position)
  const { addon } = found
  const work = runJob('a delta', target.length, signal, (stop) => addon.match(target, base, position, EFFORTS[effort], stop))
  return splitStreams(await work)
}

/**
 * The inverse of {@link deltaMatch}. It gives exactly `lengthBytes`, which are allocated at once. `streams` may come from an untrusted
 * peer. A wrong base gives wrong bytes or an error, so verify a digest.
 *
 * @throws `ERR_NATIVE_CORRUPT`; `ERR_NATIVE_OUT_OF_MEMORY`; `signal.reason`.
 * @public
 */
export async function deltaApply(
  streams: DeltaStreams,
  base: Uint8Array,
  options: { readonly lengthBytes: number; readonly position?: number; readonly signal?: AbortSignal },
): Promise<Uint8Array> {
  checkOptions(options)
  const { lengthBytes, position = 0, signal } = options
  checkObject('streams', streams)
  for (const name of Object.keys(NO_STREAMS)) checkBytes(name, Reflect.get(streams, name))
  checkBorrowable({ base })
  requirePosition(position)
  if (!Number.isSafeInteger(lengthBytes) || lengthBytes < 0) throw new RangeError(`lengthBytes is ${lengthBytes}: it must be 0 or more`)
  const found = loadKernels()
  signal?.throwIfAborted()
  if ('problem' in found) return applyStreamsJs(streams, base, position, lengthBytes)
  const { addon } = found
  return runJob('a delta', lengthBytes, signal, (stop) => addon.apply(joinStreams(streams), base, position, lengthBytes, stop))
}

/**
 * Gives the parts of `base` that no copy uses. Where content was edited, they hold its previous version, which makes them the best prefix
 * to compress the literals with. The result depends on the operations alone, so a decoder can compute it before it has the literals. It is
 * empty where it would be too long in proportion to `literalBytes`. The work runs on the thread pool with the addon, else on the calling
 * thread.
 *
 * @throws `ERR_NATIVE_CORRUPT` where the operations copy from outside the base; `ERR_NATIVE_OUT_OF_MEMORY`.
 * @public
 */
export async function deltaReference(
  operations: Pick<DeltaStreams, 'literalLengths' | 'copyLengths' | 'shifts'>,
  base: Uint8Array,
  options: { readonly lengthBytes: number; readonly literalBytes: number; readonly position?: number },
): Promise<Uint8Array> {
  checkOptions(options)
  const { lengthBytes, literalBytes, position = 0 } = options
  checkObject('operations', operations)
  const { literalLengths, copyLengths, shifts } = operations
  for (const [name, stream] of Object.entries({ literalLengths, copyLengths, shifts })) checkBytes(name, stream)
  checkBorrowable({ base })
  requirePosition(position)
  checkInteger('lengthBytes', lengthBytes, 0, Number.MAX_SAFE_INTEGER)
  checkInteger('literalBytes', literalBytes, 0, Number.MAX_SAFE_INTEGER)
  if (literalBytes === 0) return new Uint8Array()
  const found = loadKernels()
  if ('problem' in found) return deltaReferenceJs(operations, base, position, lengthBytes, literalBytes)
  // The caller may pass all streams of a delta. Its literals can be long and are not needed here, so they are left out.
  const script = joinStreams({ ...NO_STREAMS, literalLengths, copyLengths, shifts })
  return withAddonError('a delta', lengthBytes, found.addon.reference(script, base, position, lengthBytes, literalBytes))
}

const EFFORTS = { fast: 0, balanced: 1, small: 2 } as const

function requirePosition(position: number): void {
  if (!Number.isSafeInteger(position)) throw new RangeError(`position is ${position}: it must be a safe integer`)
}
