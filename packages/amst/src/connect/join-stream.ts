import type { Socket } from 'node:net'
import { asError, codeOf, messageOf, writeAddress } from '@dwcp/base'
import type { Address } from '@dwcp/interface'
import { streamSecrets } from '@dwcp/native-rdma/stream'
import { amstError } from '../errors.js'
import { checkTrust } from '../protocol/credentials.js'
import { encodeHello, type Hello, refusal } from '../protocol/handshake-messages.js'
import { type ReceivedHello, readHello } from '../protocol/read-handshake.js'
import type { Connection } from '../streams/tcp-carrier.js'
import { type DialSecurity, dial, tlsFailure } from './dial.js'

/** What the dialling end needs to add streams to its session. */
export interface JoinableSession {
  readonly security: DialSecurity
  /** Makes the TCP connections of a relayed session. */
  readonly throughRelay?: ((signal: AbortSignal) => Promise<Socket>) | undefined
  readonly secret: Uint8Array
  readonly tag: Uint8Array
  /** Keying material exported from the session's TLS connection; undefined for plaintext. */
  readonly key: Uint8Array | undefined
  /** The number of the last encrypted stream. Each gets its own, so that no two have the same keys. */
  serial: number
}

/**
 * Opens another connection for a session. In a TLS session only the first stream speaks TLS. The others are encrypted with keys derived
 * from it and carry frames at once, without waiting for an answer: the listener's first frame shows whether it still has the session.
 *
 * @param address - The one of the peer's addresses to connect to.
 * @param dialled - A connection to that address, which is used if it is alive.
 */
export async function joinStream(
  session: JoinableSession,
  index: number,
  address: Address,
  signal: AbortSignal,
  dialled?: Promise<Socket>,
): Promise<Connection> {
  const { security, secret, tag, key } = session
  const isSealed = index > 0 && key !== undefined
  const socket =
    (await dialled?.catch(() => undefined)) ??
    (await dial(address, isSealed ? {} : security, signal, { there: await session.throughRelay?.(signal) }))
  if (!isSealed)
    return { socket, rest: (await exchangeHellos(socket, { address, security }, { kind: 'join', secret, index }, signal)).rest }
  session.serial += 1
  socket.write(encodeHello({ kind: 'seal', tag, index, serial: session.serial }))
  return { socket, rest: Buffer.alloc(0), secrets: streamSecrets({ shared: key, serial: session.serial, isCaller: true }) }
}

/** Sends a hello and reads the peer's answer. @throws the refusal, if that is the answer. */
export async function exchangeHellos(
  socket: Socket,
  { address, security }: { readonly address: Address; readonly security: DialSecurity },
  hello: Hello,
  signal: AbortSignal,
): Promise<ReceivedHello> {
  try {
    socket.write(encodeHello(hello))
    const received = await readHello(socket, signal)
    if (received.hello.kind !== 'refuse') return received
    const { notice } = received.hello
    const sender = notice && checkTrust(socket, security)
    if (sender) security.notices?.receive(sender, notice)
    throw refusal(received.hello)
  } catch (error) {
    socket.destroy()
    const code = codeOf(error)
    const where = writeAddress(address)
    if (security.tls && code.startsWith('ERR_SSL')) throw tlsFailure(where, asError(error), security.tls)
    if (code.startsWith('ERR_AMST') || code === 'ERR_UNKNOWN') throw error
    throw amstError('ERR_AMST_UNREACHABLE', `${where} broke off: ${messageOf(error)}`, { retryable: true, cause: error })
  }
}
