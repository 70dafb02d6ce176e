import type { ControlArguments } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { hasFields } from '../../connection/call.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { printNotice } from '../../terminal/output.js'
import { addMemberFlags, ask, type MemberFlags, type MemberStatus, statusIn, withMember } from './members.js'
import { findSigner, type SigningFlags } from './operators.js'

export type ChangeFlags = MemberFlags & SigningFlags

export const addChangeFlags = (command: Command, identityUse = 'under PBFT, sign the command'): Command =>
  addMemberFlags(command)
    .option('--identity <directory>', `${identityUse} with the authority in this directory`)
    .option(
      '--operator-key <file>',
      'under PBFT, sign the command with this private key (PEM) (default: a key of this user that the group follows)',
    )

/** Makes a change, under PBFT with a signed order if there is a key for it. @returns the member's status afterwards. */
export async function changeGroup(op: string, args: ControlArguments, flags: ChangeFlags): Promise<MemberStatus> {
  using signal = listenForInterruption()
  const limits = { signal, timeout: flags.timeout }
  return await withMember(flags, async (member) => {
    const { evidence, id, operators } = member.status
    if (op === 'group.switch' && evidence === undefined) throw cliError('ERR_CLI_CONTROL', `"${id}" runs a build without PBFT: upgrade it`)
    const sign = operators && (await findSigner(flags, operators))
    if (args['protocol'] === 'raft' && operators?.length && !sign) {
      const how = 'give --identity with the directory of the authority, or --operator-key'
      throw new DwcpError(
        'ERR_ACP_ORDER_NEEDED',
        `under Raft one member that lies can break the group, so an operator must sign this command: ${how}`,
      )
    }
    const answer = await ask(member, op, sign ? { ...args, toSign: true } : args, limits)
    if (hasFields<{ readonly warning: string }>(answer, 'warning')) printNotice(`dwcp: ${answer.warning}`)
    if (sign && hasFields<{ readonly order: string }>(answer, 'order')) {
      const signature = Buffer.from(sign(Buffer.from(answer.order, 'base64'))).toString('base64')
      await ask(member, op, { ...args, signature }, limits)
    }
    return (await statusIn(member)) ?? member.status
  })
}
