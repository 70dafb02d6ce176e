import type { NodeId } from '@dwcp/interface'

/** A batch that has overtaken the one before it, or its author's introduction. */
export interface Orphan {
  readonly peer: NodeId
  readonly author: string
  readonly sequence: number
  readonly bytes: Uint8Array
  readonly arrivedAtMs: number
}

/** An orphan counts as at least 16 KiB, so an author has at most 64 of them, a peer 128, and the pool 1,024. */
const MIN_BYTES = 2 ** 14
const AUTHOR_BYTES = 2 ** 20
const PEER_BYTES = 2 ** 21
const POOL_BYTES = 2 ** 24
const LIFETIME_MS = 30_000

/** Keeps orphans for a while. One that finds no room is not lost, because anti-entropy brings it again. */
export class OrphanPool {
  #orphans: Orphan[] = []

  get size(): number {
    return this.#orphans.length
  }

  add(orphan: Orphan): void {
    const all = [...this.#orphans, orphan]
    const ofAuthor = all.filter(({ author }) => author === orphan.author)
    const ofPeer = all.filter(({ peer }) => peer === orphan.peer)
    if (bytesOf(ofAuthor) > AUTHOR_BYTES || bytesOf(ofPeer) > PEER_BYTES || bytesOf(all) > POOL_BYTES) return
    // A view would keep the whole message in memory.
    this.#orphans.push({ ...orphan, bytes: new Uint8Array(orphan.bytes) })
  }

  /** Removes and returns the orphans of an author up to a sequence number. */
  take(author: string, sequence: number): Orphan[] {
    const taken = this.#orphans.filter((orphan) => orphan.author === author && orphan.sequence <= sequence)
    if (taken.length > 0) this.#orphans = this.#orphans.filter((orphan) => !taken.includes(orphan))
    return taken
  }

  expire(nowMs: number): void {
    this.#orphans = this.#orphans.filter(({ arrivedAtMs }) => nowMs - arrivedAtMs < LIFETIME_MS)
  }
}

const bytesOf = (orphans: readonly Orphan[]): number => orphans.reduce((sum, { bytes }) => sum + Math.max(bytes.length, MIN_BYTES), 0)
