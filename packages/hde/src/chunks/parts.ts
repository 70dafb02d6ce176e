import { chunkedBase, type DeltaBase, joinedBase } from '../delta/base.js'
import { limitExceeded } from '../errors.js'
import type { HeldChunk } from '../store/catalog.js'
import { contextOf, type Span } from './spans.js'

/** A stretch of an object: chunks in the store, a place in a former version, or undefined if it is missing. */
export type Part<Place> = readonly HeldChunk<Place>[] | DeltaBase | undefined

export type ReadChunks<Place> = (chunks: readonly HeldChunk<Place>[]) => Promise<readonly Uint8Array[]>

export function partBytes<Place>(part: Part<Place>): number {
  if (part === undefined) return 0
  return 'read' in part ? part.lengthBytes : part.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
}

/**
 * The known stretches before, between and after the missing ones. Number 0 is before the first missing one. The first and the last may be
 * empty. Each is joined only when it is needed.
 */
export class KnownStretches<Place> {
  readonly #parts: readonly Part<Place>[]
  readonly #read: ReadChunks<Place>
  /** The indexes of the missing parts. */
  readonly #missing: Uint32Array

  constructor(parts: readonly Part<Place>[], read: ReadChunks<Place>) {
    this.#parts = parts
    this.#read = read
    let count = 0
    for (const part of parts) count += part === undefined ? 1 : 0
    this.#missing = new Uint32Array(count)
    for (let index = parts.length - 1; index >= 0; index -= 1) if (parts[index] === undefined) this.#missing[--count] = index
  }

  /** The number of known stretches: one more than there are missing parts. */
  get count(): number {
    return this.#missing.length + 1
  }

  at(gap: number): DeltaBase {
    const first = gap === 0 ? 0 : (this.#missing[gap - 1] ?? 0) + 1
    const bases: DeltaBase[] = []
    // Chunks that follow each other become one base, so that they are read together.
    let chunks: HeldChunk<Place>[] = []
    const flush = (): void => {
      if (chunks.length > 0) bases.push(chunkedBase(chunks, this.#read))
      chunks = []
    }
    for (let index = first; index < (this.#missing[gap] ?? this.#parts.length); index += 1) {
      const part = this.#parts[index]
      if (part === undefined) continue
      if ('read' in part) {
        flush()
        bases.push(part)
      } else for (const chunk of part) chunks.push(chunk)
    }
    flush()
    return joinedBase(bases)
  }
}

/** Reads the known bytes around a group that it was compressed with, as {@link contextOf} selects them. */
export async function readContext(
  lengths: readonly number[],
  before: DeltaBase | undefined,
  after: readonly (DeltaBase | undefined)[],
  mostBytes: number,
): Promise<Uint8Array> {
  const group: Span[] = []
  const heldBefore = before?.lengthBytes ?? 0
  const heldAfter = after.map((base) => base?.lengthBytes ?? 0)
  const starts = [{ offset: 0, base: before }]
  let at = heldBefore
  for (const [index, lengthBytes] of lengths.entries()) {
    group.push({ offset: at, lengthBytes })
    starts.push({ offset: at + lengthBytes, base: after[index] })
    at += lengthBytes + (heldAfter[index] ?? 0)
  }
  const context = contextOf(group, heldBefore, heldAfter)
  const contextBytes = context.reduce((sum, span) => sum + span.lengthBytes, 0)
  if (contextBytes > mostBytes) throw limitExceeded('what is held around a group', contextBytes, mostBytes, 'raise limits.groupBytes')
  const bytes: Uint8Array[] = []
  let next = 0
  for (const { offset, lengthBytes } of context) {
    while ((starts[next + 1]?.offset ?? Number.POSITIVE_INFINITY) <= offset) next += 1
    const held = starts[next]
    if (held?.base !== undefined) bytes.push(await held.base.read(offset - held.offset, lengthBytes))
  }
  return Buffer.concat(bytes)
}

/** Returns a part of a base. Its disposal does nothing, because the decoder itself protects the chunks and releases them. */
export function partOfBase(base: DeltaBase, from: number, lengthBytes: number): DeltaBase {
  return {
    lengthBytes,
    read: (offset, length) => base.read(from + offset, length),
    [Symbol.asyncDispose]: async () => undefined,
  }
}
