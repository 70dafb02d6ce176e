// The protocol of a group, and the keys that sign orders for it under PBFT. Only the command that gives an order reads a private one.
import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { makeDirectory, messageOf, renameOver } from '@dwcp/base'
import type { NodeGroupOptions } from '@dwcp/core'
import type { Command } from '../../command.js'
import { type IdentityFlag, identityDirectory, type Security } from '../../connection/security-flags.js'
import { stateRoot } from '../../connection/state-directory.js'
import { usageError } from '../../errors.js'
import { readText } from '../../files/text-files.js'
import { printNotice } from '../../terminal/output.js'

export interface ProtocolFlags extends Pick<NodeGroupOptions, 'protocol'> {
  readonly operator?: readonly string[]
}

export interface SigningFlags extends IdentityFlag {
  readonly operatorKey?: string
}

type Sign = (order: Uint8Array) => Uint8Array

export function addProtocolFlags(command: Command): Command {
  const protocol = 'the protocol of a new group; auto takes pbft if a member is outside the trusted domain (default: raft)'
  return command
    .choice('--protocol <name>', protocol, ['raft', 'pbft', 'auto'])
    .repeated(
      '--operator <file>',
      'a public key or certificate (PEM) whose commands a PBFT group follows; can be repeated (default: the authority of TLS, or else a key of this user)',
    )
}

/** The option `operators` of a group. With TLS it is left to the node, which takes the authorities. @throws `ERR_CLI_USAGE` */
export async function readOperators({ operator }: ProtocolFlags, security: Security): Promise<readonly string[] | undefined> {
  if (operator !== undefined) return Promise.all(operator.map(readPublicKey))
  if ('tls' in security) return undefined
  try {
    return [await ownOperator()]
  } catch (error) {
    // The user of a service may have no home, and its group works without an operator.
    printNotice(`dwcp: this node names no operator for PBFT, unless you give --operator: ${messageOf(error)}`)
    return undefined
  }
}

async function readPublicKey(file: string): Promise<string> {
  const pem = await readText(file, '--operator')
  if (pem.includes('PRIVATE KEY'))
    throw usageError(`--operator ${file}: a node must not have this private key: give what "openssl pkey -pubout" makes of it`)
  try {
    createPublicKey(pem)
  } catch (cause) {
    throw usageError(`--operator ${file}: this is no public key or certificate in PEM`, cause)
  }
  return pem
}

const ownDirectory = (): string => join(stateRoot(), '..', 'dwcp-operator')

/** The public key of this user as an operator, in PEM. The pair is made on first use. */
async function ownOperator(): Promise<string> {
  const directory = ownDirectory()
  if (!existsSync(directory)) await createPair(directory)
  return readText(join(directory, 'public.pem'), "the operator's key")
}

/**
 * Finds a key of one of the group's operators: the one that the flags name, or else this user's authority or own key.
 *
 * @returns undefined if the flags name none, and this user has none.
 * @throws `ERR_CLI_USAGE` if the flags name another key.
 */
export async function findSigner(flags: SigningFlags, operators: readonly string[]): Promise<Sign | undefined> {
  const { identity, operatorKey } = flags
  const refuse = (flag: string): never => {
    throw usageError(`${flag}: this key is not one of the group's operators, which "dwcp cluster status --json" lists`)
  }
  if (operatorKey !== undefined) return (await fileSigner(operatorKey, operators)) ?? refuse(`--operator-key ${operatorKey}`)
  const { authoritySigner, hasAuthority } = await import('@dwcp/core/security')
  const directory = identityDirectory(flags)
  if (identity !== undefined) return (await authoritySigner(directory, operators)) ?? refuse(`--identity ${identity}`)
  const byAuthority = hasAuthority(directory) ? await authoritySigner(directory, operators) : undefined
  const own = join(ownDirectory(), 'private.pem')
  return byAuthority ?? (existsSync(own) ? fileSigner(own, operators) : undefined)
}

/** Nodes that start at the same time get the same pair, because only the first rename succeeds. */
async function createPair(directory: string): Promise<void> {
  await makeDirectory(dirname(directory))
  const draft = await mkdtemp(`${directory}-`)
  try {
    const { privateKey, publicKey } = generateKeyPairSync('ed25519')
    await writeFile(join(draft, 'private.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600, flush: true })
    await writeFile(join(draft, 'public.pem'), publicKey.export({ type: 'spki', format: 'pem' }), { flush: true })
    await renameOver(draft, directory)
  } catch (error) {
    await rm(draft, { recursive: true, force: true })
    if (!existsSync(directory)) throw error
  }
}

async function fileSigner(file: string, operators: readonly string[]): Promise<Sign | undefined> {
  const pem = await readText(file, '--operator-key')
  if (!operators.includes(publicKeyOf(pem, file))) return undefined
  const { operatorSigner } = await import('@dwcp/core/consensus')
  return operatorSigner(pem)
}

function publicKeyOf(pem: string, file: string): string {
  try {
    return createPublicKey(createPrivateKey(pem)).export({ type: 'spki', format: 'der' }).toString('base64')
  } catch (cause) {
    throw usageError(`--operator-key ${file}: this is no private key in PEM without a passphrase`, cause)
  }
}
