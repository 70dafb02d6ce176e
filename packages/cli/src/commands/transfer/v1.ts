import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { errorRecord, withoutUndefined, writeAddress } from '@dwcp/base'
import type { V1Refusal, V1Server, V1Transfer } from '@dwcp/core/transfer'
import { isDwcpError } from '@dwcp/interface'
import { usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import type { ServeLog } from '../../terminal/node-log.js'
import { type Output, outputFor } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatSpeed } from '../../terminal/units.js'
import { parseLocation } from './location.js'
import type { CopyFlags } from './transfer-flags.js'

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

/** The flags for features that v1 does not have. */
const NOT_IN_V1 = {
  identity: '--identity',
  tlsKey: '--tls-key',
  tlsCert: '--tls-cert',
  tlsCa: '--tls-ca',
  postQuantum: '--post-quantum',
  expect: '--expect',
  checksum: '--checksum',
  rate: '--rate',
} as const satisfies Partial<Record<keyof CopyFlags, string>>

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
    output.tell(text, { event: 'refused', peer: from, protocol: 'v1', error })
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

/**
 * Sends one file to a v1 node, which has no names, no TLS, no checksums and no resumption.
 *
 * @throws `ERR_CLI_USAGE`, and the errors of `sendV1`.
 */
export async function sendFileV1(words: readonly string[], flags: CopyFlags): Promise<void> {
  const [file, place, ...more] = words
  if (file === undefined || place === undefined || more.length > 0)
    throw usageError('--v1 sends one file: dwcp send --v1 FILE dwcp://host:port')
  for (const [name, flag] of Object.entries(NOT_IN_V1))
    if (Object.entries(flags).some(([given, value]) => given === name && value !== undefined))
      throw usageError(`--v1 and ${flag}: v1 does not support it, so leave one of them out`)
  const location = parseLocation(place)
  if (location.kind !== 'served' || location.path !== '')
    throw usageError(`${place}: write dwcp://host:port after --v1, which carries no paths`)
  if (!(await stat(file)).isFile()) throw usageError(`${file}: --v1 sends one file, and no directories`)
  const { address } = location
  const { fileSource, sendV1 } = await import('@dwcp/core/transfer')
  using signal = listenForInterruption()
  const output = outputFor(flags.json)
  using display = await createProgressDisplay(output)
  const source = await fileSource(file)
  const startedMs = performance.now()
  display.begin(file)
  const isTrusted = flags.plain === true || flags.plaintext === 'trusted-network'
  const sent = await sendV1(address, source, {
    plaintext: isTrusted ? 'trusted-network' : true,
    signal,
    ...(flags.streams === 'auto' ? {} : { connections: flags.streams }),
    onProgress: ({ doneBytes, lengthBytes }) => display.amount(doneBytes, lengthBytes, doneBytes),
  })
  display.end()
  const totalMs = performance.now() - startedMs
  const { lengthBytes, wasClosedByPeer } = sent
  const end = wasClosedByPeer ? 'the peer closed in order' : 'whether it has all, v1 does not say'
  output.tell(`${formatBytes(lengthBytes)} in ${formatSpeed(lengthBytes, totalMs)}: ${end}`, { ...sent, totalMs })
}
