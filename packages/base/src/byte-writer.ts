const FIRST_BYTES = 256
/** Memory that has grown past this size for a large message is not reused. */
const MAX_SPARE_BYTES = 2 ** 20
/** Longer texts are encoded faster by a `TextEncoder`. */
const SHORT_CHARACTERS = 256
const encoder = new TextEncoder()

/** The memory of the writer that finished last. The next one reuses it, so that usually only the result is allocated. */
let spare: Uint8Array | undefined

/** Writes numbers, bytes and text as a `ByteReader` reads them, into memory that grows as needed. */
export class ByteWriter {
  #bytes: Uint8Array
  #length = 0

  constructor() {
    this.#bytes = spare ?? new Uint8Array(FIRST_BYTES)
    spare = undefined
  }

  get length(): number {
    return this.#length
  }

  u8(value: number): this {
    if (this.#length === this.#bytes.length) this.#reserve(1)
    this.#bytes[this.#length] = value
    this.#length += 1
    return this
  }

  flag(value: boolean): this {
    return this.u8(Number(value))
  }

  /** Writes 2 bytes, the highest first. */
  u16(value: number): this {
    const at = this.#advance(2)
    this.#bytes[at] = value >>> 8
    this.#bytes[at + 1] = value
    return this
  }

  /** Writes 4 bytes, the highest first. */
  u32(value: number): this {
    const at = this.#advance(4)
    this.#bytes[at] = value >>> 24
    this.#bytes[at + 1] = value >>> 16
    this.#bytes[at + 2] = value >>> 8
    this.#bytes[at + 3] = value
    return this
  }

  /** Writes an integer from 0 to 2^53 - 1 in 8 bytes, the highest first. */
  u64(value: number): this {
    return this.u32(Math.floor(value / 2 ** 32)).u32(value % 2 ** 32)
  }

  float64(value: number): this {
    const at = this.#advance(8)
    new DataView(this.#bytes.buffer, this.#bytes.byteOffset).setFloat64(at, value)
    return this
  }

  /** Writes an integer from 0 to 2^53 - 1 as LEB128. */
  varint(value: number): this {
    // Most numbers take one byte. V8 inlines this function only because the rest is in another one.
    return value < 0x80 ? this.u8(value) : this.#longVarint(value)
  }

  #longVarint(value: number): this {
    this.#reserve(8)
    let rest = value
    // Shifts would cut integers off at 32 bits, so this divides.
    while (rest >= 0x80) {
      this.#bytes[this.#length++] = (rest % 0x80) | 0x80
      rest = Math.floor(rest / 0x80)
    }
    this.#bytes[this.#length++] = rest
    return this
  }

  /** Writes a signed integer as its position in 0, -1, 1, -2, …, so that small ones are short. */
  zigzag(value: number): this {
    return this.varint(value < 0 ? -value * 2 - 1 : value * 2)
  }

  /** Writes bytes without their length. */
  raw(bytes: Uint8Array): this {
    const at = this.#advance(bytes.length)
    this.#bytes.set(bytes, at)
    return this
  }

  /** Writes the length of a text as LEB128, and the text as UTF-8. */
  text(value: string): this {
    const start = this.#length
    if (value.length <= SHORT_CHARACTERS && this.varint(value.length).#ascii(value)) return this
    this.#length = start
    const bytes = encoder.encode(value)
    return this.varint(bytes.length).raw(bytes)
  }

  /** Writes the length of a text in 2 bytes, and the text as UTF-8. @throws RangeError past 65,535 bytes. */
  text16(value: string): this {
    const start = this.#length
    if (value.length <= SHORT_CHARACTERS && this.u16(value.length).#ascii(value)) return this
    this.#length = start
    const bytes = encoder.encode(value)
    if (bytes.length > 0xffff) throw new RangeError(`a text of ${bytes.length} bytes is past 65535`)
    return this.u16(bytes.length).raw(bytes)
  }

  /** Writes the number of items as LEB128, and then each of them with `write`. */
  list<Item>(items: readonly Item[], write: (item: Item) => unknown): this {
    this.varint(items.length)
    for (const item of items) write(item)
    return this
  }

  /** Returns what was written, without copying it. The view is valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length)
  }

  /** The same, and the writer begins anew in the same memory. */
  drain(): Uint8Array {
    const written = this.view()
    this.#length = 0
    return written
  }

  /** Returns a copy of what was written. The writer cannot be used afterwards. */
  finish(): Uint8Array {
    return this.#end(this.#bytes.slice(0, this.#length))
  }

  /** The same, but a small copy is in Node's pool, which is much cheaper. Use it for bytes that are soon dropped and never transferred. */
  finishPooled(): Uint8Array {
    const { buffer, byteOffset } = Buffer.allocUnsafe(this.#length)
    const written = new Uint8Array(buffer, byteOffset, this.#length)
    written.set(this.view())
    return this.#end(written)
  }

  #end(written: Uint8Array): Uint8Array {
    if (this.#bytes.length <= MAX_SPARE_BYTES) spare = this.#bytes
    this.#bytes = NO_MEMORY
    this.#length = 0
    return written
  }

  /** Writes a text without allocating an array. @returns false if it is not ASCII. */
  #ascii(value: string): boolean {
    const at = this.#advance(value.length)
    for (let index = 0; index < value.length; index += 1) {
      const code = value.charCodeAt(index)
      if (code >= 0x80) return false
      this.#bytes[at + index] = code
    }
    return true
  }

  /** Reserves bytes, and returns the offset of the first one. It may replace `#bytes`. */
  #advance(lengthBytes: number): number {
    this.#reserve(lengthBytes)
    const at = this.#length
    this.#length += lengthBytes
    return at
  }

  #reserve(moreBytes: number): void {
    const neededBytes = this.#length + moreBytes
    if (neededBytes <= this.#bytes.length) return
    const grown = new Uint8Array(Math.max(neededBytes, 2 * this.#bytes.length, FIRST_BYTES))
    grown.set(this.#bytes.subarray(0, this.#length))
    this.#bytes = grown
  }
}

const NO_MEMORY = new Uint8Array(0)

/** Unlike that of `Buffer.concat`, the result has its memory to itself, and its `slice` makes a copy. */
export function joinBytes(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let offset = 0
  for (const part of parts) {
    whole.set(part, offset)
    offset += part.length
  }
  return whole
}
