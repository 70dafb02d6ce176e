import { AsyncQueue, codeOf } from '@dwcp/base'
import { amstError } from '../errors.js'
import { shown } from './names.js'
import { framed } from './records.js'
import type { TreeCount } from './tree-report.js'

/** The receiver's answer about entries of the manifest. These are numbered from 0; `up` has no number. */
export type TreeAnswer =
  /** All entries before this one have been checked. */
  | { readonly kind: 'looked'; readonly entry: number }
  /** The receiver needs the content of this file. */
  | { readonly kind: 'want'; readonly entry: number }
  /** The receiver could not create this entry. */
  | { readonly kind: 'failed'; readonly entry: number; readonly code: string; readonly path: Buffer }

/**
 * The metadata of an answers object whose sender accepts files that have changed since they were listed, and reasons for missing files.
 * Earlier releases send no metadata.
 */
export const TAKES_NEWS: Uint8Array = Uint8Array.of(1)
export const takesNews = ({ metadata: [flags = 0] }: { readonly metadata: Uint8Array }): boolean => (flags & 1) !== 0

const KINDS = ['looked', 'want', 'failed'] as const
const CODE = /^[A-Z][A-Z0-9_]{0,63}$/
const HEAD_BYTES = 5

export function encodeAnswer(answer: TreeAnswer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt8(KINDS.indexOf(answer.kind), 0)
  head.writeUInt32BE(answer.entry, 1)
  if (answer.kind !== 'failed') return head
  // The other end refuses unknown forms of codes.
  const code = Buffer.from(knownCode(answer.code))
  return Buffer.concat([head, Buffer.of(code.byteLength), code, answer.path])
}

/** Replaces anything that does not look like an error code, because codes from peers are shown to people. */
export const knownCode = (code: unknown): string => (typeof code === 'string' && CODE.test(code) ? code : 'ERR_UNKNOWN')

/** @throws `ERR_AMST_PROTOCOL` */
export function decodeAnswer(record: Buffer): TreeAnswer {
  const kind = record.byteLength >= HEAD_BYTES ? KINDS[record.readUInt8(0)] : undefined
  const rest = record.subarray(HEAD_BYTES)
  if (kind === undefined || (kind !== 'failed' && rest.byteLength > 0)) throw noAnswer()
  const entry = record.readUInt32BE(1)
  if (kind !== 'failed') return { kind, entry }
  const end = 1 + (rest[0] ?? 0)
  const code = rest.toString('latin1', 1, end)
  if (end > rest.byteLength || !CODE.test(code)) throw noAnswer()
  return { kind, entry, code, path: Buffer.from(rest.subarray(end)) }
}

const noAnswer = (): Error => amstError('ERR_AMST_PROTOCOL', 'an answer of the receiver is malformed')

/** Errors after which nothing else of the tree could be stored either. */
export const FATAL: readonly string[] = ['ENOSPC', 'EDQUOT', 'EROFS', 'EIO', 'EMFILE', 'ENFILE']
/** Errors that do not concern a single entry. */
const NOT_OF_ENTRY: readonly string[] = ['ERR_AMST_PROTOCOL', 'ERR_AMST_LIMIT', 'ERR_AMST_SINK', 'ERR_UNKNOWN']

/** Collects the receiver's answers, and sends them in batches. */
export class TreeAnswers {
  readonly stream: AsyncQueue<Uint8Array> = new AsyncQueue()
  readonly #count: TreeCount
  #unsent: Buffer[] = []

  constructor(count: TreeCount) {
    this.#count = count
  }

  add(answer: TreeAnswer): void {
    this.#unsent.push(framed(encodeAnswer(answer)))
  }

  /** Reports an entry that could not be created. The rest of the tree continues. */
  addFailure(entry: number, path: Buffer, code: string): void {
    this.#count.countFailure(shown(path), code)
    this.add({ kind: 'failed', entry, code, path })
  }

  /** Does the same for an error. @throws the error if it does not concern this entry alone. */
  addError(entry: number, path: Buffer, error: unknown): void {
    const code = codeOf(error)
    if (FATAL.includes(code)) throw amstError('ERR_AMST_SINK', `the receiver could not store the tree (${code})`, { cause: error })
    if (NOT_OF_ENTRY.includes(code)) throw error
    this.addFailure(entry, path, code)
  }

  flush(): void {
    if (this.#unsent.length > 0) this.stream.push(Buffer.concat(this.#unsent))
    this.#unsent = []
  }
}
