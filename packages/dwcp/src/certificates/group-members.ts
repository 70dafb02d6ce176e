import type { Group, Kv } from '@dwcp/acp'
import { unlessAborted } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'

const SMALL_GROUP_LEARNERS_MAX = 16
/** A token adds a learner to a group with so many voters. Five tolerate two failures, and each further one slows every write. */
export const TOKEN_VOTERS_MAX = 5

/** A large group gives the same lists until its members change. */
const joined = new WeakMap<object, readonly NodeId[]>()

/** All members of the group: voters and learners, also while its configuration changes. */
export function membersOf(group: Group): readonly NodeId[] {
  const { members } = group.status()
  const all = joined.get(members) ?? [...new Set([...members.incoming, ...members.learners, ...members.outgoing])]
  if (Object.isFrozen(members)) joined.set(members, all)
  return all
}

/** Whether the group has so many learners that its leader paces them, and that no member should have to do with all the others. */
export const isLargeGroup = (group: Group): boolean => group.status().members.learners.length > SMALL_GROUP_LEARNERS_MAX

/** The group's store with the roles of its administrators. The question who these are needs a majority. */
export async function asAdministrator(store: Promise<Kv>, signal: AbortSignal): Promise<Kv> {
  const kv = await unlessAborted(signal, store)
  return kv.as((await kv.status({ signal })).settings?.administrators ?? [])
}
