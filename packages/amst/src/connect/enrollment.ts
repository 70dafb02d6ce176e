import type { Socket } from 'node:net'
import { codeOf, LinkedAbort, onAbort, SerialQueue } from '@dwcp/base'
import { type Address, DwcpError } from '@dwcp/interface'
import { parseAddress } from '../address.js'
import { checkOptions } from '../check-options.js'
import { amstError } from '../errors.js'
import { chainOf, channelBinding } from '../protocol/credentials.js'
import { encodeHello } from '../protocol/handshake-messages.js'
import { readHello } from '../protocol/read-handshake.js'
import { dial } from './dial.js'
import { exchangeHellos } from './join-stream.js'

/**
 * Answers a caller that has no certificate yet: resolves to what it needs to get one, or rejects the request.
 *
 * @param request - The caller's request, at most 4 KiB. Nothing in it has been verified.
 * @param binding - Keying material of the connection, which only its two ends know (RFC 9266). The request must be bound to it.
 */
export type Enroll = (request: string, binding: Uint8Array) => Promise<string>

/** Options of {@link requestEnrollment}. */
export interface EnrollmentOptions {
  /**
   * Returns the request to send, or rejects if this is not the intended listener. Check its certificate here, because TLS has not done so.
   *
   * @param chain - The listener's certificates (DER), its own first.
   * @param binding - Keying material of this connection (RFC 9266), to bind the request to it.
   */
  readonly request: (chain: readonly Uint8Array[], binding: Uint8Array) => Promise<string>
  /** `'require'` allows only the post-quantum key exchange, as it does for `connect`. */
  readonly postQuantum?: 'require' | undefined
  readonly signal?: AbortSignal
}

const ANSWER_BYTES_MAX = 32 << 20
const ANSWER_TIMEOUT_MS = 30_000
/** How many callers may wait for an answer. Each holds a request of at most 4 KiB. */
const WAITING_MAX = 64

/**
 * Answers callers that have no certificate, one at a time, so that a flood of them cannot use up this process.
 *
 * @returns a function that reads a request and sends the answer. It throws the refusal to send instead, which has the code of the cause,
 * but not its message.
 */
export function answerEnrollments(enroll: Enroll): (socket: Socket) => Promise<void> {
  const turns = new SerialQueue()
  let waiting = 0
  return async (socket) => {
    const { hello, rest } = await readHello(socket)
    if (hello.kind !== 'enroll' || rest.byteLength > 0)
      throw amstError('ERR_AMST_TLS', 'a caller without a certificate can only request one')
    if (waiting >= WAITING_MAX)
      throw amstError('ERR_AMST_LIMIT', `${WAITING_MAX} other callers are waiting for an answer: try again later`, { retryable: true })
    waiting += 1
    const answer = await turns
      .run(() => (socket.destroyed ? '' : enroll(hello.request, channelBinding(socket))))
      .catch((cause: unknown) => {
        const code = codeOf(cause)
        throw new DwcpError(code, `it did not accept the request: ${code}`, { cause })
      })
      .finally(() => (waiting -= 1))
    const bytes = Buffer.from(answer)
    socket.resume()
    socket.end(Buffer.concat([encodeHello({ kind: 'enrolled', lengthBytes: bytes.byteLength }), bytes]))
  }
}

/**
 * Asks a listener, over TLS 1.3, for what this node needs to become a member. It needs no certificate yet.
 *
 * @returns the answer of the listener's {@link Enroll}, at most 32 MiB. Trust only what is signed in it.
 * @throws `ERR_AMST_REJECTED` with the listener's code in `details.peerCode`; `ERR_AMST_TLS` if the listener enrolls nobody;
 * `ERR_AMST_UNREACHABLE`, `ERR_AMST_LIMIT`, `ERR_AMST_HANDSHAKE`, `ERR_AMST_SECURITY_MISMATCH`, a `TimeoutError` after 30 s, and
 * what `request` rejects with.
 */
export async function requestEnrollment(address: Address | string, options: EnrollmentOptions): Promise<string> {
  checkOptions(options, 'request')
  const { request, postQuantum, signal } = options
  using limit = new LinkedAbort(signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS))
  const until = limit.signal
  const to = parseAddress(address)
  const security = { tls: 'anonymous', postQuantum } as const
  const socket = await dial(to, security, until)
  using _abort = onAbort(until, () => void socket.destroy(until.reason))
  try {
    const text = await request(
      chainOf(socket).map(({ raw }) => raw),
      channelBinding(socket),
    )
    const { hello, rest } = await exchangeHellos(socket, { address: to, security }, { kind: 'enroll', request: text }, until)
    if (hello.kind !== 'enrolled' || hello.lengthBytes > ANSWER_BYTES_MAX)
      throw amstError('ERR_AMST_HANDSHAKE', 'the listener answered something else than the request')
    return await readText(socket, rest, hello.lengthBytes)
  } finally {
    socket.destroy()
  }
}

async function readText(socket: Socket, rest: Buffer, lengthBytes: number): Promise<string> {
  const parts = [rest]
  let missing = lengthBytes - rest.byteLength
  if (missing > 0) {
    for await (const part of socket) {
      parts.push(part)
      missing -= part.byteLength
      if (missing <= 0) break
    }
  }
  if (missing !== 0) throw amstError('ERR_AMST_HANDSHAKE', 'the answer of the listener was cut short, or is too long')
  return Buffer.concat(parts).toString()
}
