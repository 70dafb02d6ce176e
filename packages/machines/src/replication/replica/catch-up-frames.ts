// How a replica reads the stream with which it catches up: docs/internals/wire/durable-machines.md.

import { Count, readFrames } from '@dwcp/base/moves'
import * as v from 'valibot'
import { MAX_BATCH_BYTES } from '../primary/changes.js'

export interface CatchUpHead {
  readonly token: string
  /** The mark on which the catch-up builds. */
  readonly since?: string | undefined
  /** The space that the owner's disks take. */
  readonly fileBytes: number
  readonly requires: Readonly<Record<string, string>>
}

const Head = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ token: v.string(), since: v.optional(v.string()), fileBytes: Count, requires: v.record(v.string(), v.string()) }),
)

export function parseHead(frame: Uint8Array): CatchUpHead {
  return v.parse(Head, Buffer.from(frame).toString())
}

export function catchUpFrames(bytes: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return readFrames(withoutFirstByte(bytes), MAX_BATCH_BYTES)
}

async function* withoutFirstByte(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let skipped = 1
  for await (const piece of bytes) {
    yield piece.subarray(skipped)
    if (piece.length > 0) skipped = 0
  }
}
