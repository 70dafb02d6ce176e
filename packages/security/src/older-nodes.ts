// 3.4.0 takes no statement once it is offered more than 10,000 members, not even a revocation. Only a running node knows the versions of
// the others, so it leaves a note for whoever admits members with its directory.

import type { NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { securityError } from './errors.js'
import { openRecordDirectory, type RecordKind, type RecordOptions, readRecord, withLock, writeRecord } from './record-file.js'
import { Name } from './statements.js'

const OLDER_MEMBERS_MAX = 10_000
const NAMED_MAX = 10
const OLDER_NODES: RecordKind<NodeId[]> = { name: 'older-nodes', schema: v.array(Name) }

/** What a node knows of the versions in its fleet. */
export interface FleetVersions {
  /** The other nodes, as far as it knows of them. */
  readonly nodes: () => readonly NodeId[]
  /** Whether a node reads a larger trust store than 3.4.0. Undefined if it has not been heard of. */
  readonly isUpgraded: (node: NodeId) => boolean | undefined
}

/** Renews the note, if a further member would be one too many for 3.4.0. A node that was never heard of counts as older. */
export async function noteOlderNodes(
  directory: string,
  members: readonly { readonly nodeId: NodeId }[],
  fleet: FleetVersions,
): Promise<void> {
  const nodes = new Set(members.length === OLDER_MEMBERS_MAX ? fleet.nodes() : [])
  // A node that has only just started knows of nobody.
  if (nodes.size === 0) return
  const place = openRecordDirectory(directory, {})
  const noted = readRecord(place, OLDER_NODES)
  const former = noted && new Set(noted)
  const isOlder = (node: NodeId): boolean => {
    const isUpgraded = fleet.isUpgraded(node)
    return isUpgraded === undefined ? (former?.has(node) ?? nodes.has(node)) : !isUpgraded
  }
  const older = members.map(({ nodeId }) => nodeId).filter(isOlder)
  if (older.join() !== noted?.join()) await withLock(place, () => writeRecord(place, OLDER_NODES, older))
}

/** Checks a trust store that has just gained a member. @throws `ERR_SECURITY_LIMIT` */
export function requireReadableByAll(directory: string, memberCount: number, options: RecordOptions): void {
  if (memberCount !== OLDER_MEMBERS_MAX + 1) return
  const older = readRecord(openRecordDirectory(directory, options), OLDER_NODES)
  if (older?.length === 0) return
  const named = older && older.slice(0, NAMED_MAX).join(', ') + (older.length > NAMED_MAX ? ` and ${older.length - NAMED_MAX} more` : '')
  const first = named === undefined ? '' : `upgrade, start or revoke ${named}, and then `
  const text = `a cluster has at most ${OLDER_MEMBERS_MAX} members until all its nodes are newer than 3.4.0: ${first}let the next one join by a token at the node of ${directory}, which checks that`
  throw securityError('ERR_SECURITY_LIMIT', text)
}
