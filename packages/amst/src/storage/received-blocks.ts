import type { Hash } from '@dwcp/native-rdma/hash'
import { BLOCKS_AHEAD, type HaveRange } from '../protocol/frame-bodies.js'

const DIGEST_BYTES = 16
const FIRST_BLOCKS = 64
/** How many blocks one claimed range has at most. If a range does not match the sender's bytes, all of it is sent again. */
const RANGE_BLOCKS = 1024
/**
 * The state of a block, as bits. CLAIMED: the journal lists it. RIGHT: this end has found it in the file. SAME: the sender has the same
 * bytes. CAME: it has arrived in this transfer. A block from an earlier transfer counts as here only if it is RIGHT and SAME, because the
 * source may have changed.
 */
const CLAIMED = 1
const RIGHT = 2
const SAME = 4
const CAME = 8

/** Which blocks of an object are here, and their digests. Its memory grows with the blocks that arrive, not with the announced length. */
export class ReceivedBlocks {
  readonly count: number
  #states: Uint8Array = new Uint8Array(FIRST_BLOCKS)
  #digests: Uint8Array = new Uint8Array(FIRST_BLOCKS * DIGEST_BYTES)
  #here = 0
  /** The first missing block. It never moves back, also if an earlier block is refused later. */
  #frontier = 0

  constructor(count: number) {
    this.count = count
  }

  get isWhole(): boolean {
    return this.#here === this.count
  }

  /** Whether the object has such a block, and it is not too far ahead of the first missing one. */
  mayArrive(block: number): boolean {
    return block < this.count && block <= this.#frontier + BLOCKS_AHEAD
  }

  hasArrived(block: number): boolean {
    return this.#is(block, CAME)
  }

  isClaimed(block: number): boolean {
    return this.#is(block, CLAIMED)
  }

  addFromJournal(block: number, digest: Uint8Array): void {
    this.#set(block, CLAIMED, digest)
  }

  /** Notes that this end has found a claimed block in the file. */
  confirm(block: number): void {
    this.#agree(block, RIGHT)
  }

  /** Notes the result of the sender's comparison of claimed blocks with its own bytes. */
  applyComparison(first: number, count: number, isSame: boolean): void {
    const end = Math.min(first + count, this.#states.length)
    for (let block = first; block < end; block += 1) {
      if (isSame) this.#agree(block, SAME)
      else this.refuse(block)
    }
  }

  /** Drops the claim to a block, which then has to be sent. */
  refuse(block: number): void {
    if (!this.isClaimed(block)) return
    if (this.#isHere(block)) this.#here -= 1
    this.#states[block] = 0
  }

  addReceived(block: number, digest: Uint8Array): void {
    if (!this.#isHere(block)) this.#here += 1
    this.#set(block, CAME, digest)
  }

  digestOf(block: number): Uint8Array {
    return this.#digests.subarray(block * DIGEST_BYTES, (block + 1) * DIGEST_BYTES)
  }

  /** Returns the digest of the whole object. Call it only when all blocks are here. */
  digest(hash: Hash): Uint8Array {
    return hash.xxh3_128(this.#digests.subarray(0, this.count * DIGEST_BYTES))
  }

  /** Returns the claimed blocks in at most `most` ranges, and drops the claims that do not fit. */
  claims(hash: Hash, most: number): readonly HaveRange[] {
    const ranges: HaveRange[] = []
    for (let block = 0; block < this.#states.length;) {
      let end = block
      while (end - block < RANGE_BLOCKS && this.isClaimed(end)) end += 1
      if (end === block) end += 1
      else if (ranges.length < most) {
        const digest = hash.xxh3_128(this.#digests.subarray(block * DIGEST_BYTES, end * DIGEST_BYTES))
        ranges.push({ first: block, count: end - block, digest })
      } else for (let dropped = block; dropped < end; dropped += 1) this.refuse(dropped)
      block = end
    }
    return ranges
  }

  #agree(block: number, state: typeof RIGHT | typeof SAME): void {
    if (!this.isClaimed(block) || this.#is(block, state)) return
    this.#states[block] = (this.#states[block] ?? 0) | state
    if (this.#isHere(block)) this.#here += 1
  }

  #isHere(block: number): boolean {
    return this.#is(block, CAME) || (this.#is(block, RIGHT) && this.#is(block, SAME))
  }

  #is(block: number, state: number): boolean {
    return ((this.#states[block] ?? 0) & state) !== 0
  }

  #set(block: number, state: number, digest: Uint8Array): void {
    if (block >= this.#states.length) this.#grow(block)
    this.#states[block] = state
    this.#digests.set(digest, block * DIGEST_BYTES)
    while (this.#frontier < this.#states.length && this.#states[this.#frontier] !== 0) this.#frontier += 1
  }

  #grow(block: number): void {
    const blocks = Math.min(this.count, Math.max(block + 1, this.#states.length * 2))
    const states = new Uint8Array(blocks)
    const digests = new Uint8Array(blocks * DIGEST_BYTES)
    states.set(this.#states.subarray(0, blocks))
    digests.set(this.#digests.subarray(0, blocks * DIGEST_BYTES))
    this.#states = states
    this.#digests = digests
  }
}
