// The encryption of a backup that has a passphrase. docs/internals/wire/backup.md describes the format.
import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes, scrypt } from 'node:crypto'
import { open } from 'node:fs/promises'
import { isArrayBuffer } from 'node:util/types'
import { disposeOnError, readFileLimited, readInto } from '@dwcp/base'
import { type DeltaBase, fileBase } from '@dwcp/core/delta'
import { backupError } from '../errors.js'

/** Content that can be read at any offset. */
interface Content extends DeltaBase {
  /** @param spare - Has room for the bytes, which may then be a view of it. */
  read(offset: number, lengthBytes: number, spare?: Uint8Array): Promise<Uint8Array>
}

/** Each step returns the next bytes of the file, which are valid until the next step. A piece is copied, so its buffer may be used again. */
interface Encryption {
  push(piece: Uint8Array): Uint8Array
  finish(): Uint8Array
}

export const SALT_BYTES = 16
export const NONCE_BYTES = 12
export const TAG_BYTES = 16
/** Each chunk is authenticated by itself, so that a delta can read its base at any offset. */
export const CHUNK_BYTES: number = 64 << 10
const SEALED_BYTES = CHUNK_BYTES + TAG_BYTES
/** So many chunks are decrypted in one turn of the event loop. A delta reads 256 MiB of its base at once. */
const STEP_CHUNKS = 16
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
    let ready = salt
    let readyBytes = salt.length
    let index = 0
    let filledBytes = 0
    const reserve = (chunks: number): void => {
      const neededBytes = readyBytes + chunks * SEALED_BYTES
      if (ready.length < neededBytes) ready = Buffer.concat([ready.subarray(0, readyBytes)], neededBytes)
    }
    const sealChunk = (): void => {
      const cipher = createCipheriv('aes-256-gcm', key, nonceOf(index++, filledBytes))
      const sealed = cipher.update(chunk.subarray(0, filledBytes))
      cipher.final()
      readyBytes += sealed.copy(ready, readyBytes)
      readyBytes += cipher.getAuthTag().copy(ready, readyBytes)
      free(sealed)
      filledBytes = 0
    }
    const takeReady = (): Uint8Array => {
      const bytes = ready.subarray(0, readyBytes)
      readyBytes = 0
      return bytes
    }
    return {
      push(piece) {
        reserve(Math.ceil(piece.length / CHUNK_BYTES))
        for (let at = 0; at < piece.length;) {
          const taken = piece.subarray(at, at + CHUNK_BYTES - filledBytes)
          chunk.set(taken, filledBytes)
          at += taken.length
          filledBytes += taken.length
          if (filledBytes === CHUNK_BYTES) sealChunk()
        }
        return takeReady()
      },
      finish() {
        reserve(1)
        sealChunk()
        return takeReady()
      },
    }
  }

  /** Gives the content of what `encrypt` has written. This and each read throw if it was altered, cut short, or has another key. */
  async decrypt(stored: Content): Promise<Content> {
    const last = Math.floor((stored.lengthBytes - SALT_BYTES) / SEALED_BYTES)
    const lengthBytes = stored.lengthBytes - SALT_BYTES - (last + 1) * TAG_BYTES
    if (last < 0 || lengthBytes < last * CHUNK_BYTES) throw new Error('it is cut short')
    const key = this.#derive(await stored.read(0, SALT_BYTES), 'dwcp-backup-file')
    /** Decrypts the chunks from the one that has `offset` up to `end`, and copies what fits into the target. */
    const fill = async (target: Uint8Array, offset: number, end: number): Promise<Uint8Array> => {
      const first = Math.floor(offset / CHUNK_BYTES)
      const spare = Buffer.allocUnsafeSlow(Math.min(STEP_CHUNKS, end - first) * SEALED_BYTES)
      for (let index = first; index < end;) {
        const start = SALT_BYTES + index * SEALED_BYTES
        const sealed = await stored.read(start, Math.min(spare.length, (end - index) * SEALED_BYTES, stored.lengthBytes - start), spare)
        for (let at = 0; at < sealed.length; at += SEALED_BYTES) {
          const place = index * CHUNK_BYTES - offset
          const content = openChunk(key, index++, sealed.subarray(at, at + SEALED_BYTES))
          content.copy(target, Math.max(0, place), Math.max(0, -place))
          free(content)
        }
      }
      free(spare)
      return target
    }
    // Only the last chunk proves the length, and no read reaches it if it is empty.
    await fill(new Uint8Array(0), last * CHUNK_BYTES, last + 1)
    return {
      lengthBytes,
      async read(offset, length, spare = Buffer.allocUnsafeSlow(length)) {
        if (offset + length > lengthBytes) throw new RangeError(`it has ${lengthBytes} bytes, and not ${offset + length}`)
        return fill(spare.subarray(0, length), offset, Math.ceil((offset + length) / CHUNK_BYTES))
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
export async function openContent(path: string, key: BackupKey | undefined): Promise<Content> {
  if (key === undefined) return fileBase(path)
  const file = await open(path, 'r')
  const read: Content['read'] = async (offset, length, spare = new Uint8Array(length)) => {
    const bytes = spare.subarray(0, length)
    if ((await readInto(file, offset, bytes)) < length) throw new Error('it is cut short')
    return bytes
  }
  return await disposeOnError(file, async () =>
    key.decrypt({ lengthBytes: (await file.stat()).size, read, [Symbol.asyncDispose]: () => file.close() }),
  )
}

/** Frees bytes that have their memory to themselves. Otherwise V8 collects the node's whole heap after each 64 MiB of them. */
function free({ buffer, length }: Uint8Array): void {
  if (length > 0 && length === buffer.byteLength && isArrayBuffer(buffer)) buffer.transfer(0)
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
