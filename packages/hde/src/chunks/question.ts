import { type ByteReader, ByteWriter } from '@dwcp/base'
import { corrupt, limitExceeded, unsupportedVersion } from '../errors.js'
import { readerOf } from '../reader-of.js'
import { type ChunkMode, DIGEST_BYTES, DIGEST_CODES, type DigestKind, digestKindOf, MODE_CODES, modeOf } from './modes.js'
import { TAG_BYTES } from './runs.js'

/** The version of the format that docs/internals/wire/chunks.md describes. */
const VERSION = 1
const KINDS = { open: 1, parts: 2 } as const
const LEVELS = ['runs', 'chunks', 'pieces'] as const
const MIN_TAG_BYTES = 5

/** The size of the parts that a question is about. */
export type Level = (typeof LEVELS)[number]

/** Orders the levels. Each question must have a higher one than the question before, that is, smaller parts. */
export function levelIndex(level: Level): number {
  return LEVELS.indexOf(level)
}

export interface ObjectQuestion {
  readonly lengthBytes: number
  readonly kind: DigestKind
  readonly mode: ChunkMode
  readonly digest: Uint8Array
}

interface QuestionHead {
  /** The object that all questions are about. Only the first question has it. */
  readonly object: ObjectQuestion | undefined
  readonly level: Level
  /** The number of parts of each missing stretch, in order. It is empty if the question is only about the whole object. */
  readonly counts: readonly number[]
}

export interface Question extends QuestionHead {
  /** The tags of all parts, as strings with one character for each byte. */
  readonly tags: readonly string[]
}

export interface ReceivedQuestion extends QuestionHead {
  readonly tagBytes: number
  /** The same tags in one string. Separate strings would take several times as much memory. */
  readonly joinedTags: string
}

export function writeQuestion({ object, level, counts, tags }: Question): Uint8Array {
  const writer = new ByteWriter().u8(VERSION).u8(object === undefined ? KINDS.parts : KINDS.open)
  if (object !== undefined) {
    const { lengthBytes, kind, mode, digest } = object
    writer.varint(lengthBytes).u8(DIGEST_CODES[kind]).u8(MODE_CODES[mode]).raw(digest).u8(counts.length)
  }
  writer.u8(levelIndex(level)).u8(tags[0]?.length ?? TAG_BYTES)
  for (const count of counts) writer.varint(count)
  return writer.raw(Buffer.from(tags.join(''), 'latin1')).finish()
}

/** Reads a question. @param missing - How many stretches are missing so far. @param mostTags - The most parts that it may name. */
export function readQuestion(bytes: Uint8Array, missing: number, mostTags: number): ReceivedQuestion {
  const reader = readerOf(bytes)
  checkVersion(reader.u8())
  const kind = reader.u8()
  if (kind !== KINDS.open && kind !== KINDS.parts) throw corrupt(`a question of kind ${kind}`)
  const object = kind === KINDS.open ? readObject(reader) : undefined
  const stretches = object === undefined ? missing : reader.u8()
  if (object !== undefined && stretches > Math.min(1, object.lengthBytes)) throw corrupt('more stretches than the object has')
  const level = LEVELS[reader.u8()]
  const tagBytes = reader.u8()
  if (level === undefined || tagBytes < MIN_TAG_BYTES || tagBytes > TAG_BYTES) throw corrupt('a question about parts of an unknown kind')
  let total = 0
  const counts = Array.from({ length: stretches }, () => {
    const count = reader.varint()
    total += count
    if (total > mostTags) throw limitExceeded('the number of parts in a question', total, mostTags, 'raise limits.tags')
    if (count === 0) throw corrupt('a stretch without parts')
    return count
  })
  const joinedTags = Buffer.from(reader.take(total * tagBytes)).toString('latin1')
  reader.end()
  return { object, level, counts, tagBytes, joinedTags }
}

function readObject(reader: ByteReader): ObjectQuestion {
  const lengthBytes = reader.varint()
  const kind = digestKindOf(reader.u8())
  const mode = modeOf(reader.u8())
  if (kind === undefined || mode === undefined) throw corrupt('a question with a digest or chunks of an unknown kind')
  return { lengthBytes, kind, mode, digest: reader.take(DIGEST_BYTES[kind]) }
}

export interface Answer {
  /** Whether the decoder has the whole object, so that nothing needs to be sent. */
  readonly isWhole: boolean
  /** Whether the decoder has objects that seem to be former versions, in which smaller parts may be found. */
  readonly hasRelated: boolean
  readonly held: readonly boolean[]
}

export function writeAnswer({ isWhole, hasRelated, held }: Answer): Uint8Array {
  const bits = Buffer.alloc(2 + Math.ceil(held.length / 8))
  bits[0] = VERSION
  bits[1] = (isWhole ? 1 : 0) + (hasRelated ? 2 : 0)
  for (const [index, isHeld] of held.entries()) if (isHeld) bits[2 + (index >> 3)] = (bits[2 + (index >> 3)] ?? 0) | (1 << (index % 8))
  return new Uint8Array(bits)
}

export function readAnswer(bytes: Uint8Array, parts: number): Answer {
  const reader = readerOf(bytes)
  checkVersion(reader.u8())
  const flags = reader.u8()
  const isWhole = flags % 2 === 1
  if (flags > 3) throw corrupt(`an answer of kind ${flags}`)
  const bits = reader.take(isWhole ? 0 : Math.ceil(parts / 8))
  reader.end()
  const held = Array.from({ length: isWhole ? 0 : parts }, (_, index) => (((bits[index >> 3] ?? 0) >> (index % 8)) & 1) === 1)
  return { isWhole, hasRelated: flags >= 2, held }
}

function checkVersion(version: number): void {
  if (version !== VERSION) throw unsupportedVersion('a message about chunks', version, VERSION)
}
