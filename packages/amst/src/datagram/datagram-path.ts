import { randomBytes } from 'node:crypto'
import type { Clock } from '@dwcp/interface'
import { TokenBucket } from '../scheduling/token-bucket.js'
import { DATAGRAM_BYTES_MAX, DatagramOpener, DatagramSealer, type DatagramSecret, SEAL_BYTES } from './packet-protection.js'
import type { TakeDatagram, UdpAddress } from './udp-socket.js'

export interface DatagramPathEnvironment {
  readonly clock: Clock
  readonly secret: DatagramSecret
  /** The listener's address. Undefined at the listener, which learns the caller's address from its datagrams. */
  readonly remote?: UdpAddress
  /** Limits, for all sessions of the port, how many datagrams that fail to decrypt are looked at. */
  readonly sharedForged: TokenBucket
  /** Whether the caller may leave out probes while messages prove the path, or while nobody uses it. */
  readonly mayRest?: () => boolean
  readonly transmit: (datagram: Buffer, to: UdpAddress) => boolean
  readonly deliver: (body: Buffer) => void
}

/** How a session's datagrams travel, and how many there were. */
export interface DatagramStats {
  /** 'stream': the peer does not answer over UDP, so datagrams are sent as messages. */
  readonly carrier: 'udp' | 'stream'
  /** Sent over UDP. How many of them arrived is not known. */
  readonly sent: number
  readonly received: number
  /** Sent as messages instead. */
  readonly streamed: number
  /** Dropped on arrival: not encrypted by the peer, received before, or too old to tell. */
  readonly refused: number
}

const KIND = { path: 1, message: 2 } as const
const TOKEN_BYTES = 8
const PATH_BODY_BYTES = 1 + 2 * TOKEN_BYTES
const NO_TOKEN: Buffer = Buffer.alloc(TOKEN_BYTES)
/** The longest body of a message, which is its channel and payload. */
export const MESSAGE_BODY_MAX: number = DATAGRAM_BYTES_MAX - SEAL_BYTES - 1
/** The longest payload that an application may send in a datagram. */
export const DATAGRAM_PAYLOAD_MAX = 1100
export const DATAGRAM_CHANNEL_MAX: number = MESSAGE_BODY_MAX - DATAGRAM_PAYLOAD_MAX - 1
/**
 * How often the caller probes the path. This also keeps routers from forgetting the address translation: some do after 30 s (RFC 4787,
 * REQ-5).
 */
const PROBE_MS = 5000
/** The pause after the first probe. It doubles until there is an answer. */
const FIRST_PROBE_MS = 200
/** The pause after an unanswered probe of a path that has worked. */
const REPROBE_MS = 500
/** After this many unanswered probes the path counts as lost. */
const LOST_PROBES = 3
/** The listener gets a probe every {@link PROBE_MS}. If three are missing, it counts the path as lost. */
const SILENCE_MS = 3 * PROBE_MS
/** Traffic in both directions stands in for a probe for this long. The next probe then still comes within {@link SILENCE_MS}. */
const PROVEN_MS = 8000
/** Failing to decrypt a datagram costs 9 to 28 µs. After this many failures in a second, the session drops all datagrams for a while. */
const FORGED_PER_SECOND = 500

/**
 * Sends and receives the datagrams of one session, and finds out whether the path carries them. An address is used only after it has been
 * validated: its owner has returned a token that was sent there (RFC 9000, 8.2). Until then, nothing longer than what came from it is sent
 * there.
 */
export class DatagramPath implements Disposable {
  readonly #environment: DatagramPathEnvironment
  readonly #sealer: DatagramSealer
  readonly #opener: DatagramOpener
  readonly #forged: readonly TokenBucket[]
  /** The validated address of the peer. */
  #address: UdpAddress | undefined
  /** At the listener: a new address from which the peer's datagrams come, and which is being validated. */
  #candidate: { readonly address: UdpAddress; readonly token: Buffer } | undefined
  #token: Buffer
  #unanswered = 0
  #heardMs = 0
  #sentMs = 0
  /** When a message was last sent, streamed or received. */
  #usedMs: number
  /** Undefined at the listener, and while the path is unused. */
  #probing: Disposable | undefined
  #isOver = false
  readonly #counts = { sent: 0, received: 0, streamed: 0, refused: 0 }

  constructor(environment: DatagramPathEnvironment) {
    this.#environment = environment
    this.#sealer = new DatagramSealer(environment.secret)
    this.#opener = new DatagramOpener(environment.secret)
    this.#forged = [new TokenBucket(FORGED_PER_SECOND, environment.clock.monotonicMs()), environment.sharedForged]
    this.#token = randomBytes(TOKEN_BYTES)
    this.#usedMs = environment.clock.monotonicMs()
    if (environment.remote) this.#probe(environment.remote, FIRST_PROBE_MS)
  }

  get isOpen(): boolean {
    if (this.#address === undefined || this.#isOver) return false
    if (this.#environment.remote) return this.#unanswered < LOST_PROBES
    return this.#environment.clock.monotonicMs() - this.#heardMs < SILENCE_MS
  }

  get stats(): DatagramStats {
    return { carrier: this.isOpen ? 'udp' : 'stream', ...this.#counts }
  }

  /** Sends the body of a message, at most {@link MESSAGE_BODY_MAX} bytes. @returns false if it was dropped at this end. */
  send(body: Uint8Array): boolean {
    const address = this.#address
    if (address === undefined || !this.#transmit([Uint8Array.of(KIND.message), body], address)) return false
    this.#counts.sent += 1
    this.#use()
    this.#sentMs = this.#usedMs
    return true
  }

  /** Counts a datagram that was sent as a message. */
  streamed(): void {
    this.#counts.streamed += 1
    this.#use()
  }

  readonly take: TakeDatagram = (datagram, from) => {
    const nowMs = this.#environment.clock.monotonicMs()
    if (this.#isOver) return
    if (!this.#opener.isFresh(datagram) || this.#forged.some((bucket) => bucket.waitMs(nowMs) > 0)) return this.#refuse()
    const opened = this.#opener.open(datagram)
    if (!opened) {
      for (const bucket of this.#forged) bucket.spend(1, nowMs)
      return this.#refuse()
    }
    const { body, isNewest } = opened
    const isKnown = isSame(this.#address, from)
    if (isKnown) this.#heardMs = nowMs
    // A datagram that was overtaken does not show where the peer is now.
    const wantsProof = this.#environment.remote === undefined && !isKnown && isNewest
    if (body[0] === KIND.path && body.byteLength >= PATH_BODY_BYTES) return this.#takePath(body, from, wantsProof)
    if (body[0] !== KIND.message) return
    if (wantsProof) this.#sendPathMessage({ ask: this.#tokenFor(from), answer: NO_TOKEN }, from, body.byteLength)
    this.#counts.received += 1
    this.#use()
    this.#environment.deliver(body.subarray(1))
  };

  [Symbol.dispose](): void {
    this.#isOver = true
    this.#probing?.[Symbol.dispose]()
  }

  #use(): void {
    const { clock, remote } = this.#environment
    this.#usedMs = clock.monotonicMs()
    if (remote && !this.#probing && !this.#isOver) this.#probe(remote, FIRST_PROBE_MS)
  }

  #refuse(): void {
    this.#counts.refused += 1
  }

  #takePath(body: Buffer, from: UdpAddress, wantsProof: boolean): void {
    const ask = body.subarray(1, 1 + TOKEN_BYTES)
    const answer = body.subarray(1 + TOKEN_BYTES, PATH_BODY_BYTES)
    const isProven = !answer.equals(NO_TOKEN) && this.#takeAnswer(answer, from)
    if (ask.equals(NO_TOKEN)) return
    this.#sendPathMessage({ ask: wantsProof && !isProven ? this.#tokenFor(from) : NO_TOKEN, answer: ask }, from, body.byteLength)
  }

  #takeAnswer(answer: Buffer, from: UdpAddress): boolean {
    const { clock, remote } = this.#environment
    const token = remote ? this.#token : isSame(this.#candidate?.address, from) ? this.#candidate?.token : undefined
    if (!token?.equals(answer)) return false
    this.#address = remote ?? from
    this.#heardMs = clock.monotonicMs()
    this.#candidate = undefined
    this.#unanswered = 0
    this.#token = randomBytes(TOKEN_BYTES)
    return true
  }

  #tokenFor(address: UdpAddress): Buffer {
    if (!isSame(this.#candidate?.address, address)) this.#candidate = { address, token: randomBytes(TOKEN_BYTES) }
    return this.#candidate?.token ?? NO_TOKEN
  }

  #probe(remote: UdpAddress, nextMs: number): void {
    const { clock, mayRest } = this.#environment
    const nowMs = clock.monotonicMs()
    if (mayRest?.() && nowMs - this.#usedMs >= SILENCE_MS) {
      // Routers will forget the path, so it has to be validated again before its next use.
      this.#address = undefined
      this.#probing = undefined
      return
    }
    const rests = this.isOpen && mayRest?.()
    if (rests && this.#unanswered === 0 && nowMs - Math.min(this.#heardMs, this.#sentMs) < PROVEN_MS) return this.#probeLater(remote)
    // The answer to a probe of the greatest length proves that datagrams of any length get through.
    this.#sendPathMessage({ ask: this.#token, answer: NO_TOKEN }, remote, rests ? PATH_BODY_BYTES : MESSAGE_BODY_MAX + 1)
    const token = this.#token
    this.#probing = clock.after(this.isOpen ? REPROBE_MS : nextMs, () => {
      if (this.#token === token) {
        this.#unanswered += 1
        return this.#probe(remote, Math.min(2 * nextMs, PROBE_MS))
      }
      this.#probeLater(remote)
    })
  }

  #probeLater(remote: UdpAddress): void {
    this.#probing = this.#environment.clock.after(PROBE_MS, () => this.#probe(remote, FIRST_PROBE_MS))
  }

  /** Sends a path message of exactly `bodyBytes`, or nothing if it does not fit: an answer must not be longer than the question. */
  #sendPathMessage({ ask, answer }: { readonly ask: Buffer; readonly answer: Buffer }, to: UdpAddress, bodyBytes: number): void {
    if (bodyBytes < PATH_BODY_BYTES) return
    this.#transmit([Uint8Array.of(KIND.path), ask, answer, Buffer.alloc(bodyBytes - PATH_BODY_BYTES)], to)
  }

  #transmit(parts: readonly Uint8Array[], to: UdpAddress): boolean {
    return !this.#isOver && this.#environment.transmit(this.#sealer.seal(Buffer.concat(parts)), to)
  }
}

const isSame = (a: UdpAddress | undefined, b: UdpAddress): boolean => a?.address === b.address && a.port === b.port
