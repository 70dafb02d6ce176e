// How the ends of a session agree on a direct carrier: docs/internals/wire/carriers.md.
import { createHmac, randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { Backoff, ByteReader, ByteWriter, messageOf } from '@dwcp/base'
import type { Clock, Logger, Principal } from '@dwcp/interface'
import { type PreparedCarrier, streamSecrets } from '@dwcp/native-rdma/internal/stream'
import { DIRECT_CARRIERS, type DirectCarrierKind } from '../carriers/carrier.js'
import { DIRECT, directCarrier } from '../carriers/direct-carrier.js'
import { amstError } from '../errors.js'
import type { TcpSession } from '../session/session.js'
import type { Stream } from '../streams/stream.js'

/** Which carriers may move the objects of a session. */
export interface CarrierOptions {
  /**
   * The carriers that are tried beside TCP, in this order. They let the peer write into buffers of this process, so allow them only for
   * peers of the trusted domain. Messages stay on TCP, and so does everything if a proxy or a tunnel stands between the ends.
   * It is asked again for each chunk, so a carrier that it no longer names is not used. @defaultValue none
   */
  readonly carriers?: (peer: Principal) => readonly DirectCarrierKind[]
}

interface NegotiationOptions {
  readonly carriers: CarrierOptions['carriers']
  /** The first connection of the session. */
  readonly socket: Socket
  /** Keying material exported from the session's TLS connection; undefined for plaintext. */
  readonly key: Uint8Array | undefined
  readonly isCaller: boolean
  readonly clock: Clock
  readonly logger: Logger
}

/** The caller's request, and the listener's answer. */
interface Offer {
  readonly kind: string
  /** The addresses and ports of the session's first connection as the sender sees them, the caller's first. */
  readonly route: string
  readonly nonce: Uint8Array
  readonly invitation: Uint8Array
}

const CHANNEL = 'amst.carrier'
const NONCE_BYTES = 16
/** How long the request may take, and after it the first frame. The first use of RDMA loads a library at both ends. */
const TIMEOUT_MS = 10_000
const RETRY = { firstMs: 1000, maxMs: 600_000 }

/** One end's part in giving a session a direct carrier. Without one, the session works as it did. */
export class CarrierNegotiation {
  /** What this end may and can use. */
  readonly kinds: readonly DirectCarrierKind[]
  readonly #session: TcpSession
  readonly #options: Omit<NegotiationOptions, 'socket'>
  readonly #host: string
  readonly #route: string
  readonly #problems = new Map<DirectCarrierKind, string>()
  #isPreparing = false

  constructor(session: TcpSession, { socket, ...options }: NegotiationOptions) {
    this.#session = session
    this.#options = options
    this.#host = unmapped(socket.localAddress)
    const ends = [`${this.#host} ${socket.localPort}`, `${unmapped(socket.remoteAddress)} ${socket.remotePort}`]
    this.#route = (options.isCaller ? ends : ends.toReversed()).join(' ')
    const allowed = this.#allowed()
    for (const kind of allowed) this.#note(kind, DIRECT_CARRIERS.includes(kind) ? DIRECT[kind].problem() : 'there is no such carrier')
    this.kinds = allowed.filter((kind) => !this.#problems.has(kind))
  }

  /** Answers the caller's requests. */
  listen(): void {
    if (this.kinds.length > 0) this.#session.handle(CHANNEL, (request) => this.#answer(decodeOffer(request)))
  }

  /** Asks for the first carrier that works, now and whenever the session has none, with growing pauses. */
  async call(offered: readonly string[]): Promise<void> {
    const session = this.#session
    for (const kind of this.kinds) if (!offered.includes(kind)) this.#note(kind, 'the peer does not offer it')
    const kinds = this.kinds.filter((kind) => offered.includes(kind))
    const backoff = new Backoff({ ...RETRY, clock: this.#options.clock })
    void session.closed.then(() => backoff.reset())
    for (let round = 0; kinds.length > 0 && !session.isOver; round += 1) {
      let stream: Stream | undefined
      for (const kind of kinds) {
        if (round > 0 || DIRECT[kind].isCostly) await session.hasObjects()
        stream = session.isOver ? undefined : await this.#ask(kind)
        if (stream) break
      }
      await stream?.ended
      if (!session.isOver) await backoff.pause()
    }
  }

  async #ask(kind: DirectCarrierKind): Promise<Stream | undefined> {
    try {
      using prepared = await DIRECT[kind].prepare({ isCaller: true, host: this.#host })
      const mine = this.#offer(kind, prepared)
      const theirs = decodeOffer(await this.#session.request(CHANNEL, encodeOffer(mine), { timeoutMs: TIMEOUT_MS }))
      const stream = this.#open(kind, prepared, mine, theirs)
      if (await stream.settled) return stream
      throw await stream.ended
    } catch (error) {
      this.#note(kind, messageOf(error))
      return undefined
    }
  }

  async #answer(theirs: Offer): Promise<Uint8Array> {
    const kind = this.kinds.find((known) => known === theirs.kind)
    if (kind === undefined || this.#isPreparing) throw amstError('ERR_AMST_REFUSED', 'that carrier is not offered now')
    this.#isPreparing = true
    try {
      // Whoever has put something between the ends wants the traffic to pass through it.
      if (theirs.route !== this.#route) throw amstError('ERR_AMST_REFUSED', 'a proxy, a tunnel or an address translation is in between')
      using prepared = await DIRECT[kind].prepare({ isCaller: false, host: this.#host })
      const mine = this.#offer(kind, prepared)
      const stream = this.#open(kind, prepared, theirs, mine)
      if (!(await stream.opened)) throw await stream.ended
      return encodeOffer(mine)
    } catch (error) {
      this.#note(kind, messageOf(error))
      throw error
    } finally {
      this.#isPreparing = false
    }
  }

  #allowed(): readonly DirectCarrierKind[] {
    return this.#options.carriers?.(this.#session.peer) ?? []
  }

  #offer(kind: DirectCarrierKind, { invitation }: PreparedCarrier): Offer {
    return { kind, route: this.#route, nonce: randomBytes(NONCE_BYTES), invitation }
  }

  #open(kind: DirectCarrierKind, prepared: PreparedCarrier, request: Offer, answer: Offer): Stream {
    const { clock, isCaller, key } = this.#options
    if (this.#session.isOver) throw amstError('ERR_AMST_CLOSED', 'the session is over')
    const shared = key && DIRECT[kind].leavesHost && createHmac('sha256', key).update(request.nonce).update(answer.nonce).digest()
    const secrets = shared ? streamSecrets({ shared, serial: 0, isCaller }) : undefined
    const { invitation } = isCaller ? answer : request
    const carrier = directCarrier(kind, prepared, { host: this.#session.remote.host, invitation, secrets })
    const stream = this.#session.streams.addDirect(kind, carrier, () => this.#allowed().includes(kind))
    const late = clock.after(TIMEOUT_MS, () => stream.fail(amstError('ERR_AMST_TIMEOUT', `nothing has arrived within ${TIMEOUT_MS} ms`)))
    void stream.settled.then(() => late[Symbol.dispose]())
    void stream.ended.then((reason) => this.#note(kind, reason.message))
    return stream
  }

  #note(kind: DirectCarrierKind, problem: string | undefined): void {
    if (problem === undefined || this.#session.isOver) return
    this.#problems.set(kind, problem)
    this.#session.carrierProblems = Object.fromEntries(this.#problems)
    this.#options.logger.debug({ peer: this.#session.peer.nodeId, carrier: kind, problem }, 'a carrier is not used')
  }
}

/** A listener on all addresses sees those of IPv4 in the form of IPv6. */
const unmapped = (address = ''): string => address.replace(/^::ffff:/, '')

const encodeOffer = ({ invitation, kind, nonce, route }: Offer): Uint8Array =>
  new ByteWriter().text16(kind).text16(route).raw(nonce).raw(invitation).finish()

function decodeOffer(bytes: Uint8Array): Offer {
  const from = new ByteReader(bytes, (reason) => amstError('ERR_AMST_PROTOCOL', `the offer of a carrier cannot be read: ${reason}`))
  return { kind: from.text16(), route: from.text16(), nonce: from.take(NONCE_BYTES), invitation: from.take(from.leftBytes) }
}
