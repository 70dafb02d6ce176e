// How the ends of a session open lanes: docs/internals/wire/pipe.md.
import { createHmac, randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { closeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { ByteReader, ByteWriter, unlessAborted } from '@dwcp/base'
import type { Address, Clock, Lanes } from '@dwcp/interface'
import { setCongestionControl, type TcpInfo, takeDescriptor, tcpInfo } from '@dwcp/native-rdma/internal/socket'
import { streamSecrets } from '@dwcp/native-rdma/stream'
import { amstError } from '../errors.js'
import { encodeHello, type HelloOf } from '../protocol/handshake-messages.js'
import { TICKET_BYTES } from '../protocol/relay-messages.js'
import type { LaneOpener } from '../session/lane-opener.js'
import type { Session } from '../session/session-types.js'
import { answerLimit, dial } from './dial.js'
import { exchangeHellos } from './join-stream.js'

interface LaneSession extends Pick<Session, 'handle' | 'request'> {
  readonly remote: Address
  readonly origin: { readonly isCaller: boolean }
  readonly sender: { readonly isWideArea: boolean }
}

interface LaneParts {
  readonly tag: Uint8Array
  /** Keying material exported from the session's TLS connection; undefined for plaintext. */
  readonly key: Uint8Array | undefined
  readonly clock: Clock
}

export const LANES_MAX = 16
const CHANNEL = 'amst.lanes'
const TIMEOUT_MS = 5_000

/** The lanes of a session. Only the end that has dialled the session dials them. */
export class SessionLanes implements LaneOpener {
  readonly #session: LaneSession
  readonly #parts: LaneParts
  readonly #isLocal: boolean
  /** What takes the connections that show a ticket, by that ticket. Only a listener has any. */
  readonly #awaited = new Map<string, (index: number, socket: Socket) => void>()
  /** A number for each open lane, by its descriptor. They are negative, so that none is the serial number of a stream. */
  readonly #serials = new Map<number, number>()
  #lastSerial = 0

  /** @param first - The first connection of the session. */
  constructor(session: LaneSession, first: Socket, parts: LaneParts) {
    this.#session = session
    this.#parts = parts
    this.#isLocal = first.localAddress === first.remoteAddress
  }

  totals(): readonly (readonly [serial: number, info: TcpInfo])[] {
    return [...this.#serials].flatMap(([descriptor, serial]) => {
      const info = tcpInfo(descriptor)
      return info === undefined ? [] : [[serial, info] as const]
    })
  }

  listen(takerOf: (name: string) => ((lanes: Lanes) => void) | undefined): void {
    this.#session.handle(CHANNEL, async (request) => {
      const from = new ByteReader(request, (reason) => amstError('ERR_AMST_PROTOCOL', `a request for lanes cannot be read: ${reason}`))
      const name = from.text16()
      const count = from.u8()
      const take = count >= 1 && count <= LANES_MAX ? takerOf(name) : undefined
      if (take === undefined) throw amstError('ERR_AMST_REFUSED', `nobody waits for ${count} lanes of that name`)
      if (this.#session.origin.isCaller) {
        take(await this.#dial(from.take(TICKET_BYTES), count))
        return new Uint8Array(0)
      }
      const ticket = randomBytes(TICKET_BYTES)
      // The peer notices a failure itself.
      this.#await(ticket, count).then(take, () => undefined)
      return ticket
    })
  }

  async open(name: string, count: number): Promise<Lanes> {
    const request = new ByteWriter().text16(name).u8(count)
    const ask = (): Promise<Uint8Array> => this.#session.request(CHANNEL, request.finish(), { timeoutMs: TIMEOUT_MS })
    if (this.#session.origin.isCaller) return this.#dial(await ask(), count)
    const ticket = randomBytes(TICKET_BYTES)
    request.raw(ticket)
    const awaited = this.#await(ticket, count)
    try {
      return (await Promise.all([awaited, ask()]))[0]
    } catch (error) {
      awaited.then(
        (lanes) => lanes[Symbol.dispose](),
        () => undefined,
      )
      throw error
    }
  }

  join(socket: Socket, { index, ticket }: HelloOf<'lane'>): void {
    const take = this.#awaited.get(Buffer.from(ticket).toString('hex'))
    if (take === undefined) throw amstError('ERR_AMST_REFUSED', 'no such session')
    take(index, socket)
  }

  async #await(ticket: Buffer, count: number): Promise<Lanes> {
    const joins = Array.from({ length: count }, () => Promise.withResolvers<Socket>())
    const missing = new Set(joins.keys())
    this.#awaited.set(ticket.toString('hex'), (index, socket) => {
      if (!missing.delete(index)) throw amstError('ERR_AMST_REFUSED', 'no such lane')
      socket.write(encodeHello({ kind: 'joined' }), () => joins[index]?.resolve(socket))
    })
    try {
      return await this.#gather(ticket, count, (index, signal) => unlessAborted(signal, joins[index]?.promise ?? Promise.reject()))
    } finally {
      this.#awaited.delete(ticket.toString('hex'))
    }
  }

  #dial(ticket: Uint8Array, count: number): Promise<Lanes> {
    const address = this.#session.remote
    return this.#gather(ticket, count, async (index, signal) => {
      const socket = await dial(address, {}, signal)
      await exchangeHellos(socket, { address, security: {} }, { kind: 'lane', tag: this.#parts.tag, ticket, index }, signal)
      return socket
    })
  }

  /** Takes each connection from Node as soon as its hellos are over, since Node would read on. */
  async #gather(ticket: Uint8Array, count: number, connect: (index: number, signal: AbortSignal) => Promise<Socket>): Promise<Lanes> {
    const { clock, key } = this.#parts
    const descriptors = new Set<number>()
    const close = (): void => {
      for (const descriptor of descriptors) if (this.#serials.delete(descriptor)) closeSync(descriptor)
      descriptors.clear()
    }
    using limit = answerLimit(this.#session.remote, clock, TIMEOUT_MS, undefined)
    // Each lane listens to the signal, and Node warns of more than ten listeners.
    setMaxListeners(2 * LANES_MAX, limit.signal)
    const shared = key && createHmac('sha256', key).update(CHANNEL).update(ticket).digest()
    const { isCaller } = this.#session.origin
    const lanes = Array.from({ length: count }, async (_, serial) => {
      const descriptor = takeDescriptor(await connect(serial, limit.signal))
      descriptors.add(descriptor)
      // A few connections that take each loss for congestion would not fill a long path.
      if (this.#session.sender.isWideArea) setCongestionControl(descriptor, 'bbr')
      this.#serials.set(descriptor, --this.#lastSerial)
      return { descriptor, ...(shared && { secrets: streamSecrets({ shared, serial, isCaller }) }) }
    })
    if ((await Promise.allSettled(lanes)).some(({ status }) => status === 'rejected')) close()
    return { each: await Promise.all(lanes), isLocal: this.#isLocal, [Symbol.dispose]: close }
  }
}
