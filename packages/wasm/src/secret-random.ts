import { type Cipheriv, createCipheriv } from 'node:crypto'

export const SECRET_KEY_BYTES = 32
const BLOCK_BYTES = 16
/** A call of the cipher costs far more than its bytes, so this many are made ahead. */
const AHEAD_BYTES = 512

export interface SecretRandomState {
  readonly key: Uint8Array
  /** How many bytes have been drawn. */
  readonly position: number
}

/** Random bytes that are fit for secrets, and the same in a replay: the key stream of AES-256 in counter mode. */
export class SecretRandom {
  readonly #key: Uint8Array
  readonly #cipher: Cipheriv
  #position: number
  /** The key stream from `#position` on, as far as the cipher has given it. */
  #ahead: Uint8Array = new Uint8Array(0)

  constructor({ key, position }: SecretRandomState) {
    const counter = Buffer.alloc(BLOCK_BYTES)
    counter.writeBigUInt64BE(BigInt(Math.floor(position / BLOCK_BYTES)), BLOCK_BYTES - 8)
    this.#key = key
    this.#position = position
    this.#cipher = createCipheriv('aes-256-ctr', key, counter)
    this.#cipher.update(new Uint8Array(position % BLOCK_BYTES))
  }

  fill(bytes: Uint8Array): void {
    const known = this.#ahead.subarray(0, bytes.length)
    const missingBytes = bytes.length - known.length
    bytes.set(known)
    if (missingBytes > 0) {
      const made = this.#cipher.update(new Uint8Array(missingBytes + AHEAD_BYTES))
      bytes.set(made.subarray(0, missingBytes), known.length)
      this.#ahead = new Uint8Array(made.subarray(missingBytes))
    } else this.#ahead = this.#ahead.subarray(bytes.length)
    this.#position += bytes.length
  }

  state(): SecretRandomState {
    return { key: this.#key, position: this.#position }
  }
}
