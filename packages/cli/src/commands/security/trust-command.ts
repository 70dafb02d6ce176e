import { access, constants, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { messageOf, withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import {
  addIdentityFlag,
  addPostQuantumFlag,
  type IdentityFlag,
  identityDirectory,
  type PostQuantumFlag,
} from '../../connection/security-flags.js'
import { asUsageError, usageError } from '../../errors.js'
import { readText, writeText } from '../../files/text-files.js'
import { parseAddress } from '../../terminal/flag-values.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, printNotice } from '../../terminal/output.js'
import { formatTable } from '../../terminal/table.js'
import { parseDuration } from '../../terminal/units.js'
import { memberText } from './identity-command.js'

interface RightsFlags extends IdentityFlag {
  readonly role: readonly string[]
  readonly domain?: 'trusted' | 'untrusted'
  readonly lifetime?: number
}

export function addTrustCommand(program: Command): void {
  const trust = program
    .command('trust')
    .summary('manage the nodes that this node trusts')
    .description(
      'Manages the authority of the cluster and the list of admitted nodes. Only admitted nodes can connect, until they are revoked.',
    )
  withCommon(trust.command('init'))
    .description('Creates a new cluster: its authority, a trust store, and this node as the first member.')
    .requiredOption('--cluster <name>', 'the permanent name of the cluster')
    .option('--node-id <name>', 'the permanent name of this node (default: derived from its key)')
    .option('--group', 'let "dwcp node" with this identity begin a group')
    .action(init)
  withRights(withCommon(trust.command('invite')))
    .description(
      'Prints a token that admits the first node or client that uses it in time. Without --node-id, --group, --domain and --role it is for a client, and has the role request.',
    )
    .option('--node-id <name>', 'the only name that may use the token')
    .option('--group', 'also add the node to the group once it runs, as a voter until there are five; it is then of the trusted domain')
    .parsed('--lifetime <duration>', 'how long the token is valid, 1s to 24h (default: 10min)', durationIn('1s', '24h'))
    .action(invite)
  addPostQuantumFlag(withCommon(trust.command('join')))
    .description(
      'Joins a cluster with a token, at the node or the "dwcp serve --invite" on whose host the token was made. After a token for the group, "dwcp node --identity" needs no flags to become a member.',
    )
    .argument('<token>', 'the token that the server or "dwcp trust invite" printed, or - for standard input')
    .argument('<host:port>', 'the address of that node or server')
    .option('--node-id <name>', 'the permanent name of a new identity (default: derived from its key)')
    .action(joinByToken)
  withRights(withCommon(trust.command('add')))
    .description(
      'Admits a node by its request, and prints the bundle that the node must install. It also accepts statements that the authority has signed, and a shared authority.',
    )
    .argument('<file>', 'the output of "dwcp identity request", "dwcp trust export" or "dwcp trust share", or - for standard input')
    .parsed('--lifetime <duration>', 'how long the certificate is valid, 1min to 366d (default: 7d)', durationIn('1min', '366d'))
    .option('-o, --output <file>', 'the file for the bundle (default: standard output)')
    .action(add)
  withCommon(trust.command('list')).description('Lists the members, the open invitations, and the revoked keys.').action(list)
  withCommon(trust.command('revoke'))
    .description(
      'Revokes a member permanently. Nodes that use this directory refuse it at once. With the authority, a node that runs here tells the other nodes and the clients. Otherwise pass the printed statements to "dwcp trust add" there.',
    )
    .argument('<node>', 'its name or key id')
    .action(revoke)
  withCommon(trust.command('rotate'))
    .description(
      'Gives the authority of the cluster a new key. Existing certificates stay valid until they expire. Wait for at least their lifetime before the next rotation.',
    )
    .action(rotate)
  withCommon(trust.command('share'))
    .description(
      'Prints the keys of the authority, encrypted for one member. After "dwcp trust add" there, that machine renews, admits and revokes too. This cannot be undone.',
    )
    .argument('<node>', 'the name or key id of a member of the trusted domain')
    .action(share)
  withCommon(trust.command('export'))
    .description('Prints the signed list of admitted and revoked nodes, for "dwcp trust add" on other nodes.')
    .action(exportStatements)
}

async function init(
  flags: IdentityFlag & { readonly cluster: string; readonly nodeId?: string; readonly group?: boolean },
  { output }: Command,
): Promise<void> {
  const { cluster, group, nodeId } = flags
  const { foundCluster, openIdentity } = await import('@dwcp/core/security')
  const directory = identityDirectory(flags)
  const { notAfterMs } = await foundCluster(directory, { cluster, ...withoutUndefined({ nodeId, group }) })
  using identity = await openIdentity(directory)
  output.line(`cluster ${output.palette.bold(cluster)}: its authority is in ${directory}; keep that safe, and back it up`)
  output.line(`${identity.nodeId} is its first member, with a certificate until ${new Date(notAfterMs).toISOString()}`)
  output.record({ directory, cluster, nodeId: identity.nodeId, keyId: identity.keyId, notAfterMs })
}

async function invite(flags: RightsFlags & { readonly nodeId?: string; readonly group?: boolean }, { output }: Command): Promise<void> {
  const { nodeId, role, domain, group, lifetime: lifetimeMs } = flags
  // Sending requests is all that a client does, so its token would be of no use without that role.
  const isForClient = role.length === 0 && nodeId === undefined && domain === undefined && group !== true
  const roles = isForClient ? ['request'] : role
  const { hasAuthority, openTrustStore } = await import('@dwcp/core/security')
  const directory = identityDirectory(flags)
  using trust = await openTrustStore(directory)
  if (!hasAuthority(directory))
    throw new DwcpError(
      'ERR_SECURITY_MISSING',
      `${directory} does not hold the authority, so its tokens admit nobody. ${findAuthority(directory)}`,
    )
  const { token, expiresAtMs } = await trust
    .invite({ roles, ...withoutUndefined({ nodeId, domain, group, lifetimeMs }) })
    .catch(asUsageError)
  output.line(token)
  const until = new Date(expiresAtMs).toISOString()
  if (!output.json)
    printNotice(
      isForClient
        ? `for one client, which may call every workload, until ${until}: on its host, dwcp trust join TOKEN HOST:PORT. For a node without that right, give --node-id`
        : `for one node, until ${until}: on the new host, dwcp service --token TOKEN --join HOST:PORT, or without a service dwcp trust join TOKEN HOST:PORT`,
    )
  output.record({ token, expiresAtMs })
}

async function joinByToken(
  given: string,
  address: string,
  flags: IdentityFlag & PostQuantumFlag & { readonly nodeId?: string },
  { output }: Command,
): Promise<void> {
  const { joinCluster } = await import('@dwcp/core')
  const to = parseAddress(address, '<host:port>')
  const token = given === '-' ? (await readText('-', '<token>')).trim() : given
  using signal = listenForInterruption()
  const options = { signal, ...withoutUndefined({ nodeId: flags.nodeId, postQuantum: flags.postQuantum }) }
  const { nodeId, cluster, notAfterMs, group, warning } = await joinCluster(identityDirectory(flags), token, to, options)
  output.tell(memberText({ nodeId, cluster, notAfterMs }, output), { nodeId, cluster, notAfterMs, group, warning })
  if (group !== undefined) output.line(`it is added to the group ${group} when its node starts`)
  if (warning !== undefined) output.line(output.palette.yellow(warning))
}

async function add(source: string, flags: RightsFlags & { readonly output?: string }, { output }: Command): Promise<void> {
  const { role, domain, lifetime: lifetimeMs, output: path } = flags
  const { acceptAuthority, enroll, isSharedAuthority, isStatement, openTrustStore } = await import('@dwcp/core/internal/security')
  const directory = identityDirectory(flags)
  const text = await readText(source, '<file>')
  if (isSharedAuthority(text)) {
    await acceptAuthority(directory, text)
    output.tell(`this machine holds the authority now: keep ${directory} safe`, { holdsAuthority: true })
    return
  }
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  if (lines.length > 0 && lines.every(isStatement)) {
    using trust = await openTrustStore(directory)
    const refused = await trust.accept(lines)
    output.line(`${lines.length - refused.length} statements are in force`)
    for (const { message } of refused) output.line(`left out: ${message}`)
    output.record({ statements: lines.length, refused: refused.map(({ code, message }) => ({ code, message })) })
    return
  }
  if (path !== undefined) await requireWritable(path)
  const { member, notAfterMs, bundle } = await enroll(directory, text, {
    ...(role.length === 0 ? {} : { roles: role }),
    ...withoutUndefined({ domain, lifetimeMs }),
  })
  await writeText(bundle, path, output)
  output.record({ member, notAfterMs, ...(path === undefined ? { bundle } : { output: path }) })
}

async function list(flags: IdentityFlag, { output }: Command): Promise<void> {
  const { openTrustStore } = await import('@dwcp/core/security')
  using trust = await openTrustStore(identityDirectory(flags))
  const known = trust.list()
  output.record({ cluster: trust.cluster, ...known })
  output.line(`cluster ${output.palette.bold(trust.cluster)}`)
  table(
    output,
    ['member', 'domain', 'roles', 'key'],
    known.members.map(({ nodeId, domain, roles, keyId }) => [nodeId, domain, roles.join(' '), keyId]),
  )
  table(
    output,
    ['invitation', 'until'],
    known.invitations.map(({ nodeId, expiresAtMs, usedBy }) => [
      `${nodeId ?? 'any name'}${usedBy === undefined ? '' : `, used by ${usedBy}`}`,
      new Date(expiresAtMs).toISOString(),
    ]),
  )
  table(
    output,
    ['revoked', 'since', 'key'],
    known.revoked.map(({ nodeId, serial, revokedAtMs, keyId }) => [
      serial === undefined ? nodeId : `${nodeId}, certificate ${serial}`,
      new Date(revokedAtMs).toISOString(),
      keyId,
    ]),
  )
}

async function revoke(who: string, flags: IdentityFlag, { output }: Command): Promise<void> {
  const { revokeMember } = await import('@dwcp/core/security')
  const directory = identityDirectory(flags)
  const statements = await revokeMember(directory, who)
  const limit =
    statements.length > 0 ? `. ${PASS_ON}` : ` only in ${directory}, which does not hold the authority. ${findAuthority(directory)}`
  if (!output.json) printNotice(`${who} is revoked${limit}`)
  output.tell(statements, { revoked: who, statements })
}

async function rotate(flags: IdentityFlag, { output }: Command): Promise<void> {
  const { rotateAuthority } = await import('@dwcp/core/security')
  const statements = await rotateAuthority(identityDirectory(flags))
  output.tell(statements, { statements })
}

async function share(who: string, flags: IdentityFlag, { output }: Command): Promise<void> {
  const { shareAuthority } = await import('@dwcp/core')
  const authority = await shareAuthority(identityDirectory(flags), who)
  output.tell(authority, { sharedWith: who, authority })
}

const PASS_ON = 'A node that runs here tells the others. If none does, give this signed statement to "dwcp trust add" on another host:'

const findAuthority = (directory: string): string =>
  `Run this on a host that does. If those are lost, take it from a backup: dwcp backup restore --from PLACE --identity ${directory} --passphrase-file FILE (docs/operating/replace-a-host.md)`

/** A node must not be admitted by a command that then fails to write its bundle. */
async function requireWritable(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined)
  if (found?.isDirectory()) throw usageError(`--output ${path}: this is a directory`)
  await access(found ? path : dirname(path), constants.W_OK).catch((cause: unknown) => {
    throw usageError(`--output ${path}: ${messageOf(cause)}`, cause)
  })
}

async function exportStatements(flags: IdentityFlag, { output }: Command): Promise<void> {
  const { openTrustStore } = await import('@dwcp/core/security')
  using trust = await openTrustStore(identityDirectory(flags))
  const statements = trust.statements()
  output.tell(statements, { statements })
}

function withCommon(command: Command): Command {
  return addIdentityFlag(command).json()
}

function withRights(command: Command): Command {
  return command
    .repeated(
      '--role <name>',
      'a role of the node; request, send, state and secrets give an untrusted one that right; can be repeated',
      String,
      'none',
    )
    .choice('--domain <domain>', 'the trust domain of the node', ['trusted', 'untrusted'])
}

function durationIn(least: string, most: string): (text: string, flag: string) => number {
  return (text, flag) => {
    const ms = parseDuration(text, flag)
    if (ms >= parseDuration(least, flag) && ms <= parseDuration(most, flag)) return ms
    throw usageError(`${flag} ${text}: write ${least} to ${most}`)
  }
}

function table(output: Output, titles: readonly string[], rows: readonly (readonly string[])[]): void {
  if (rows.length > 0) output.lines(['', ...formatTable(titles, rows)])
}
