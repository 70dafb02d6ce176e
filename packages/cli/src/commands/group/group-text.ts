// The command knows these rules itself, so that it need not load the protocols to explain them.
import type { Evidence, GroupStatus } from '@dwcp/core/consensus'

export const PBFT_MEMBERS_MIN = 4
export const PBFT_MEMBERS_MAX = 16

/** How many of the members must take part. */
export function quorumOf(members: number, protocol: string | undefined): number {
  const liars = protocol === 'pbft' ? Math.floor((members - 1) / 3) : 0
  return Math.floor((members + liars) / 2) + 1
}

/** What a group without a leader lacks. */
export function quorumText({ appliedIndex, members, protocol, term }: GroupStatus): string {
  const voters = [...new Set([...members.incoming, ...members.outgoing])]
  if (voters.length === 0) return 'this node knows no members: it is not added yet, or has lost its data and waits for the others'
  const hasBegun = protocol === 'pbft' || term > 0 || appliedIndex > 0
  const count = protocol === 'pbft' ? quorumOf(voters.length, protocol) : 'more than half'
  return `${count} of ${voters.join(', ')} must run and reach each other${hasBegun ? '' : ', and all of them before a new group begins'}`
}

export const evidenceText = ({ epoch, kind, member }: Evidence): string =>
  `${member} has lied: in epoch ${epoch} it signed two ${kind} messages that contradict each other`
