import { once } from 'node:events'
import { connect as connectTcp, type Socket } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { asError, codeOf, LinkedAbort, patientClock, writeAddress } from '@dwcp/base'
import type { Address, Clock, NodeId } from '@dwcp/interface'
import { amstError } from '../errors.js'
import {
  certifiedName,
  checkListenerTrust,
  dateFault,
  type SecurityOptions,
  secureContextOf,
  TLS_VERSIONS,
} from '../protocol/credentials.js'
import { mismatch } from '../protocol/handshake-messages.js'
import { keyExchangeOptions, POST_QUANTUM_GROUP } from '../protocol/key-exchange.js'
import { userKeyPathOf } from '../protocol/user-key.js'

/** The credentials of the dialling end. Without `tls` it speaks plaintext; `'anonymous'` is TLS that authenticates neither end. */
export interface DialSecurity extends Pick<SecurityOptions, 'trust' | 'notices'> {
  readonly tls?: SecurityOptions['tls'] | 'anonymous'
  readonly postQuantum?: 'require' | undefined
  readonly clock?: Clock
  /** With TLS, any other node is left before it gets a hello, which would replace a session that it has with this end. */
  readonly expect?: NodeId
}

/** Aborts with `outer`, or when the address has not answered in time. Dispose of it as soon as it has. */
export const answerLimit = (
  address: Address,
  clock: Clock,
  timeoutMs: number,
  outer: AbortSignal | undefined,
): Pick<AbortController, 'signal'> & Disposable =>
  new LinkedAbort(outer).abortAfter(patientClock(clock), timeoutMs, () =>
    amstError('ERR_AMST_TIMEOUT', `${writeAddress(address)} did not answer within ${timeoutMs} ms`, { retryable: true }),
  )

/**
 * Opens a connection, over TLS if credentials are given, to a peer that the trust store accepts. No AMST hello has been sent on it yet.
 *
 * @param there - An open TCP connection to that address, from {@link connectedOne}, to be used instead of a new one.
 * @param connected - Called with the socket as soon as TCP is connected.
 * @throws `ERR_AMST_UNREACHABLE`, `ERR_AMST_TLS`, `ERR_AMST_UNTRUSTED`, `ERR_AMST_IDENTITY`, `ERR_AMST_SECURITY_MISMATCH`, or the
 * signal's reason.
 */
export function dial(
  address: Address,
  security: DialSecurity,
  signal: AbortSignal,
  { there, connected }: { readonly there?: Socket | undefined; readonly connected?: (socket: Socket) => void } = {},
): Promise<Socket> {
  const { tls, postQuantum } = security
  const where = writeAddress(address)
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      there?.destroy()
      return reject(asError(signal.reason))
    }
    const { host, port } = address
    // Peers are named by their certificates (identify), not by the host that was dialled.
    const socket = tls
      ? connectTls({ ...(there ? { socket: there } : { host, port }), ...callerOptions(tls, postQuantum) })
      : (there ?? connectTcp({ host, port }))
    let isConnected = false
    const settle = (error?: Error): void => {
      signal.removeEventListener('abort', abort)
      socket.off('error', refused).off('close', closed)
      if (!error) return resolve(socket)
      socket.destroy()
      reject(error)
    }
    const abort = (): void => settle(asError(signal.reason))
    const closed = (): void => settle(amstError('ERR_AMST_UNREACHABLE', `${where} closed the connection at once`, { retryable: true }))
    const refused = (cause: Error): void => {
      if (codeOf(cause).endsWith('ALERT_HANDSHAKE_FAILURE')) return settle(noCommonGroup(where, postQuantum, cause))
      if (codeOf(cause).startsWith('ERR_SSL') || (isConnected && tls && !isNetworkFailure(cause)))
        return settle(tlsFailure(where, cause, tls))
      settle(amstError('ERR_AMST_UNREACHABLE', `${where} cannot be reached: ${cause.message}`, { retryable: true, cause }))
    }
    signal.addEventListener('abort', abort, { once: true })
    // This listener stays: an error that comes when nobody waits for it must not end the process.
    socket.on('error', () => undefined)
    socket.on('error', refused).on('close', closed)
    const begin = (): void => {
      isConnected = true
      socket.setNoDelay(true)
      // Later, so that the TLS handshake starts first.
      if (connected) setImmediate(connected, socket)
      if (!tls) settle()
    }
    if (socket.connecting) socket.once('connect', begin)
    else begin()
    socket.once('secureConnect', () => {
      try {
        const trusted = checkListenerTrust(socket, security)
        if (security.expect !== undefined) checkExpected(security.expect, trusted?.nodeId ?? certifiedName(socket), address)
        settle()
      } catch (error) {
        settle(asError(error))
      }
    })
  })
}

/** @throws `ERR_AMST_IDENTITY` if another node than the expected one has answered. */
export function checkExpected(expected: NodeId, found: NodeId, { host, port }: Address): void {
  if (found !== expected) throw amstError('ERR_AMST_IDENTITY', `"${expected}" was expected at ${host}:${port} and "${found}" answered`)
}

/**
 * Waits until a socket is connected; resolves to undefined if it is dead. TLS must not begin earlier: Node tries the addresses of a host
 * name one after the other, each with a new handle, and crashes if TLS already uses the first one.
 */
export async function connectedOne(socket: Socket | undefined, signal: AbortSignal): Promise<Socket | undefined> {
  try {
    // A socket that is closed while it connects never emits 'connect'.
    if (socket?.connecting) await Promise.race([once(socket, 'connect', { signal }), once(socket, 'close', { signal })])
    return socket?.destroyed ? undefined : socket
  } catch {
    socket?.destroy()
    return undefined
  }
}

/** Sets `rejectUnauthorized` in any case: otherwise NODE_TLS_REJECT_UNAUTHORIZED=0 in the environment would switch the check off. */
const callerOptions = (tls: NonNullable<DialSecurity['tls']>, postQuantum: 'require' | undefined): ConnectionOptions =>
  tls === 'anonymous'
    ? { ...TLS_VERSIONS, ...keyExchangeOptions(postQuantum), rejectUnauthorized: false }
    : { secureContext: secureContextOf(tls, postQuantum), rejectUnauthorized: true, checkServerIdentity: () => undefined }

/** The listener's alert gives no reason, so a caller that requires nothing can only name the likely one. */
function noCommonGroup(where: string, postQuantum: 'require' | undefined, cause: Error): Error {
  const group = `the post-quantum key exchange ${POST_QUANTUM_GROUP}`
  if (postQuantum)
    return amstError('ERR_AMST_SECURITY_MISMATCH', `${where} lacks ${group}, which is required here: it needs a Node with OpenSSL 3.5`, {
      cause,
    })
  const text = `${where} refused the TLS handshake: it may require ${group}, or another that this process does not offer`
  return amstError('ERR_AMST_TLS', text, { cause })
}

/** Whether the error is one of the system's (errno). EPROTO is not: it stands for a broken TLS handshake. */
const isNetworkFailure = (error: Error): boolean => /^E(?!PROTO$)[A-Z]+$/.test(codeOf(error))

/** The errors of TLS with an end that speaks plaintext. */
const NOT_TLS: readonly string[] = [
  'ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
]

/** Explains a TLS error. With TLS 1.3 it may come after the handshake, when the listener has refused this end's certificate. */
export function tlsFailure(where: string, cause: Error, tls: DialSecurity['tls']): Error {
  if (NOT_TLS.includes(codeOf(cause))) return mismatch(`${where} speaks plaintext and this end TLS 1.3`)
  const userKey = userKeyPathOf(tls)
  if (userKey !== undefined) {
    const remedy = 'it needs --identity or --tls-… ("tls" in a program), or else the same user and XDG_STATE_HOME at both ends'
    return amstError('ERR_AMST_TLS', `${where} does not have this user's key ${userKey}: ${remedy}`, { cause })
  }
  const why =
    dateFault(codeOf(cause), 'its certificate', 'this host') ?? `${cause.message}: check both certificates, their authorities and dates`
  return amstError('ERR_AMST_TLS', `TLS with ${where} failed: ${why}`, { cause })
}
