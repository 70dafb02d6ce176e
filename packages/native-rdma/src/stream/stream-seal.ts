// AES-256-GCM (NIST SP 800-38D) with keys and nonces derived as in TLS 1.3 (RFC 8446, 5.3, 7.2 and 7.3): the JavaScript counterpart of
// native/stream/stream_seal.h.

import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from 'node:crypto'
import { checkBoolean, checkBytes } from '@dwcp/base'
import { checkOptions } from '../addon/check-arguments.js'

/**
 * The secrets of one connection, 32 bytes for each direction. Two connections must never share them: the record numbers of both begin at 0,
 * so nonces would repeat. @public
 */
export interface StreamSecrets {
  readonly send: Uint8Array
  readonly receive: Uint8Array
}

/** Options of {@link streamSecrets}. @public */
export interface StreamSecretsOptions {
  /** At least 32 bytes that only the two ends know, for example from the exporter of their TLS session. */
  readonly shared: Uint8Array
  /** The connection's number among those with the same `shared`: a safe integer. Both ends must make sure that no number is used twice. */
  readonly serial: number
  readonly isCaller: boolean
}

export const SECRET_BYTES = 32
export const TAG_BYTES = 16
const KEY_BYTES = 32
const IV_BYTES = 12
const CIPHER = 'aes-256-gcm'
const REKEY_RECORDS = 2 ** 31
/** With the longest frame added, this is still below the 2^36 bytes that one key may encrypt. */
export const REKEY_BYTES: number = 2 ** 35

/**
 * Derives the secrets of one connection (HKDF-SHA-256, RFC 5869). The called end must accept each serial only once, and must send nothing
 * before the caller has proved that it has the keys. Otherwise an attacker who replays recorded messages makes it use a nonce twice.
 *
 * @throws RangeError if `shared` is too short or `serial` is no safe integer from 0 on.
 * @public
 */
export function streamSecrets(options: StreamSecretsOptions): StreamSecrets {
  checkOptions(options)
  checkBytes('shared', options.shared)
  checkBoolean('isCaller', options.isCaller)
  const { shared, serial, isCaller } = options
  if (shared.byteLength < SECRET_BYTES) throw new RangeError(`shared must have ${SECRET_BYTES} bytes or more, not ${shared.byteLength}`)
  if (!Number.isSafeInteger(serial) || serial < 0) throw new RangeError(`serial must be a safe integer, not ${serial}`)
  const salt = Buffer.alloc(8)
  salt.writeBigUInt64BE(BigInt(serial))
  const derive = (label: string): Uint8Array => new Uint8Array(hkdfSync('sha256', shared, salt, label, SECRET_BYTES))
  const caller = derive('dwcp stream caller')
  const listener = derive('dwcp stream listener')
  return isCaller ? { send: caller, receive: listener } : { send: listener, receive: caller }
}

/** HKDF-Expand for an output of at most one block. */
const expand = (secret: Uint8Array, label: string, lengthBytes: number): Buffer =>
  createHmac('sha256', secret).update(label).update(Uint8Array.of(1)).digest().subarray(0, lengthBytes)

/** The key and the nonces of one direction. Each record has its own nonce, and both ends change the key at the same frame. */
class RecordKeys {
  readonly #rekeyBytes: number
  #secret: Uint8Array
  #key: Buffer
  #iv: Buffer
  #records = 0
  #bytes = 0

  constructor(secret: Uint8Array, rekeyBytes: number) {
    this.#rekeyBytes = rekeyBytes
    this.#secret = Uint8Array.from(secret)
    this.#key = expand(this.#secret, 'dwcp key', KEY_BYTES)
    this.#iv = expand(this.#secret, 'dwcp iv', IV_BYTES)
  }

  protected beginFrame(): void {
    if (this.#bytes < this.#rekeyBytes && this.#records < REKEY_RECORDS) return
    this.#secret = expand(this.#secret, 'dwcp next', SECRET_BYTES)
    this.#key = expand(this.#secret, 'dwcp key', KEY_BYTES)
    this.#iv = expand(this.#secret, 'dwcp iv', IV_BYTES)
    this.#records = 0
    this.#bytes = 0
  }

  protected beginRecord(bytes: number): { readonly key: Buffer; readonly nonce: Buffer } {
    const nonce = Buffer.from(this.#iv)
    // The record number stays below 2^32, so only the lower half of the nonce changes.
    nonce.writeUInt32BE((nonce.readUInt32BE(8) ^ this.#records) >>> 0, 8)
    this.#records += 1
    this.#bytes += bytes
    return { key: this.#key, nonce }
  }
}

export class Sealer extends RecordKeys {
  /** Gives the encrypted head and, if there is a body, the encrypted body. */
  frame(head: Uint8Array, body: Uint8Array): Buffer[] {
    this.beginFrame()
    const parts = this.#record(head)
    return body.byteLength > 0 ? [...parts, ...this.#record(body)] : parts
  }

  #record(bytes: Uint8Array): Buffer[] {
    const { key, nonce } = this.beginRecord(bytes.byteLength)
    const cipher = createCipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES })
    return [cipher.update(bytes), cipher.final(), cipher.getAuthTag()]
  }
}

export class Opener extends RecordKeys {
  /** @returns undefined if the bytes are not the next head that the peer encrypted */
  head(sealed: Uint8Array): Buffer | undefined {
    this.beginFrame()
    return this.body(sealed)
  }

  /** @returns undefined if the bytes are not the next body that the peer encrypted */
  body(sealed: Uint8Array): Buffer | undefined {
    const lengthBytes = sealed.byteLength - TAG_BYTES
    const { key, nonce } = this.beginRecord(lengthBytes)
    const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES }).setAuthTag(sealed.subarray(lengthBytes))
    const opened = decipher.update(sealed.subarray(0, lengthBytes))
    try {
      decipher.final()
    } catch {
      // The only error that `final` can throw here is a wrong tag.
      return undefined
    }
    return opened
  }
}
