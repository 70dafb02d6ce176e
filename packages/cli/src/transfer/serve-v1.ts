import { join } from 'node:path'
import { errorRecord, withoutUndefined, writeAddress } from '@dwcp/base'
import type { V1Refusal, V1Server, V1Transfer } from '@dwcp/core/transfer'
import { isDwcpError } from '@dwcp/interface'
import { usageError } from '../errors.js'
import type { Output } from '../output.js'
import { formatBytes } from '../units.js'
import type { ServeLog } from './serve-log.js'

/** The flags of `dwcp serve` that also count for v1 senders, and those for them alone. */
export interface ServeV1Flags {
  readonly dir: string
  readonly host: string
  readonly readOnly?: boolean
  readonly maxSize?: number
  /** The port for v1 senders, or true for the default port. */
  readonly v1?: boolean | number
  readonly v1From?: readonly string[]
}

export const V1_PORT = 7411
const TRANSFER_BYTES_MAX = 2 ** 32 - 1
/** A sender is refused on each of its connections, but the refusal is printed only once in this time. */
const REFUSAL_MS = 10_000

/**
 * Receives files from v1 senders. Each gets a new name, since v1 sends no names.
 *
 * @throws `ERR_CLI_USAGE`, and the errors of `listenV1`.
 */
export async function serveV1(
  { dir, host, maxSize = TRANSFER_BYTES_MAX, readOnly, v1, v1From }: ServeV1Flags,
  output: Output,
  log: ServeLog,
): Promise<V1Server> {
  if (readOnly === true) throw usageError('--v1 and --read-only: v1 senders only store')
  const { listenV1 } = await import('@dwcp/core/transfer')
  // A user who lists the allowed senders declares this network as trusted, since v1 has no TLS.
  const plaintext = v1From === undefined ? true : 'trusted-network'
  const port = typeof v1 === 'number' ? v1 : V1_PORT
  const limits = { transferBytes: Math.min(maxSize, TRANSFER_BYTES_MAX) }
  const from = withoutUndefined({ from: v1From })
  const server = await listenV1({ plaintext, host, port, ...from, limits, onRefused: refusalPrinter(log.warn) })
  output.line(`v1 senders are taken on ${output.palette.cyan(writeAddress(server.address))}: no TLS, no checksum`)
  output.record({ event: 'listening-v1', address: server.address })
  void saveAll(server, dir, log)
  return server
}

function refusalPrinter(output: Output): (refusal: V1Refusal) => void {
  let last = { said: '', atMs: 0 }
  return ({ from, reason }) => {
    const error = errorRecord(reason)
    const text = `from ${from}, v1: ${output.palette.red('refused')}, ${error.code}: ${error.message}${hintFor(reason)}`
    const atMs = performance.now()
    if (text === last.said && atMs - last.atMs < REFUSAL_MS) return
    last = { said: text, atMs }
    output.line(text)
    output.record({ event: 'refused', peer: from, protocol: 'v1', error })
  }
}

function hintFor(reason: Error): string {
  if (isDwcpError(reason, 'ERR_AMST_REFUSED')) return '; --v1-from says whom to take'
  if (isDwcpError(reason, 'ERR_AMST_LIMIT') && 'transferBytes' in reason.details) return '; --max-size says how long one may be'
  return ''
}

async function saveAll(server: V1Server, dir: string, log: ServeLog): Promise<void> {
  let taken = 0
  for await (const transfer of server) {
    taken += 1
    void saveTransfer(transfer, join(dir, nameOf(transfer, taken)), log)
  }
}

/** The file name of a transfer, made of the time and the sender's address. */
const nameOf = ({ from }: V1Transfer, number: number): string =>
  `v1-${new Date().toISOString().replaceAll(/[-:]/g, '')}-${process.pid}-${number}-${from.replaceAll(':', '.')}`

async function saveTransfer(transfer: V1Transfer, path: string, log: ServeLog): Promise<void> {
  const { from } = transfer
  log.info.record({ event: 'begins', peer: from, direction: 'in', path, protocol: 'v1' })
  try {
    const saved = await transfer.saveTo(path)
    log.info.line(`from ${from}, v1: ${formatBytes(saved.lengthBytes)} in ${path}, not verified: v1 has no checksum`)
    log.info.record({ event: 'done', peer: from, direction: 'in', path, ...saved })
  } catch (error) {
    const record = errorRecord(error)
    log.error.line(`from ${from}, v1: ${log.error.palette.red('broke off')}, ${record.code}: ${record.message}`)
    log.error.record({ event: 'broke-off', peer: from, direction: 'in', path, protocol: 'v1', error: record })
  }
}
