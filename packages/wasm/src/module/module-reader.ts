import { ByteReader } from '@dwcp/base'
import { unsupported } from '../errors.js'

/** Reads a WebAssembly binary. It throws `ERR_MIGRATION_UNSUPPORTED` where the binary is malformed. */
export class ModuleReader extends ByteReader {
  constructor(bytes: Uint8Array, offset?: number, endOffset?: number) {
    super(bytes, malformed, offset, endOffset)
  }

  /** Reads an unsigned LEB128 of at most 32 bits: an index, a length or a size. */
  index(): number {
    const start = this.offset
    const value = this.varint()
    if (value >= 2 ** 32 || this.offset - start > 5) throw this.error('a number has more than 32 bits')
    return value
  }

  /** Skips a signed LEB128 of up to `maxBytes` bytes. */
  skipSigned(maxBytes: number): void {
    for (let i = 0; i < maxBytes; i++) if (this.u8() < 0x80) return
    throw this.error(`a number has more than ${maxBytes} bytes`)
  }

  /** Returns a reader for the next `lengthBytes` alone, and skips them in this one. */
  section(lengthBytes: number): ModuleReader {
    const start = this.offset
    this.take(lengthBytes)
    return new ModuleReader(this.bytes, start, this.offset)
  }

  name(): string {
    return this.utf8(this.index())
  }

  /**
   * Reads a count of items, each of which takes at least one byte. A count above the number of remaining bytes is refused before memory
   * is allocated.
   */
  count(): number {
    const count = this.index()
    if (count > this.leftBytes) throw this.error(`${count} items announced in ${this.leftBytes} bytes`)
    return count
  }
}

function malformed(reason: string, offset: number): Error {
  return unsupported(`the module is malformed at byte ${offset}: ${reason}`, { offset })
}
