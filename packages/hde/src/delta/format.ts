import { type ByteReader, ByteWriter, joinBytes } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import { corrupt, unsupportedVersion } from '../errors.js'
import { readDigest } from '../reader-of.js'

/** The first bytes of a delta stream, as in docs/internals/wire/delta.md. */
export const MAGIC: Uint8Array = new TextEncoder().encode('DWCPdelt')
/** The versions of the format. Streams of version 2 may have segments of pages besides blocks. */
export const VERSIONS = { blocks: 1, pages: 2 } as const
export const KINDS = { head: 1, block: 2, end: 3, segment: 4, pages: 5 } as const
export const HASH_BYTES = 16
/** The longest head of a frame. It has the kind, numbers and methods, but none of the streams. */
export const MAX_HEAD_BYTES = 256

export interface StreamHead {
  readonly version: number
  readonly baseBytes: number
  /** The XXH3-128 of the whole base, or no bytes if there is no base. */
  readonly baseHash: Uint8Array
  /** The digest by which a decoder finds the base in its store. */
  readonly baseline: Digest | undefined
  readonly targetBytes: number | undefined
}

export function writeHead({ version, baseBytes, baseHash, baseline, targetBytes }: StreamHead): Uint8Array {
  const target = targetBytes === undefined ? 0 : targetBytes + 1
  const writer = new ByteWriter().u8(KINDS.head).u8(version).varint(target).varint(baseBytes)
  return framed(writer.text(baseline ?? '').finish(), [baseHash])
}

/** Reads the first frame of a stream, which must be its head. */
export function readHead(reader: ByteReader): StreamHead {
  if (reader.u8() !== KINDS.head) throw corrupt('a stream that does not begin with its head')
  const version = reader.u8()
  if (version !== VERSIONS.blocks && version !== VERSIONS.pages) throw unsupportedVersion('a delta stream', version, VERSIONS.pages)
  const target = reader.varint()
  const baseBytes = reader.varint()
  const baseline = readDigest(reader)
  const baseHash = reader.take(baseBytes === 0 ? 0 : HASH_BYTES)
  reader.end()
  return { version, baseBytes, baseHash, baseline, targetBytes: target === 0 ? undefined : target - 1 }
}

/** Checks the kind of a frame between the head and the end of a stream. */
export function checkKind(kind: number, version: number): void {
  const isOfPages = kind === KINDS.segment || kind === KINDS.pages
  if (kind !== KINDS.block && !(isOfPages && version === VERSIONS.pages)) throw corrupt(`a frame of kind ${kind} instead of a block`)
}

export function writeEnd(targetBytes: number, hash: Uint8Array): Uint8Array {
  return framed(new ByteWriter().u8(KINDS.end).varint(targetBytes).finish(), [hash])
}

export function readEnd(reader: ByteReader): { readonly targetBytes: number; readonly hash: Uint8Array } {
  const targetBytes = reader.varint()
  const hash = reader.take(HASH_BYTES)
  reader.end()
  return { targetBytes, hash }
}

/** Builds a frame: its length, then the head and the parts. */
export function framed(head: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  return joinBytes(withLength(head, parts))
}

/** Parts of this length and more are not copied, because a copy would cost the event loop more than one more piece costs the receiver. */
const LONG_BYTES = 256 << 10

/** Builds a frame in pieces, without copying long parts. Copying literals took a quarter of the event loop's time during encoding. */
export function framedInPieces(head: Uint8Array, parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const pieces: Uint8Array[] = []
  let short: Uint8Array[] = []
  for (const part of withLength(head, parts)) {
    if (part.length < LONG_BYTES) short.push(part)
    else {
      if (short.length > 0) pieces.push(joinBytes(short))
      pieces.push(part)
      short = []
    }
  }
  return short.length > 0 ? [...pieces, joinBytes(short)] : pieces
}

function withLength(head: Uint8Array, parts: readonly Uint8Array[]): readonly Uint8Array[] {
  if (head.length > MAX_HEAD_BYTES) throw corrupt(`a head of ${head.length} bytes`)
  return [new ByteWriter().varint(lengthOf([head, ...parts])).finish(), head, ...parts]
}

const lengthOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, part) => sum + part.length, 0)
