import type { ControlArguments } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { Argument, type Command } from 'commander'
import { hasFields } from '../control/call.js'
import { cliError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor, printNotice } from '../output.js'
import { checkNodeId } from '../state-directory.js'
import { addMemberFlags, ask, type MemberFlags, type MemberStatus, statusIn, withMember } from './members.js'
import { findSigner, type SigningFlags } from './operator-key.js'

type ChangeFlags = MemberFlags & SigningFlags

/** Adds the commands that change the members or the protocol. */
export function addChangeCommands(cluster: Command): void {
  addChangeFlags(cluster.command('add'))
    .description(
      'Adds running nodes to the group. Start them with --group -, and with the members as --peer; for a PBFT group, with --protocol pbft and its members as --group.',
    )
    .argument('<names...>')
    .option('--learner', 'add them without a vote; they only receive the data')
    .action((names: readonly string[], flags: ChangeFlags & { readonly learner?: boolean }) =>
      changeMembers({ [flags.learner ? 'learn' : 'add']: names.map(checkNodeId) }, flags, `${names.join(', ')} added`),
    )
  addChangeFlags(cluster.command('remove'))
    .description('Removes members, even if they do not run any more.')
    .argument('<names...>')
    .option('--force', 'also if they run workloads, or have the only copy of a durable one')
    .action((names: readonly string[], { force, ...flags }: ChangeFlags & { readonly force?: boolean }) =>
      changeMembers({ remove: names.map(checkNodeId), ...(force && { force }) }, flags, `${names.join(', ')} removed`),
    )
  addChangeFlags(cluster.command('switch'))
    .description('Switches the running group to another protocol. All members must run. The switch to raft needs the key of an operator.')
    .addArgument(new Argument('<protocol>').choices(['raft', 'pbft']))
    .action(switchProtocol)
}

const addChangeFlags = (command: Command): Command =>
  addMemberFlags(command)
    .option('--identity <directory>', 'under PBFT, sign the order with the authority in this directory')
    .option(
      '--operator-key <file>',
      'under PBFT, sign the order with this private key (PEM) (default: a key of this user that the group follows)',
    )

async function changeMembers(args: ControlArguments, flags: ChangeFlags, done: string): Promise<void> {
  await change('group.reconfigure', args, flags)
  const output = outputFor(flags.json)
  output.line(done)
  output.record({ ...args, done: true })
}

async function switchProtocol(protocol: 'raft' | 'pbft', flags: ChangeFlags): Promise<void> {
  const { epoch, operators } = await change('group.switch', { protocol }, flags)
  const output = outputFor(flags.json)
  output.line(`the group runs ${protocol}, in epoch ${epoch}`)
  if (operators?.length === 0) output.line(output.palette.yellow('its members name no common --operator, so it cannot return to raft'))
  output.record({ protocol, epoch, done: true })
}

/** Makes a change, under PBFT with a signed order if there is a key for it. @returns the member's status afterwards. */
async function change(op: string, args: ControlArguments, flags: ChangeFlags): Promise<MemberStatus> {
  using interruption = listenForInterruption()
  const limits = { signal: interruption.signal, timeout: flags.timeout }
  return await withMember(flags, async (member) => {
    const { evidence, id, operators } = member.status
    if (op === 'group.switch' && evidence === undefined) throw cliError('ERR_CLI_CONTROL', `"${id}" runs a build without PBFT: upgrade it`)
    const sign = operators && (await findSigner(flags, operators))
    if (args['protocol'] === 'raft' && operators?.length && !sign) {
      const how = 'give --identity with the directory of the authority, or --operator-key'
      throw new DwcpError(
        'ERR_ACP_ORDER_NEEDED',
        `under Raft one member that lies can break the group, so an operator must sign this order: ${how}`,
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
