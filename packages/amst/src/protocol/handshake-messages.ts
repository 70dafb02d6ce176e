import { isUint8Array } from 'node:util/types'
import { decodeBounded } from '@dwcp/interface/internal'
import { decode, encode } from '@msgpack/msgpack'
import { isLiteral } from '../address.js'
import { type AmstErrorCode, amstError } from '../errors.js'
import type { AmstLimits } from '../limits.js'
import type { WireVersions } from './protocol-version.js'
import { TICKET_BYTES } from './relay-messages.js'

/**
 * A hello is the first message on every connection, in both directions: magic, version, kind, length, and fields in msgpack. See
 * docs/internals/wire/amst.md. The preamble is all but the fields.
 */
const PREAMBLE_BYTES = 8
const HELLO_BYTES_MAX = 4096
const MAGIC = Buffer.from('AMS3')
/** The version of the hellos only. The frames after them have versions of their own. */
const HELLO_VERSION = 1
/** How many further addresses a listener may announce. */
export const ADDRESSES_MAX = 8
const KINDS = ['open', 'join', 'accept', 'joined', 'refuse', 'seal', 'enroll', 'enrolled', 'relay', 'callBack', 'lane'] as const

/** What one end accepts. The other end keeps to it. */
export interface TransportParameters {
  readonly chunkBytes: number
  readonly initialWindowBytes: number
  readonly objectWindowBytes: number
  readonly openObjects: number
  readonly metadataBytes: number
  readonly messageBytes: number
  readonly pendingRequests: number
  /** How long it keeps a session without a connection. 0, also if the hello has no such field: not at all. */
  readonly reconnectMs: number
}

/** What each end says of itself when a session is opened. */
interface Party {
  readonly node: string
  /** Identifies the process, and is drawn when it starts. */
  readonly instance: Uint8Array
  readonly streams: number
  readonly allowance: TransportParameters
  /** The services that its transport offers. */
  readonly services?: readonly string[]
  /** Whether it is a relay. */
  readonly relays?: boolean
}

export type Hello =
  /** Opens a session. `previous` is the tag of the last session with this peer, which is over for the caller. */
  | (Party & {
      readonly kind: 'open'
      readonly previous: Uint8Array
      /** The versions of frames that the caller speaks. If the hello has no such field: only 1. */
      readonly versions: WireVersions
      /** The service with which the caller wants a session of its own. */
      readonly service?: string
    })
  | (Party & {
      readonly kind: 'accept'
      readonly secret: Uint8Array
      readonly tag: Uint8Array
      /** The version of the frames that follow. If the hello has no such field: 1. */
      readonly version: number
      /** The listener's UDP port for datagrams. 0: the same number as its TCP port; left out: it takes none. */
      readonly datagramPort?: number
      /** The listener's further addresses, each an IP literal with a port. */
      readonly addresses?: readonly string[]
      /** The direct carriers that the caller may ask for. */
      readonly carriers?: readonly string[]
    })
  | { readonly kind: 'join'; readonly secret: Uint8Array; readonly index: number }
  | { readonly kind: 'joined' }
  | { readonly kind: 'refuse'; readonly code: string; readonly message: string; readonly notice?: string }
  /**
   * Joins the TLS session with that tag on a connection without TLS. Everything after this hello is encrypted with keys of that session.
   */
  | { readonly kind: 'seal'; readonly tag: Uint8Array; readonly index: number; readonly serial: number }
  /** Asks for a certificate. */
  | { readonly kind: 'enroll'; readonly request: string }
  /** Answers `enroll`. Exactly that many bytes of text follow. */
  | { readonly kind: 'enrolled'; readonly lengthBytes: number }
  /** Asks a relay to join this connection with one of the ticket's target. The answer is `joined`, and all after it is the target's. */
  | { readonly kind: 'relay'; readonly ticket: Uint8Array }
  /** Begins the connection for which a relay has asked. It has no answer: all after it is the caller's. */
  | { readonly kind: 'callBack'; readonly token: Uint8Array }
  /** Begins a lane of the session with that tag. The answer is `joined`, and all after it belongs to whoever has the lane. */
  | { readonly kind: 'lane'; readonly tag: Uint8Array; readonly ticket: Uint8Array; readonly index: number }

export type HelloOf<Kind extends Hello['kind']> = Extract<Hello, { readonly kind: Kind }>

/** Collects the parameters. `valueOf` gets the name of each, and its smallest valid value. */
const parametersOf = (valueOf: (name: keyof TransportParameters, least: number) => number): TransportParameters => ({
  chunkBytes: valueOf('chunkBytes', 1),
  initialWindowBytes: valueOf('initialWindowBytes', 1),
  objectWindowBytes: valueOf('objectWindowBytes', 1),
  openObjects: valueOf('openObjects', 1),
  metadataBytes: valueOf('metadataBytes', 0),
  messageBytes: valueOf('messageBytes', 1),
  pendingRequests: valueOf('pendingRequests', 1),
  reconnectMs: valueOf('reconnectMs', 0),
})

/** What an end with these limits accepts. */
export const transportParametersOf = (limits: AmstLimits): TransportParameters => parametersOf((name) => limits[name])

export function encodeHello(hello: Hello): Buffer {
  const { kind, ...fields } = hello
  const body = encode(fields)
  const preamble = Buffer.alloc(PREAMBLE_BYTES)
  MAGIC.copy(preamble)
  preamble.writeUInt8(HELLO_VERSION, 4)
  preamble.writeUInt8(KINDS.indexOf(kind) + 1, 5)
  preamble.writeUInt16BE(body.byteLength, 6)
  return Buffer.concat([preamble, body])
}

/**
 * Checks the beginning of a hello, as soon as its first byte has arrived.
 *
 * @returns the length of the whole hello; undefined until its preamble has arrived.
 * @throws `ERR_AMST_HANDSHAKE`, `ERR_AMST_VERSION`, `ERR_AMST_SECURITY_MISMATCH`.
 */
export function helloBytes(bytes: Buffer): number | undefined {
  const known = Math.min(bytes.byteLength, MAGIC.byteLength)
  if (known > 0 && (bytes[0] === 0x15 || bytes[0] === 0x16)) throw mismatch('the other end speaks TLS and this end does not')
  if (bytes.compare(MAGIC, 0, known, 0, known) !== 0)
    throw amstError('ERR_AMST_HANDSHAKE', 'the other end does not speak AMST v3: check the port')
  if (bytes.byteLength < PREAMBLE_BYTES) return undefined
  const version = bytes.readUInt8(4)
  if (version !== HELLO_VERSION)
    throw amstError(
      'ERR_AMST_VERSION',
      `the other end uses version ${version} of the handshake, this end version ${HELLO_VERSION}: update the older one`,
    )
  const bodyBytes = bytes.readUInt16BE(6)
  if (bodyBytes > HELLO_BYTES_MAX) throw amstError('ERR_AMST_HANDSHAKE', `a hello of ${bodyBytes} bytes is past ${HELLO_BYTES_MAX}`)
  return PREAMBLE_BYTES + bodyBytes
}

/** @throws `ERR_AMST_HANDSHAKE` naming the field that is missing or wrong. */
export function decodeHello(bytes: Buffer): Hello {
  const kind = KINDS[bytes.readUInt8(5) - 1]
  const fields = Fields.of(bytes.subarray(PREAMBLE_BYTES))
  switch (kind) {
    case 'open':
      return {
        kind,
        ...fields.party(),
        previous: fields.bytes('previous', 8),
        versions: fields.versions(),
        ...(fields.has('service') && { service: fields.text('service') }),
      }
    case 'accept':
      return {
        kind,
        ...fields.party(),
        secret: fields.bytes('secret', 16),
        tag: fields.bytes('tag', 8),
        version: fields.has('version') ? fields.integer('version', 1) : 1,
        ...(fields.has('datagramPort') && { datagramPort: fields.integer('datagramPort', 0, 65_535) }),
        ...(fields.has('addresses') && { addresses: fields.addresses() }),
        ...(fields.has('carriers') && { carriers: fields.names('carriers') }),
      }
    case 'join':
      return { kind, secret: fields.bytes('secret', 16), index: fields.integer('index', 0) }
    case 'joined':
      return { kind }
    case 'refuse':
      return {
        kind,
        code: fields.text('code'),
        message: fields.text('message'),
        ...(fields.has('notice') && { notice: fields.text('notice') }),
      }
    case 'seal':
      return { kind, tag: fields.bytes('tag', 8), index: fields.integer('index', 1), serial: fields.integer('serial', 1) }
    case 'enroll':
      return { kind, request: fields.text('request') }
    case 'enrolled':
      return { kind, lengthBytes: fields.integer('lengthBytes', 1) }
    case 'relay':
      return { kind, ticket: fields.bytes('ticket', TICKET_BYTES) }
    case 'callBack':
      return { kind, token: fields.bytes('token', TICKET_BYTES) }
    case 'lane':
      return { kind, tag: fields.bytes('tag', 8), ticket: fields.bytes('ticket', TICKET_BYTES), index: fields.integer('index', 0) }
    default:
      throw amstError('ERR_AMST_HANDSHAKE', `unknown kind of hello ${bytes[5]}`)
  }
}

export const mismatch = (what: string): Error =>
  amstError(
    'ERR_AMST_SECURITY_MISMATCH',
    `${what}: give --plaintext ("plaintext" in a program) to both ends, or to neither; up to 3.4.0 it was the command's default`,
  )

const REFUSALS = [
  'ERR_AMST_IDENTITY',
  'ERR_AMST_LIMIT',
  'ERR_AMST_SECURITY_MISMATCH',
  'ERR_AMST_TLS',
  'ERR_AMST_UNTRUSTED',
  'ERR_AMST_VERSION',
] as const

/** Turns a refusal into the error that the caller gets. */
export function refusal(hello: { readonly code: string; readonly message: string }): Error {
  const code: AmstErrorCode =
    REFUSALS.find((known) => known === hello.code) ?? (hello.code.startsWith('ERR_AMST_') ? 'ERR_AMST_REFUSED' : 'ERR_AMST_REJECTED')
  return amstError(code, `the listener refused: ${hello.message}`, {
    retryable: code === 'ERR_AMST_REFUSED' || code === 'ERR_AMST_LIMIT',
    details: { peerCode: hello.code },
  })
}

/** Reads the fields of a hello, and checks each. */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>

  constructor(value: unknown) {
    this.#values = typeof value === 'object' && value !== null ? new Map(Object.entries(value)) : new Map()
  }

  static of(body: Uint8Array): Fields {
    const limits = { maxStrLength: HELLO_BYTES_MAX, maxBinLength: 64, maxArrayLength: 16, maxMapLength: 32, maxExtLength: 0 }
    const value = decodeBounded(body, (whole) => decode(whole, limits))
    if (value === undefined) throw amstError('ERR_AMST_HANDSHAKE', 'the fields of the hello are not valid msgpack')
    return new Fields(value)
  }

  party(): Party {
    const allowed = new Fields(this.#values.get('allowance'))
    return {
      node: this.text('node'),
      instance: this.bytes('instance', 16),
      streams: this.integer('streams', 1),
      allowance: parametersOf((name, least) => (name === 'reconnectMs' && !allowed.has(name) ? 0 : allowed.integer(name, least))),
      ...(this.has('services') && { services: this.names('services') }),
      ...(this.#values.get('relays') === true && { relays: true }),
    }
  }

  versions(): WireVersions {
    const value: unknown = this.#values.get('versions') ?? [1, 1]
    const [least, most] = Array.isArray(value) && value.length === 2 ? value : []
    if (Number.isInteger(least) && Number.isInteger(most) && 1 <= least && least <= most && most < 2 ** 31) return [least, most]
    throw wrong('versions')
  }

  addresses(): readonly string[] {
    const value = this.#values.get('addresses')
    const isAddress = (text: unknown): boolean => typeof text === 'string' && isLiteral(text)
    if (Array.isArray(value) && value.length <= ADDRESSES_MAX && value.every(isAddress)) return value
    throw wrong('addresses')
  }

  names(field: string): readonly string[] {
    const value = this.#values.get(field)
    if (!Array.isArray(value)) throw wrong(field)
    return value.filter((name: unknown) => typeof name === 'string')
  }

  has(name: string): boolean {
    return this.#values.has(name)
  }

  text(name: string): string {
    const value = this.#values.get(name)
    if (typeof value === 'string' && value.length > 0) return value
    throw wrong(name)
  }

  integer(name: string, least: number, most = 2 ** 31 - 1): number {
    const value = this.#values.get(name)
    if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value
    throw wrong(name)
  }

  bytes(name: string, lengthBytes: number): Uint8Array {
    const value = this.#values.get(name)
    if (isUint8Array(value) && value.byteLength === lengthBytes) return Uint8Array.from(value)
    throw wrong(name)
  }
}

const wrong = (name: string): Error => amstError('ERR_AMST_HANDSHAKE', `the hello's "${name}" is missing or wrong`)
