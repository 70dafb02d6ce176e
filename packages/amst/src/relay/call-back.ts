import type { Socket } from 'node:net'
import { SharedAbort } from '@dwcp/base'
import type { Address, Clock } from '@dwcp/interface'
import { answerLimit, dial } from '../connect/dial.js'
import { amstError } from '../errors.js'
import { encodeHello } from '../protocol/handshake-messages.js'
import { CALL_CHANNEL, TICKET_BYTES } from '../protocol/relay-messages.js'
import type { TcpSession } from '../session/session.js'

export interface CallBackEnvironment {
  readonly clock: Clock
  /** Where the relay listens. It is never taken from a call. */
  readonly address: () => Address | undefined
  /** Hands a connection to this node's listener, which treats it like any other caller's. */
  readonly accept: (socket: Socket) => void
}

const CONNECT_MS = 10_000
/** How many connections to one relay may be connecting. After that the listener's limits apply. */
const CONNECTING_MAX = 256

/** Opens a connection to the relay at the other end of a session whenever it asks for one. */
export function answerCalls(session: TcpSession, { accept, address, clock }: CallBackEnvironment): void {
  const over = new SharedAbort()
  void session.closed.then(() => over.abort())
  let connecting = 0
  session.handle(CALL_CHANNEL, async (token) => {
    const relay = address()
    if (token.byteLength !== TICKET_BYTES) throw amstError('ERR_AMST_PROTOCOL', `a token has ${TICKET_BYTES} bytes`)
    if (relay === undefined) throw amstError('ERR_AMST_UNREACHABLE', 'it does not know the address of the relay')
    if (connecting >= CONNECTING_MAX) throw amstError('ERR_AMST_LIMIT', `${CONNECTING_MAX} calls are being answered`)
    using limit = answerLimit(relay, clock, CONNECT_MS, over.signal)
    connecting += 1
    const socket = await dial(relay, {}, limit.signal).finally(() => (connecting -= 1))
    socket.write(encodeHello({ kind: 'callBack', token }))
    accept(socket)
    return undefined
  })
}
