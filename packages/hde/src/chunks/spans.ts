/** A part of an object, by its offset and length. */
export interface Span {
  readonly offset: number
  readonly lengthBytes: number
}

/** The most raw bytes that are compressed together. Longer groups would save little more with zstd. */
export const GROUP_BYTES: number = 4 << 20
/** The compression of a missing stretch may refer to this many known bytes on either side, which often resemble it. */
const CONTEXT_BYTES = 4096
/** The most known bytes between the stretches of a group. With those before and after it, they are no longer than the group may be. */
const MAX_BETWEEN_BYTES = GROUP_BYTES - 2 * CONTEXT_BYTES

/** Joins spans that touch each other. */
export function joinSpans(spans: Iterable<Span>): readonly Span[] {
  const joined: { offset: number; lengthBytes: number }[] = []
  for (const { offset, lengthBytes } of spans) {
    const last = joined.at(-1)
    if (last !== undefined && last.offset + last.lengthBytes === offset) last.lengthBytes += lengthBytes
    else joined.push({ offset, lengthBytes })
  }
  return joined
}

/**
 * Divides the missing stretches into groups of at most {@link GROUP_BYTES}, with at most as many known bytes around them. A stretch may
 * continue in the next group.
 */
export function* groupsOf(missing: readonly Span[]): Generator<readonly Span[], void, undefined> {
  let group: Span[] = []
  let room = GROUP_BYTES
  let contextRoom = MAX_BETWEEN_BYTES
  let end = 0
  for (const { offset, lengthBytes } of missing) {
    if (group.length > 0) contextRoom -= Math.min(2 * CONTEXT_BYTES, offset - end)
    if (contextRoom < 0) {
      yield group
      group = []
      ;[room, contextRoom] = [GROUP_BYTES, MAX_BETWEEN_BYTES]
    }
    for (let at = 0; at < lengthBytes;) {
      const taken = Math.min(room, lengthBytes - at)
      group.push({ offset: offset + at, lengthBytes: taken })
      at += taken
      room -= taken
      if (room > 0) continue
      yield group
      group = []
      ;[room, contextRoom] = [GROUP_BYTES, MAX_BETWEEN_BYTES]
    }
    end = offset + lengthBytes
  }
  if (group.length > 0) yield group
}

/**
 * Selects the known bytes around a group that its compression refers to. There are `heldBefore` known bytes before its first stretch, and
 * `heldAfter[i]` after stretch i.
 */
export function contextOf(group: readonly Span[], heldBefore: number, heldAfter: readonly number[]): readonly Span[] {
  const first = group[0]?.offset ?? 0
  const context: Span[] = [{ offset: first - Math.min(CONTEXT_BYTES, heldBefore), lengthBytes: Math.min(CONTEXT_BYTES, heldBefore) }]
  for (const [index, { offset, lengthBytes }] of group.entries()) {
    const end = offset + lengthBytes
    const held = heldAfter[index] ?? 0
    const isLast = index + 1 === group.length
    if (isLast || held <= 2 * CONTEXT_BYTES) context.push({ offset: end, lengthBytes: Math.min(held, isLast ? CONTEXT_BYTES : held) })
    else context.push({ offset: end, lengthBytes: CONTEXT_BYTES }, { offset: end + held - CONTEXT_BYTES, lengthBytes: CONTEXT_BYTES })
  }
  return context.filter((span) => span.lengthBytes > 0)
}
