import { writeAddress } from '@dwcp/base'
import type { WorkloadClient } from '@dwcp/core'
import { type Command, Option } from 'commander'
import { parseAddress } from '../address.js'
import { cliError, usageError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor } from '../output.js'
import { addSecurityFlags, readSecurity, type SecurityFlags } from '../security-flags.js'
import { reachNodes } from '../state-directory.js'
import { asText } from '../text-of-bytes.js'
import { formatDuration, parseDuration } from '../units.js'
import { parseApiUrl } from './node-flags.js'
import { statusOf } from './running-node.js'

interface RequestFlags extends SecurityFlags {
  readonly nodes?: string
  readonly api?: string
  readonly hex?: string
  readonly timeout: number
  readonly json?: boolean
  readonly raw?: boolean
}

const DEFAULT_TIMEOUT_MS = 30_000

export function addRequestCommand(program: Command): void {
  addSecurityFlags(program.command('request'))
    .summary('send a request to a workload, wherever it runs')
    .description(
      'Sends one request to a workload and prints the answer as text, or in hexadecimal if it is not text. The program defines what requests it understands.',
    )
    .argument('<workload>')
    .argument('[text]', 'the request, as UTF-8 (default: no bytes)')
    .option('--hex <bytes>', 'the request in hexadecimal instead, such as 00')
    .option('--nodes <list>', 'comma-separated host:port of the nodes that may run it (default: all nodes of this user)')
    .addOption(
      new Option('--api <url>', 'send it through the HTTP API of a node, with the token in DWCP_TOKEN')
        .argParser(parseApiUrl)
        .conflicts('nodes'),
    )
    .option('--timeout <duration>', 'how long to wait for the answer', (text) => parseDuration(text, '--timeout'), DEFAULT_TIMEOUT_MS)
    .option('--json', 'print one JSON object')
    .addOption(new Option('--raw', 'write the bytes of the answer as they are, without a line end').conflicts('json'))
    .action(async (workload: string, text: string | undefined, flags: RequestFlags) => {
      using interruption = listenForInterruption()
      const { signal } = interruption
      const output = outputFor(flags.json)
      const payload = readPayload(text, flags.hex)
      await using client = await openClient(flags)
      const answer = await client.request(workload, payload, { signal, timeoutMs: flags.timeout })
      const bytes = Buffer.from(answer.payload)
      if (flags.raw) return void process.stdout.write(bytes)
      output.value(asText(bytes) ?? bytes.toString('hex'))
      if (output.live) output.line(output.palette.dim(`${bytes.length} bytes from ${answer.node} in ${formatDuration(answer.ms)}`))
      output.record({
        workload,
        node: answer.node,
        ms: answer.ms,
        sends: answer.sends,
        hex: bytes.toString('hex'),
        text: asText(bytes) ?? null,
      })
    })
}

async function openClient(flags: RequestFlags): Promise<Pick<WorkloadClient, 'request'> & AsyncDisposable> {
  if (flags.api !== undefined) return (await import('../gateway/api-caller.js')).workloadsAt(flags.api)
  const nodes = flags.nodes?.split(',') ?? (await ownAddresses())
  for (const node of nodes) parseAddress(node, '--nodes')
  const { connectClient } = await import('@dwcp/core')
  return connectClient({ nodes, ...(await readSecurity(flags)) })
}

function readPayload(text: string | undefined, hex: string | undefined): Uint8Array {
  if (hex === undefined) return new TextEncoder().encode(text ?? '')
  if (text !== undefined) throw usageError('give the request as text or as --hex, not both')
  if (!/^(?:[0-9a-fA-F]{2})+$/.test(hex)) throw usageError(`--hex ${hex}: write two hexadecimal digits for each byte`)
  return new Uint8Array(Buffer.from(hex, 'hex'))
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
