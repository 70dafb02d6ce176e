import { amstError } from '../errors.js'
import { encodeAnswer } from './answer.js'

/** What a pack contains for a file, in the order of the numbers on the wire. The last two are sent only to receivers that accept them. */
const KINDS = [
  /** The file's bytes. It has not changed since it was listed. */
  'listed',
  /** Nothing, because the file has changed or cannot be read. */
  'missing',
  /** The file has changed: its new attributes and its bytes. */
  'changed',
  /** The reason why the file is missing, encoded as a `failed` answer. */
  'failed',
] as const
type PackedKind = (typeof KINDS)[number]

/** One file of a pack. Its bytes are in as many parts as they arrived in. */
export interface PackedFile {
  readonly entry: number
  readonly kind: PackedKind
  readonly parts: readonly Uint8Array[]
}

export const PACK_BYTES_MAX = 4_194_304
/** The most bytes of early packs that are accepted. They stay in memory until their files have been checked. */
export const EARLY_BYTES_MAX = 1_048_576
/** The header of each file in a pack: entry number, kind and length. */
export const PACKED_HEAD_BYTES = 9
/** Stands for the entry number of something that could not be listed. */
export const UNLISTED = 0xffff_ffff

/** Writes the header of a file into a pack. @returns the offset at which the file's bytes begin. */
export function packHead(pack: Buffer, offset: number, entry: number, kind: PackedKind, lengthBytes: number): number {
  pack.writeUInt32BE(entry, offset)
  pack.writeUInt8(KINDS.indexOf(kind), offset + 4)
  pack.writeUInt32BE(lengthBytes, offset + 5)
  return offset + PACKED_HEAD_BYTES
}

export function packMissing(entry: number): Buffer {
  const pack = Buffer.alloc(PACKED_HEAD_BYTES)
  packHead(pack, 0, entry, 'missing', 0)
  return pack
}

/** Returns a pack that gives the reason why a file is missing. Without `entry` it is about something that was not listed. */
export function packFailure(path: Buffer, code: string, entry: number = UNLISTED): Buffer {
  const failure = encodeAnswer({ kind: 'failed', entry, code, path })
  const pack = Buffer.alloc(PACKED_HEAD_BYTES + failure.byteLength)
  failure.copy(pack, packHead(pack, 0, entry, 'failed', failure.byteLength))
  return pack
}

/** Splits a pack into files while it arrives. The files' parts point into the given buffers. */
export class PackReader {
  readonly #head = Buffer.alloc(PACKED_HEAD_BYTES)
  #headFilled = 0
  #parts: Uint8Array[] = []
  /** How many bytes of the present file are still to come. */
  #missingBytes = 0

  /** @returns the files that are complete now. @throws `ERR_AMST_PROTOCOL` */
  take(bytes: Uint8Array): readonly PackedFile[] {
    const whole: PackedFile[] = []
    for (let offset = 0; offset < bytes.byteLength;) {
      if (this.#headFilled < PACKED_HEAD_BYTES) {
        const part = bytes.subarray(offset, offset + PACKED_HEAD_BYTES - this.#headFilled)
        this.#head.set(part, this.#headFilled)
        this.#headFilled += part.byteLength
        offset += part.byteLength
        if (this.#headFilled < PACKED_HEAD_BYTES) break
        this.#missingBytes = this.#head.readUInt32BE(5)
      } else {
        const part = bytes.subarray(offset, offset + this.#missingBytes)
        this.#parts.push(part)
        this.#missingBytes -= part.byteLength
        offset += part.byteLength
      }
      if (this.#missingBytes === 0) whole.push(this.#finish())
    }
    return whole
  }

  /** Checks that the pack has ended with a complete file. @throws `ERR_AMST_PROTOCOL` */
  end(): void {
    if (this.#headFilled > 0) throw notWhole()
  }

  #finish(): PackedFile {
    const kind = KINDS[this.#head.readUInt8(4)]
    if (kind === undefined || (kind === 'missing' && this.#parts.length > 0)) throw notWhole()
    const file = { entry: this.#head.readUInt32BE(0), kind, parts: this.#parts }
    this.#parts = []
    this.#headFilled = 0
    return file
  }
}

const notWhole = (): Error => amstError('ERR_AMST_PROTOCOL', 'a pack does not consist of complete files')
