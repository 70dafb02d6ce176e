import { checkObject } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { Command } from './kv/command.js'
import { decodeCommand as decodeKvCommand } from './kv/command-codec.js'
import { covers, overlap, type Span, spanOf } from './kv/selection.js'
import { decodeCommand as decodeOwnershipCommand, WANTS_DURABLE } from './ownership/ownership-command.js'

/** The limits of a member, for the store and the ownership under their default names. It changes ownership only in its own name. */
export interface MemberLimits {
  /** The roles in whose name it may write to the store. */
  readonly roles: readonly string[]
  /** The prefixes under which it may not write. */
  readonly closedPrefixes: readonly string[]
  /** The prefixes under which it may write all the same, and with any role. */
  readonly openPrefixes: readonly string[]
}

/** Says what a command does that its author may not do. */
export function whyBeyondLimits(
  author: NodeId,
  limits: MemberLimits,
  { command, partition }: { readonly partition: string; readonly command: Uint8Array },
): string | undefined {
  checkObject('limits', limits)
  try {
    if (partition === 'kv') return whyNotInStore(decodeKvCommand(command, Number.POSITIVE_INFINITY), limits)
    if (partition !== 'ownership' || command[0] === WANTS_DURABLE) return undefined
    const { from, subject, what } = decodeOwnershipCommand(command)
    if (from !== author) return `speak for ${from}`
    return what === 'bury' && subject !== author ? `declare ${subject} dead` : undefined
  } catch {
    // A later version might understand it.
    return 'give a command that is malformed or too large'
  }
}

function whyNotInStore(
  { command, roles }: { readonly command: Command; readonly roles: readonly string[] },
  limits: MemberLimits,
): string | undefined {
  if (['grant', 'renew', 'tick'].includes(command.kind)) return undefined
  const role = roles.find((one) => !limits.roles.includes(one))
  const whyNotWithRoles = role === undefined ? undefined : `write with the role ${role}, which it lacks`
  // The end of a lease deletes its keys, which the store allows by the roles of the command.
  if (command.kind === 'revoke') return whyNotWithRoles
  // A part does not show which keys its command writes.
  if (command.kind === 'part') return 'write so much at once'
  if (command.kind !== 'transaction') return `${command.kind} the store`
  const isOpen = (span: Span): boolean => limits.openPrefixes.some((prefix) => covers(spanOf({ prefix }), span))
  const written = [...command.steps, ...command.otherwise]
    .flatMap((step) => (step.kind === 'range' ? [] : [spanOf(step.kind === 'put' ? step.key : step.selection)]))
    .filter((span) => !isOpen(span))
  const closed = limits.closedPrefixes.find((prefix) => written.some((span) => overlap(spanOf({ prefix }), span)))
  if (closed !== undefined) return `write under ${closed}`
  return written.length > 0 ? whyNotWithRoles : undefined
}
