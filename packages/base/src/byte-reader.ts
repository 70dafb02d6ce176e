/** Node replaces bytes that are not UTF-8 by this character. A valid text may contain it, too. */
const REPLACEMENT = '\uFFFD'
/** An array for each length of a short text. Such a text is made of its codes faster than Node decodes it. */
const SHORT_TEXTS = Array.from({ length: 33 }, (_, length) => Array.from({ length }, () => 0))
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Makes the error for bytes that cannot be read. */
export type ReadErrorFactory = (reason: string, offset: number) => Error

/** Reads numbers, bytes and text that may come from anybody. It never reads past the end, and allocates nothing for missing bytes. */
export class ByteReader {
  readonly bytes: Uint8Array
  /** The offset behind the last byte that may be read. */
  readonly endOffset: number
  readonly #errorFor: ReadErrorFactory
  /** The same bytes as a Buffer. It is made only when needed, because it moves a small array out of V8's heap. */
  #buffer: Buffer | undefined
  #offset: number

  constructor(bytes: Uint8Array, errorFor: ReadErrorFactory, offset = 0, endOffset: number = bytes.length) {
    this.bytes = bytes
    this.endOffset = endOffset
    this.#errorFor = errorFor
    this.#offset = offset
  }

  get offset(): number {
    return this.#offset
  }

  get leftBytes(): number {
    return this.endOffset - this.#offset
  }

  get isAtEnd(): boolean {
    return this.#offset === this.endOffset
  }

  u8(): number {
    const at = this.#offset
    // This runs for nearly every field, so it does not go through #advance.
    if (at >= this.endOffset) throw this.#missing(1)
    this.#offset = at + 1
    return this.bytes[at] ?? 0
  }

  /** Reads 2 bytes, the highest first. */
  u16(): number {
    const at = this.#advance(2)
    return (this.#byteAt(at) << 8) | this.#byteAt(at + 1)
  }

  /** Reads 4 bytes, the highest first. */
  u32(): number {
    const at = this.#advance(4)
    return this.#byteAt(at) * 2 ** 24 + ((this.#byteAt(at + 1) << 16) | (this.#byteAt(at + 2) << 8) | this.#byteAt(at + 3))
  }

  /** Reads an integer up to 2^53 - 1 in 8 bytes, the highest first. */
  u64(): number {
    const value = this.u32() * 2 ** 32 + this.u32()
    if (value > Number.MAX_SAFE_INTEGER) throw this.error('a number is past 2^53 - 1')
    return value
  }

  float64(): number {
    const at = this.#advance(8)
    return this.#asBuffer().readDoubleBE(at)
  }

  /** Reads 0 or 1 and refuses other bytes, so that each message has only one encoding and can be signed. */
  flag(): boolean {
    const value = this.u8()
    if (value > 1) throw this.error(`${value} is neither yes nor no`)
    return value === 1
  }

  /** Reads an unsigned LEB128 up to 2^53 - 1. */
  varint(): number {
    const first = this.u8()
    // Most numbers take one byte. V8 inlines this function only because the rest is in another one.
    return first < 0x80 ? first : this.#longVarint(first)
  }

  #longVarint(first: number): number {
    let value = first & 0x7f
    for (let scale = 0x80; scale <= 2 ** 49; scale *= 0x80) {
      const byte = this.u8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break
        return value
      }
    }
    throw this.error('a number is past 2^53 - 1')
  }

  /** Reads a signed integer that was written as its position in 0, -1, 1, -2, … */
  zigzag(): number {
    const value = this.varint()
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  }

  /** Returns the next bytes as a view of the input, not as a copy. */
  take(lengthBytes: number): Uint8Array {
    const at = this.#advance(lengthBytes)
    return this.bytes.subarray(at, at + lengthBytes)
  }

  /** Reads the next bytes as text, and refuses what is not UTF-8. */
  utf8(lengthBytes: number): string {
    const at = this.#advance(lengthBytes)
    const codes = SHORT_TEXTS[lengthBytes]
    if (codes !== undefined && this.#readAscii(at, codes)) return String.fromCharCode(...codes)
    const text = this.#asBuffer().toString('utf8', at, at + lengthBytes)
    if (!text.includes(REPLACEMENT)) return text
    try {
      return strictDecoder.decode(this.bytes.subarray(at, at + lengthBytes))
    } catch {
      throw this.error('a text is not UTF-8')
    }
  }

  /** Reads a text as `ByteWriter.text16` writes it, and refuses what is not UTF-8. */
  text16(): string {
    return this.utf8(this.u16())
  }

  /** Reads the next bytes as hexadecimal digits. */
  hex(lengthBytes: number): string {
    const at = this.#advance(lengthBytes)
    return this.#asBuffer().toString('hex', at, at + lengthBytes)
  }

  /** Reads a list as `ByteWriter.list` writes it. A count that is too high does no harm: `read` fails where the bytes end. */
  list<Item>(read: () => Item): Item[] {
    const items: Item[] = []
    for (let left = this.varint(); left > 0; left -= 1) items.push(read())
    return items
  }

  /** Returns all bytes that are left as a view. */
  rest(): Uint8Array {
    return this.take(this.leftBytes)
  }

  /** Refuses bytes that are left over. Otherwise one message could have several encodings. */
  end(): void {
    if (!this.isAtEnd) throw this.error(`${this.leftBytes} bytes are left over`)
  }

  /** Makes the error that this reader throws, for the present offset. */
  error(reason: string): Error {
    return this.#errorFor(reason, this.#offset)
  }

  /** Fills `codes`. @returns whether all of them are ASCII. */
  #readAscii(offset: number, codes: number[]): boolean {
    let bits = 0
    for (let at = 0; at < codes.length; at += 1) {
      const code = this.#byteAt(offset + at)
      codes[at] = code
      bits |= code
    }
    return bits < 0x80
  }

  #byteAt(offset: number): number {
    return this.bytes[offset] ?? 0
  }

  /** Skips bytes, and returns the offset of the first one. */
  #advance(lengthBytes: number): number {
    const at = this.#offset
    if (lengthBytes > this.endOffset - at) throw this.#missing(lengthBytes)
    this.#offset = at + lengthBytes
    return at
  }

  #missing(lengthBytes: number): Error {
    return this.error(`the bytes end ${lengthBytes - this.leftBytes} too soon`)
  }

  #asBuffer(): Buffer {
    this.#buffer ??= Buffer.from(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength)
    return this.#buffer
  }
}
