import type { NodeId, Principal } from '@dwcp/interface'
import { faultsOf } from '../../pbft/data/configuration.js'
import type { Invitation } from '../pbft/introductions.js'

const SENDERS_MAX = 64
/** A member invites to its epoch and to the one before. */
const EPOCHS_MAX = 2

/** Tells when enough members have named the same epoch that one of them must be honest. */
export class Invitations {
  readonly #latest = new Map<NodeId, readonly string[]>()

  /** @param known - The members that this one knows of. If there are none, it believes members of the trusted domain. */
  isConfirmed({ domain, nodeId }: Principal, invitation: Invitation, known: readonly NodeId[]): boolean {
    if (known.length > 0 ? !known.includes(nodeId) : domain !== 'trusted') return false
    if (this.#latest.size >= SENDERS_MAX) this.#latest.clear()
    const text = JSON.stringify(invitation)
    const others = this.#latest.get(nodeId)?.filter((one) => one !== text) ?? []
    const senders = [...this.#latest.set(nodeId, [text, ...others].slice(0, EPOCHS_MAX))].filter(
      ([sender, said]) => said.includes(text) && (known.length === 0 || known.includes(sender)),
    )
    return senders.length > faultsOf(Math.max(known.length, invitation.pbft?.members.length ?? 0))
  }
}
