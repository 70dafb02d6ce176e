import type { Socket } from 'node:net'
import { createServer as createTlsServer, type TLSSocket, type Server as TlsServer } from 'node:tls'
import { asError, codeOf, messageOf, patientClock, reportThrown } from '@dwcp/base'
import { type Clock, type CredentialSource, isDwcpError, type Logger, type NodeId, type TlsCredentials } from '@dwcp/interface'
import { amstError } from '../errors.js'
import type { AmstLimits } from '../limits.js'
import { certifiedName, checkTrust, dateFault, fingerprint, tlsOptions } from '../protocol/credentials.js'
import { encodeHello, type HelloOf, mismatch } from '../protocol/handshake-messages.js'
import { readHello } from '../protocol/read-handshake.js'
import type { Stream } from '../streams/stream.js'
import { answerEnrollments } from './enrollment.js'
import { inHandshakeTurn } from './handshake-turns.js'
import type { JoinableSessions } from './joinable-sessions.js'
import type { ListenOptions } from './server-types.js'

export interface AcceptorEnvironment {
  readonly options: ListenOptions
  readonly limits: AmstLimits
  readonly clock: Clock
  readonly logger: Logger
  readonly sessions: JoinableSessions
  /** Opens a session for an authenticated caller. @throws the refusal to send instead. */
  readonly open: (socket: Socket, rest: Buffer, hello: HelloOf<'open'>, relay: NodeId | undefined) => void
  /** Takes a connection that is to be relayed, if this node is a relay. @throws the refusal to send on it. */
  readonly relay: ((socket: Socket, hello: HelloOf<'relay' | 'callBack'>) => Promise<void>) | undefined
}

/** Tells a TLS client that this end speaks no TLS: the fatal alert 70, which OpenSSL reports as "protocol version". */
const ALERT_PROTOCOL_VERSION = Uint8Array.of(0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x46)
const TLS_HANDSHAKE_RECORD = 0x16
/** How long a refusal may take to reach the caller before the connection is cut. */
const REFUSE_LINGER_MS = 1000
const NOTICE_BYTES_MAX = 2048
const WARN_EVERY_MS = 60_000

/** Authenticates the callers of a listener and reads what they want. Unauthenticated ones are limited in number and time. */
export class ConnectionAcceptor {
  readonly #environment: AcceptorEnvironment
  readonly #tlsServer: TlsServer | undefined
  readonly #enroll: ((socket: Socket) => Promise<void>) | undefined
  /** Connections that are not authenticated yet, by {@link keyOf}. */
  readonly #unauthenticated = new Map<string, { destroy(): unknown }>()
  /** The relay of each connection that has come through one, by {@link keyOf}. */
  readonly #relays = new Map<string, NodeId>()
  #rotations: AsyncIterator<TlsCredentials> | undefined
  #warnedMs = Number.NEGATIVE_INFINITY
  #isClosed = false

  constructor(environment: AcceptorEnvironment) {
    this.#environment = environment
    const { limits, logger, options } = environment
    if (!options.tls) return
    if (options.enroll) this.#enroll = answerEnrollments(options.enroll)
    // Node would cut the connection without a word. #checkCertificate refuses it with an explanation.
    this.#tlsServer = createTlsServer({
      ...tlsOptions(options.tls, options.postQuantum),
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: limits.handshakeTimeoutMs,
    })
      .on('secureConnection', (socket) => this.#checkCertificate(socket))
      .on('tlsClientError', (error, socket) => {
        logger.debug({ error: error.message }, 'a TLS handshake failed')
        if (options.postQuantum && codeOf(error) === 'ERR_SSL_NO_SUITABLE_KEY_SHARE')
          this.#warn(socket, error, 'a caller was refused, since it lacks the post-quantum key exchange')
        socket.destroy()
      })
    if ('rotations' in options.tls) this.#rotate(this.#tlsServer, options.tls)
  }

  /** @param relay - The relay at its other end, if this node has called back. */
  accept(socket: Socket, relay?: NodeId): void {
    const { clock, limits } = this.#environment
    socket.on('error', () => undefined)
    const key = keyOf(socket)
    if (this.#isClosed || this.#unauthenticated.size >= limits.unauthenticatedConnections) return void socket.destroy()
    this.#unauthenticated.set(key, socket)
    if (relay !== undefined) this.#relays.set(key, relay)
    const timer = patientClock(clock).after(limits.handshakeTimeoutMs, () => {
      if (this.#unauthenticated.get(key) === socket) socket.destroy()
    })
    socket.once('close', () => {
      timer[Symbol.dispose]()
      this.#relays.delete(key)
      if (this.#unauthenticated.get(key) === socket) this.#unauthenticated.delete(key)
    })
    if (this.#tlsServer) this.#secure(socket, this.#tlsServer)
    else void this.#receiveHello(socket)
  }

  close(): void {
    this.#isClosed = true
    // Not awaited: a source without further certificates may never answer.
    this.#rotations?.return?.()?.catch(() => undefined)
    for (const socket of this.#unauthenticated.values()) socket.destroy()
  }

  /** Uses each new certificate for the handshakes that follow. */
  #rotate(server: TlsServer, source: CredentialSource): void {
    const rotations = source.rotations()[Symbol.asyncIterator]()
    this.#rotations = rotations
    const follow = async (): Promise<void> => {
      for (let step = await rotations.next(); !step.done; step = await rotations.next())
        server.setSecureContext(tlsOptions(step.value, this.#environment.options.postQuantum))
    }
    follow().catch((error: unknown) =>
      this.#environment.logger.error(
        { error: messageOf(error) },
        'the source of certificates failed: the listener keeps its present certificate',
      ),
    )
  }

  /** Tells TLS from AMST by the first byte, so that a caller in plaintext is told what is wrong. */
  #secure(socket: Socket, tlsServer: TlsServer): void {
    socket.once('data', (first) => {
      socket.pause()
      if (first[0] === TLS_HANDSHAKE_RECORD) {
        socket.unshift(first)
        const turn = inHandshakeTurn(() => void (socket.destroyed || tlsServer.emit('connection', socket)))
        socket.once('close', () => turn[Symbol.dispose]())
      } else if (first[0] === 'A'.charCodeAt(0)) {
        socket.unshift(first)
        void this.#receiveWithoutTls(socket)
      } else socket.destroy()
    })
    socket.resume()
  }

  /** Checks the caller's certificate, and whether it is trusted, before anything that it sends is read. */
  #checkCertificate(socket: TLSSocket): void {
    socket.on('error', () => undefined)
    // A caller that has no certificate counts as unauthenticated until its connection ends.
    if (this.#enroll && fingerprint(socket) === 'none')
      return void this.#enroll(socket).catch((error: unknown) => this.#refuse(socket, error))
    const fault = socket.authorized ? '' : messageOf(socket.authorizationError)
    const dates = dateFault(fault, "the caller's certificate", 'the listener')
    try {
      if (!socket.authorized)
        throw amstError('ERR_AMST_TLS', dates ?? `the listener does not trust the authority of your certificate: ${fault}`)
      checkTrust(socket, this.#environment.options)
      void this.#receiveHello(socket)
    } catch (error) {
      this.#unauthenticated.delete(keyOf(socket))
      if (dates !== undefined || codeOf(asError(error).cause) === 'ERR_SECURITY_EXPIRED')
        this.#warn(socket, error, 'a caller was refused for the dates of its certificate')
      this.#refuse(socket, error, codeOf(asError(error).cause) === 'ERR_SECURITY_REVOKED' ? this.#noticeFor(socket) : undefined)
    }
  }

  #noticeFor(revoked: Socket): string | undefined {
    const { logger, options } = this.#environment
    try {
      const notice = options.notices?.forRevoked(certifiedName(revoked))
      return Buffer.byteLength(notice ?? '') <= NOTICE_BYTES_MAX ? notice : undefined
    } catch (error) {
      reportThrown(logger, { error }, 'notices.forRevoked threw')
      return undefined
    }
  }

  /** Reports a refusal whose cause may be here, such as a wrong clock. Anyone can cause the warning, so it is rare. */
  #warn(socket: Socket, error: unknown, message: string): void {
    const { clock, logger } = this.#environment
    if (clock.monotonicMs() - this.#warnedMs < WARN_EVERY_MS) return
    this.#warnedMs = clock.monotonicMs()
    logger.warn({ remote: socket.remoteAddress, error }, message)
  }

  async #receiveHello(socket: Socket): Promise<void> {
    const key = keyOf(socket)
    try {
      const { hello, rest } = await readHello(socket)
      if (hello.kind === 'open') this.#environment.open(socket, rest, hello, this.#relays.get(key))
      else if (hello.kind === 'join') this.#environment.sessions.join(socket, rest, hello)
      else if (hello.kind === 'lane' && !this.#tlsServer) this.#environment.sessions.joinLane(socket, hello)
      else throw amstError('ERR_AMST_HANDSHAKE', `a caller sent an unexpected hello "${hello.kind}"`)
    } catch (error) {
      this.#refuse(socket, error)
    } finally {
      this.#unauthenticated.delete(key)
    }
  }

  /** A TLS listener accepts a connection without TLS only if it is encrypted with the keys of an open session, or is to be relayed. */
  async #receiveWithoutTls(socket: Socket): Promise<void> {
    const key = keyOf(socket)
    try {
      const { hello, rest } = await readHello(socket)
      if (hello.kind === 'relay' || hello.kind === 'callBack') return await this.#relay(key, socket, rest, hello)
      if (hello.kind === 'lane') {
        this.#environment.sessions.joinLane(socket, hello)
        return void this.#unauthenticated.delete(key)
      }
      if (hello.kind !== 'seal') throw mismatch('this listener speaks TLS 1.3 only')
      const stream = this.#environment.sessions.joinSealed(socket, rest, hello)
      // No refusal is sent: the caller would take it for encrypted frames.
      if (stream) this.#awaitProof(key, stream)
      else socket.destroy()
    } catch (error) {
      this.#unauthenticated.delete(key)
      this.#refuse(socket, error)
    }
  }

  /** The relay has limits of its own, so the connection no longer counts as unauthenticated. */
  #relay(key: string, socket: Socket, rest: Buffer, hello: HelloOf<'relay' | 'callBack'>): Promise<void> {
    const { relay } = this.#environment
    if (relay === undefined || this.#relays.has(key)) throw amstError('ERR_AMST_RELAY', 'this node is no relay')
    if (rest.byteLength > 0) throw amstError('ERR_AMST_HANDSHAKE', 'bytes came before the connection was joined')
    this.#unauthenticated.delete(key)
    return relay(socket, hello)
  }

  /** The caller stays unauthenticated until its first frame could be decrypted. */
  #awaitProof(key: string, stream: Stream): void {
    const destroy = (): void => stream.fail(amstError('ERR_AMST_REFUSED', 'the caller did not prove that it has the keys of its session'))
    const pending = { destroy }
    this.#unauthenticated.set(key, pending)
    const timer = this.#environment.clock.after(this.#environment.limits.handshakeTimeoutMs, destroy)
    void stream.settled.then(() => {
      timer[Symbol.dispose]()
      if (this.#unauthenticated.get(key) === pending) this.#unauthenticated.delete(key)
    })
  }

  #refuse(socket: Socket, error: unknown, notice?: string): void {
    const { clock, logger, options } = this.#environment
    const cause = asError(error).cause ? messageOf(asError(error).cause) : undefined
    logger.debug({ remote: socket.remoteAddress, error: messageOf(error), cause }, 'a caller was refused')
    // A caller that does not speak AMST gets no answer.
    if (socket.destroyed || !isDwcpError(error) || error.code === 'ERR_AMST_HANDSHAKE') return void socket.destroy()
    const timer = clock.after(REFUSE_LINGER_MS, () => socket.destroy())
    socket.once('close', () => timer[Symbol.dispose]())
    socket.resume()
    const expectsTls = error.code === 'ERR_AMST_SECURITY_MISMATCH' && !options.tls
    socket.end(
      expectsTls
        ? ALERT_PROTOCOL_VERSION
        : encodeHello({ kind: 'refuse', code: error.code, message: error.message.slice(0, 500), ...(notice && { notice }) }),
    )
  }
}

/** Names a connection, also under TLS. All calls back have the relay's address and port, and differ only in the local one. */
const keyOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort} ${socket.localPort}`
