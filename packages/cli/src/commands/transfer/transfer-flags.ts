import { hostname } from 'node:os'
import type { ConnectOptions } from '@dwcp/core/transfer'
import { InvalidArgumentError } from 'commander'
import type { Command } from '../../command.js'
import { addSecurityFlags, certifiedName, readSecurity, type Security, type SecurityFlags } from '../../connection/security-flags.js'
import { usageError } from '../../errors.js'
import { parseBitRate, parseByteRate, parseDuration } from '../../terminal/units.js'

export interface TransferFlags extends SecurityFlags {
  readonly plain?: boolean
  /** The highest rate, in bytes per second. */
  readonly rate?: number
  readonly json?: boolean
}

export interface SshFlags {
  readonly ssh: string
  readonly remoteDwcp: string
  /** The port for the data on the other machine; 0 means any free one. */
  readonly dataPort: number
}

export interface CopyFlags extends TransferFlags, SshFlags, StoreFlags {
  readonly checksum?: boolean
  readonly resume: boolean
  readonly streams: number | 'auto'
  readonly retryFor: number
  readonly expect?: string
}

export interface StoreFlags {
  readonly links: 'inside' | 'all'
}

const STREAMS_MAX = 64

export function addTransferFlags(command: Command): Command {
  return addSecurityFlags(command)
    .option('--plain', 'no TLS; both ends must use it; short for --plaintext trusted-network')
    .option('--rate <rate>', 'the highest rate, such as 200m (bits) or 20MiB/s', parseRate)
    .jsonLines()
}

export function addCopyFlags(command: Command): Command {
  return addTransferFlags(
    command
      .option('--checksum', 'compare the content of files instead of their sizes and times')
      .option('--no-resume', 'restart interrupted large files from the beginning')
      .option('--streams <number>', `the number of TCP connections, 1 to ${STREAMS_MAX}, or auto`, parseStreams, 'auto')
      .option('--retry-for <duration>', 'how long to retry after the connection is lost', parseRetry, parseRetry('1min'))
      .option('--expect <name>', 'refuse a server whose certificate has another name')
      .option('--ssh <command>', 'the command that connects to user@host:path', 'ssh')
      .option('--remote-dwcp <command>', 'the dwcp command on the other machine, for a path over ssh', 'dwcp')
      .option('--data-port <number>', 'the port for the data on the other machine; 0: any free port', parsePort, 0),
  )
}

export function addStoreFlags(command: Command, what = 'the symbolic links to accept'): Command {
  return command.choice('--links <which>', `${what}: those that stay inside the directory, or all`, ['inside', 'all'], 'inside')
}

/**
 * Reads how sessions are protected, and this end's name in them.
 *
 * @throws `ERR_CLI_USAGE`
 */
export async function readIdentity(flags: TransferFlags): Promise<Security & { readonly nodeId: string }> {
  if (flags.plain === true && flags.plaintext !== undefined) throw usageError('--plain and --plaintext: give one')
  const security = await readSecurity(flags.plain === true ? { ...flags, plaintext: 'trusted-network' } : flags)
  return { ...security, nodeId: certifiedName(security) ?? `transfer-${hostname()}` }
}

export type FlowOptions = Pick<ConnectOptions, 'streams' | 'rateBytesPerSecond' | 'receiveBytesPerSecond'>

/** The options for the number of streams and for the highest rate in the direction of the files. */
export function flowOptions({ streams, rate }: Pick<CopyFlags, 'streams' | 'rate'>, direction: 'send' | 'receive'): FlowOptions {
  const limit = rate === undefined ? {} : direction === 'send' ? { rateBytesPerSecond: rate } : { receiveBytesPerSecond: rate }
  return { ...limit, ...(streams === 'auto' ? {} : { streams }) }
}

export function parsePort(text: string): number {
  const port = Number(text)
  if (!/^\d+$/.test(text) || port > 65_535) throw new InvalidArgumentError('Write a number up to 65535.')
  return port
}

function parseStreams(text: string): number | 'auto' {
  const streams = Number(text)
  if (text === 'auto') return text
  if (!/^\d+$/.test(text) || streams < 1 || streams > STREAMS_MAX)
    throw usageError(`--streams ${text}: write auto, or a number from 1 to ${STREAMS_MAX}`)
  return streams
}

/** Parses a rate in bits, as links are sold, or in bytes. @returns bytes per second. */
function parseRate(text: string): number {
  const rate = /B(\/s)?$/.test(text) ? parseByteRate(text, '--rate') : parseBitRate(text, '--rate') / 8
  if (rate < 1) throw usageError(`--rate ${text}: write 1B/s or more`)
  return rate
}

const parseRetry = (text: string): number => (text === '0' ? 0 : parseDuration(text, '--retry-for'))
