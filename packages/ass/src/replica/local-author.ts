import { type AuthorKey, createAuthorKey, decodeIntroduction, type Introduction } from '../batch/author.js'
import { idOf, MAX_RECORD_BYTES, signBatch } from '../batch/batch.js'
import { type Body, decodeBody, encodeBody } from '../batch/body.js'
import { costBytesOf, type Write } from '../crdt/write.js'
import { REPLACED_AUTHOR_BYTES, type RecordSet } from './record-set.js'
import type { HeldRecord, ReplicaOptions } from './replica-types.js'

const USUAL_BATCH_BYTES = 2 ** 16
/** This leaves room for the header. */
export const MAX_BODY_BYTES: number = MAX_RECORD_BYTES - 256

/** Signs the local node's writes as the links of one chain. */
export class LocalAuthor {
  readonly #set: RecordSet
  readonly #key: AuthorKey
  #introduction: Introduction | undefined
  #sequence = 0
  #previous = ''

  constructor(set: RecordSet, { fleet, node, needsEndorsement }: ReplicaOptions) {
    this.#set = set
    // Only a later author can replace the former ones, also if their clock was ahead.
    const former = set.chainsOf(node).find(({ batches }) => batches.size > 0)
    this.#key = createAuthorKey(fleet, node, set.clock.next(former?.introduction.since))
    this.#introduction = needsEndorsement ? undefined : this.#key.claim
  }

  get claim(): Introduction {
    return this.#key.claim
  }

  get isEndorsed(): boolean {
    return this.#introduction !== undefined
  }

  endorse(signature: Uint8Array): void {
    this.#introduction ??= decodeIntroduction(new Uint8Array([...this.claim.bytes, ...signature]))
  }

  /** Adds as many batches to the set as the writes need. With `replaced`, they are a checkpoint. */
  append({ writes, replaced }: Body): HeldRecord[] {
    const parts = split(
      writes.toSorted((a, b) => a.stamp - b.stamp),
      REPLACED_AUTHOR_BYTES * (replaced?.size ?? 0),
    )
    return parts.map((part, index) =>
      this.#sign({ writes: part, replaced: index === parts.length - 1 ? replaced : undefined }, index === 0 && replaced !== undefined),
    )
  }

  #sign(body: Body, opensCheckpoint: boolean): HeldRecord {
    const { author, node } = this.claim
    const chain = this.#set.chains.get(author) ?? this.#set.introduce(this.#introduction ?? this.claim)
    const stamp = this.#set.clock.next(Math.max(this.claim.since, body.writes.at(-1)?.stamp ?? 0))
    this.#sequence += 1
    const header = {
      author,
      sequence: this.#sequence,
      previous: this.#previous,
      stamp,
      writes: body.writes.length,
      opensCheckpoint,
      closesCheckpoint: body.replaced !== undefined,
    }
    const batch = signBatch(header, encodeBody(body, stamp), this.#key.privateKey)
    this.#previous = idOf(batch)
    return this.#set.add(chain, batch, this.#previous, decodeBody(batch, node))
  }
}

/** The fields of one update share a stamp, and stay in one batch so that nobody sees half of it. */
function split(writes: readonly Write[], trailerBytes: number): Write[][] {
  const updates: Write[][] = []
  for (const write of writes) {
    const update = updates.at(-1)
    if (update?.[0]?.stamp === write.stamp && update[0].key === write.key) update.push(write)
    else updates.push([write])
  }
  const parts: Write[][] = [[]]
  let partBytes = 0
  for (const update of updates) {
    const updateBytes = update.reduce((sum, write) => sum + costBytesOf(write, write), 0)
    if (partBytes > 0 && partBytes + updateBytes > USUAL_BATCH_BYTES) {
      parts.push([])
      partBytes = 0
    }
    parts.at(-1)?.push(...update)
    partBytes += updateBytes
  }
  return partBytes + trailerBytes > MAX_BODY_BYTES ? [...parts, []] : parts
}
