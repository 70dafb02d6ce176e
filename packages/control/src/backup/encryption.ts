// The encryption of a backup that has a passphrase. docs/wire/backup.md describes the format.
import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes, scrypt } from 'node:crypto'
import { disposeOnError, readFileLimited } from '@dwcp/base'
import { type DeltaBase, fileBase } from '@dwcp/core/delta'
import { backupError } from '../errors.js'

/** Each step returns the next bytes of the file. A piece is copied, so its buffer may be used again. */
interface Encryption {
  push(piece: Uint8Array): Uint8Array
  finish(): Uint8Array
}

export const SALT_BYTES = 16
export const NONCE_BYTES = 12
export const TAG_BYTES = 16
/** Each chunk is authenticated by itself, so that a delta can read its base at any offset. */
export const CHUNK_BYTES: number = 64 << 10
const PASSPHRASE_LENGTH_MIN = 12

/** The key of the backups that build on one another. Each file has a key of its own, which follows from this one and a random salt. */
export class BackupKey {
  readonly salt: string
  readonly #secret: Buffer

  private constructor(salt: string, secret: Buffer) {
    this.salt = salt
    this.#secret = secret
  }

  /** @param salt - In base64. @throws `ERR_CONTROL_BACKUP` if the passphrase is too short */
  static async of(passphraseFile: string, salt: string = randomBytes(SALT_BYTES).toString('base64')): Promise<BackupKey> {
    return new BackupKey(salt, await keyFrom(passphraseFile, Buffer.from(salt, 'base64')))
  }

  /** Stands for a name where everybody can read it. A plain hash would confirm a guess. */
  disguise(name: string): string {
    return createHmac('sha256', this.#derive(Buffer.alloc(0), 'dwcp-backup-name'))
      .update(name)
      .digest('hex')
      .slice(0, 32)
  }

  /** Begins a file. */
  encrypt(): Encryption {
    const salt = randomBytes(SALT_BYTES)
    const key = this.#derive(salt, 'dwcp-backup-file')
    const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
    const ready: Uint8Array[] = [salt]
    let index = 0
    let filledBytes = 0
    const sealChunk = (): void => {
      const cipher = createCipheriv('aes-256-gcm', key, nonceOf(index++, filledBytes))
      ready.push(cipher.update(chunk.subarray(0, filledBytes)), cipher.final(), cipher.getAuthTag())
      filledBytes = 0
    }
    return {
      push(piece) {
        for (let at = 0; at < piece.length;) {
          const taken = piece.subarray(at, at + CHUNK_BYTES - filledBytes)
          chunk.set(taken, filledBytes)
          at += taken.length
          filledBytes += taken.length
          if (filledBytes === CHUNK_BYTES) sealChunk()
        }
        return Buffer.concat(ready.splice(0))
      },
      finish() {
        sealChunk()
        return Buffer.concat(ready)
      },
    }
  }

  /** Gives the content of what `encrypt` has written. This and each read throw if it was altered, cut short, or has another key. */
  async decrypt(stored: DeltaBase): Promise<DeltaBase> {
    const stride = CHUNK_BYTES + TAG_BYTES
    const last = Math.floor((stored.lengthBytes - SALT_BYTES) / stride)
    const lengthBytes = stored.lengthBytes - SALT_BYTES - (last + 1) * TAG_BYTES
    if (last < 0 || lengthBytes < last * CHUNK_BYTES) throw new Error('it is cut short')
    const key = this.#derive(await stored.read(0, SALT_BYTES), 'dwcp-backup-file')
    const readChunks = async (first: number, end: number): Promise<Buffer> => {
      const start = SALT_BYTES + first * stride
      const sealed = await stored.read(start, Math.min(SALT_BYTES + end * stride, stored.lengthBytes) - start)
      const open = (at: number): Buffer => openChunk(key, first + at, sealed.subarray(at * stride, (at + 1) * stride))
      return Buffer.concat(Array.from({ length: end - first }, (_, at) => open(at)))
    }
    // Only the last chunk proves the length, and no read reaches it if it is empty.
    await readChunks(last, last + 1)
    return {
      lengthBytes,
      async read(offset, length) {
        if (offset + length > lengthBytes) throw new RangeError(`it has ${lengthBytes} bytes, and not ${offset + length}`)
        const first = Math.floor(offset / CHUNK_BYTES)
        return (await readChunks(first, Math.ceil((offset + length) / CHUNK_BYTES))).subarray(offset % CHUNK_BYTES).subarray(0, length)
      },
      [Symbol.asyncDispose]: () => stored[Symbol.asyncDispose](),
    }
  }

  #derive(salt: Uint8Array, purpose: string): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#secret, salt, purpose, 32))
  }
}

export const encryptedLength = (bytes: number): number => SALT_BYTES + bytes + (Math.floor(bytes / CHUNK_BYTES) + 1) * TAG_BYTES

/** Opens the content of a backup's file, which is encrypted if the backup has a key. */
export async function openContent(path: string, key: BackupKey | undefined): Promise<DeltaBase> {
  const file = await fileBase(path)
  return key === undefined ? file : disposeOnError(file, () => key.decrypt(file))
}

/** The last chunk is the only one that is not full, and its nonce says so. */
function nonceOf(index: number, lengthBytes: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES)
  nonce.writeUIntBE(index, NONCE_BYTES - 7, 6)
  nonce.writeUInt8(Number(lengthBytes < CHUNK_BYTES), NONCE_BYTES - 1)
  return nonce
}

function openChunk(key: Buffer, index: number, sealed: Uint8Array): Buffer {
  const decipher = createDecipheriv('aes-256-gcm', key, nonceOf(index, sealed.length - TAG_BYTES), { authTagLength: TAG_BYTES })
  const content = decipher.setAuthTag(sealed.subarray(-TAG_BYTES)).update(sealed.subarray(0, -TAG_BYTES))
  try {
    decipher.final()
  } catch (cause) {
    throw new Error('it is not as it was encrypted', { cause })
  }
  return content
}

export const wrongPassphrase = (file: string): Error => backupError(`the passphrase in ${file} is not the one of this backup`)

/** The passphrase is the first line of the file, whichever editor has written it. Stored backups depend on just this decoding. */
export async function keyFrom(file: string, salt: Uint8Array): Promise<Buffer> {
  const bytes = await readFileLimited(file, { maxBytes: 4096 })
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf8'
  const [passphrase = ''] = new TextDecoder(encoding)
    .decode(bytes)
    .normalize()
    .split(/[\r\n]/)
  if (passphrase.length < PASSPHRASE_LENGTH_MIN)
    throw backupError(`the first line of ${file} must be a passphrase of ${PASSPHRASE_LENGTH_MIN} characters or more`)
  return new Promise((done, fail) =>
    scrypt(passphrase, salt, 32, { N: 2 ** 17, maxmem: 256 << 20 }, (error, key) => (error ? fail(error) : done(key))),
  )
}
