import { randomUUID } from 'node:crypto'
import { withoutUndefined, writeAddress } from '@dwcp/base'
import type { FeedOptions } from '@dwcp/core'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import type { WorkloadCaller } from '../../connection/api-caller.js'
import { hasSecurityFlags, type NotedSecurity, notedSecurity } from '../../connection/client-security.js'
import { parseApiUrl } from '../../connection/node-flags.js'
import { type NodeStatus, requireNoNamesake, statusOf } from '../../connection/running-node.js'
import { addSecurityFlags, readSecurity, type SecurityFlags } from '../../connection/security-flags.js'
import { noNode, reachNodes } from '../../connection/state-directory.js'
import { usageError } from '../../errors.js'
import { parseAddress, parsePath } from '../../terminal/flag-values.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { bytesRecord, bytesText } from '../../terminal/text-of-bytes.js'
import { formatDuration, parseDuration } from '../../terminal/units.js'

interface CallFlags extends ClientFlags, Pick<FeedOptions, 'from'> {
  readonly object?: string
  readonly follow?: boolean
}

/** The flags of the commands that talk to a workload. */
export interface ClientFlags extends SecurityFlags {
  readonly nodes?: string
  readonly dir?: readonly string[]
  readonly api?: string
  readonly timeout: number
}

interface RequestFlags extends ClientFlags {
  readonly hex?: string
  readonly raw?: boolean
}

const DEFAULT_TIMEOUT_MS = 30_000

export function addClientCommands(program: Command): void {
  addClientFlags(program.command('call'))
    .summary('call a method of a class, or follow one of its feeds')
    .description(
      'Calls a method of a class once, wherever it runs, and prints the result as JSON. An argument is JSON, or else text: 5 is a number, five and \'"5"\' are texts. Put -- before arguments that begin with a hyphen.',
    )
    .argument('<workload>')
    .argument('<method>', 'the method, or with --follow the feed')
    .argument('[arguments...]')
    .option('--object <name>', 'the object of this name, which is made at its first call (default: the main object)')
    .option('--follow', 'print each event of a feed on a line, until Ctrl-C')
    .parsed('--from <position>', 'follow from this position, or from next (default: oldest)', parseFrom)
    .implies({ follow: true })
    .action(async (workload: string, member: string, words: readonly string[], flags: CallFlags, { output }: Command) => {
      const { follow, from, object, timeout: timeoutMs } = flags
      if (follow && words.length > 0) throw usageError(`a feed takes no arguments: leave out ${words.join(' ')}, or --follow`)
      const args = words.map(parseArgument)
      using signal = listenForInterruption({ isWatching: follow === true })
      const { toJson } = await import('@dwcp/program/internal/wire')
      const print = (value: unknown, name: string, more: object): void => {
        const text = toJson(value)
        output.value(text)
        if (output.json) output.record({ workload, object, ...more, [name]: JSON.parse(text) })
      }
      await using client = await connect(workload, flags)
      const target = { workload, object }
      if (!follow) return print(await client.programs.call(target, member, args, { signal, timeoutMs }).catch(withHint), 'result', {})
      const options = { signal, timeoutMs, ...withoutUndefined({ from }) }
      try {
        for await (const { position, event } of client.programs.follow(target, member, options))
          print(event, 'value', { event: 'feed', position })
      } catch (error) {
        if (!signal.aborted) withHint(error)
      }
    })
  addClientFlags(program.command('request'))
    .summary('send a request to a workload, wherever it runs')
    .description(
      'Sends one request to a workload and prints the answer as text, or in hexadecimal if it is not text. The program defines what requests it understands.',
    )
    .argument('<workload>')
    .argument('[text]', 'the request, as UTF-8 (default: no bytes)')
    .option('--hex <bytes>', 'the request in hexadecimal instead, such as 00')
    .option('--raw', 'write the bytes of the answer as they are, without a line end')
    .conflicts('json')
    .action(async (workload: string, text: string | undefined, flags: RequestFlags, { output }: Command) => {
      using signal = listenForInterruption()
      const payload = readPayload(text, flags.hex)
      await using client = await connect(workload, flags)
      const answer = await client.request(workload, payload, { signal, timeoutMs: flags.timeout }).catch(withHint)
      const bytes = Buffer.from(answer.payload)
      if (flags.raw) return void process.stdout.write(bytes)
      output.value(bytesText(bytes))
      if (output.live) output.line(output.palette.dim(`${bytes.length} bytes from ${answer.node} in ${formatDuration(answer.ms)}`))
      const { node, ms, sends } = answer
      output.record({ workload, node, ms, sends, ...bytesRecord(bytes) })
    })
}

function withHint(error: unknown): never {
  if (!isDwcpError(error, 'ERR_PROGRAM_NO_MEMBER')) throw error
  throw new DwcpError(error.code, `${error.message} (a feed needs --follow)`, { cause: error })
}

function parseArgument(word: string): unknown {
  try {
    return JSON.parse(word, (_key, value: unknown) => {
      // A long id would silently become another one.
      if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value
      throw usageError(`${word} has a number that is too large to be exact: to send it as text, write it in quotes, as in '"123"'`)
    })
  } catch (error) {
    if (error instanceof SyntaxError) return word
    throw error
  }
}

function parseFrom(text: string): FeedOptions['from'] {
  if (text === 'oldest' || text === 'next') return text
  if (!/^\d{1,15}$/.test(text)) throw usageError(`--from ${text}: write oldest, next or a position such as 0`)
  return Number(text)
}

function readPayload(text: string | undefined, hex: string | undefined): Uint8Array {
  if (hex === undefined) return new TextEncoder().encode(text ?? '')
  if (text !== undefined) throw usageError('give the request as text or as --hex, not both')
  if (!/^(?:[0-9a-fA-F]{2})+$/.test(hex)) throw usageError(`--hex ${hex}: write two hexadecimal digits for each byte`)
  return new Uint8Array(Buffer.from(hex, 'hex'))
}

function addClientFlags(command: Command): Command {
  return addSecurityFlags(command)
    .option('--nodes <list>', 'comma-separated host:port of the nodes that may run it (default: all nodes of this user)')
    .repeated('--dir <directory>', 'ask the node of this directory instead; can be repeated', parsePath)
    .conflicts('nodes', 'api')
    .parsed('--api <url>', 'send it through the HTTP API of a node, with the token in DWCP_TOKEN', parseApiUrl)
    .conflicts('nodes')
    .parsed('--timeout <duration>', 'how long to wait for the answer', parseDuration, DEFAULT_TIMEOUT_MS)
    .json()
}

async function connect(workload: string, flags: ClientFlags): Promise<WorkloadCaller> {
  if (flags.api !== undefined) return (await import('../../connection/api-caller.js')).workloadsAt(flags.api)
  const { nodes, security }: Awaited<ReturnType<typeof ownNodes>> =
    flags.nodes === undefined ? await ownNodes(workload, flags.dir ?? []) : { nodes: flags.nodes.split(','), security: {} }
  for (const node of nodes) parseAddress(node, '--nodes')
  const { connectClient } = await import('@dwcp/core')
  const { defaultSecurity } = await import('@dwcp/core/transfer')
  const chosen = await readSecurity(hasSecurityFlags(flags) ? flags : { ...security, ...flags })
  return connectClient({ nodes, ...chosen, ...(await defaultSecurity(`client-${randomUUID()}`, chosen, security.stateHome)) })
}

/** The addresses of this user's nodes, and the security flags of the one that knows the workload, or else of the first. */
async function ownNodes(workload: string, directories: readonly string[]): Promise<{ nodes: readonly string[]; security: NotedSecurity }> {
  const found: { readonly directory: string; readonly answer: NodeStatus }[] = []
  for (const node of await reachNodes(directories)) {
    found.push({ answer: await statusOf(node), directory: node.directory })
    node.caller.close()
  }
  await requireNoNamesake(workload, found)
  const chosen = found.find(({ answer }) => answer.workloads.some(({ id, state }) => id === workload && state !== 'ended')) ?? found[0]
  if (chosen === undefined) throw noNode('say where to ask, with --dir or --nodes host:port')
  const { certificateEndsMs, hasUserKey, pid } = chosen.answer
  // The node has said so through its private socket, so no other user can bring this about.
  const isPlaintext = !hasUserKey && certificateEndsMs === undefined
  return {
    nodes: found.map(({ answer }) => writeAddress(answer.address)),
    security: { ...(isPlaintext && { plaintext: true }), ...(await notedSecurity(chosen.directory, pid)) },
  }
}
