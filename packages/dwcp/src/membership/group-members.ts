import type { Group, Kv } from '@dwcp/acp'
import { unlessAborted } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'

/** All members of the group: voters and learners, also while its configuration changes. */
export function membersOf(group: Group): readonly NodeId[] {
  const { incoming, learners, outgoing } = group.status().members
  return [...new Set([...incoming, ...learners, ...outgoing])]
}

/** The group's store with the roles of its administrators. The question who these are needs a majority. */
export async function asAdministrator(store: Promise<Kv>, signal: AbortSignal): Promise<Kv> {
  const kv = await unlessAborted(signal, store)
  return kv.as((await kv.status({ signal })).settings?.administrators ?? [])
}
