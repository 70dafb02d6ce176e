import { writeAddress } from '@dwcp/base'
import type { DwcpClient } from '@dwcp/core'
import type { Command } from 'commander'
import { parseAddress } from '../address.js'
import { cliError } from '../errors.js'
import { addSecurityFlags, readSecurity, type SecurityFlags } from '../security-flags.js'
import { reachNodes } from '../state-directory.js'
import { parseDuration } from '../units.js'
import { statusOf } from './running-node.js'

/** The flags of the commands that talk to a workload. */
export interface ClientFlags extends SecurityFlags {
  readonly nodes?: string
  readonly timeout: number
  readonly json?: boolean
}

const DEFAULT_TIMEOUT_MS = 30_000

export function addClientFlags(command: Command): Command {
  return addSecurityFlags(command)
    .option('--nodes <list>', 'comma-separated host:port of the nodes that may run it (default: all nodes of this user)')
    .option('--timeout <duration>', 'how long to wait for the answer', (text) => parseDuration(text, '--timeout'), DEFAULT_TIMEOUT_MS)
    .option('--json', 'print one JSON object')
}

export async function connect(flags: ClientFlags): Promise<DwcpClient> {
  const nodes = flags.nodes?.split(',') ?? (await ownAddresses())
  for (const node of nodes) parseAddress(node, '--nodes')
  const { connectClient } = await import('@dwcp/core')
  return connectClient({ nodes, ...(await readSecurity(flags)) })
}

async function ownAddresses(): Promise<readonly string[]> {
  const nodes = await reachNodes([])
  if (nodes.length === 0) throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: say with --nodes host:port where to ask')
  const addresses: string[] = []
  for (const node of nodes) {
    addresses.push(writeAddress((await statusOf(node)).address))
    node.caller.close()
  }
  return addresses
}
