// Encrypts each datagram by itself with AES-256-GCM. Nonces are built as in TLS 1.3 (RFC 8446, 5.3), from the number that each datagram
// carries.
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto'
import { ReplayWindow } from '../protocol/replay-window.js'

/** The longest datagram. Every path can carry that much (RFC 9000, 14). */
export const DATAGRAM_BYTES_MAX = 1200
const FIRST_BYTE = 0xd1
const SESSION_TAG_BYTES = 8
/** The header: a fixed first byte, the session's tag, and the datagram's number. */
const HEAD_BYTES = 17
const SEQUENCE_AT = 9
const AUTH_TAG_BYTES = 16
/** How much longer a datagram is than its body. */
export const SEAL_BYTES: number = HEAD_BYTES + AUTH_TAG_BYTES
const CIPHER = 'aes-256-gcm'
const KEY_BYTES = 32
const IV_BYTES = 12
/**
 * How many datagrams one key encrypts: 2^31 blocks of 16 bytes. The chance to tell their ciphertext from random data is then 2^-67 (RFC
 * 9001, B.1).
 */
const EPOCH_DATAGRAMS = 2 ** 24

/** What both ends of a session derive their datagram keys from. */
export interface DatagramSecret {
  /** With TLS a secret from its exporter. In plaintext the secret of the hello, which everyone who reads the connection knows too. */
  readonly shared: Uint8Array
  /** The session's tag, which each datagram carries. */
  readonly tag: Uint8Array
  readonly isCaller: boolean
}

interface EpochKey {
  readonly epoch: number
  readonly key: Uint8Array
  readonly iv: Buffer
}

/** The keys of one direction. The last two are cached. */
class EpochKeys {
  readonly #secret: DatagramSecret
  readonly #label: string
  #kept: readonly EpochKey[] = []

  constructor(secret: DatagramSecret, ofCaller: boolean) {
    this.#secret = secret
    this.#label = ofCaller ? 'dwcp datagram caller' : 'dwcp datagram listener'
  }

  of(epoch: number): EpochKey {
    return this.#kept.find((one) => one.epoch === epoch) ?? this.#derive(epoch)
  }

  /** Caches a key. Call it only after the key was used with success, so that forged datagrams cannot displace the good ones. */
  keep(key: EpochKey): void {
    if (!this.#kept.includes(key)) this.#kept = [...this.#kept.slice(-1), key]
  }

  #derive(epoch: number): EpochKey {
    const info = Buffer.alloc(this.#label.length + 8)
    info.write(this.#label)
    info.writeBigUInt64BE(BigInt(epoch), this.#label.length)
    const bytes = Buffer.from(hkdfSync('sha256', this.#secret.shared, this.#secret.tag, info, KEY_BYTES + IV_BYTES))
    return { epoch, key: bytes.subarray(0, KEY_BYTES), iv: bytes.subarray(KEY_BYTES) }
  }
}

/** Encrypts the datagrams that one end sends in a session. No number is used twice. */
export class DatagramSealer {
  readonly #keys: EpochKeys
  readonly #head = Buffer.alloc(HEAD_BYTES)
  #next = 0

  constructor(secret: DatagramSecret) {
    this.#keys = new EpochKeys(secret, secret.isCaller)
    this.#head.writeUInt8(FIRST_BYTE)
    this.#head.set(secret.tag, 1)
  }

  seal(body: Uint8Array): Buffer {
    const sequence = this.#next
    this.#next += 1
    const key = this.#keys.of(Math.floor(sequence / EPOCH_DATAGRAMS))
    this.#keys.keep(key)
    this.#head.writeBigUInt64BE(BigInt(sequence), SEQUENCE_AT)
    const cipher = createCipheriv(CIPHER, key.key, nonceOf(key.iv, sequence), { authTagLength: AUTH_TAG_BYTES }).setAAD(this.#head)
    return Buffer.concat([this.#head, cipher.update(body), cipher.final(), cipher.getAuthTag()])
  }
}

/** The content of a datagram that the peer encrypted and that has not arrived before. */
export interface OpenedDatagram {
  readonly body: Buffer
  /** Whether no datagram with a higher number has arrived before. */
  readonly isNewest: boolean
}

/** Decrypts the datagrams that the other end sent in a session, each once. */
export class DatagramOpener {
  readonly #keys: EpochKeys
  readonly #window = new ReplayWindow()

  constructor(secret: DatagramSecret) {
    this.#keys = new EpochKeys(secret, !secret.isCaller)
  }

  /** A cheap check of the number, before the datagram is decrypted. */
  isFresh(datagram: Buffer): boolean {
    const sequence = sequenceOf(datagram)
    if (sequence === undefined || !this.#window.isNew(sequence)) return false
    // Otherwise forged numbers could make this end derive any number of keys.
    return sequence <= Math.max(0, this.#window.highest) + EPOCH_DATAGRAMS
  }

  /** Decrypts a datagram. Call {@link DatagramOpener.isFresh} first. @returns undefined if it is not the peer's, or has arrived before. */
  open(datagram: Buffer): OpenedDatagram | undefined {
    const sequence = sequenceOf(datagram)
    if (sequence === undefined) return undefined
    const key = this.#keys.of(Math.floor(sequence / EPOCH_DATAGRAMS))
    const end = datagram.byteLength - AUTH_TAG_BYTES
    const decipher = createDecipheriv(CIPHER, key.key, nonceOf(key.iv, sequence), { authTagLength: AUTH_TAG_BYTES })
      .setAAD(datagram.subarray(0, HEAD_BYTES))
      .setAuthTag(datagram.subarray(end))
    const body = decipher.update(datagram.subarray(HEAD_BYTES, end))
    try {
      decipher.final()
    } catch {
      // The only error here is a wrong authentication tag.
      return undefined
    }
    this.#keys.keep(key)
    const isNewest = sequence > this.#window.highest
    return this.#window.take(sequence) ? { body, isNewest } : undefined
  }
}

/** Returns the tag of the session that a datagram claims to belong to; undefined if it is no datagram of this protocol. */
export function sessionTagOf(datagram: Buffer): string | undefined {
  const isOne = datagram.byteLength > SEAL_BYTES && datagram.byteLength <= DATAGRAM_BYTES_MAX && datagram[0] === FIRST_BYTE
  return isOne ? datagram.toString('latin1', 1, 1 + SESSION_TAG_BYTES) : undefined
}

function sequenceOf(datagram: Buffer): number | undefined {
  const sequence = Number(datagram.readBigUInt64BE(SEQUENCE_AT))
  return Number.isSafeInteger(sequence) ? sequence : undefined
}

function nonceOf(iv: Buffer, sequence: number): Buffer {
  const nonce = Buffer.from(iv)
  nonce.writeUInt32BE((nonce.readUInt32BE(4) ^ Math.floor(sequence / 2 ** 32)) >>> 0, 4)
  nonce.writeUInt32BE((nonce.readUInt32BE(8) ^ (sequence >>> 0)) >>> 0, 8)
  return nonce
}
