// Reaches into a node for what no host or link can cause: faults of single messages, which TCP would hide, and of one protocol alone.
import type { Clock, DurableOwnership, MessageTransport } from '@dwcp/interface'

/** What the simulator uses of the options that a node gives its keepers, or its migrator. */
export interface KeeperParts {
  readonly transport: MessageTransport
  readonly ownership: DurableOwnership
  readonly clock: Clock
}

export type Protocol = 'replication' | 'group' | 'moves'

/** Says after which delays a message is sent: with none it is lost, and with two it is doubled. Undefined leaves it alone. */
export type MessageFault = (to: string, protocol: Protocol) => readonly number[] | undefined

/** The protocols by their channels. */
type Protocols = Readonly<Record<string, Protocol>>

export const OF_KEEPERS: Protocols = { 'dwcp.keepers.1': 'replication', acp: 'group' }
export const OF_MOVES: Protocols = { ownership: 'moves', 'migration/replies': 'moves' }

/** Subjects all that the node sends in these protocols from now on to the newest of `faults` that applies. */
export function tapMessages({ clock, transport }: KeeperParts, protocols: Protocols, faults: ReadonlySet<MessageFault>): void {
  const send = transport.send.bind(transport)
  transport.send = (to, channel, payload, options) => {
    const protocol = protocols[channel]
    const delaysMs = protocol && [...faults].map((fault) => fault(to, protocol)).findLast((one) => one !== undefined)
    if (delaysMs === undefined) return send(to, channel, payload, options)
    const copy = Uint8Array.from(payload)
    for (const delayMs of delaysMs) clock.after(delayMs, () => send(to, channel, copy, options))
    return true
  }
}

/** Tells of each list of keepers that the node names to its group, before the group has it. */
export function tapKeepers({ ownership }: KeeperParts, onProposal: (workload: string, keepers: readonly string[]) => void): void {
  const keep = ownership.keep.bind(ownership)
  ownership.keep = (grant, keepers) => (onProposal(grant.workload, keepers), keep(grant, keepers))
}
