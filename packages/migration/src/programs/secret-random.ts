import { type Cipheriv, createCipheriv } from 'node:crypto'

export const SECRET_KEY_BYTES = 32
const BLOCK_BYTES = 16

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

  constructor({ key, position }: SecretRandomState) {
    const counter = Buffer.alloc(BLOCK_BYTES)
    counter.writeBigUInt64BE(BigInt(Math.floor(position / BLOCK_BYTES)), BLOCK_BYTES - 8)
    this.#key = key
    this.#position = position
    this.#cipher = createCipheriv('aes-256-ctr', key, counter)
    this.#cipher.update(new Uint8Array(position % BLOCK_BYTES))
  }

  fill(bytes: Uint8Array): void {
    bytes.set(this.#cipher.update(bytes.fill(0)))
    this.#position += bytes.length
  }

  state(): SecretRandomState {
    return { key: this.#key, position: this.#position }
  }
}
