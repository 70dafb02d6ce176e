import { DwcpError } from '@dwcp/interface'

/**
 * The error codes of the key-value store, and what to do.
 *
 * - `ERR_KV_CLOSED`: this `Kv` was closed; open another.
 * - `ERR_KV_COMPACTED`: the revision asked for is no longer kept. Read the range again and watch from its revision + 1;
 * `details.keptRevision` is the oldest that can be read.
 * - `ERR_KV_DENIED`: none of the caller's roles allows this; an administrator can change the rules with `configure`.
 * - `ERR_KV_FULL`: live data and kept history fill the store; delete, keep fewer revisions or allow more bytes.
 * - `ERR_KV_FUTURE_REVISION`: there is no such revision yet; `details.revision` is the latest.
 * - `ERR_KV_LEASE_LOST`: the lease ran out or was revoked, and its keys are gone; what it guarded must stop.
 * - `ERR_KV_LEASE_NOT_FOUND`: there is no lease with that id, or it has ended; ask for a new one.
 * - `ERR_KV_LIMIT`: a key, value, transaction or time to live is past its limit, which is in `details.limit`.
 * - `ERR_KV_MALFORMED`: these bytes are no command, query, reply or backup of this version.
 * - `ERR_KV_OVERLAP`: a transaction would write one key twice; split it.
 * - `ERR_KV_RESTORE_REPLACED`: another restore began after this one; nothing of this one was kept.
 * - `ERR_KV_UNSUPPORTED`: this is not available over etcd; see docs/operating/use-the-store.md.
 */
export type KvErrorCode = (typeof CODES)[number]

const CODES = [
  'ERR_KV_CLOSED',
  'ERR_KV_COMPACTED',
  'ERR_KV_DENIED',
  'ERR_KV_FULL',
  'ERR_KV_FUTURE_REVISION',
  'ERR_KV_LEASE_LOST',
  'ERR_KV_LEASE_NOT_FOUND',
  'ERR_KV_LIMIT',
  'ERR_KV_MALFORMED',
  'ERR_KV_OVERLAP',
  'ERR_KV_RESTORE_REPLACED',
  'ERR_KV_UNSUPPORTED',
] as const

/** An error of the store. Its details are numbers only, so that it can be encoded in the log's results. */
export class KvError extends DwcpError<KvErrorCode> {
  readonly facts: Readonly<Record<string, number>>

  constructor(code: KvErrorCode, message: string, facts: Readonly<Record<string, number>> = {}) {
    super(code, message, { details: facts })
    this.facts = facts
  }
}

/** Returns the code of that name. It is undefined if a newer member sent a code that is unknown here. */
export function codeNamed(name: string): KvErrorCode | undefined {
  return CODES.find((code) => code === name)
}

export function compactedError(revision: number, keptRevision: number): KvError {
  const message = `revision ${revision} is compacted: read what is there now, and watch from its revision + 1`
  return new KvError('ERR_KV_COMPACTED', message, { keptRevision })
}

export const futureRevisionError = (revision: number, latest: number): KvError =>
  new KvError('ERR_KV_FUTURE_REVISION', `the latest revision is ${latest}, not yet ${revision}`, { revision: latest })
