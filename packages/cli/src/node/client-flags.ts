import { resolve } from 'node:path'
import { writeAddress } from '@dwcp/base'
import { type Command, Option } from 'commander'
import { parseAddress } from '../address.js'
import { cliError } from '../errors.js'
import type { WorkloadCaller } from '../gateway/api-caller.js'
import { addSecurityFlags, readSecurity, type SecurityFlags } from '../security-flags.js'
import { reachNodes } from '../state-directory.js'
import { parseDuration } from '../units.js'
import { parseApiUrl } from './node-flags.js'
import { statusOf } from './running-node.js'

/** The flags of the commands that talk to a workload. */
export interface ClientFlags extends SecurityFlags {
  readonly nodes?: string
  readonly dir?: readonly string[]
  readonly api?: string
  readonly timeout: number
  readonly json?: boolean
}

const DEFAULT_TIMEOUT_MS = 30_000

export function addClientFlags(command: Command): Command {
  return addSecurityFlags(command)
    .option('--nodes <list>', 'comma-separated host:port of the nodes that may run it (default: all nodes of this user)')
    .addOption(
      new Option('--dir <directory>', 'ask the node of this directory instead; can be repeated')
        .argParser((text, before: readonly string[] = []) => [...before, resolve(text)])
        .conflicts(['nodes', 'api']),
    )
    .addOption(
      new Option('--api <url>', 'send it through the HTTP API of a node, with the token in DWCP_TOKEN')
        .argParser(parseApiUrl)
        .conflicts('nodes'),
    )
    .option('--timeout <duration>', 'how long to wait for the answer', (text) => parseDuration(text, '--timeout'), DEFAULT_TIMEOUT_MS)
    .option('--json', 'print one JSON object')
}

export async function connect(flags: ClientFlags): Promise<WorkloadCaller> {
  if (flags.api !== undefined) return (await import('../gateway/api-caller.js')).workloadsAt(flags.api)
  const nodes = flags.nodes?.split(',') ?? (await ownAddresses(flags.dir ?? []))
  for (const node of nodes) parseAddress(node, '--nodes')
  const { connectClient } = await import('@dwcp/core')
  return connectClient({ nodes, ...(await readSecurity(flags)) })
}

async function ownAddresses(directories: readonly string[]): Promise<readonly string[]> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0) throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: say where to ask, with --dir or --nodes host:port')
  const addresses: string[] = []
  for (const node of nodes) {
    addresses.push(writeAddress((await statusOf(node)).address))
    node.caller.close()
  }
  return addresses
}
