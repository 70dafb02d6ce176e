import { resolve } from 'node:path'
import { PassThrough } from 'node:stream'
import { type ControlArguments, readFileLimited, writeWholeFile } from '@dwcp/base'
import { Argument } from 'commander'
import type { Command } from '../../command.js'
import { isApi } from '../../connection/control-socket.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import { checkNodeId } from '../../connection/state-directory.js'
import { usageError } from '../../errors.js'
import { parseRights } from '../../terminal/flag-values.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { outputFor } from '../../terminal/output.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { addChangeFlags, type ChangeFlags, changeGroup } from './change-group.js'
import { addInitCommand } from './init-command.js'
import { addMemberFlags, ask, type MemberFlags, type ReachedMember, withMember } from './members.js'
import { addRecoveryCommands, askToGiveUp, confirmForce, tellOfSnapshots } from './recovery-commands.js'
import { addEvidenceCommand, addStatusCommand } from './status-commands.js'

/** The timeout is long, because a store may contain a gigabyte. */
const BACKUP_TIMEOUT_MS = 10 * 60_000
const LEFT_OUT = 'left out: the shared state, durable workloads and the authority; "dwcp backup run" takes them too'

/** The API takes this much in one request. */
const MAX_UPLOAD_BYTES = 64 << 20

export function addClusterCommand(program: Command): void {
  const cluster = program
    .command('cluster')
    .summary('manage the members, the protocol and the backups of a replicated group')
    .description('Manages the replicated group of the running nodes of this user. "dwcp cluster init" explains how to start one.')
  addInitCommand(cluster)
  addStatusCommand(cluster)
  addChangeCommands(cluster)
  addRecoveryCommands(cluster)
  addEvidenceCommand(cluster)
  addMemberFlags(cluster.command('bury'))
    .description(
      'Declares a node dead. Its workloads that are not durable lose their state, and can be started again elsewhere. First make sure that its process has ended: a node that is only cut off continues to run them, and they would run twice. A virtual machine keeps running even then, until its host is off.',
    )
    .argument('<name>')
    .option('--force', 'also if the node has a virtual machine, or the only copy of a durable workload, which it deletes if it comes back')
    .yes()
    .dryRun()
    .action(async (name: string, { force, ...flags }: MemberFlags & ConfirmFlags & { readonly force?: boolean }) => {
      const args = { node: checkNodeId(name), ...(force && { force }) }
      const preview = (): Promise<unknown> => callOperation('group.bury', { ...args, dryRun: true }, flags)
      const question = `Has the process of ${name} ended for good?`
      if (force) await confirmForce('Bury', [name], flags)
      else if (!(await confirmLoss(flags, { preview, question, declined: 'nothing was changed' }))) await tellOfSnapshots([name], flags)
      return runOperation(
        'group.bury',
        args,
        flags,
        `${name} is buried: "dwcp fleet" shows which of its workloads run elsewhere, and which are lost`,
      )
    })
  addMemberFlags(cluster.command('backup'), BACKUP_TIMEOUT_MS)
    .description('Writes all keys, leases and settings of the key-value store to a file.')
    .argument('<file>')
    .option('--force', 'replace the file if it exists')
    .action((name: string, flags: MemberFlags & { readonly force?: boolean }) => {
      const file = resolve(name)
      return runOperation('kv.backup', { file, force: flags.force ?? false }, flags, `the store is in ${file}`, LEFT_OUT)
    })
  addMemberFlags(cluster.command('restore'), BACKUP_TIMEOUT_MS)
    .description(
      'Replaces the whole content of the key-value store by a backup, for all members at once. All that was written since is lost, but no right that was taken away comes back.',
    )
    .argument('<file>')
    .option(
      '--rights <choice>',
      'restore: also go back to the tokens, secrets, peers and tenants of the backup (default: drop)',
      parseRights,
    )
    .yes()
    .dryRun()
    .action(async (name: string, flags: MemberFlags & ConfirmFlags & { readonly rights?: string }) => {
      const file = resolve(name)
      const { rights } = flags
      const kept =
        rights === 'restore' ? '' : '. Tokens, secrets, peers and tenants that have gone since come back only with --rights restore'
      await confirmLoss(flags, {
        preview: () => callOperation('kv.restore', { file, rights, dryRun: true }, flags),
        question: 'Replace the whole store, and lose all that was written since the backup?',
        declined: 'nothing was restored',
      })
      return runOperation('kv.restore', { file, rights }, flags, `the store is as it was in ${file}${kept}`)
    })
}

/** Runs an operation. A person then sees the text `done`, and a program gets the arguments back. */
async function runOperation(
  op: string,
  given: ControlArguments,
  flags: MemberFlags & DryRunFlags,
  ...done: readonly string[]
): Promise<void> {
  const args = flags.dryRun ? { ...given, dryRun: true } : given
  const answer = await callOperation(op, args, flags)
  if (flags.dryRun) return printDryRun(answer, outputFor(flags.json))
  outputFor(flags.json).tell(done, { ...args, done: true })
}

async function callOperation(op: string, args: ControlArguments, flags: MemberFlags): Promise<unknown> {
  using signal = listenForInterruption()
  const options = { signal, timeout: flags.timeout }
  const isFar = 'file' in args && flags.dir.some(isApi)
  return await withMember(flags, (member) => (isFar ? carryBackup(member, op, args, options) : ask(member, op, args, options)))
}

/** Adds the commands that change the members or the protocol. */
function addChangeCommands(cluster: Command): void {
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
    .description('Removes members, even if they do not run any more. It first names the snapshots that are lost with them.')
    .argument('<names...>')
    .option('--force', 'also if they run workloads, or have the only copy of a durable one, which is lost')
    .yes('do not ask at a terminal before anything is lost')
    .dryRun()
    .action(async (names: readonly string[], { force, ...flags }: ChangeFlags & ConfirmFlags & { readonly force?: boolean }) => {
      const remove = names.map(checkNodeId)
      if (force) await confirmForce('Remove', remove, flags)
      else if (await tellOfSnapshots(remove, flags)) await askToGiveUp('Remove', remove, flags)
      return changeMembers({ remove, ...(force && { force }) }, flags, `${names.join(', ')} removed`)
    })
  addChangeFlags(cluster.command('switch'))
    .description('Switches the running group to another protocol. All members must run. The switch to raft needs the key of an operator.')
    .addArgument(new Argument('<protocol>').choices(['raft', 'pbft']))
    .action(switchProtocol)
}

async function changeMembers(args: ControlArguments, flags: ChangeFlags & DryRunFlags, done: string): Promise<void> {
  if (flags.dryRun) return runOperation('group.reconfigure', args, flags)
  await changeGroup('group.reconfigure', args, flags)
  outputFor(flags.json).tell(done, { ...args, done: true })
}

async function switchProtocol(protocol: 'raft' | 'pbft', flags: ChangeFlags, { output }: Command): Promise<void> {
  const { epoch, operators } = await changeGroup('group.switch', { protocol }, flags)
  output.line(`the group runs ${protocol}, in epoch ${epoch}`)
  if (operators?.length === 0) output.line(output.palette.yellow('its members name no common --operator, so it cannot return to raft'))
  output.record({ protocol, epoch, done: true })
}

/** Does what `kv.backup` or `kv.restore` does, with a file of this machine and a node that cannot reach it. */
async function carryBackup(
  member: ReachedMember,
  op: string,
  { dryRun, file, force, rights }: ControlArguments,
  options: { readonly signal: AbortSignal; readonly timeout: number },
): Promise<unknown> {
  if (op === 'kv.restore') {
    const refuse = (message: string): Error => usageError(`${message} of --api: restore it on a member's machine`)
    const bytes = await readFileLimited(String(file), { maxBytes: MAX_UPLOAD_BYTES, refuse })
    return ask(member, 'kv.import', { bytes: bytes.toString('base64'), dryRun, rights }, options)
  }
  async function* download(): AsyncIterable<Uint8Array> {
    const parts = new PassThrough()
    const onEvent = ({ bytes }: ControlArguments): Promise<unknown> => new Promise((done) => parts.write(String(bytes), 'base64', done))
    ask(member, 'kv.export', {}, { ...options, onEvent }).then(
      () => parts.end(),
      (error: Error) => parts.destroy(error),
    )
    yield* parts
  }
  return writeWholeFile(String(file), download(), { force: force === true, refuse: usageError })
}
