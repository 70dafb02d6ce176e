// What an identity's directory says about the group. These are files of their own, because older versions refuse a trust store with
// fields that they do not know.

import { checkObject, checkString } from '@dwcp/base'
import type { KeyId, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import {
  openRecordDirectory,
  type RecordDirectory,
  type RecordKind,
  type RecordOptions,
  readRecord,
  withLock,
  writeRecord,
} from './record-file.js'
import { KeyIdText, Name, PublicKeyText } from './statements.js'

/** What a node has learnt about its group when it made the cluster or joined it. */
export interface GroupSettings {
  /** The name of the group. It is absent for the default name. */
  readonly cluster?: string | undefined
  /** The first members: none for a node that the others add. It is absent if the node was not meant to be a member. */
  readonly members?: readonly NodeId[] | undefined
  /** The address of the member that adds this node. */
  readonly join?: string | undefined
  /** For each group of this node that has grown, a member that was added. The node never begins that group again without it. */
  readonly added?: readonly { readonly cluster: string; readonly member: NodeId }[] | undefined
  /** The names of the groups that have begun with this node as a first member. It never begins one of them again. */
  readonly begun?: readonly string[] | undefined
}

/** A token's right to one place in the group. */
interface GroupInvitation {
  /** The token's raw public key in base64url. */
  readonly publicKey: string
  readonly untilMs: number
  readonly usedBy?: KeyId | undefined
}

const SETTINGS_RECORD: RecordKind<GroupSettings> = {
  name: 'group',
  schema: v.object({
    cluster: v.optional(v.string()),
    members: v.optional(v.array(Name)),
    join: v.optional(v.string()),
    added: v.optional(v.array(v.object({ cluster: v.string(), member: v.string() }))),
    begun: v.optional(v.array(v.string())),
  }),
}
const INVITATIONS_RECORD: RecordKind<GroupInvitation[]> = {
  name: 'group-invitations',
  schema: v.array(v.object({ publicKey: PublicKeyText, untilMs: v.number(), usedBy: v.optional(KeyIdText) })),
}

/** How long after the end of its token a node that has joined may start, and still be added. */
const START_MS = 24 * 3_600_000

/**
 * Reads the group settings of the identity in `directory`, which `dwcp node` takes where its flags say nothing.
 *
 * @throws `ERR_SECURITY_CORRUPT`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export function readGroupSettings(directory: string): GroupSettings {
  return readRecord(openRecordDirectory(directory, {}), SETTINGS_RECORD) ?? {}
}

/** Changes these group settings, and keeps the others. @public */
export async function updateGroupSettings(directory: string, changes: GroupSettings, options: RecordOptions = {}): Promise<void> {
  const place = openRecordDirectory(directory, options)
  checkObject('changes', changes)
  await withLock(place, () => writeRecord(place, SETTINGS_RECORD, { ...readRecord(place, SETTINGS_RECORD), ...changes }))
}

/** The keys that have joined here by a token for the group, and are still to be added to it. @public */
export function invitedToGroup(directory: string, nowMs: number): readonly KeyId[] {
  return openInvitations(openRecordDirectory(directory, {}), nowMs).flatMap(({ usedBy }) => usedBy ?? [])
}

/** Ends a key's right to be added to the group, so that a member that is removed later does not come back. @public */
export async function endGroupInvitation(directory: string, keyId: KeyId, nowMs: number): Promise<void> {
  const place = openRecordDirectory(directory, {})
  checkString('keyId', keyId)
  const others = (): GroupInvitation[] => openInvitations(place, nowMs).filter(({ usedBy }) => usedBy !== keyId)
  await withLock(place, () => writeRecord(place, INVITATIONS_RECORD, others()))
}

/** Gives a new token the right. The caller holds the lock. */
export function inviteToGroup(place: RecordDirectory, publicKey: string, expiresAtMs: number, nowMs: number): Promise<void> {
  return writeRecord(place, INVITATIONS_RECORD, [...openInvitations(place, nowMs), { publicKey, untilMs: expiresAtMs + START_MS }])
}

/** Passes a token's right, if it has one, to the key that it has admitted. The caller holds the lock. */
export async function useGroupInvitation(place: RecordDirectory, publicKey: string, usedBy: KeyId, nowMs: number): Promise<void> {
  const open = openInvitations(place, nowMs)
  const next = open.map((one) => (one.publicKey === publicKey ? { ...one, usedBy } : one))
  if (open.some((one) => one.publicKey === publicKey)) await writeRecord(place, INVITATIONS_RECORD, next)
}

const openInvitations = (place: RecordDirectory, nowMs: number): GroupInvitation[] =>
  (readRecord(place, INVITATIONS_RECORD) ?? []).filter(({ untilMs }) => untilMs > nowMs)
