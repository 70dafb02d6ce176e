// Stores the changes of a trust store. The caller holds the directory's lock.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { ADMISSIONS, admissionLine, type SignedMember } from './admissions-file.js'
import { AUTHORITY_RECORD } from './authority-state.js'
import { appendToRecord, hasRecord, type RecordDirectory, removeRecord, writeRecord } from './record-file.js'
import { orderOf } from './signed-text.js'
import type { TrustSnapshot } from './trust-reader.js'
import { type MemberEntry, TRUST_RECORD, type TrustState } from './trust-state.js'

/** How large `admissions` may grow, as a share of `trust`. An admission then costs the same on average, however many members there are. */
const APPENDED_RATIO_MAX = 0.1

/** Stores the state that follows `stored`: by an append if it only has new members, and otherwise by {@link writeTrust}. */
export async function storeChange(place: RecordDirectory, stored: TrustSnapshot, next: TrustState): Promise<void> {
  const { bytes, end } = stored.appended
  // A holder of the authority signs from what it knows of a member. An older command there must therefore know each one.
  const mayAppend = place.staged === undefined && end === bytes.length && !hasRecord(place.directory, AUTHORITY_RECORD)
  const added = mayAppend ? onlyNewMembers(stored.state, next) : undefined
  const line = added && admissionLine(added)
  if (line !== undefined && end + line.length <= APPENDED_RATIO_MAX * statSync(join(place.directory, TRUST_RECORD.name)).size)
    await appendToRecord(place, ADMISSIONS, line)
  else await writeTrust(place, next)
}

/** Writes all of a state to `trust`, which folds the appended admissions in. Those that a crash leaves behind add nobody. */
export async function writeTrust(place: RecordDirectory, state: TrustState): Promise<void> {
  await writeRecord(place, TRUST_RECORD, state)
  await removeRecord(place, ADMISSIONS)
}

/** The first admissions that `next` has gained. Undefined if anything else differs. */
function onlyNewMembers(before: TrustState, next: TrustState): readonly SignedMember[] | undefined {
  const added = next.members.slice(before.members.length)
  const isRestSame =
    Object.entries(next).every(([key, value]) => key === 'members' || value === Reflect.get(before, key)) &&
    before.members.every((member, at) => member === next.members[at])
  return isRestSame && added.every(isFirstAdmission) ? added : undefined
}

/** An admission with an order has changed a right. A program that missed it would accept the earlier admission. */
const isFirstAdmission = (member: MemberEntry): member is SignedMember => member.statement !== undefined && orderOf(member.statement) === 0
