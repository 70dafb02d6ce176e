export interface Pair {
  readonly target: Buffer
  readonly base: Buffer
}

export interface Stretch {
  readonly at: number
  readonly length: number
}

// These are the parameters of native/delta/delta_match.cc, which explains them.
const PATIENCE = 24
const MISMATCH_COST = 3
const ENOUGH_BYTES = 32
const MAX_BACKWARD_BYTES = 4096
/** Stretches of this length are compared by `Buffer.compare`, which is faster than a loop. */
const CHUNK_BYTES = 4096

export const bytesOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

export function equalAfter({ target, base }: Pair, at: number, source: number, most: number): number {
  let length = 0
  while (
    length + CHUNK_BYTES <= most &&
    target[at + length] === base[source + length] &&
    target.compare(base, source + length, source + length + CHUNK_BYTES, at + length, at + length + CHUNK_BYTES) === 0
  ) {
    length += CHUNK_BYTES
  }
  while (length < most && target[at + length] === base[source + length]) length += 1
  return length
}

export function equalBefore({ target, base }: Pair, at: number, source: number, most: number): number {
  let length = 0
  while (length < most && target[at - 1 - length] === base[source - 1 - length]) length += 1
  return length
}

/** How many bytes after this position are similar enough that patching a copy is cheaper than literals. */
export function similarAfter({ target, base }: Pair, at: number, source: number, most: number): number {
  let score = 0
  let best = 0
  let length = 0
  for (let k = 0; k < most && score >= best - PATIENCE && best <= ENOUGH_BYTES; k += 1) {
    score += target[at + k] === base[source + k] ? 1 : -MISMATCH_COST
    if (score <= best) continue
    best = score
    length = k + 1
  }
  return length
}

/** How many bytes before this position are similar enough that patching a copy is cheaper than literals. */
export function similarBefore({ target, base }: Pair, at: number, source: number, most: number): number {
  let score = 0
  let best = 0
  let length = 0
  for (let k = 1; k <= Math.min(most, MAX_BACKWARD_BYTES) && score >= best - PATIENCE; k += 1) {
    score += target[at - k] === base[source - k] ? 1 : -MISMATCH_COST
    if (score <= best) continue
    best = score
    length = k
  }
  return length
}
