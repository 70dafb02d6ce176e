import { ByteWriter } from '@dwcp/base'
import { corrupt } from '../errors.js'

/**
 * Writes or reads bits. A writer returns the value that it is given, and a reader ignores it and returns the value that was written. So the
 * same code encodes and decodes a column.
 */
export interface Coder {
  readonly writing: boolean
  /** Codes one bit with the odds `odds[at]`, and adapts them to it. */
  bit(odds: Odds, at: number, bit: number): number
  /** Codes `width` bits, from 0 to 53, at even odds. */
  bits(value: number, width: number): number
}

/** Adaptive odds. Each has the probability of a 1 in 22 bits and the number of its uses in 10 bits, so stored that 0 means even odds. */
export type Odds = Uint32Array

const EVEN = 0x80000000
const COUNT_LIMIT = 250
/** The rate at which the nth bit adapts a probability: 1 / (n + 1.5) of its error (Krichevsky, Trofimov 1981), in units of 1/65536. */
const RATES = Float64Array.from({ length: COUNT_LIMIT + 1 }, (_, count) => Math.floor(65_536 / (count + 1.5)))
const MIN_ODDS = 32
const MAX_ODDS = 65_536 - MIN_ODDS
const TOP = 2 ** 24
const CHUNK_BITS = 16
/** The most zero bytes at the end that a writer leaves out and a reader adds. */
const SPARED_BYTES = 4

function probabilityOf(odds: Odds, at: number): number {
  return Math.min(MAX_ODDS, Math.max(MIN_ODDS, ((odds[at] ?? 0) ^ EVEN) >>> 16))
}

function adaptOdds(odds: Odds, at: number, bit: number): void {
  const state = ((odds[at] ?? 0) ^ EVEN) >>> 0
  const count = state & 1023
  const odd = state >>> 10
  const moved = odd + Math.floor((((bit === 1 ? 4_194_303 : 0) - odd) * (RATES[count] ?? 0)) / 65_536)
  odds[at] = ((moved << 10) | Math.min(count + 1, COUNT_LIMIT)) ^ EVEN
}

/** A range coder (Martin 1979) that handles carries like LZMA. */
export class RangeWriter implements Coder {
  readonly writing: boolean = true
  readonly #output = new ByteWriter()
  #low = 0
  #range = 0xffffffff
  #held = 0
  #heldCount = 0

  bit(odds: Odds, at: number, bit: number): number {
    const bound = (this.#range >>> 16) * probabilityOf(odds, at)
    if (bit === 1) this.#range = bound
    else {
      this.#low += bound
      this.#range -= bound
    }
    adaptOdds(odds, at, bit)
    this.#settle()
    return bit
  }

  bits(value: number, width: number): number {
    for (let left = width; left > 0;) {
      const chunk = Math.min(left, CHUNK_BITS)
      left -= chunk
      this.#range >>>= chunk
      this.#low += (Math.floor(value / 2 ** left) % 2 ** chunk) * this.#range
      this.#settle()
    }
    return value
  }

  /** Returns all bytes. Of the numbers that could end them, it chooses the one with the most zeros at its end, which are left out. */
  finish(): Uint8Array {
    for (let zeros = 24; zeros >= 0; zeros -= 8) {
      const rounded = Math.ceil(this.#low / 2 ** zeros) * 2 ** zeros
      if (rounded >= this.#low + this.#range) continue
      this.#low = rounded
      break
    }
    for (let more = 0; more < 5; more += 1) this.#shift()
    const bytes = this.#output.finish()
    let end = bytes.length
    while (end > Math.max(1, bytes.length - SPARED_BYTES) && bytes[end - 1] === 0) end -= 1
    // The first byte only exists for a carry, and is always 0.
    return bytes.subarray(1, end)
  }

  #settle(): void {
    while (this.#range < TOP) {
      this.#range = (this.#range << 8) >>> 0
      this.#shift()
    }
  }

  #shift(): void {
    if (this.#low < 0xff000000 || this.#low >= 2 ** 32) {
      const carry = this.#low >= 2 ** 32 ? 1 : 0
      this.#output.u8(this.#held + carry)
      for (; this.#heldCount > 0; this.#heldCount -= 1) this.#output.u8(0xff + carry)
      this.#held = Math.floor(this.#low / TOP) & 0xff
    } else this.#heldCount += 1
    this.#low = (this.#low % TOP) * 256
  }
}

/** Adapts the odds like a writer, but writes nothing. */
export class ModelTrainer implements Coder {
  readonly writing: boolean = true

  bit(odds: Odds, at: number, bit: number): number {
    adaptOdds(odds, at, bit)
    return bit
  }

  bits(value: number): number {
    return value
  }
}

export class RangeReader implements Coder {
  readonly writing: boolean = false
  readonly #bytes: Uint8Array
  #at = 0
  #code = 0
  #range = 0xffffffff

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
    for (let count = 0; count < 4; count += 1) this.#code = this.#code * 256 + this.#next()
  }

  bit(odds: Odds, at: number): number {
    const bound = (this.#range >>> 16) * probabilityOf(odds, at)
    const bit = this.#code < bound ? 1 : 0
    if (bit === 1) this.#range = bound
    else {
      this.#code -= bound
      this.#range -= bound
    }
    adaptOdds(odds, at, bit)
    this.#settle()
    return bit
  }

  bits(_value: number, width: number): number {
    let value = 0
    for (let left = width; left > 0;) {
      const chunk = Math.min(left, CHUNK_BITS)
      left -= chunk
      this.#range >>>= chunk
      const part = Math.floor(this.#code / this.#range)
      if (part >= 2 ** chunk) throw corrupt('bits that no encoder can have written')
      this.#code -= part * this.#range
      value = value * 2 ** chunk + part
      this.#settle()
    }
    return value
  }

  #settle(): void {
    while (this.#range < TOP) {
      this.#range = (this.#range << 8) >>> 0
      this.#code = this.#code * 256 + this.#next()
    }
  }

  #next(): number {
    const byte = this.#bytes[this.#at]
    this.#at += 1
    if (byte === undefined && this.#at > this.#bytes.length + 2 * SPARED_BYTES) throw corrupt('columns that end early')
    return byte ?? 0
  }
}
