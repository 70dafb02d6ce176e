import { createPublicKey } from 'node:crypto'
import { messageOf } from '@dwcp/base'
import type { NodeGroupOptions } from '@dwcp/core'
import { type Command, Option } from 'commander'
import { usageError } from '../errors.js'
import { printNotice } from '../output.js'
import { readText } from '../security/text-files.js'
import type { Security } from '../security-flags.js'
import { ownOperator } from './operator-key.js'

export interface ProtocolFlags extends Pick<NodeGroupOptions, 'protocol'> {
  readonly operator?: readonly string[]
}

export function addProtocolFlags(command: Command): Command {
  const protocol = 'the protocol of a new group; auto takes pbft if a member is outside the trusted domain (default: raft)'
  return command
    .addOption(new Option('--protocol <name>', protocol).choices(['raft', 'pbft', 'auto']))
    .option(
      '--operator <file>',
      'a public key or certificate (PEM) whose orders a PBFT group follows; can be repeated (default: the authority of TLS, or else a key of this user)',
      (file, before: readonly string[] = []) => [...before, file],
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
