import { resolve } from 'node:path'
import type { ControlArguments } from '@dwcp/base'
import type { Command } from 'commander'
import { isApi } from '../control/control-socket.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor } from '../output.js'
import { checkNodeId } from '../state-directory.js'
import { carryBackup } from './carry-backup.js'
import { addChangeCommands } from './change-commands.js'
import { addEvidenceCommand } from './evidence-command.js'
import { addInitCommand } from './init-command.js'
import { addMemberFlags, ask, type MemberFlags, withMember } from './members.js'
import { addStatusCommand } from './status-command.js'

/** The timeout is long, because a store may contain a gigabyte. */
const BACKUP_TIMEOUT_MS = 10 * 60_000
const LEFT_OUT = 'left out: the shared state, durable workloads and the authority; "dwcp backup run" takes them too'

export function addClusterCommand(program: Command): void {
  const cluster = program
    .command('cluster')
    .summary('manage the members, the protocol and the backups of a replicated group')
    .description('Manages the replicated group of the running nodes of this user. "dwcp cluster init" explains how to start one.')
  addInitCommand(cluster)
  addStatusCommand(cluster)
  addChangeCommands(cluster)
  addEvidenceCommand(cluster)
  addMemberFlags(cluster.command('bury'))
    .description(
      'Declares a node dead. Its workloads then count as ended, and can be started again elsewhere. First make sure that its process has ended: a node that is only cut off continues to run them, and they would run twice. A virtual machine runs on even then, until its host is off.',
    )
    .argument('<name>')
    .option('--force', 'also if the node has a virtual machine, or the only copy of a durable workload, which it deletes if it comes back')
    .action((name: string, { force, ...flags }: MemberFlags & { readonly force?: boolean }) => {
      const args = { node: checkNodeId(name), ...(force && { force }) }
      return runOperation('group.bury', args, flags, `what ${name} ran has ended, and can begin anew elsewhere`)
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
    .description('Replaces the whole content of the key-value store by a backup, for all members at once.')
    .argument('<file>')
    .action((name: string, flags: MemberFlags) => {
      const file = resolve(name)
      return runOperation('kv.restore', { file }, flags, `the store is as it was in ${file}`)
    })
}

/** Runs an operation. A person then sees the text `done`, and a program gets the arguments back. */
async function runOperation(op: string, args: ControlArguments, flags: MemberFlags, ...done: readonly string[]): Promise<void> {
  using interruption = listenForInterruption()
  const { signal } = interruption
  const options = { signal, timeout: flags.timeout }
  const isFar = 'file' in args && flags.dir.some(isApi)
  await withMember(flags, (member) => (isFar ? carryBackup(member, op, args, options) : ask(member, op, args, options)))
  const output = outputFor(flags.json)
  for (const line of done) output.line(line)
  output.record({ ...args, done: true })
}
