import { checkArray, checkBytes, checkString } from '@dwcp/base'
import { checkOptions, withLimits } from '../arguments.js'
import { deltaKernelsOnce } from '../kernels.js'
import { decodeBatch, encodeBatch } from './batch.js'
import { CHANGES } from './forms.js'
import { DEFAULT_DOCUMENT_LIMITS, type DocumentLimits } from './session.js'
import type { ChangeValue } from './values.js'

/** The options of {@link encodeChanges}. @public */
export interface ChangeEncodeOptions {
  /**
   * The key under which each change names its actor, at most 255 bytes long. Counters are encoded as differences to the latest ones of the
   * same actor. @defaultValue `'actor'`
   */
  readonly actorKey?: string
  /** The limits of the decoder. @defaultValue {@link DEFAULT_DOCUMENT_LIMITS} */
  readonly limits?: Partial<DocumentLimits>
  /** Aborts the work at its next step. */
  readonly signal?: AbortSignal
}

/** The options of {@link decodeChanges}. @public */
export interface ChangeDecodeOptions {
  /** Replaces some of the limits. @defaultValue {@link DEFAULT_DOCUMENT_LIMITS} */
  readonly limits?: Partial<DocumentLimits>
  readonly signal?: AbortSignal
}

/**
 * Encodes a batch of changes of one kind, such as those of a CRDT, in columns. Each actor and each hash is written only once. Counters and
 * clocks are written as differences to the latest change of the same actor, or to the change before. Identifiers are split into their
 * numbers and hashes. The format is that of {@link encodeDocuments}, but the decoder needs no former versions.
 *
 * @throws `TypeError` for a value that is not a {@link ChangeValue}; `RangeError` for integers of more than 64 bits and for more than 64
 * levels of nesting; `ERR_HDE_LIMIT`.
 * @example
 * ```ts
 * import { decodeChanges, encodeChanges } from '@dwcp/hde'
 * const changes = [1, 2, 3].map((seq) => ({ actor: 'a1b2c3d4e5f60718', seq, startOp: 10 * seq, ops: [{ action: 'set', key: 'load', value: 0.5 }] }))
 * const bytes = await encodeChanges(changes)
 * console.log(bytes.length, (await decodeChanges(bytes)).length)
 * ```
 * @public
 */
export async function encodeChanges(changes: readonly ChangeValue[], options: ChangeEncodeOptions = {}): Promise<Uint8Array> {
  checkArray('changes', changes)
  checkOptions(options, { actorKey: checkString })
  const { actorKey = 'actor', signal } = options
  const limits = withLimits(DEFAULT_DOCUMENT_LIMITS, options.limits)
  if (Buffer.byteLength(actorKey) > 255) throw new RangeError(`actorKey is longer than 255 bytes: ${actorKey}`)
  const formers = changes.map(() => undefined)
  return encodeBatch(await deltaKernelsOnce(), { form: CHANGES, formers, groupBy: actorKey }, changes, limits, signal)
}

/**
 * Decodes the changes of {@link encodeChanges}. Their members keep their order.
 *
 * @throws `ERR_HDE_CORRUPT`, `ERR_HDE_LIMIT`, `ERR_HDE_VERSION`.
 * @public
 */
export async function decodeChanges(bytes: Uint8Array, options: ChangeDecodeOptions = {}): Promise<ChangeValue[]> {
  checkBytes('bytes', bytes)
  checkOptions(options)
  const limits = withLimits(DEFAULT_DOCUMENT_LIMITS, options.limits)
  return decodeBatch(await deltaKernelsOnce(), { form: CHANGES, formers: [] }, bytes, limits, options.signal)
}
