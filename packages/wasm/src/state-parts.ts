import { ByteWriter, joinBytes } from '@dwcp/base'
import { invalidState } from './errors.js'

/** The kinds of state that the driver sends besides pages. */
export type OpaqueKind = 'module' | 'host' | 'since' | 'log'

const TYPES: Readonly<Record<OpaqueKind, number>> = { module: 1, host: 2, since: 3, log: 4 }
const HEADER_BYTES = 9
const PART_BYTES = 1 << 20

export function isOpaquePart(kind: OpaqueKind, framed: Uint8Array): boolean {
  return framed[0] === TYPES[kind]
}

/** Cuts `bytes` into parts of at most 1 MiB: type (1 byte), length of the whole (u32), offset of this part (u32), its bytes. */
export function* opaqueParts(kind: OpaqueKind, bytes: Uint8Array): Iterable<Uint8Array> {
  let offset = 0
  do {
    const part = bytes.subarray(offset, offset + PART_BYTES)
    yield joinBytes([new ByteWriter().u8(TYPES[kind]).u32(bytes.length).u32(offset).finish(), part])
    offset += part.length
  } while (offset < bytes.length)
}

/** Joins the parts that {@link opaqueParts} made, which come in order. More than `maxBytes` is refused before it is stored. */
export class PartJoiner {
  readonly #kind: OpaqueKind
  readonly #maxBytes: number
  readonly #parts: Uint8Array[] = []
  #received = 0

  constructor(kind: OpaqueKind, maxBytes: number) {
    this.#kind = kind
    this.#maxBytes = maxBytes
  }

  /**
   * @returns the whole when the last part has come, and undefined before. The next part begins another whole.
   * @throws `ERR_MIGRATION_STATE_INVALID`.
   */
  add(framed: Uint8Array): Uint8Array | undefined {
    if (framed.length < HEADER_BYTES) throw invalidState(`an opaque part of ${framed.length} bytes`)
    const view = new DataView(framed.buffer, framed.byteOffset, framed.byteLength)
    if (view.getUint8(0) !== TYPES[this.#kind])
      throw invalidState(`an opaque part of type ${view.getUint8(0)} where the ${this.#kind} belongs`)
    const total = view.getUint32(1)
    const part = framed.subarray(HEADER_BYTES)
    if (total > this.#maxBytes) throw invalidState(`a ${this.#kind} of ${total} bytes; ${this.#maxBytes} are allowed`)
    if (view.getUint32(5) !== this.#received || this.#received + part.length > total)
      throw invalidState(`a part of the ${this.#kind} in the wrong place`)
    if (part.length === 0 && total > 0) throw invalidState(`an empty part of the ${this.#kind}`)
    this.#parts.push(part.slice())
    this.#received += part.length
    if (this.#received < total) return undefined
    this.#received = 0
    return joinBytes(this.#parts.splice(0))
  }
}
