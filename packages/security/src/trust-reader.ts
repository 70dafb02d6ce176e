import type { X509Certificate } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { KeyId, NodeId } from '@dwcp/interface'
import { ADMISSIONS, readAdmissions, type SignedMember } from './admissions-file.js'
import { statementsOf } from './apply-statements.js'
import { readAuthority } from './chain.js'
import { securityError } from './errors.js'
import { keyIdOf } from './keys.js'
import { encodeRecord, openRecordDirectory, type RecordSource, readBytes, readRecord, revisionOf } from './record-file.js'
import { type MemberEntry, TRUST_RECORD, type TrustState } from './trust-state.js'

/**
 * A version of a trust store with indexes for quick look-ups. An append adds to `members`, `names` and `known`, and the next version has
 * the same three objects.
 */
export interface TrustSnapshot {
  /** The revision of the file `trust`. */
  readonly revision: string
  /** The file `admissions`, and where its last whole line ends. */
  readonly appended: { readonly revision: string; readonly bytes: Buffer; readonly end: number }
  readonly state: TrustState
  readonly authorities: readonly X509Certificate[]
  readonly members: Map<KeyId, MemberEntry>
  readonly names: Map<NodeId, MemberEntry>
  readonly statements: readonly string[]
  readonly known: Set<string>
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

const NOTHING_APPENDED: TrustSnapshot['appended'] = { revision: '', bytes: Buffer.alloc(0), end: 0 }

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

/** The state of a trust store, with the appended admissions. @throws as {@link TrustReader.read} */
export function readTrustState(place: RecordSource): TrustState {
  using reader = openTrustReader(place)
  return reader.read().state
}

/** The content of a file `trust` that has all of a directory's trust store, and that every release opens. It is what a backup keeps. */
export const wholeTrustFile = (directory: string): Buffer => encodeRecord(TRUST_RECORD, readTrustState(openRecordDirectory(directory, {})))

/**
 * A revision is taken before its file is read. A change in between is then read twice, but never missed. `admissions` comes before `trust`,
 * since a fold removes it only after `trust` has its members.
 */
function readSnapshot(place: RecordSource, former: TrustSnapshot | undefined): TrustSnapshot {
  const known = former?.appended ?? NOTHING_APPENDED
  const appendedRevision = revisionOf(place, ADMISSIONS)
  const bytes = appendedRevision === known.revision ? known.bytes : (readBytes(place, ADMISSIONS) ?? NOTHING_APPENDED.bytes)
  const revision = revisionOf(place, TRUST_RECORD)
  const isSameTrust = revision === former?.revision
  if (isSameTrust && appendedRevision === known.revision) return former
  const hasOnlyGrown = isSameTrust && bytes.subarray(0, known.end).equals(known.bytes.subarray(0, known.end))
  return withAdmissions(place, hasOnlyGrown ? former : readTrustFile(place, revision, former), { revision: appendedRevision, bytes })
}

/** Adds the members of the lines that `base` has not read. An older program may have changed `trust` since they were written. */
function withAdmissions(place: RecordSource, base: TrustSnapshot, file: Omit<TrustSnapshot['appended'], 'end'>): TrustSnapshot {
  const { authorities, known, members, names, revoked, state, statements } = base
  const { admissions, end } = readAdmissions(place, file.bytes, base.appended.end)
  const signers = authorities.map(({ publicKey }) => keyIdOf(publicKey))
  const added: SignedMember[] = []
  for (const { signer, member } of admissions) {
    if (!signers.includes(signer) || revoked.has(member.keyId) || members.has(member.keyId) || names.has(member.nodeId)) continue
    members.set(member.keyId, member)
    names.set(member.nodeId, member)
    known.add(member.statement)
    added.push(member)
  }
  const read = { ...base, appended: { ...file, end } }
  if (added.length === 0) return read
  return {
    ...read,
    state: { ...state, members: state.members.concat(added) },
    statements: statements.concat(added.map(({ statement }) => statement)),
  }
}

function readTrustFile(place: RecordSource, revision: string, former: TrustSnapshot | undefined): TrustSnapshot {
  const { directory } = place
  const state = readRecord(place, TRUST_RECORD)
  if (state === undefined) throw securityError('ERR_SECURITY_MISSING', `${directory} has no trust store: make one with "dwcp trust init"`)
  const statements = statementsOf(state)
  const hasSameAuthorities = former?.state.cluster === state.cluster && isDeepStrictEqual(former.state.authorities, state.authorities)
  return {
    revision,
    appended: NOTHING_APPENDED,
    state,
    authorities: hasSameAuthorities ? former.authorities : state.authorities.map((pem) => readAuthority(pem, state.cluster)),
    members: new Map(state.members.map((member) => [member.keyId, member])),
    revoked: new Set(state.revoked.map(({ keyId, serial }) => (serial === undefined ? keyId : `${keyId} ${serial}`))),
    names: new Map(state.members.map((member) => [member.nodeId, member])),
    statements,
    known: new Set(statements),
  }
}
