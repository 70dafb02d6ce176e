// A stand-in for `node:tls`. Both ends show their real certificates and verify them by their own clocks. Nothing is encrypted.
import { createPrivateKey, hash, type X509Certificate } from 'node:crypto'
import { EventEmitter } from 'node:events'
import type { Context } from './context.js'
import { certificateOf, remembered } from './crypto-module.js'
import { Socket, type Target } from './net-module.js'
import { socketError } from './system-error.js'

interface Credentials {
  readonly key?: string
  readonly cert?: string
  readonly ca?: string
}

interface TlsOptions extends Credentials, Target {
  readonly secureContext?: Credentials
  readonly socket?: Socket
  readonly rejectUnauthorized?: boolean
}

/** One message of the handshake. As in TLS 1.3 there are three, and the caller shows its certificate only in the last. */
interface Hello {
  readonly random: number
  readonly cert?: string | undefined
}

const HANDSHAKE_RECORD = 0x16
const HEAD_BYTES = 5
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

const certificatesIn = (pem = ''): readonly X509Certificate[] => (pem.match(PEM) ?? []).map(certificateOf)
const tlsError = (code: string): Error => Object.assign(new Error(code.toLowerCase().replaceAll('_', ' ')), { code })

const isKeyOf = remembered((key: string, cert: string) => certificatesIn(cert)[0]?.checkPrivateKey(createPrivateKey(key)))

/** OpenSSL shows a lone certificate together with those of its own authorities that lead to it. */
const withIssuers = remembered((cert: string, ca: string) =>
  certificatesIn(cert).length > 1 ? cert : chainOf(certificatesIn(cert), certificatesIn(ca)).join(''),
)

function createSecureContext({ ca = '', cert, key }: Credentials = {}): Credentials {
  if (key !== undefined && cert !== undefined && !isKeyOf(key, cert)) throw tlsError('ERR_OSSL_X509_KEY_VALUES_MISMATCH')
  return { ca, ...(cert !== undefined && { cert: withIssuers(cert, ca) }) }
}

/** Builds a chain as OpenSSL does, up to a trusted authority if it can. */
function chainOf(shown: readonly X509Certificate[], trusted: readonly X509Certificate[]): readonly X509Certificate[] {
  const chain = shown.slice(0, 1)
  for (let last = chain[0]; last !== undefined && !trusted.includes(last);) {
    const below: X509Certificate = last
    last = [...trusted, ...shown].find((one) => !chain.includes(one) && one.ca && below.checkIssued(one) && below.verify(one.publicKey))
    if (last) chain.push(last)
  }
  return chain
}

function faultOf(chain: readonly X509Certificate[], trusted: readonly X509Certificate[], nowMs: number): string | undefined {
  const last = chain.at(-1)
  if (last === undefined) return 'UNABLE_TO_GET_ISSUER_CERT'
  if (!trusted.includes(last)) {
    if (last.subject !== last.issuer) return 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'
    return chain.length === 1 ? 'DEPTH_ZERO_SELF_SIGNED_CERT' : 'SELF_SIGNED_CERT_IN_CHAIN'
  }
  if (chain.some(({ validFrom }) => nowMs < Date.parse(validFrom))) return 'CERT_NOT_YET_VALID'
  return chain.some(({ validTo }) => nowMs > Date.parse(validTo)) ? 'CERT_HAS_EXPIRED' : undefined
}

class TLSSocket extends Socket {
  readonly encrypted = true
  authorized = false
  authorizationError: string | undefined
  readonly #credentials: Credentials
  readonly #isCaller: boolean
  readonly #rejectsUnauthorized: boolean
  readonly #randoms: number[] = []
  #chain: readonly X509Certificate[] = []
  /** The bytes of a message of the handshake that is not whole yet. Undefined when the handshake is over. */
  #pending: Buffer | undefined = Buffer.alloc(0)

  constructor(context: Context, credentials: Credentials, isCaller: boolean, rejectsUnauthorized: boolean) {
    super(context)
    this.#credentials = credentials
    this.#isCaller = isCaller
    this.#rejectsUnauthorized = rejectsUnauthorized
  }

  /** Goes on with the connection of a plain socket. Either one ends with the other. */
  adopt(plain: Socket): this {
    const early: Buffer | null = plain.read(plain.readableLength)
    const connection = plain.detach()
    if (connection) this.attach(connection, [plain.localAddress, plain.remoteAddress])
    plain.once('close', () => this.destroy())
    this.once('close', () => plain.destroy())
    if (early !== null) process.nextTick(() => this.receive(early))
    return this
  }

  greet(cert?: string): void {
    const hello: Hello = { random: this.context.random.uint32(), cert }
    const body = Buffer.from(JSON.stringify(hello))
    this.#randoms.push(hello.random)
    this.send(Buffer.concat([Buffer.of(HANDSHAKE_RECORD, 3, 3, body.length >> 8, body.length & 0xff), body]))
  }

  getPeerCertificate(): object {
    const [leaf, issuer] = this.#chain
    return leaf ? { raw: leaf.raw, ...(issuer && { issuerCertificate: { raw: issuer.raw } }) } : {}
  }

  exportKeyingMaterial(lengthBytes: number, label: string, salt: Buffer): Buffer {
    return hash('sha512', `${this.#randoms.join()} ${label} ${salt.toString('hex')}`, 'buffer').subarray(0, lengthBytes)
  }

  getEphemeralKeyInfo(): object | null {
    return this.#isCaller ? { type: 'ECDH', name: 'X25519', size: 253 } : null
  }

  override _writev(...values: Parameters<Socket['_writev']>): void {
    if (this.#pending === undefined) super._writev(...values)
    else this.once('secure', () => super._writev(...values))
  }

  protected override receive(bytes: Buffer): boolean {
    if (this.#pending === undefined) return super.receive(bytes)
    const pending = (this.#pending = Buffer.concat([this.#pending, bytes]))
    if (pending[0] !== HANDSHAKE_RECORD) return this.destroy(tlsError('ERR_SSL_WRONG_VERSION_NUMBER')) && false
    const end = pending.length < HEAD_BYTES ? Number.POSITIVE_INFINITY : HEAD_BYTES + pending.readUInt16BE(3)
    if (pending.length < end) return true
    this.#pending = Buffer.alloc(0)
    this.#take(JSON.parse(pending.toString('utf8', HEAD_BYTES, end)))
    return !this.destroyed && (pending.length === end || this.receive(pending.subarray(end)))
  }

  protected override receiveEnd(): void {
    if (this.#pending === undefined) super.receiveEnd()
    else this.destroy(socketError('ECONNRESET', 'read'))
  }

  #take({ cert, random }: Hello): void {
    const { thread } = this.context
    if (this.#randoms.push(random) === 1) return this.greet(this.#credentials.cert)
    const trusted = certificatesIn(this.#credentials.ca)
    thread.spend(thread.simulation.costs.handshake)
    this.#chain = chainOf(certificatesIn(cert), trusted)
    this.authorizationError = faultOf(this.#chain, trusted, thread.host.wallMs)
    this.authorized = this.authorizationError === undefined
    if (this.authorizationError && this.#rejectsUnauthorized) return void this.destroy(tlsError(this.authorizationError))
    if (this.#isCaller) this.greet(this.#credentials.cert)
    this.#pending = undefined
    this.emit('secure')
    if (this.#isCaller) this.emit('secureConnect')
  }
}

export function tlsOf(context: Context): object {
  const connect = (options: TlsOptions): TLSSocket => {
    const socket = new TLSSocket(context, options.secureContext ?? createSecureContext(options), true, options.rejectUnauthorized !== false)
    if (options.socket) socket.adopt(options.socket).greet()
    else socket.dial(options).prependOnceListener('connect', () => socket.greet())
    return socket
  }
  /** It does not listen itself, and gets its connections by `emit('connection', socket)`. */
  const createServer = (options: TlsOptions): EventEmitter => {
    let credentials = createSecureContext(options)
    const server = new EventEmitter().on('connection', (plain: Socket) => {
      const socket = new TLSSocket(context, credentials, false, options.rejectUnauthorized !== false).adopt(plain)
      const fail = (error: Error): boolean => server.emit('tlsClientError', error, socket)
      socket.on('error', fail).once('secure', () => server.emit('secureConnection', socket.off('error', fail)))
    })
    return Object.assign(server, { setSecureContext: (next: Credentials) => void (credentials = createSecureContext(next)) })
  }
  return { connect, createSecureContext, createServer, TLSSocket }
}
