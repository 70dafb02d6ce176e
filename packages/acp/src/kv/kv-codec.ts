// The store's binary format: numbers as LEB128, texts and bytes after their length. The reader checks everything that comes.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { KvError } from './kv-error.js'

const LONE_SURROGATE = /\p{Surrogate}/u
/** How many bytes the number 2^53 - 1 takes. */
const NUMBER_BYTES_MAX = 8

/** Writes the store's binary format. It has a `ByteWriter` and extends none, because V8 takes longer to construct derived classes. */
export class KvWriter {
  readonly #to = new ByteWriter()

  get length(): number {
    return this.#to.length
  }

  /** Writes an integer from 0 to 2^53 - 1. Throws a `RangeError` for others. */
  number(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is no integer from 0 to 2^53 - 1`)
    this.#to.varint(value)
    return this
  }

  bytes(value: Uint8Array): this {
    this.#to.varint(value.length).raw(value)
    return this
  }

  /** Writes a text. Throws `ERR_KV_MALFORMED` for a lone surrogate, because UTF-8 would turn all of them into the same bytes. */
  text(value: string): this {
    const start = this.#to.length
    this.#to.text(value)
    // A lone surrogate becomes three bytes. Without this comparison, each text would have to be searched.
    const isLonger = this.#to.length - start > value.length + 2
    if (isLonger && LONE_SURROGATE.test(value)) throw malformed(`${JSON.stringify(value)} holds half of a character`)
    return this
  }

  texts(values: readonly string[]): this {
    return this.list(values, (value) => this.text(value))
  }

  list<Item>(items: readonly Item[], write: (item: Item) => void): this {
    this.#to.list(items, write)
    return this
  }

  /** Returns what was written, as a view that is valid until the next write, and begins anew. */
  drain(): Uint8Array {
    return this.#to.drain()
  }

  /** Returns a copy of what was written. The writer cannot be used afterwards. */
  finish(): Uint8Array {
    return this.#to.finish()
  }

  /** The same for bytes that are soon dropped and never transferred. */
  finishPooled(): Uint8Array {
    return this.#to.finishPooled()
  }
}

/**
 * Reads the store's binary format. All methods throw `ERR_KV_MALFORMED` for invalid or missing bytes, and `ERR_KV_LIMIT` past a limit. The
 * texts of these errors never change: they are results of commands, which must be the same on all members, whatever their software.
 */
export class KvReader {
  readonly #from: ByteReader

  constructor(bytes: Uint8Array, offset = 0) {
    this.#from = new ByteReader(bytes, malformed, offset)
  }

  get offset(): number {
    return this.#from.offset
  }

  get isAtEnd(): boolean {
    return this.#from.isAtEnd
  }

  number(): number {
    const start = this.#from.offset
    try {
      return this.#from.varint()
    } catch {
      throw malformedNumber(this.#from.offset - start)
    }
  }

  /** Reads bytes as a copy, so that a small value does not keep a large message in memory. */
  copy(limitBytes: number, what: string): Uint8Array {
    // slice() would not copy if the bytes are a Buffer of Node.
    return new Uint8Array(this.view(limitBytes, what))
  }

  view(limitBytes: number, what: string): Uint8Array {
    return this.#from.take(this.#length(limitBytes, what))
  }

  text(limitBytes: number, what: string): string {
    const length = this.#length(limitBytes, what)
    try {
      return this.#from.utf8(length)
    } catch {
      throw malformed(`a ${what} in them is not UTF-8`)
    }
  }

  list<Item>(limit: number, what: string, read: (reader: this) => Item): readonly Item[] {
    const length = this.number()
    if (length > limit) throw new KvError('ERR_KV_LIMIT', `${length} ${what}: at most ${limit}`, { limit })
    const items: Item[] = []
    while (items.length < length) items.push(read(this))
    return items
  }

  /** Refuses bytes after the end. Otherwise one message could have several encodings. */
  end(): void {
    if (!this.isAtEnd) throw malformed(`${this.#from.leftBytes} bytes follow their end`)
  }

  /** Reads a length, of which as many bytes follow. */
  #length(limitBytes: number, what: string): number {
    const length = this.number()
    if (length > limitBytes) throw new KvError('ERR_KV_LIMIT', `a ${what} of ${length} bytes: at most ${limitBytes}`, { limit: limitBytes })
    if (length > this.#from.leftBytes) throw malformed(`they end inside a ${what}`)
    return length
  }
}

const malformedNumber = (lengthBytes: number): KvError =>
  malformed(lengthBytes < NUMBER_BYTES_MAX ? 'they end inside a number' : 'a number in them is 2^53 or more')

export function malformed(why: string): KvError {
  return new KvError('ERR_KV_MALFORMED', `these bytes are nothing this version of the store knows: ${why}`)
}
