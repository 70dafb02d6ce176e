import type { Group } from '@dwcp/acp'
import type { NodeId } from '@dwcp/interface'

/** All members of the group: voters and learners, also while its configuration changes. */
export function membersOf(group: Group): readonly NodeId[] {
  const { incoming, learners, outgoing } = group.status().members
  return [...new Set([...incoming, ...learners, ...outgoing])]
}
