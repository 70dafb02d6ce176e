// What the target of a machine replies to the messages of its source. Replies come in the order of those messages, so they have no tag.
// This is the only file that knows their bytes: docs/internals/wire/lacking.md.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import { bytesOf, numbersOf } from './protocol.js'

/** Where a seed image comes from, by its name in the report of a move. */
export type SeedOrigin = (typeof SEED_ORIGINS)[number]

/** The reply to `fill` and `copy`. */
export interface FillReply {
  /** Undefined if the target has nothing for these ranges, nor for later ones of the disk. */
  readonly origin: SeedOrigin | undefined
  /** For each block of the ranges, the BLAKE3 of what the target has written there, if it has written anything. */
  readonly digests: readonly (Uint8Array | undefined)[]
}

export interface PageRun {
  readonly firstPage: number
  readonly count: number
}

/** The replies to `place`, in the order in which they come. */
export type PlaceReply =
  /** The target has not found these hinted pages. */
  | { readonly type: 'lacking'; readonly runs: Iterable<PageRun> }
  /** The target has listed all that it lacks, and takes pages while it places the others. */
  | { readonly type: 'begun' }
  /** The target has written these pages to its QEMU. `names` has a keyed hash of each, by which the source verifies it. */
  | { readonly type: 'found'; readonly origin: (typeof PAGE_ORIGINS)[number]; readonly pages: Uint32Array; readonly names: Uint8Array }
  | { readonly type: 'end' }

/** The first reply to `missed`. Further ones list the missed pages. */
export interface MissedCounts {
  readonly foundPages: number
  readonly missedPages: number
}

/** The kinds of files in which a target finds pages. The addon counts the pages of each in this order. */
export const PAGE_ORIGINS = ['disk', 'baseline'] as const
const SEED_ORIGINS = ['disksFromOldCopy', 'disksFromImage'] as const
const NO_SEED_ORIGIN = 0xff
/** The first byte of a `PlaceReply`. That of `found` is the index of its origin. */
const PLACE_CODE = { lacking: 0xfd, begun: 0xfe, end: 0xff } as const
const BLOCK_DIGEST_BYTES = 32
const PAGE_NUMBER_BYTES = 4
const PAGE_NAME_BYTES = 16

export const encodeFileReply = ({ hasSeedImage }: { readonly hasSeedImage: boolean }): Uint8Array => Uint8Array.of(Number(hasSeedImage))
export const parseFileReply = (bytes: Uint8Array): { readonly hasSeedImage: boolean } => ({ hasSeedImage: bytes[0] === 1 })

export function encodeFillReply({ digests, origin }: FillReply): Uint8Array {
  const to = new ByteWriter().u8(origin === undefined ? NO_SEED_ORIGIN : SEED_ORIGINS.indexOf(origin))
  for (const digest of digests) {
    to.flag(digest !== undefined)
    if (digest !== undefined) to.raw(digest)
  }
  return to.finish()
}

/** @param blocks - How many blocks the source has asked for. @throws `ERR_MIGRATION_PROTOCOL` */
export function parseFillReply(bytes: Uint8Array, blocks: number): FillReply {
  const from = new ByteReader(bytes, protocolError)
  const origin = SEED_ORIGINS[from.u8()]
  if (origin === undefined) return { origin, digests: [] }
  const digests = Array.from({ length: blocks }, () => (from.flag() ? from.take(BLOCK_DIGEST_BYTES) : undefined))
  from.end()
  return { origin, digests }
}

export function encodePlaceReply(reply: PlaceReply): Uint8Array {
  if (reply.type === 'found') return Buffer.concat([Uint8Array.of(PAGE_ORIGINS.indexOf(reply.origin)), bytesOf(reply.pages), reply.names])
  const to = new ByteWriter().u8(PLACE_CODE[reply.type])
  let endPage = 0
  for (const { count, firstPage } of reply.type === 'lacking' ? reply.runs : []) {
    to.varint(firstPage - endPage).varint(count)
    endPage = firstPage + count
  }
  return to.finish()
}

/** The runs of `lacking` are parsed while they are read. @throws `ERR_MIGRATION_PROTOCOL` */
export function parsePlaceReply(bytes: Uint8Array): PlaceReply {
  const from = new ByteReader(bytes, protocolError)
  const code = from.u8()
  if (code === PLACE_CODE.lacking) return { type: 'lacking', runs: readRuns(from) }
  if (code === PLACE_CODE.begun) return { type: 'begun' }
  if (code === PLACE_CODE.end) return { type: 'end' }
  const origin = PAGE_ORIGINS[code]
  const count = from.leftBytes / (PAGE_NUMBER_BYTES + PAGE_NAME_BYTES)
  if (origin === undefined || !Number.isInteger(count)) throw protocolError('a reply with the names of pages is malformed')
  return { type: 'found', origin, pages: numbersOf(from.take(PAGE_NUMBER_BYTES * count)), names: from.rest() }
}

export function encodeMissedCounts({ foundPages, missedPages }: MissedCounts): Uint8Array {
  return new ByteWriter().varint(foundPages).varint(missedPages).finish()
}

export function parseMissedCounts(bytes: Uint8Array): MissedCounts {
  const from = new ByteReader(bytes, protocolError)
  return { foundPages: from.varint(), missedPages: from.varint() }
}

export const encodeMissedPages = (pages: Uint32Array): Uint8Array => bytesOf(pages)

/** @throws `ERR_MIGRATION_PROTOCOL` */
export function parseMissedPages(bytes: Uint8Array): Uint32Array {
  if (bytes.length === 0 || bytes.length % PAGE_NUMBER_BYTES !== 0) throw protocolError('a list of missed pages is empty or cut off')
  return numbersOf(bytes)
}

function* readRuns(from: ByteReader): Generator<PageRun> {
  for (let endPage = 0; !from.isAtEnd;) {
    const run = { firstPage: endPage + from.varint(), count: from.varint() }
    endPage = run.firstPage + run.count
    yield run
  }
}
