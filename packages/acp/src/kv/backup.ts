import { createHash } from 'node:crypto'
import type { KvStatus, Signalled } from './engine.js'
import { KvWriter } from './kv-codec.js'
import { KvError } from './kv-error.js'
import type { Version } from './packed-keys.js'
import type { KvEntry } from './reply.js'
import { isWithin, type Selection, spanOf } from './selection.js'
import { END, framed, INCOMING, LEAP, rewriteBackup, SnapshotReader } from './snapshot.js'

/** Adds a digest of the backup to its end, in the form of an unfinished restore, which all stores ignore, also older ones. */
export function* sealed(frames: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  const hash = createHash('sha256')
  for (const frame of frames) {
    hash.update(frame)
    yield frame
  }
  yield sealOf(hash.digest())
}

/** What a restore leaves as it is. @public */
export interface KvKept {
  /** These keys keep the values that they have now, or stay absent. The backup is then held in memory. */
  readonly keep?: readonly Selection[]
  /** These do too, but are deleted if the backup lacks them. */
  readonly keepIfInBackup?: readonly Selection[]
  /** The store keeps its `administrators` and `access`, if it has any. */
  readonly keepsAccess?: boolean
}

interface Present {
  status(options: Signalled): Promise<KvStatus>
  range(selection: Selection, options: Signalled & { revision: number }): Promise<{ entries: readonly KvEntry[]; isMore: boolean }>
}

/** Puts what is kept into a backup. It is read last, so that a change which is made while the rest is sent counts too. */
export async function* withKept(
  kv: Present,
  backup: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { keep = [], keepIfInBackup = [], keepsAccess, ...options }: KvKept & Signalled,
): AsyncGenerator<Uint8Array, void, undefined> {
  const check = new BackupCheck()
  const reader = new SnapshotReader()
  for await (const bytes of backup) {
    check.push(bytes)
    reader.push(bytes)
  }
  check.finish()
  const state = reader.finish()
  const present = await kv.status(options)
  const { access = [], administrators = [] } = present.settings ?? {}
  const settings = keepsAccess && administrators.length > 0 ? { ...state.settings, access, administrators } : state.settings
  // No key may be newer than the backup that it is in.
  const latest = Math.max(state.revisions.revision, present.revision + LEAP)
  state.revisions.continueAt(latest)
  const all = [...keep, ...keepIfInBackup]
  const keys = new Set(all.filter((selection) => typeof selection === 'string'))
  const spans = all.filter((selection) => typeof selection !== 'string').map(spanOf)
  const conditional = keepIfInBackup.map(spanOf)
  async function* kept(): AsyncGenerator<Version, void, undefined> {
    for await (const entry of entriesOf(kv, all, options))
      if (state.revisions.get(entry.key)?.value !== undefined || !conditional.some((span) => isWithin(entry.key, span))) yield entry
  }
  const isKept = (key: string): boolean => keys.has(key) || spans.some((span) => isWithin(key, span))
  const hash = createHash('sha256')
  for await (const frame of rewriteBackup({ ...state, settings }, isKept, kept())) {
    hash.update(frame)
    yield frame
  }
  yield sealOf(hash.digest())
}

/** Keys with a lease are left out, since a restore ends their leases. */
async function* entriesOf(kv: Present, selections: readonly Selection[], options: Signalled): AsyncGenerator<Version, void, undefined> {
  const { revision } = await kv.status(options)
  const seen = new Set<string>()
  for (const selection of selections)
    for (let rest: Selection | undefined = selection; rest !== undefined;) {
      const { entries, isMore } = await kv.range(rest, { ...options, revision })
      for (const entry of entries) {
        if (entry.lease === 0 && !seen.has(entry.key)) yield entry
        seen.add(entry.key)
      }
      const { to } = spanOf(selection)
      rest = isMore ? { from: `${entries.at(-1)?.key}\0`, ...(to !== undefined && { to }) } : undefined
    }
}

const NAME = 'SHA-256 of this backup'
const DIGEST_BYTES = 32
const END_BYTES = 1

const sealOf = (digest: Uint8Array): Uint8Array => framed(new KvWriter().number(INCOMING).text(NAME).bytes(digest).number(END).finish())

const SEAL_BYTES = sealOf(new Uint8Array(DIGEST_BYTES)).length

/** Checks a backup's digest while it is read in pieces of any length. */
export class BackupCheck {
  readonly #hash = createHash('sha256')
  /** The last bytes so far, which may be the digest's record. */
  #last = new Uint8Array(0)

  push(bytes: Uint8Array): void {
    const all = Buffer.concat([this.#last, bytes])
    const lastAt = Math.max(0, all.length - SEAL_BYTES)
    this.#hash.update(all.subarray(0, lastAt))
    this.#last = new Uint8Array(all.subarray(lastAt))
  }

  /** @throws `ERR_KV_MALFORMED` if the backup is damaged. Backups of earlier software have no digest and pass. */
  finish(): void {
    const seal = sealOf(this.#hash.digest())
    const isSame = (byte: number, at: number): boolean => byte === this.#last[at]
    if (this.#last.length === SEAL_BYTES && seal.every(isSame)) return
    // A damaged digest record must not pass for a missing one, so a partial match counts as damage.
    const known = seal.subarray(0, SEAL_BYTES - DIGEST_BYTES - END_BYTES)
    if (known.filter(isSame).length < known.length / 2) return
    throw new KvError('ERR_KV_MALFORMED', 'this backup is damaged: it is not as it was written, and nothing of it was taken')
  }
}
