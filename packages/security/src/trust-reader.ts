import type { X509Certificate } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { KeyId, NodeId } from '@dwcp/interface'
import { statementsOf } from './apply-statements.js'
import { readAuthority } from './chain.js'
import { securityError } from './errors.js'
import { type RecordSource, readRecord, revisionOf } from './record-file.js'
import { type MemberEntry, TRUST_RECORD, type TrustState } from './trust-state.js'

/** A version of a trust store with indexes for quick look-ups. */
export interface TrustSnapshot {
  readonly revision: string
  readonly state: TrustState
  readonly authorities: readonly X509Certificate[]
  readonly members: ReadonlyMap<KeyId, MemberEntry>
  readonly names: ReadonlyMap<NodeId, MemberEntry>
  readonly statements: readonly string[]
  readonly known: ReadonlySet<string>
  /** The ids of revoked keys and, for single certificates, the key's id with the serial number. */
  readonly revoked: ReadonlySet<string>
}

/** Reads the trust store of one directory. */
export interface TrustReader extends Disposable {
  /**
   * Gives what is stored now. That is the same object for as long as nothing changes.
   * @throws `ERR_SECURITY_MISSING`, and the errors of `readRecord`.
   */
  read(): TrustSnapshot
}

/** What the readers of each directory have read last. A node has several, and thousands of members are costly to parse and to keep. */
const shared = new Map<string, { readonly readers: Set<TrustReader>; last?: TrustSnapshot }>()

/** Makes a reader, which shares what it reads with the other readers of that directory in this thread until it is disposed of. */
export function openTrustReader(place: RecordSource): TrustReader {
  const { directory, staged } = place
  const common = shared.get(directory) ?? { readers: new Set() }
  const own: { last?: TrustSnapshot } = {}
  const reader: TrustReader = {
    read() {
      // What is not written yet must not reach the other readers.
      const cache = staged?.has(TRUST_RECORD.name) ? own : common
      cache.last = readSnapshot(place, cache.last)
      return cache.last
    },
    [Symbol.dispose]() {
      if (common.readers.delete(reader) && common.readers.size === 0) shared.delete(directory)
    },
  }
  reader.read()
  common.readers.add(reader)
  shared.set(directory, common)
  return reader
}

function readSnapshot(place: RecordSource, former: TrustSnapshot | undefined): TrustSnapshot {
  const { directory } = place
  // The revision is taken before the file is read. A change in between is then read twice, but never missed.
  const revision = revisionOf(place, TRUST_RECORD)
  if (revision === former?.revision) return former
  const state = readRecord(place, TRUST_RECORD)
  if (state === undefined) throw securityError('ERR_SECURITY_MISSING', `${directory} has no trust store: make one with "dwcp trust init"`)
  const statements = statementsOf(state)
  const hasSameAuthorities = former?.state.cluster === state.cluster && isDeepStrictEqual(former.state.authorities, state.authorities)
  return {
    revision,
    state,
    authorities: hasSameAuthorities ? former.authorities : state.authorities.map((pem) => readAuthority(pem, state.cluster)),
    members: new Map(state.members.map((member) => [member.keyId, member])),
    revoked: new Set(state.revoked.map(({ keyId, serial }) => (serial === undefined ? keyId : `${keyId} ${serial}`))),
    names: new Map(state.members.map((member) => [member.nodeId, member])),
    statements,
    known: new Set(statements),
  }
}
