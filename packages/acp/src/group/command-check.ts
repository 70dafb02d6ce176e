// Members refuse to order a command that fails their check, and apply all that is ordered. So they agree with members that have another
// check, or older software.
import type { NodeId } from '@dwcp/interface'
import type { Request } from '../pbft/data/message.js'
import { decodeItems } from '../wire/pbft-codec.js'
import { decodeProposal } from './state/proposal.js'

/** Says what a command for the state machine `partition` does that its author may not do. */
export type CommandCheck = (proposal: { readonly partition: string; readonly command: Uint8Array }) => string | undefined

/** Gives the check for a member's commands, or undefined if it may give any. */
export type CheckOf = (member: NodeId) => CommandCheck | undefined

/** Whether a request has only commands that its author may give. */
export function passesCheck({ body, statement: { signer } }: Request, checkOf: CheckOf | undefined): boolean {
  const check = checkOf?.(signer)
  if (check === undefined) return true
  try {
    return decodeItems(body).every((item) => item.kind !== 'command' || check(decodeProposal(item.proposal)) === undefined)
  } catch {
    return false
  }
}
