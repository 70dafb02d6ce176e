import { withoutUndefined } from '@dwcp/base'
import type { Installation } from '@dwcp/core/security'
import type { Command } from '../../command.js'
import {
  addIdentityFlag,
  addPostQuantumFlag,
  type IdentityFlag,
  identityDirectory,
  type PostQuantumFlag,
} from '../../connection/security-flags.js'
import { usageError } from '../../errors.js'
import { readText, writeText } from '../../files/text-files.js'
import { parseAddress } from '../../terminal/flag-values.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import type { Output } from '../../terminal/output.js'

interface RequestFlags extends IdentityFlag {
  readonly nodeId?: string
  readonly token?: string
  readonly output?: string
}

export const RENEWAL_STEPS =
  '"dwcp identity renew" with the address of a node that holds the authority, or "dwcp identity request", "dwcp trust add" at the operator, "dwcp identity install"'

export function addIdentityCommand(program: Command): void {
  const identity = program
    .command('identity')
    .summary('manage the key and the certificate of this node')
    .description(
      'Manages the Ed25519 key of a node, which never leaves this machine, and the certificate from the authority of the cluster.',
    )
  addIdentityFlag(identity.command('show')).description('Prints the name, the key id and the certificate of a node.').json().action(show)
  addIdentityFlag(identity.command('request'))
    .description(
      'Prints the request with which the operator of the cluster can admit and certify this node. It creates the key at the first call. The request contains no secret.',
    )
    .option('--node-id <name>', 'the permanent name of a new identity (default: derived from its key)')
    .option('--token <token>', 'the join token of an invitation, or - to read it from standard input')
    .option('-o, --output <file>', 'the output file (default: standard output)')
    .json()
    .action(request)
  addIdentityFlag(identity.command('install'))
    .description('Installs the answer of the operator: the certificate, the authorities, and the list of admitted nodes.')
    .argument('<bundle>', 'the output of "dwcp trust add", or - for standard input')
    .option('--token <token>', 'accept only a bundle from the authority that this token names; - for standard input')
    .json()
    .action(install)
  addPostQuantumFlag(addIdentityFlag(identity.command('renew')))
    .description('Gets a new certificate from a node or server that holds the authority, also after the old one has expired.')
    .argument('<host:port>', 'the address of that node or server')
    .json()
    .action(renew)
}

async function show(flags: IdentityFlag, { output }: Command): Promise<void> {
  const { hasAuthority, hasIdentity, openIdentity } = await import('@dwcp/core/security')
  const directory = identityDirectory(flags)
  if (!hasIdentity(directory)) {
    output.tell(`no identity in ${directory}: "dwcp identity request" makes one`, { directory })
    return
  }
  using identity = await openIdentity(directory)
  const installed = identity.certificate()
  const { nodeId, keyId } = identity
  output.line(`${output.palette.bold(nodeId)}  ${keyId}  ${output.palette.dim(directory)}`)
  if (installed === undefined) output.line('no certificate: take "dwcp identity request" to the operator of the cluster')
  else {
    const { cluster, serial, notBeforeMs, notAfterMs, renewAtMs } = installed
    const until = new Date(notAfterMs).toISOString()
    output.line(`certificate ${serial} of cluster ${cluster}, until ${until}${Date.now() > notAfterMs ? ', out of date' : ''}`)
    if (Date.now() > renewAtMs) output.line(`renew it: ${RENEWAL_STEPS}`)
    if (Date.now() < notBeforeMs)
      output.line(`it is not valid before ${new Date(notBeforeMs).toISOString()}: correct this clock, or renew it: ${RENEWAL_STEPS}`)
  }
  const holdsAuthority = hasAuthority(directory)
  if (holdsAuthority) output.line('it holds the authority')
  output.record({ directory, nodeId, keyId, holdsAuthority, ...withoutUndefined({ certificate: installed }) })
}

async function request(flags: RequestFlags, { output }: Command): Promise<void> {
  const { nodeId, token, output: path } = flags
  const { discardIdentity, hasIdentity, openIdentity } = await import('@dwcp/core/security')
  const joinToken = await readToken(token)
  const directory = identityDirectory(flags)
  const isNew = !hasIdentity(directory)
  using identity = await openIdentity(directory, withoutUndefined({ nodeId }))
  try {
    const text = joinToken === undefined ? await identity.request() : `${await identity.joinRequest(joinToken)}\n`
    await writeText(text, path, output)
    output.record({ nodeId: identity.nodeId, keyId: identity.keyId, ...(path === undefined ? { request: text } : { output: path }) })
  } catch (error) {
    if (isNew) await discardIdentity(directory)
    throw error
  }
}

async function renew(address: string, flags: IdentityFlag & PostQuantumFlag, { output }: Command): Promise<void> {
  const { renewCertificate } = await import('@dwcp/core')
  const to = parseAddress(address, '<host:port>')
  using signal = listenForInterruption()
  const options = { signal, ...(flags.postQuantum && { postQuantum: flags.postQuantum }) }
  showInstallation(await renewCertificate(identityDirectory(flags), to, options), output)
}

async function install(source: string, flags: Pick<RequestFlags, 'token' | 'identity'>, { output }: Command): Promise<void> {
  const { token } = flags
  const { installBundle } = await import('@dwcp/core/security')
  if (source === '-' && token === '-') throw usageError('<bundle> and --token cannot both be read from standard input')
  const text = await readText(source, '<bundle>')
  const joinToken = await readToken(token)
  showInstallation(await installBundle(identityDirectory(flags), text, withoutUndefined({ token: joinToken })), output)
}

export const memberText = ({ nodeId, cluster, notAfterMs }: Omit<Installation, 'refused'>, { palette }: Output): string =>
  `${palette.bold(nodeId)} is a member of cluster ${cluster}, with a certificate until ${new Date(notAfterMs).toISOString()}`

function showInstallation({ nodeId, cluster, notAfterMs, refused }: Installation, output: Output): void {
  output.line(memberText({ nodeId, cluster, notAfterMs }, output))
  for (const { message } of refused) output.line(`left out: ${message}`)
  output.record({ nodeId, cluster, notAfterMs, refused: refused.map(({ code, message }) => ({ code, message })) })
}

async function readToken(token: string | undefined): Promise<string | undefined> {
  return token === '-' ? (await readText('-', '--token')).trim() : token
}
